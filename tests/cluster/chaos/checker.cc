#include "tests/cluster/chaos/checker.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <set>
#include <system_error>
#include <tuple>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace vigil::chaos {
namespace {

// The number in a value of `key`, or nullopt if no writer wrote this value.
std::optional<uint64_t> NumberIn(const std::string& key, const std::string& value) {
  uint64_t number = 0;
  if (value.size() <= key.size()) return std::nullopt;
  const char* begin = value.data() + key.size() + 1;
  const char* end = value.data() + value.size();
  if (std::from_chars(begin, end, number).ec != std::errc() || value != ValueOf(key, number))
    return std::nullopt;
  return number;
}

std::string PositionText(uint64_t epoch, uint64_t index) {
  return absl::StrCat("(", epoch, ", ", index, ")");
}

}  // namespace

void Checker::OnInvoked(const std::string& key, uint64_t number, Promise promise) {
  keys_[key][number] = {.promise = promise, .boot = synced_at_cut_.size()};
}

void Checker::OnCompleted(const std::string& key, uint64_t number, Outcome outcome, uint64_t epoch,
                          uint64_t index) {
  Write& write = keys_[key][number];
  write.outcome = outcome;
  write.epoch = epoch;
  write.index = index;
  acknowledged_ += outcome == Outcome::kAcknowledged;
  if (write.promise == Promise::kDefault && outcome == Outcome::kAcknowledged)
    synced_ = std::max(synced_, LogPosition{epoch, index});
}

void Checker::OnPowerCut() {
  synced_at_cut_.push_back(synced_);
  highest_heard_ = 0;  // A message is delivered once a quorum holds it, synced or not.
}

bool Checker::WasUnsyncedAtPowerCut(const Write& write) const {
  return write.promise != Promise::kDefault && write.boot < synced_at_cut_.size() &&
         LogPosition{write.epoch, write.index} > synced_at_cut_[write.boot];
}

void Checker::OnHeard(int node, uint64_t previous, uint64_t total) {
  ++heard_;
  highest_heard_ = std::max(highest_heard_, total);
  if (previous != 0 && total != previous + 1) {
    misheard_.push_back(
        absl::StrCat("node ", node, " heard the total ", total, " after ", previous));
  }
}

// The steps of one Check().
class Checker::Audit {
 public:
  Audit(const Checker& checker, const Crashes& crashes) : checker_(checker), crashes_(crashes) {}

  void Read(const StoredEntry& present);
  void Read(const Dropped& dropped);
  void Verify(const std::string& key, const History& history);
  // After all others.
  void VerifyTransactions();
  Verdict Take() { return std::move(verdict_); }

 private:
  using Which = std::pair<std::string, uint64_t>;  // key and number

  void Violated(std::string what) { verdict_.violations.push_back(std::move(what)); }
  void VerifyCount(const std::string& key, const History& history);
  void VerifyMissing(const std::string& key, uint64_t number, const Write& write);
  const Write* Find(const std::string& key, uint64_t number) const;

  const Checker& checker_;
  const Crashes& crashes_;
  Verdict verdict_;
  absl::flat_hash_map<std::string, StoredEntry> data_;
  // Acknowledged writes that a file has at the position of their receipt.
  std::set<Which> reported_;
  std::set<std::tuple<int, std::string, uint64_t, uint64_t>> seen_;
  // By node, epoch and index: the dropped totals, less the dropped counters.
  std::map<std::tuple<int, uint64_t, uint64_t>, int> unpaired_;
};

const Checker::Write* Checker::Audit::Find(const std::string& key, uint64_t number) const {
  const auto history = checker_.keys_.find(key);
  if (history == checker_.keys_.end()) return nullptr;
  const auto write = history->second.find(number);
  return write == history->second.end() ? nullptr : &write->second;
}

void Checker::Audit::Read(const StoredEntry& present) {
  if (present.key != kTotalKey && !checker_.keys_.contains(present.key))
    Violated(absl::StrCat(present.key, " is there and nobody wrote it"));
  data_[present.key] = present;
}

void Checker::Audit::Read(const Dropped& d) {
  const std::string what =
      absl::StrCat("node ", d.node, " dropped ", d.key, " ", PositionText(d.epoch, d.index), ": ");
  if (!seen_.emplace(d.node, d.key, d.epoch, d.index).second) return Violated(what + "twice");
  const auto history = checker_.keys_.find(d.key);
  if (d.key == kTotalKey) {
    ++unpaired_[{d.node, d.epoch, d.index}];
    return;
  }
  if (history != checker_.keys_.end() && !history->second.empty() &&
      IsCounter(history->second.begin()->second.promise)) {
    if (history->second.begin()->second.promise == Promise::kTransaction)
      --unpaired_[{d.node, d.epoch, d.index}];
    ++verdict_.reported_unknown;  // a counter: see VerifyCount
    return;
  }
  const auto number = NumberIn(d.key, d.value);
  const Write* write = number ? Find(d.key, *number) : nullptr;
  if (write == nullptr) return Violated(absl::StrCat(what, "nobody wrote ", d.value.substr(0, 80)));
  switch (write->outcome) {
    case Outcome::kRefused:
      return Violated(what + "its write was refused");
    case Outcome::kUnknown:
      ++verdict_.reported_unknown;
      return;
    case Outcome::kAcknowledged:
      break;
  }
  if (write->epoch == d.epoch && write->index == d.index) {
    reported_.emplace(d.key, *number);
    if (IsByQuorum(write->promise)) Violated(what + "it was acknowledged by a quorum");
  } else if (d.epoch < write->epoch) {
    ++verdict_.reported_unknown;  // a copy
  } else {
    Violated(absl::StrCat(what, "its receipt says ", PositionText(write->epoch, write->index)));
  }
}

