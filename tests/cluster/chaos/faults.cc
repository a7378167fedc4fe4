#include "tests/cluster/chaos/faults.h"

#include <algorithm>

namespace vigil::chaos {
namespace {

constexpr absl::Duration kShort = absl::Milliseconds(100);
// How long a fault waits for its opportunity. If that does not come, the fault is not counted, and
// this is no error.
constexpr absl::Duration kOpportunityTimeout = absl::Seconds(10);

bool TimedOut(const absl::Status& status) { return absl::IsDeadlineExceeded(status); }

}  // namespace

Faults::Faults(Group& group, process::Network& network, const Disks& disks, PowerSupply& power,
               Results& results, Dice dice, absl::Duration longest)
    : group_(group),
      network_(network),
      disks_(disks),
      power_(power),
      results_(results),
      dice_(dice),
      longest_(longest) {}

const std::vector<Faults::Kind>& Faults::Catalog() {
  static const std::vector<Kind> kinds = {
      {"kill", Needs::kProcesses, &Faults::Killed},
      {"kill_two", Needs::kProcesses, &Faults::TwoKilled},
      {"kill_all", Needs::kProcesses, &Faults::AllKilled},
      {"power_cut", Needs::kProcesses, &Faults::PowerCut},
      {"pause", Needs::kProcesses, &Faults::Paused},
      {"stutter", Needs::kProcesses, &Faults::Stuttered},
      {"wake_alone", Needs::kProcesses, &Faults::WokenAlone},
      {"start_alone", Needs::kProcesses, &Faults::StartedAlone},
      {"restart", Needs::kProcesses, &Faults::Restarted},
      {"isolate", Needs::kNetwork, &Faults::Isolated},
      {"cut_one_way", Needs::kNetwork, &Faults::CutOneWay},
      {"cut_between_two", Needs::kNetwork, &Faults::CutBetweenTwo},
      {"loss", Needs::kNetwork, &Faults::Lossy},
      {"reset", Needs::kNetwork, &Faults::Refused},
      {"slow_link", Needs::kNetwork, &Faults::Slowed},
      {"unplug", Needs::kNetwork, &Faults::Unplugged},
      {"clock_step", Needs::kNetwork, &Faults::ClockStepped},
      {"full_disk", Needs::kDisk, &Faults::FullDisk},
  };
  return kinds;
}

std::vector<std::string> Faults::AllKinds() {
  std::vector<std::string> names;
  for (const Kind& kind : Catalog()) names.push_back(kind.name);
  return names;
}

std::vector<std::string> Faults::Kinds() const {
  std::vector<std::string> names;
  for (const Kind& kind : Catalog()) {
    if (kind.needs == Needs::kNetwork && !network_.has_faults()) continue;
    if (kind.needs == Needs::kDisk && !disks_[0]->can_be_full()) continue;
    names.push_back(kind.name);
  }
  return names;
}

absl::Status Faults::Inject(const std::string& name) {
  const auto kind = std::find_if(Catalog().begin(), Catalog().end(),
                                 [&](const Kind& k) { return k.name == name; });
  return (this->*kind->play)();
}

// ---- chance -----------------------------------------------------------------

int Faults::PickNode() {
  const int any = dice_.Below(group_.size());
  return dice_.Below(2) == 0 ? group_.master().value_or(any) : any;
}

absl::Status Faults::Hold(absl::Duration at_most) {
  const absl::Duration time = dice_.Within(kShort, at_most);
  if (dice_.Below(4) != 0) return group_.RunFor(time);
  if (absl::Status s = group_.RunFor(time / 2); !s.ok()) return s;
  if (absl::Status s = Killed(); !s.ok()) return s;
  return group_.RunFor(time / 2);
}

// ---- processes --------------------------------------------------------------

absl::Status Faults::Quit(int node) {
  if (absl::Status s = group_.Quit(node); !s.ok()) return s;
  return group_.AwaitExits();
}

absl::Status Faults::Killed() {
  Count("kill");
  return group_.Restart({PickNode()}, dice_.Within(absl::ZeroDuration(), longest_ / 2));
}

absl::Status Faults::TwoKilled() {
  Count("kill_two");
  return group_.Restart(group_.Others(dice_.Below(group_.size())),
                        dice_.Within(absl::ZeroDuration(), longest_ / 2));
}

absl::Status Faults::AllKilled() {
  Count("kill_all");
  return group_.Restart(group_.Others(-1), dice_.Within(absl::ZeroDuration(), longest_ / 4));
}

absl::Status Faults::PowerCut() {
  Count("power_cut");
  // The sync of a kDisk write would also save default writes that were wrongly left unsynced. So
  // most cuts wait for a run of default writes. The others may hit a group that is still recovering.
  if (dice_.Below(4) != 0) {
    const absl::Status aimed = group_.Await("default writes", absl::Seconds(2),
                                            [&] { return group_.default_writes_in_a_row() >= 8; });
    if (!aimed.ok() && !TimedOut(aimed)) return aimed;
  }
  if (absl::Status s = group_.CutPower(power_); !s.ok()) return s;
  for (int node = 0; node < group_.size(); ++node) {
    if (absl::Status s = group_.Start(node); !s.ok()) return s;
  }
  return absl::OkStatus();
}

absl::Status Faults::Paused() {
  Count("pause");
  const int node = PickNode();
  group_.Pause(node);
  if (absl::Status s = group_.RunFor(dice_.Within(kShort, longest_)); !s.ok()) return s;
  group_.Resume(node);
  return absl::OkStatus();
}

// Each pause is too short to put the replica out of sync, so default writes must wait for it. When
// the replica wakes, its reader races with the records that it has missed.
absl::Status Faults::Stuttered() {
  Count("stutter");
  const int node = PickOther(group_.master().value_or(0));
  for (const absl::Time end = absl::Now() + longest_ / 2; absl::Now() < end;) {
    group_.Pause(node);
    if (absl::Status s = group_.RunFor(kShort); !s.ok()) return s;
    group_.Resume(node);
    if (absl::Status s = group_.RunFor(kShort / 2); !s.ok()) return s;
  }
  return absl::OkStatus();
}

absl::Status Faults::WokenAlone() {
  Count("wake_alone");
  const int node = PickNode();
  // The node must have served reads before.
  if (absl::Status s = group_.RunFor(3 * kShort); !s.ok()) return s;
  group_.Pause(node);
  return ReturnAlone(node);
}

absl::Status Faults::StartedAlone() {
  Count("start_alone");
  const int node = PickNode();
  if (absl::Status s = group_.KillAndWait(node); !s.ok()) return s;
  return ReturnAlone(node);
}

absl::Status Faults::ReturnAlone(int node) {
  // Long enough for a failover, or for the master to close its stream to the node.
  if (absl::Status s = group_.RunFor(absl::Milliseconds(1500)); !s.ok()) return s;
  for (const int other : group_.Others(node)) group_.Pause(other);
  if (absl::Status s = group_.RunFor(kMaxStaleness); !s.ok()) return s;
  if (group_.at(node).child) {
    group_.Resume(node);
  } else if (absl::Status s = group_.Start(node); !s.ok()) {
    return s;
  }
  absl::Status status = group_.Await("start of a node", 3 * kOpportunityTimeout,
                                     [&] { return group_.at(node).opened; });
  if (status.ok()) status = group_.RunFor(2 * kShort);
  for (const int other : group_.Others(node)) group_.Resume(other);
  return status;
}

absl::Status Faults::Restarted() {
  Count("restart");
  const int node = PickNode();
  if (!group_.at(node).responsive()) return absl::OkStatus();
  if (absl::Status s = Quit(node); !s.ok()) return s;
  if (absl::Status s = group_.RunFor(dice_.Within(absl::ZeroDuration(), longest_ / 2)); !s.ok())
    return s;
  return group_.Start(node);
}

// ---- network ----------------------------------------------------------------

absl::Status Faults::Isolated() {
  Count("isolate");
  if (absl::Status s = group_.Isolate(PickNode()); !s.ok()) return s;
  return Hold(longest_);
}

absl::Status Faults::CutOneWay() {
  Count("cut_one_way");
  const int node = PickNode();
  const bool inbound = dice_.Below(2) == 0;  // else the others do not receive from it
  std::vector<int> peers = group_.Others(node);
  if (dice_.Below(2) == 0) peers = {PickOther(node)};
  for (const int other : peers) {
    absl::Status s = inbound ? network_.Cut(other, node) : network_.Cut(node, other);
    if (!s.ok()) return s;
  }
  return Hold(longest_);
}

absl::Status Faults::CutBetweenTwo() {
  Count("cut_between_two");
  const int node = PickNode();
  const int other = PickOther(node);
  for (absl::Status s : {network_.Cut(node, other), network_.Cut(other, node)}) {
    if (!s.ok()) return s;
  }
  return Hold(longest_);
}

absl::Status Faults::Lossy() {
  Count("loss");
  for (const int node : group_.Others(dice_.Below(group_.size() + 1))) {
    if (absl::Status s = network_.Lose(node, 2 + dice_.Below(30)); !s.ok()) return s;
  }
  return Hold(longest_);
}

absl::Status Faults::Refused() {
  Count("reset");
  if (absl::Status s = network_.Reset(PickNode()); !s.ok()) return s;
  return Hold(longest_);
}

absl::Status Faults::Slowed() {
  Count("slow_link");
  absl::Status s = network_.Slow(PickNode(), 64 << dice_.Below(6));
  if (!s.ok()) return s;
  return Hold(longest_);
}

absl::Status Faults::Unplugged() {
  Count("unplug");
  if (absl::Status s = network_.Unplug(PickNode()); !s.ok()) return s;
  return Hold(longest_);
}

// All clocks step back, links break for a moment, and then the replicas must elect a master. The
// step forward ends all locks early, so no holder is alive then.
absl::Status Faults::ClockStepped() {
  const absl::Status ready =
      group_.Await("group in sync", kOpportunityTimeout, [&] { return group_.InSync(); });
  if (!ready.ok()) return TimedOut(ready) ? absl::OkStatus() : ready;
  Count("clock_step");
  const int master = *group_.master();
  if (!clock_.SetAhead(-absl::Minutes(20))) return absl::InternalError("cannot step the clock");
  if (absl::Status s = network_.Reset(PickOther(master)); !s.ok()) return s;
  if (absl::Status s = group_.RunFor(absl::Seconds(1)); !s.ok()) return s;
  if (absl::Status s = network_.Heal(); !s.ok()) return s;
  const int killed = group_.master().value_or(master);
  if (absl::Status s = group_.KillAndWait(killed); !s.ok()) return s;
  const absl::Status elected =
      group_.Await("a master after a step of the clock", 3 * kOpportunityTimeout,
                   [&] { return group_.master().value_or(killed) != killed; });
  if (!elected.ok()) return elected;
  for (const int node : group_.Others(killed)) {
    if (absl::Status s = group_.KillAndWait(node); !s.ok()) return s;
  }
  clock_.SetAhead(absl::ZeroDuration());
  for (const int node : group_.Others(-1)) {
    if (absl::Status s = group_.Start(node); !s.ok()) return s;
  }
  return absl::OkStatus();
}

// ---- disk -------------------------------------------------------------------

absl::Status Faults::FullDisk() {
  Count("full_disk");
  const int node = PickNode();
  Disk& disk = *disks_[static_cast<size_t>(node)];
  process::SupervisedNode& target = group_.at(node);
  const bool opening = !target.responsive();
  target.may_fail = opening;
  if (absl::Status s = disk.Fill(); !s.ok()) return s;
  if (absl::Status s = group_.RunFor(dice_.Within(kShort, longest_)); !s.ok()) return s;
  if (absl::Status s = disk.Empty(); !s.ok()) return s;
  // A node that was open resumes by itself.
  return opening ? group_.Restart({node}, kShort) : absl::OkStatus();
}

}  // namespace vigil::chaos
