#include "tests/cluster/chaos/scenario.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "tests/cluster/chaos/message.h"
#include "tests/support/process/data_set.h"

namespace vigil::chaos {
namespace {

// The limit from the end of the last fault until all nodes are in sync. TCP alone may take several
// seconds until its next retry, and sentinels back off for up to ten.
constexpr absl::Duration kRecovery = absl::Seconds(60);
constexpr absl::Duration kConvergence = absl::Seconds(20);
// A fault that was asked for may miss its moment: a rewind can be over before the kill. The run
// goes on for it, up to so many rounds of all faults.
constexpr size_t kChances = 5;
// The faults go on until more writes than this are acknowledged. How many fit into a short run
// depends on the machine, and a run with few writes would check little.
constexpr uint64_t kAcknowledgedMin = 1000;
// A run of this length fails unless a fault has hit each kind of recovery.
constexpr absl::Duration kLongRun = absl::Minutes(2);

std::vector<std::string> Joined(std::vector<std::string> first,
                                const std::vector<std::string>& second) {
  first.insert(first.end(), second.begin(), second.end());
  return first;
}

}  // namespace

Scenario::Scenario(Group& group, process::Network& network, const Disks& disks, PowerSupply& power,
                   Results& results, uint64_t seed, const ScenarioOptions& options)
    : group_(group),
      network_(network),
      results_(results),
      options_(options),
      random_(seed),
      faults_(group, network, disks, power, results, Dice(random_), options.longest),
      aimed_(group, network, results, Dice(random_), options.longest) {
  results_.equal = true;
}

std::vector<std::string> Scenario::AllKinds() {
  return Joined(Faults::AllKinds(), AimedFaults::AllKinds());
}

absl::Status Scenario::Run() {
  kinds_ = Joined(faults_.Kinds(), aimed_.Kinds());
  const std::vector<std::string>& wanted = options_.kinds;
  std::erase_if(kinds_, [&](const std::string& kind) {
    return !wanted.empty() && std::find(wanted.begin(), wanted.end(), kind) == wanted.end();
  });
  if (kinds_.empty()) return absl::UnavailableError("none of these faults is possible here");
  if (absl::Status s = Form(); !s.ok()) return s;

  const absl::Time begin = absl::Now();
  absl::Time check_at = begin + options_.check_period;
  const auto is_over = [&] {
    return group_.checker().acknowledged() > kAcknowledgedMin &&
           (absl::Now() - begin >= options_.time || results_.failovers() >= options_.failovers);
  };
  for (size_t overtime = 0;;) {
    std::string kind;
    if (!is_over()) {
      kind = NextKind();
    } else {
      const std::vector<std::string> missing = MissingKinds();
      if (missing.empty() || ++overtime > kChances * kinds_.size()) break;
      kind = missing[overtime % missing.size()];
    }
    if (absl::Status s = Inject(kind); !s.ok()) return s;
    // Sometimes the next fault follows at once.
    if (random_() % 3 != 0) {
      if (absl::Status s = AwaitInSync(); !s.ok()) return s;
      if (absl::Status s = group_.RunFor(absl::Milliseconds(random_() % 1000)); !s.ok()) return s;
    }
    if (absl::Now() < check_at) continue;
    if (absl::Status s = Check(); !s.ok()) return s;
    if (absl::Status s = group_.SetRunning(true); !s.ok()) return s;
    check_at = absl::Now() + options_.check_period;
  }
  results_.seconds = absl::ToDoubleSeconds(absl::Now() - begin);
  if (absl::Status s = Check(); !s.ok()) return s;
  for (const std::string& kind : MissingKinds())
    results_.wrong.push_back("the run has never injected the fault " + kind);
  return CompareDigests();
}

absl::Status Scenario::Form() {
  for (int node = 0; node < group_.size(); ++node) {
    if (absl::Status s = group_.Start(node); !s.ok()) return s;
  }
  if (absl::Status s = AwaitInSync(); !s.ok()) return s;
  if (results_.memory_limit) {
    const int master = *group_.master();
    group_.peer(master).flooding = true;
    absl::Status padded = group_.Send(master, Pad{kPaddingKeys});
    if (padded.ok()) {
      padded = group_.Await("padding", kRecovery,
                            [&] { return !group_.peer(master).flooding && group_.Converged(); });
    }
    if (!padded.ok()) return padded;
  }
  return group_.SetRunning(true);
}

absl::Status Scenario::Inject(const std::string& kind) {
  PrintEvent(absl::StrCat(kind, ": ", group_.Describe()));
  const bool aimed = std::ranges::count(AimedFaults::AllKinds(), kind) > 0;
  const absl::Status status = aimed ? aimed_.Inject(kind) : faults_.Inject(kind);
  return status.ok() ? network_.Heal() : status;
}

std::vector<std::string> Scenario::MissingKinds() const {
  const bool long_run = options_.time >= kLongRun && options_.time != absl::InfiniteDuration();
  std::vector<std::string> kinds;
  if (!options_.kinds.empty()) {
    kinds = kinds_;
  } else if (long_run) {
    kinds = aimed_.Kinds();
  }
  std::erase_if(kinds, [&](const std::string& kind) { return results_.faults.contains(kind); });
  return kinds;
}

// Unlike the dumps, they have the pages of collections, and the node's own keys.
absl::Status Scenario::CompareDigests() {
  const int master = group_.master().value_or(0);
  group_.peer(master).comparing = true;
  absl::Status status = group_.Send(master, CompareCopies{});
  if (status.ok()) {
    status = group_.Await("digests", kConvergence, [&] { return !group_.peer(master).comparing; });
  }
  return results_.equal ? status : absl::DataLossError("the digests differ");
}

std::string Scenario::NextKind() {
  if (left_.empty()) {
    left_ = kinds_;
    std::shuffle(left_.begin(), left_.end(), random_);
  }
  std::string kind = std::move(left_.back());
  left_.pop_back();
  return kind;
}

absl::Status Scenario::AwaitInSync() {
  const absl::Time begin = absl::Now();
  const auto progress = [&](int node) {
    return std::pair(group_.at(node).incarnation, group_.peer(node).quorum_writes);
  };
  std::vector<std::pair<int, uint64_t>> before;
  for (int node = 0; node < group_.size(); ++node) before.push_back(progress(node));
  absl::Status in_sync = group_.Await("group in sync", kRecovery, [&] { return group_.InSync(); });
  if (!in_sync.ok()) return in_sync;
  const absl::Duration linked = absl::Now() - begin;
  if (group_.running()) {
    absl::Status served = group_.Await("service on all nodes", kRecovery, [&] {
      for (int node = 0; node < group_.size(); ++node) {
        if (progress(node) <= before[static_cast<size_t>(node)]) return false;
      }
      return true;
    });
    if (!served.ok()) return served;
  }
  const absl::Duration all = absl::Now() - begin;
  if (all > absl::Seconds(3)) {
    PrintEvent(absl::StrCat("in sync after ", absl::FormatDuration(linked), ", in service after ",
                            absl::FormatDuration(all)));
  }
  results_.recovery_seconds_max =
      std::max(results_.recovery_seconds_max, absl::ToDoubleSeconds(all));
  return absl::OkStatus();
}

// ---- the check --------------------------------------------------------------

absl::Status Scenario::Check() {
  if (absl::Status s = AwaitInSync(); !s.ok()) return s;
  if (absl::Status s = group_.SetRunning(false); !s.ok()) return s;
  if (absl::Status s = AwaitConvergence(); !s.ok()) return s;
  const auto data = CompareData();
  if (!data.ok()) return data.status();
  const auto dropped = AwaitDropped();
  if (!dropped.ok()) return dropped.status();

  group_.ForgetUnreadable();
  results_.verdict = group_.checker().Check(*data, *dropped, group_.crashes());
  results_.plain = group_.read_checker().Check();
  ++results_.checks;
  const Verdict& b = results_.verdict;
  PrintEvent(absl::StrCat("checked: ", b.acknowledged, " acknowledged, ", b.lost, " lost, ",
                          b.reported, " reported as dropped, ", b.measured, " measured, ",
                          b.gone_with_process, " gone with a process, ", b.gone_with_disk,
                          " with a disk, ", b.gone_with_power, " with the power, ", data->size(),
                          " keys"));
  const bool holds = b.holds() && results_.plain.violations.empty() && results_.equal;
  return holds ? absl::OkStatus() : absl::DataLossError("the check failed");
}

absl::StatusOr<std::vector<Dropped>> Scenario::AwaitDropped() {
  const std::set<Dropped>& handed_back = group_.handed_back();
  absl::StatusOr<std::vector<Dropped>> dropped;
  std::set<Dropped> in_files;
  const absl::Status status = group_.Await("report of all dropped writes", kConvergence, [&] {
    dropped = group_.ReadDropped();
    if (!dropped.ok()) return false;
    in_files = {dropped->begin(), dropped->end()};
    return std::ranges::includes(handed_back, in_files);
  });
  if (!status.ok()) {
    return absl::Status(
        status.code(),
        absl::StrCat(status.message(), "; ", dropped.status().ToString(), "; in files ",
                     in_files.size(), ", handed back ", handed_back.size()));
  }
  for (const Dropped& write : handed_back) {
    if (in_files.contains(write)) continue;
    results_.wrong.push_back(absl::StrCat("node ", group_.at(write.node).name, " handed back ",
                                          write.key, " and has it in no file"));
  }
  return dropped;
}

absl::Status Scenario::AwaitConvergence() {
  return group_.Await("convergence", kConvergence, [&] { return group_.Converged(); });
}

absl::StatusOr<std::vector<std::string>> Scenario::DumpAndDiff() {
  if (absl::Status s = group_.DumpAll(kRecovery); !s.ok()) return s;
  std::vector<std::string> differences;
  for (int node = 1; node < group_.size(); ++node) {
    const auto difference =
        process::FirstDifference(group_.at(0).dump_path(), group_.at(node).dump_path());
    if (!difference.ok()) return difference.status();
    if (difference->empty()) continue;
    differences.push_back(
        absl::StrCat(group_.at(0).name, " and ", group_.at(node).name, " differ: ", *difference));
  }
  return differences;
}

absl::StatusOr<std::vector<StoredEntry>> Scenario::CompareData() {
  const uint64_t index = group_.at(0).state.last_index;
  auto differences = DumpAndDiff();
  // A write that has timed out may reach the master after its caller has ended. Then the dumps are
  // of different positions. Copies that really differ still do so in the next ones.
  const bool grew = std::ranges::any_of(
      group_.nodes(), [&](const auto& node) { return node.state.last_index > index; });
  if (differences.ok() && !differences->empty() && grew) {
    if (absl::Status s = AwaitConvergence(); !s.ok()) return s;
    differences = DumpAndDiff();
  }
  if (!differences.ok()) return differences.status();
  results_.equal &= differences->empty();
  std::ranges::move(*differences, std::back_inserter(results_.wrong));
  const std::string first = group_.at(0).dump_path();
  std::vector<StoredEntry> data;
  const absl::Status read = process::ReadDataSet(first, [&](const process::DataSetEntry& entry) {
    data.push_back({entry.key, entry.value, entry.version});
  });
  if (!read.ok()) return read;
  return data;
}

}  // namespace vigil::chaos
