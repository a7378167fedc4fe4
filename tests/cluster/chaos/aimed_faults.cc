#include "tests/cluster/chaos/aimed_faults.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/str_cat.h"
#include "tests/cluster/chaos/message.h"

namespace vigil::chaos {
namespace {

// How long a fault waits for the recovery that it has provoked.
constexpr absl::Duration kChanceTimeout = absl::Seconds(10);
// A master trims its log within this time after a checkpoint.
constexpr absl::Duration kTrimTime = absl::Seconds(1);

// Twice as much as the log on disk holds.
constexpr uint64_t kWritesPastLog = 2 * kLogBytes / kFloodBytes;
// The log holds these easily, and they take two seconds at kCrawlKilobits.
constexpr uint64_t kWritesWithinLog = (512 << 10) / kFloodBytes;
constexpr int kCrawlKilobits = 2000;
// A full sync of a few megabytes takes a second or more at this rate.
constexpr int kSyncKilobits = 20'000;

enum class Blow {
  kKillMaster,
  kKillNode,
  kCutOffMaster,
  kLoseMasterDisk,
  kLoseNodeDisk,
};
constexpr const char* kBlowNames[] = {"kill_master", "kill_node", "cut_off_master",
                                      "lose_master_disk", "lose_node_disk"};

}  // namespace

const std::vector<AimedFaults::Kind>& AimedFaults::Catalog() {
  static const std::vector<Kind> kinds = {
      {"in_full_sync", Needs::kNetwork, &AimedFaults::InFullSync},
      {"in_unloaded_sync", Needs::kNetworkAndMemoryLimit, &AimedFaults::InUnloadedSync},
      {"in_two_full_syncs", Needs::kNetwork, &AimedFaults::InTwoFullSyncs},
      {"in_rewind", Needs::kNetwork, &AimedFaults::InRewind},
      {"in_repair", Needs::kNetwork, &AimedFaults::InRepair},
      {"in_handover", Needs::kNetwork, &AimedFaults::InHandover},
      {"in_start", Needs::kProcesses, &AimedFaults::InStart},
  };
  return kinds;
}

std::vector<std::string> AimedFaults::AllKinds() {
  std::vector<std::string> names;
  for (const Kind& kind : Catalog()) names.push_back(kind.name);
  return names;
}

std::vector<std::string> AimedFaults::Kinds() const {
  std::vector<std::string> names;
  for (const Kind& kind : Catalog()) {
    if (kind.needs != Needs::kProcesses && !network_.has_faults()) continue;
    if (kind.needs == Needs::kNetworkAndMemoryLimit && !results_.memory_limit) continue;
    names.push_back(kind.name);
  }
  return names;
}

absl::Status AimedFaults::Inject(const std::string& name) {
  if (absl::Status s = AwaitChance([&] { return group_.Whole(); }); !s.ok() || !group_.Whole())
    return s;
  const int master = *group_.master();
  const process::NodeState& state = group_.at(master).state;
  aim_ = {.kind = name,
          .master = master,
          .node = dice_.OtherThan(master, group_.size()),
          .whole = {state.epoch, state.commit_index}};
  const auto kind = std::ranges::find(Catalog(), name, &Kind::name);
  return (this->*kind->provoke)();
}

// ---- recoveries -------------------------------------------------------------

absl::Status AimedFaults::InFullSync() {
  if (absl::Status s = OutrunNode(); !s.ok()) return s;
  return StrikeWhen(absl::Milliseconds(300), [&] { return IsInFullSync(aim_.node); });
}

absl::Status AimedFaults::InUnloadedSync() {
  if (absl::Status s = OutrunNode(); !s.ok()) return s;
  return StrikeWhen(absl::Milliseconds(300), [&] { return IsUnloaded(aim_.node); });
}

// The writers rest while the replicas are paused. So the records that the master cannot hand back
// after a failover are all padding.
absl::Status AimedFaults::InTwoFullSyncs() {
  if (absl::Status s = group_.SetRunning(false); !s.ok()) return s;
  if (absl::Status s = AwaitChance([&] { return group_.Converged(); }); !s.ok()) return s;
  if (!group_.Converged() || group_.master() != aim_.master) return group_.SetRunning(true);
  const std::vector<int> replicas = group_.Others(aim_.master);
  const process::NodeState& master = group_.at(aim_.master).state;
  const uint64_t before = master.last_index;
  for (const int node : replicas) group_.Pause(node);
  if (absl::Status s = WriteOnMaster(Pad{2 * kWritesPastLog, true}); !s.ok()) return s;
  if (absl::Status s = group_.RunFor(kTrimTime); !s.ok()) return s;
  group_.ExpectUnreadable(aim_.master, master.last_index - before);
  if (absl::Status s = network_.Slow(aim_.master, 2 * kSyncKilobits); !s.ok()) return s;
  for (const int node : replicas) group_.Resume(node);
  const absl::Status struck = StrikeWhen(absl::Milliseconds(300), [&] {
    return std::ranges::all_of(replicas, [&](int node) {
      return results_.memory_limit ? IsUnloaded(node) : IsInFullSync(node);
    });
  });
  return struck.ok() ? group_.SetRunning(true) : struck;
}

absl::Status AimedFaults::InRewind() {
  aim_.node = aim_.master;
  if (absl::Status s = group_.Isolate(aim_.node); !s.ok()) return s;
  // The rewind must fetch the keys that the isolated master overwrites.
  if (absl::Status s = WriteOnMaster(Pad{kWritesWithinLog}); !s.ok()) return s;
  const absl::Status replaced =
      AwaitChance([&] { return group_.master().value_or(aim_.node) != aim_.node; });
  if (!replaced.ok()) return replaced;
  aim_.master = group_.master().value_or(aim_.node);
  if (absl::Status s = WriteOnMaster(Pad{kWritesWithinLog}); !s.ok()) return s;
  if (absl::Status s = network_.Heal(); !s.ok()) return s;
  if (absl::Status s = network_.Slow(aim_.master, kCrawlKilobits); !s.ok()) return s;
  const process::SupervisedNode& node = group_.at(aim_.node);
  return StrikeWhen(absl::Milliseconds(300),
                    [&] { return node.state.syncing && !node.state.in_full_sync; });
}

absl::Status AimedFaults::InRepair() {
  if (absl::Status s = group_.KillAndWait(aim_.node); !s.ok()) return s;
  const std::string suffix = repairs_++ % 2 == 0 ? ".log" : "CURRENT";
  PrintEvent(group_.at(aim_.node).name + " loses the files *" + suffix);
  if (absl::Status s = group_.DamageDisk(aim_.node, aim_.whole, suffix); !s.ok()) return s;
  aim_.copy_lost = true;
  if (absl::Status s = network_.Slow(aim_.master, kSyncKilobits); !s.ok()) return s;
  if (absl::Status s = StartDamagedNode(); !s.ok()) return s;
  // It copies the data by a full sync, or from the master's log if that is complete.
  const process::NodeState& state = group_.at(aim_.node).state;
  return StrikeWhen(absl::Milliseconds(300), [&] { return state.last_index < aim_.whole.index; });
}

absl::Status AimedFaults::InHandover() {
  // The successor must catch up first.
  if (absl::Status s = network_.Slow(aim_.master, 4 * kCrawlKilobits); !s.ok()) return s;
  if (absl::Status s = WriteOnMaster(Pad{kWritesWithinLog}); !s.ok()) return s;
  Peer& master = group_.peer(aim_.master);
  master.handing_over = true;
  if (absl::Status s = group_.Send(aim_.master, HandOver{group_.at(aim_.node).name}); !s.ok())
    return s;
  return StrikeWhen(absl::Milliseconds(600), [&] { return master.handing_over; });
}

absl::Status AimedFaults::InStart() {
  const absl::Duration down = dice_.Within(absl::ZeroDuration(), longest_ / 4);
  if (absl::Status s = group_.Restart({aim_.node}, down); !s.ok()) return s;
  const process::NodeState& state = group_.at(aim_.node).state;
  return StrikeWhen(absl::Milliseconds(100), [&] { return !state.master && !state.follows(); });
}

absl::Status AimedFaults::OutrunNode() {
  if (absl::Status s = group_.KillAndWait(aim_.node); !s.ok()) return s;
  if (absl::Status s = WriteOnMaster(Flood{kWritesPastLog}); !s.ok()) return s;
  if (absl::Status s = group_.RunFor(kTrimTime); !s.ok()) return s;
  if (absl::Status s = network_.Slow(aim_.master, kSyncKilobits); !s.ok()) return s;
  return group_.Start(aim_.node);
}

// A damaged node refuses to open while its group has no master, which the slow link can bring
// about. A supervisor would then start it again.
absl::Status AimedFaults::StartDamagedNode() {
  constexpr int kStartsMax = 3;
  process::SupervisedNode& node = group_.at(aim_.node);
  for (int starts = 0; starts < kStartsMax; ++starts) {
    absl::Status status =
        group_.Await("master", 3 * kChanceTimeout, [&] { return group_.master().has_value(); });
    if (status.ok()) status = group_.Start(aim_.node);
    if (!status.ok()) return status;
    node.may_fail = true;
    status = group_.Await("start of a repair", 3 * kChanceTimeout,
                          [&] { return node.opened || !node.child; });
    node.may_fail = false;
    if (!status.ok() || node.opened) return status;
    PrintEvent(node.name + " has failed to open: " + node.failure);
  }
  return absl::InternalError(node.name + " does not repair its directory: " + node.failure);
}

template <typename Command>
absl::Status AimedFaults::WriteOnMaster(Command command) {
  Peer& master = group_.peer(aim_.master);
  master.flooding = true;
  if (absl::Status s = group_.Send(aim_.master, command); !s.ok()) return s;
  return AwaitChance([&] { return !master.flooding; });
}

// ---- the second fault -------------------------------------------------------

absl::Status AimedFaults::StrikeWhen(absl::Duration delay_max,
                                     absl::FunctionRef<bool()> recovering) {
  std::vector<Blow> blows = {Blow::kKillMaster, Blow::kKillNode};
  if (network_.has_faults()) blows.push_back(Blow::kCutOffMaster);
  if (!aim_.copy_lost) blows.insert(blows.end(), {Blow::kLoseMasterDisk, Blow::kLoseNodeDisk});
  const Blow blow = blows[static_cast<size_t>(dice_.Below(static_cast<int>(blows.size())))];
  const absl::Duration delay = dice_.Within(absl::ZeroDuration(), delay_max);
  const absl::Duration time = dice_.Within(absl::ZeroDuration(), longest_);

  if (absl::Status s = AwaitChance(recovering); !s.ok() || !recovering()) return s;
  if (absl::Status s = group_.RunFor(delay); !s.ok()) return s;
  const char* const name = kBlowNames[static_cast<int>(blow)];
  if (recovering()) {
    ++results_.faults[aim_.kind];
    ++results_.second_faults[name];
  }
  const int master = group_.master().value_or(aim_.master);
  PrintEvent(absl::StrCat(name, recovering() ? " " : ", too late to be ", aim_.kind, " of ",
                          group_.at(aim_.node).name, ": ", group_.Describe()));
  switch (blow) {
    case Blow::kKillMaster:
      return group_.Restart({master}, time);
    case Blow::kKillNode:
      return group_.Restart({aim_.node}, time / 4);
    case Blow::kCutOffMaster:
      if (absl::Status s = group_.Isolate(master); !s.ok()) return s;
      return group_.RunFor(time);
    case Blow::kLoseMasterDisk:
      return LoseDisk(master, time);
    case Blow::kLoseNodeDisk:
      return LoseDisk(aim_.node, time / 4);
  }
  return absl::OkStatus();
}

absl::Status AimedFaults::LoseDisk(int node, absl::Duration down) {
  if (absl::Status s = group_.KillAndWait(node); !s.ok()) return s;
  if (absl::Status s = group_.EraseDisk(node, aim_.whole); !s.ok()) return s;
  if (absl::Status s = group_.RunFor(down); !s.ok()) return s;
  return group_.Start(node);
}

absl::Status AimedFaults::AwaitChance(absl::FunctionRef<bool()> done) {
  const absl::Status status = group_.Await("chance", kChanceTimeout, done);
  return absl::IsDeadlineExceeded(status) ? absl::OkStatus() : status;
}

bool AimedFaults::IsInFullSync(int node) const {
  return group_.at(node).responsive() && group_.at(node).state.in_full_sync;
}

bool AimedFaults::IsUnloaded(int node) const {
  return IsInFullSync(node) && group_.at(node).state.loading;
}

}  // namespace vigil::chaos