void Checker::Audit::Verify(const std::string& key, const History& history) {
  for (const auto& [number, write] : history) {
    ++verdict_.operations;
    verdict_.acknowledged += write.outcome == Outcome::kAcknowledged;
    verdict_.refused += write.outcome == Outcome::kRefused;
    verdict_.unknown += write.outcome == Outcome::kUnknown;
  }
  if (IsCounter(history.begin()->second.promise)) return VerifyCount(key, history);

  const auto present = data_.find(key);
  std::optional<uint64_t> final;
  if (present != data_.end()) {
    final = NumberIn(key, present->second.value);
    const auto write = final ? history.find(*final) : history.end();
    if (write == history.end()) {
      return Violated(absl::StrCat(
          key, " has a value that nobody wrote: ", present->second.value.substr(0, 80)));
    }
    if (write->second.outcome == Outcome::kRefused)
      Violated(absl::StrCat(key, " has the refused write ", *final));
    if (write->second.outcome == Outcome::kAcknowledged &&
        write->second.index != present->second.version) {
      Violated(absl::StrCat(key, " has version ", present->second.version, ", its receipt says ",
                            PositionText(write->second.epoch, write->second.index)));
    }
  }
  for (const auto& [number, write] : history) {
    if (write.outcome != Outcome::kAcknowledged) continue;
    if (!final || number > *final) {
      VerifyMissing(key, number, write);
    } else if (reported_.contains({key, number})) {
      if (number == *final) {
        ++verdict_.reported;  // but not measured
        Violated(absl::StrCat(key, ": ", number, " is in the data and was reported as dropped"));
      } else {
        ++verdict_.reported_unknown;
      }
    }
  }
}

void Checker::Audit::VerifyMissing(const std::string& key, uint64_t number, const Write& write) {
  const std::string what =
      absl::StrCat(key, ": ", number, " ", PositionText(write.epoch, write.index));
  if (IsByQuorum(write.promise)) {
    if (checker_.WasUnsyncedAtPowerCut(write)) {
      ++verdict_.gone_with_power;
      return;
    }
    ++verdict_.lost;
    const char* const how = write.promise == Promise::kDefault ? "by default" : "by a quorum";
    return Violated(absl::StrCat(what, " was acknowledged ", how, " and is not there"));
  }
  if (reported_.contains({key, number})) {
    ++verdict_.reported;
    ++verdict_.measured;
  } else if (write.promise == Promise::kMemory && crashes_.Explains(write.epoch, write.index)) {
    ++verdict_.gone_with_process;
  } else if (crashes_.LostWithDisk(write.epoch, write.index)) {
    ++verdict_.gone_with_disk;
  } else {
    ++verdict_.measured;
    Violated(what + " is not there, and nobody said so");
  }
}

void Checker::Audit::VerifyCount(const std::string& key, const History& history) {
  uint64_t acknowledged = 0;
  uint64_t unknown = 0;
  uint64_t owed = 0;
  for (const auto& [number, write] : history) {
    owed += write.outcome == Outcome::kAcknowledged && !checker_.WasUnsyncedAtPowerCut(write);
    acknowledged += write.outcome == Outcome::kAcknowledged;
    unknown += write.outcome == Outcome::kUnknown;
  }
  const auto present = data_.find(key);
  uint64_t sum = 0;
  if (present != data_.end() && !absl::SimpleAtoi(present->second.value, &sum))
    return Violated(absl::StrCat(key, " is no number"));
  if (history.begin()->second.promise == Promise::kTransaction) verdict_.transactions += sum;
  if (sum < acknowledged) verdict_.gone_with_power += acknowledged - std::max(sum, owed);
  if (sum >= owed && sum <= acknowledged + unknown) return;
  if (sum < owed) verdict_.lost += owed - sum;
  Violated(absl::StrCat(key, " is ", sum, " after ", acknowledged, " acknowledged increments and ",
                        unknown, " of unknown outcome"));
}

void Checker::Audit::VerifyTransactions() {
  const auto present = data_.find(kTotalKey);
  const std::string total = present == data_.end() ? "0" : present->second.value;
  if (total != absl::StrCat(verdict_.transactions)) {
    Violated(absl::StrCat("a transaction is torn, or has lost an update: the total is ", total,
                          ", and the counters add up to ", verdict_.transactions));
  }
  for (const auto& [where, unpaired] : unpaired_) {
    if (unpaired == 0) continue;
    const auto [node, epoch, index] = where;
    Violated(absl::StrCat("node ", node, " dropped half of the transaction ",
                          PositionText(epoch, index)));
  }
  verdict_.messages = checker_.heard_;
  for (const std::string& misheard : checker_.misheard_) Violated(misheard);
  if (checker_.highest_heard_ > verdict_.transactions) {
    Violated(absl::StrCat("the total ", checker_.highest_heard_,
                          " was published, and is not in the data"));
  }
}

Verdict Checker::Check(const std::vector<StoredEntry>& data, const std::vector<Dropped>& dropped,
                       const Crashes& crashes) const {
  Audit audit(*this, crashes);
  for (const StoredEntry& present : data) audit.Read(present);
  for (const Dropped& d : dropped) audit.Read(d);
  for (const auto& [key, history] : keys_) audit.Verify(key, history);
  audit.VerifyTransactions();
  return audit.Take();
}

}  // namespace vigil::chaos
