// The scripts "copied_directory", "mode_change" and "quorum_check": what operators do and ask.
#include <algorithm>
#include <memory>

#include "tests/simulation/world/scripts.h"

namespace vigil::simulation {
namespace {

// What SENTINEL CKQUORUM makes of a witness' report (MasterView::WhyNoSuccessor).
bool ExpectsFailover(const WitnessReport& report, bool available, int members) {
  int survivors = 0;
  bool has_successor = false;
  for (const WitnessReport::Node& node : report.nodes) {
    if (node.name == report.master || node.down) continue;
    const bool votes = node.kind == MemberKind::kMember;
    survivors += votes;
    has_successor |= node.promotable && (votes || available);
  }
  return has_successor && (available || survivors >= (members == 2 ? 1 : members / 2 + 1));
}

}  // namespace

// A copy of a member's directory runs at another address. The original answers everybody, while the
// others restart, hand over and lose each other. The copy must neither acknowledge nor lead: it
// would vouch for writes that only the original has, or the other way round.
void Scripts::CopyDirectory() {
  Process& original = *processes_[world_.random.Uniform(processes_.size())];
  world_.Fault("copied_directory", original.name());
  const auto copy = std::make_shared<Process>(original, world_.profile.members);
  // What it has planned refers to it, so it stays until the run ends.
  world_.scheduler.After(absl::Hours(24), [copy] {});
  copy->Start();
  for (int round = 0; round < 6; ++round) {
    const int steps = 1 + static_cast<int>(world_.random.Uniform(2));
    Process& other = After(original, steps);
    switch (world_.random.Uniform(4)) {
      case 0:
        other.Kill("kill");
        break;
      case 1:
        world_.Fault("failover_call", other.name());
        other.monitor().AskFailover({}, other.clock().Mono() + absl::Seconds(1),
                                    /*leaving=*/false, [](const absl::Status&) {});
        break;
      case 2:
        if (world_.streams.BreakOne()) world_.Fault("broken_stream", "*");
        break;
      default:
        world_.Fault("one_way_cut", other.name());
        world_.network.Cut(other.machine(), copy->machine());
        world_.network.Cut(other.machine(), After(original, 3 - steps).machine());
    }
    RunFor(world_.random.Between({}, 4 * world_.profile.down_after));
    world_.network.Mend();
    other.Start();
    if (AwaitWrite(All()) == nullptr) break;
    const replication::MemberView view = copy->member().view();
    if ((view.linked && !view.observer) || copy->member().core().is_master())
      world_.checks.Fail("3: a copy has taken the place of a living member");
  }
  copy->Kill("kill");
  // Also after a violation, its parts must go before it does.
  world_.scheduler.RunUntil(world_.scheduler.now() + kContextSwitch, [] { return false; });
}

// A member is down for so long that it is removed. The others are restarted in turn, and ask for
// the strict mode. Then the first one returns and takes over, and new witnesses name it.
void Scripts::ChangeMode(Process& master) {
  Process& stale = After(master, 1);
  Side rest = All();
  std::erase(rest, &stale);
  stale.Kill("kill");
  const auto all = [&](auto holds) {
    return [&rest, holds] {
      return std::ranges::all_of(rest, [&](Process* each) { return holds(each->member().view()); });
    };
  };
  const auto is_one_of_three = [](const replication::MemberView& view) {
    return view.configuration.voters().size() == 3 && !view.master.empty();
  };
  for (Process* each : rest) {
    if (!Await("5: the three do not settle", all(is_one_of_three))) return;
    if (each->member().view().configuration.policy->mode != replication::Mode::kAvailable)
      return world_.checks.Fail("3: the mode has changed before all voters asked");
    each->Kill("kill");
    each->asks_strict = true;
    each->Start();
  }
  if (!Await("5: the group does not become strict", all([](const auto& view) {
               return view.configuration.Is(replication::Mode::kStrict);
             })) ||
      AwaitWrite(rest) == nullptr)
    return;
  Isolate({&stale});
  world_.checks.OnGivenUp(1u << stale.machine());
  stale.Start();
  stale.monitor().TakeOver(stale.clock().Mono() + absl::Seconds(30));
  if (AwaitWrite({&stale}) == nullptr) return;
  const Epoch takeover = stale.member().view().configuration.recovery;
  Isolate({});
  for (VirtualWitness& witness : witnesses_) witness.Restart();
  RunFor(10 * world_.profile.down_after);
  if (!all([&](const auto& view) { return view.promise < takeover; })())
    return world_.checks.Fail("3: a strict group has given way to a takeover");
  stale.asks_strict = true;
  Wipe({&stale});
  world_.checks.OnGivenUp(0);
  for (VirtualWitness& witness : witnesses_) witness.Restart();
}

// Replicas die, lose power or lose their disks. If the witnesses then expect that a failover would
// succeed, the master dies, and another one must take writes.
void Scripts::CheckQuorum(Process& master) {
  const FaultProfile& profile = world_.profile;
  Side replicas = All();
  std::erase(replicas, &master);
  for (Process* replica : replicas) {
    switch (world_.random.Uniform(6)) {
      case 0:
        replica->Kill("kill");
        break;
      case 1:
        replica->CutPower();
        replica->Start();
        break;
      case 2:
        world_.Fault("failing_disk", replica->name());
        replica->FailDisk(absl::InternalError("input/output error"),
                          /*only_syncs=*/false);
        break;
      case 3:
        world_.Fault("one_way_cut", replica->name());
        world_.network.Cut(master.machine(), replica->machine());
        replica->CutPower();
        replica->Start();
    }
  }
  RunFor(world_.random.Between(3 * profile.down_after, 6 * profile.down_after));
  const auto& members = master.member().core().configuration();
  const auto expects = [&](const VirtualWitness& witness) {
    return witness.master() == master.name() &&
           ExpectsFailover(witness.report(), profile.takeovers(),
                           static_cast<int>(members.voters().size()));
  };
  if (!std::ranges::all_of(witnesses_, expects)) return;
  master.Kill("expected_failover");
  Await("5: a failover that the witnesses expect does not succeed", [&] {
    return std::ranges::any_of(replicas, [&](Process* each) {
      return each->alive() && each->member().core().is_settled_master() && clients_.Fill(*each, 1);
    });
  });
}

}  // namespace vigil::simulation
