#include "vigil/internal/control/group_limit.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "engine/keyspace/eviction.h"
#include "vigil/internal/option_table.h"

namespace vigil {
namespace {

constexpr uint64_t kUnlimitedBytes = UINT64_MAX;
// A greater one is garbage, and incrementing it could overflow.
constexpr uint64_t kSerialMax = uint64_t{1} << 62;

// Which keys a policy never evicts. The numbers are on disk and on the wire.
constexpr uint64_t kSparesNone = 0;
constexpr uint64_t kSparesPersistent = 1;
constexpr uint64_t kSparesAll = 2;

uint64_t SparedBy(Eviction policy) {
  if (policy == Eviction::kNoEviction) return kSparesAll;
  return engine::IsVolatile(policy) ? kSparesPersistent : kSparesNone;
}

}  // namespace

GroupLimit::GroupLimit(const Options& opened, std::string_view saved)
    : opened_(ValuesOf(opened)),
      own_(opened_),
      policy_(opened.eviction_policy()),
      record_{.value = opened_, .opened = opened_} {
  if (const std::optional<Report> report = Parse(saved))
    record_ = report->record;
}

GroupLimit::Values GroupLimit::ValuesOf(const Options& options) {
  return {options.max_memory == 0 ? kUnlimitedBytes : options.max_memory,
          SparedBy(options.eviction_policy())};
}

std::string GroupLimit::Advance(bool is_master,
                                const std::vector<Peer>& peers) {
  // Half of the members include one of every majority. A master writes the record itself.
  const auto is_unheard = [](const Peer& peer) {
    return peer.member && (peer.down || peer.text.empty());
  };
  informed_ = (is_master && informed_) ||
              2 * std::ranges::count_if(peers, is_unheard) <=
                  1 + std::ranges::count(peers, true, &Peer::member);
  std::array<bool, 2> unanimous = {true, true};
  for (const Peer& peer : peers) {
    const std::optional<Report> report = Parse(peer.text);
    for (const Setting setting : {kBytes, kSpared}) {
      if (peer.member && (!report || report->own[setting] != own_[setting]))
        unanimous[setting] = false;
    }
    if (!report) continue;
    // Each node begins with a record of its own, and the master's counts.
    if (report->record.serial > record_.serial ||
        (report->record.serial == record_.serial && peer.master && !is_master))
      record_ = report->record;
  }
  if (!is_master) return {};
  const bool evicted = evicts();
  for (const Setting setting : {kBytes, kSpared}) {
    if (own_[setting] >= record_.value[setting] ||
        (unanimous[setting] && own_[setting] != record_.opened[setting]))
      Write(setting);
  }
  if (evicts() == evicted) return {};
  return absl::StrCat(
      "eviction is now ", NameOf(policy_),
      ", by the options of all members; it evicts keys that the "
      "former policy kept");
}

bool GroupLimit::Change(bool is_master, const Options& options,
                        const OptionChanges& changes) {
  own_ = ValuesOf(options);
  policy_ = options.eviction_policy();
  bool relied_on = false;
  for (const Setting setting : {kBytes, kSpared}) {
    const bool named = setting == kBytes ? changes.max_memory.has_value()
                                         : changes.eviction.has_value();
    if (!is_master || !named) continue;
    // Also the same value: the call that has set it may have failed.
    relied_on |= own_[setting] >= record_.value[setting];
    Write(setting);
  }
  return relied_on;
}

GroupLimit::SavedBy GroupLimit::WhoHasSaved(const std::vector<Peer>& peers,
                                            bool saved_here) const {
  // Another master's record has replaced it.
  if (record_.value[kBytes] < own_[kBytes] ||
      record_.value[kSpared] < own_[kSpared])
    return SavedBy::kFew;
  int members = 1, saved = saved_here;
  bool all = saved_here;
  for (const Peer& peer : peers) {
    if (!peer.member) continue;
    const std::optional<Report> report = Parse(peer.text);
    const bool has =
        report && report->record == record_ && peer.text.ends_with(kSavedMark);
    ++members;
    saved += has;
    all &= has || peer.down;
  }
  if (2 * saved <= members) return SavedBy::kFew;
  return all ? SavedBy::kMajorityAndAllThatAreUp : SavedBy::kMajority;
}

void GroupLimit::Write(Setting setting) {
  if (record_.value[setting] == own_[setting] &&
      record_.opened[setting] == opened_[setting])
    return;
  ++record_.serial;
  record_.value[setting] = own_[setting];
  record_.opened[setting] = opened_[setting];
}

size_t GroupLimit::max_memory() const {
  const uint64_t bytes = std::max(own_[kBytes], record_.value[kBytes]);
  return bytes == kUnlimitedBytes ? 0 : bytes;
}

std::string GroupLimit::Warning() const {
  std::vector<std::string> lines;
  if (own_[kBytes] < record_.value[kBytes]) {
    lines.push_back(absl::StrCat("max_memory is ", own_[kBytes],
                                 " in this node's options, but ", max_memory(),
                                 max_memory() == 0 ? " (no limit)" : "",
                                 " in its group, and that stays in force"));
  }
  if (!evicts()) {
    lines.push_back(absl::StrCat(
        "eviction is ", NameOf(policy_), " in this node's options, but ",
        record_.value[kSpared] == kSparesAll ? "noeviction"
                                             : "a volatile policy",
        " in its group, so as master it would refuse writes at the limit"));
  }
  if (lines.empty()) return {};
  return absl::StrCat(absl::StrJoin(lines, "; "),
                      ". Correct the options, or change the group's value with "
                      "`vigil-cli config set`");
}

std::string GroupLimit::Text() const {
  return absl::StrCat(record_.serial, " ", absl::StrJoin(record_.value, " "),
                      " ", absl::StrJoin(record_.opened, " "), " ",
                      absl::StrJoin(own_, " "));
}

// A later version may append words.
std::optional<GroupLimit::Report> GroupLimit::Parse(std::string_view text) {
  Report report;
  Record& record = report.record;
  const std::array numbers = {&record.serial,          &record.value[kBytes],
                              &record.value[kSpared],  &record.opened[kBytes],
                              &record.opened[kSpared], &report.own[kBytes],
                              &report.own[kSpared]};
  const std::vector<std::string> words = absl::StrSplit(std::string(text), ' ');
  if (words.size() < numbers.size()) return std::nullopt;
  for (size_t i = 0; i < numbers.size(); ++i) {
    if (!absl::SimpleAtoi(words[i], numbers[i])) return std::nullopt;
  }
  if (record.serial > kSerialMax) return std::nullopt;
  return report;
}

}  // namespace vigil
