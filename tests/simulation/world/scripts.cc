#include "tests/simulation/world/scripts.h"

#include <algorithm>
#include <optional>

#include "tests/simulation/checks/convergence.h"

namespace vigil::simulation {
namespace {

constexpr absl::Duration kScriptStepMax = absl::Seconds(30);

}  // namespace

void Scripts::Play() {
  Process* const master = AwaitWrite(All());
  if (master == nullptr) return;
  // Until every founder has the group's data.
  RunFor(absl::Milliseconds(500));
  switch (world_.profile.script) {
    case Script::kNone:
    case Script::kCacheNodes:
    case Script::kNarrowLinks:
    case Script::kSlowReplica:
      return;
    case Script::kMissedChanges:
      return MissChanges(*master);
    case Script::kOutdatedLists:
      return OutdateLists(*master);
    case Script::kStaleTakeover:
      return TakeOverStale(*master);
    case Script::kWitnessedPair:
      return FailOverAPair(*master);
    case Script::kWitnessesJudge:
      return JudgeByWitnesses(*master);
    case Script::kLastSurvivor:
      return LoseTwoInTurn(*master);
    case Script::kStrayTakeover:
      return TakeOverAstray(*master);
    case Script::kOrderedRestart:
      return RestartInOrder();
    case Script::kCopiedDirectory:
      return CopyDirectory();
    case Script::kQuorumCheck:
      return CheckQuorum(*master);
    case Script::kMissedEpochs:
      return MissEpochs(*master);
    case Script::kLonelyChange:
      return ChangeAlone(*master);
    case Script::kLongCopy:
      return CopyLong(*master);
    case Script::kMasterLostInSyncs:
      return LoseMasterInSyncs(*master);
    case Script::kLastReplica:
      return OutrunTheLastReplica(*master);
    case Script::kGrayMaster:
      return ReplaceGrayMasters(*master);
    case Script::kExternalReplica:
      return FollowOverFailovers(*master);
    case Script::kRollingUpgrade:
      return UpgradeInTurn(*master);
    case Script::kFailedPromotion:
      return FailPromotion();
    case Script::kModeChange:
      return ChangeMode(*master);
    case Script::kMasterReturns:
      return ReturnAhead(*master);
    case Script::kCachesOverFailovers:
      return FailOverUnderCaches(*master);
    case Script::kCachesBesideAFault:
      return ReadCachesBesideAFault(*master);
    case Script::kReusedIndex:
      return ReuseIndexOfEntry(*master);
    case Script::kDamage:
      return Damage(*master);
    case Script::kFounderReturns:
      return ReturnAsFounder(*master);
    case Script::kScaleDown:
      return ScaleDown();
    case Script::kMixedDisks:
      return CutPowerOfMixedGroup();
  }
}

// A minority has no directories. All machines lose power, sometimes while a member is cut off. The
// majority keeps its directories, so no default write may be lost.
void Scripts::CutPowerOfMixedGroup() {
  // A member that has never had the group's data cannot help to replace a master that is cut off.
  if (Merge({}) == nullptr) return;
  for (int round = 0; round < 3; ++round) {
    if (world_.random.Uniform(2) == 0)
      Isolate({processes_[world_.random.Uniform(processes_.size())].get()});
    if (AwaitWrite(All()) == nullptr) return;
    RunFor(world_.random.Between({}, 2 * world_.profile.down_after));
    for (Process* each : All()) each->CutPower(/*loses_all=*/true);
    for (Process* each : All()) {
      if (!each->has_disk()) each->Wipe();
    }
    if (Merge({}) == nullptr) return;
  }
}

// c is cut off; d and e are added, and a write commits; a and b restart empty, and reach only c. If
// those three elected a master, d and e would drop the write.
void Scripts::MissChanges(Process& master) {
  Process& other = After(master, 1);
  Process& stale = After(master, 2);
  if (!GrowWithout(master, other, stale)) return;
  Wipe({&master, &other});
  Isolate({&master, &other, &stale});
  RunFor(10 * world_.profile.down_after);
}

// The same, but a and b would restart with the first list of members. Then nothing could keep them
// from electing c. So e is added only when c is back.
void Scripts::OutdateLists(Process& master) {
  Process& other = After(master, 1);
  Process& stale = After(master, 2);
  Isolate({&stale});
  RunFor(3 * world_.profile.down_after);
  if (!AddMember(master, "d")) return;
  if (!TryToAdd(master, "e")) {
    Isolate({});
    if (!AddMember(master, "e")) return;
  }
  if (AwaitWrite({&master}) == nullptr) return;
  Wipe({&master, &other});
  Isolate({&master, &other, &stale});
  RunFor(10 * world_.profile.down_after);
}

// c misses that d and e are added. b restarts empty, reaches only c, and those two hold an unclean
// election. a, d and e keep their quorum, so they must keep their writes, in whichever order the
// links come back.
void Scripts::TakeOverStale(Process& master) {
  Process& other = After(master, 1);
  Process& stale = After(master, 2);
  if (!GrowWithout(master, other, stale)) return;
  Wipe({&other});
  Isolate({&other, &stale});
  world_.checks.OnGivenUp(1u << other.machine() | 1u << stale.machine());
  if (AwaitWrite({&other, &stale}) == nullptr || AwaitWrite({&master}) == nullptr) return;
  for (int links = 0; links < 6; ++links) {
    world_.network.Mend((links % 2 == 0 ? stale : other).machine(),
                        static_cast<int>(world_.random.Uniform(processes_.size())));
    RunFor(world_.random.Between({}, 2 * world_.profile.down_after));
    if (!stale.member().view().leap) break;
  }
  Isolate({});
  Await("3: a takeover does not yield to a group with a quorum",
        [&] { return !stale.member().view().leap && !other.member().view().leap; });
  world_.checks.OnGivenUp(0);
}

// While the witness reaches the master, a replica that has lost it does nothing. When the master
// dies, the replica takes over. The old master cannot do the same much later, with its old data.
void Scripts::FailOverAPair(Process& master) {
  Process& replica = After(master, 1);
  const absl::Duration down_after = world_.profile.down_after;
  Isolate({&replica});
  RunFor(4 * down_after);
  if (replica.member().core().is_master())
    return world_.checks.Fail("5: an election while the witness sees the master");
  master.Kill("kill");
  const auto accepts_writes = [&] {
    return replica.member().core().is_settled_master() && clients_.Fill(replica, 1);
  };
  if (!Await("5: a pair with a witness does not fail over", accepts_writes)) return;
  RunFor(12 * down_after);
  replica.Kill("kill");
  master.Start();
  RunFor(4 * down_after);
  if (master.member().core().is_master())
    world_.checks.Fail("5: the witness supports an outdated member");
}

// A master stays while only its replicas have lost it, and goes when only the witnesses have.
// One witness forces a failover. A master that has been cut off from all learns of its successor
// from a witness.
void Scripts::JudgeByWitnesses(Process& master) {
  const Side others = {&After(master, 1), &After(master, 2)};
  const uint64_t promotions = world_.checks.promotions;
  Isolate({&master});
  RunFor(world_.random.Between({}, 6 * world_.profile.down_after));
  if (world_.checks.promotions != promotions)
    return world_.checks.Fail("5: an election while the witnesses see the master");
  if (Merge(AwaitWeakWrite(master)) == nullptr) return;

  if (!RestartAhead(master)) return;

  for (VirtualWitness& witness : witnesses_) witness.Lose(master.machine());
  Process* const second = AwaitWrite(others);
  if (second == nullptr || Merge(AwaitWeakWrite(*second)) == nullptr) return;

  witnesses_[0].ForceFailover();
  Process* const third = AwaitWrite({&After(*second, 1), &After(*second, 2)});
  if (third == nullptr || Merge(AwaitWeakWrite(*third)) == nullptr) return;

  Isolate({third});
  witnesses_[0].Lose(third->machine());
  witnesses_[1].Lose(third->machine());
  Await("5: a witness does not tell a master of its successor",
        [&] { return !third->member().core().is_master(); });
}

// The master is cut off from its replicas, is killed, and is back within down_after. They must not
// have replaced it for refusing their connections.
bool Scripts::RestartAhead(Process& master) {
  const absl::Duration down_after = world_.profile.down_after;
  Isolate({&master});
  RunFor(down_after / 2);
  const Position ahead = AwaitWeakWrite(master);
  RunFor(down_after);
  master.Kill("kill");
  Isolate({});
  RunFor(down_after * 0.4);
  return Merge(ahead) == &master;
}

// The last member takes over. The two others return first, and elect a master in a higher epoch,
// unseen. The side that the witnesses name must win: the survivor if it lives, else theirs.
void Scripts::LoseTwoInTurn(Process& master) {
  master.Kill("kill");
  Process* const second = AwaitWrite({&After(master, 1), &After(master, 2)});
  if (second == nullptr) return;
  Process& last = After(master, second == &After(master, 1) ? 2 : 1);
  second->Kill("kill");
  if (AwaitWrite({&last}) == nullptr) return;
  const bool survives = world_.random.Uniform(2) == 0;
  if (survives) {
    Isolate({&last});
    for (VirtualWitness& witness : witnesses_) {
      witness.Lose(master.machine());
      witness.Lose(second->machine());
    }
  } else {
    last.Kill("kill");
    if (world_.random.Uniform(2) == 0) {
      for (VirtualWitness& witness : witnesses_) witness.Restart();
    }
  }
  master.Start();
  second->Start();
  Process* const rival = AwaitWrite({&master, second});
  RunFor(4 * world_.profile.down_after);
  if (rival != nullptr) Merge(AwaitWeakWrite(survives ? last : *rival));
}

// An operator promotes a replica that is only cut off. The master of the witnesses stays.
void Scripts::TakeOverAstray(Process& master) {
  Process& replica = After(master, 1);
  Isolate({&replica});
  RunFor(2 * world_.profile.down_after);
  replica.monitor().TakeOver(replica.clock().Mono() + kScriptStepMax);
  if (AwaitWrite({&replica}) != nullptr) Merge(AwaitWeakWrite(master));
}

// No witness is in reach. The initial master starts alone, and keeps its writes, because the others
// name it. Later it does the same with old data, and one that names another keeps its own.
void Scripts::RestartInOrder() {
  Process& first = *processes_[0];
  const auto restart_first_alone = [&] {
    for (Process* each : All()) {
      each->Kill("kill");
      for (VirtualWitness& witness : witnesses_) witness.Lose(each->machine());
    }
    first.Start();
    return AwaitWeakWrite(first);
  };
  const Position alone = restart_first_alone();
  for (Process* each : All()) each->Start();
  if (AwaitWrite(All()) == nullptr || Merge(alone) == nullptr) return;

  first.Kill("kill");
  Process* const second = AwaitWrite(All());
  if (second == nullptr) return;
  const Position later = AwaitWeakWrite(*second);
  if (AwaitWrite({second}) == nullptr) return;
  world_.initial_master[1] = world_.initial_master[2] = second->machine();
  restart_first_alone();
  processes_[1 + world_.random.Uniform(2)]->Start();
  RunFor(6 * world_.profile.down_after);
  if (Merge(later) != nullptr) RestartRemoved(first);
}

// The group removes the initial master, which then starts out of reach and promotes itself. Nobody
// monitors it any more, and yet it must yield.
void Scripts::RestartRemoved(Process& first) {
  first.Kill("kill");
  Process* const master = AwaitWrite(All());
  if (master == nullptr) return;
  world_.removed_by_operator = first.name();
  const bool is_removed = Await("5: a member that is down is not removed", [&] {
    const replication::Configuration& members = master->member().core().configuration();
    if (members.Find(first.name()) == nullptr) return !members.joint();
    master->member().ChangeMembers({replication::ChangeRequest::Kind::kRemove, first.name()},
                                   master->clock().Mono() + kScriptStepMax,
                                   [](const absl::Status&) {});
    return false;
  });
  world_.removed_by_operator.clear();
  if (!is_removed) return;
  Isolate({&first});
  for (VirtualWitness& witness : witnesses_) witness.Lose(first.machine());
  RunFor(2 * world_.profile.down_after);
  first.Start();
  AwaitWeakWrite(first);
  Merge(AwaitWeakWrite(*master));
}

// The master is cut off, and the others go through two epochs. One of them restarts empty, and
// holds an unclean election with the old master. What those two commit must outlast the return of
// the third, whatever epoch that has seen.
void Scripts::MissEpochs(Process& master) {
  const Side others = {&After(master, 1), &After(master, 2)};
  Isolate({&master});
  Process* const second = AwaitWrite(others);
  if (second == nullptr) return;
  second->monitor().AskFailover({}, second->clock().Mono() + kScriptStepMax,
                                /*leaving=*/false, [](const absl::Status&) {});
  if (AwaitWrite({others[second == others[0] ? 1 : 0]}) == nullptr) return;
  Wipe({second});
  Isolate({&master, second});
  AwaitWrite({&master, second});
}

// The master is cut off with a newcomer, and begins to replace a member by it. Those two are a
// majority of the new members, and the others one of the old members.
void Scripts::ChangeAlone(Process& master) {
  Process& newcomer = *processes_.back();
  const Side others = {&After(master, 1), &After(master, 2)};
  Isolate({&master, &newcomer});
  master.member().ChangeMembers({.kind = replication::ChangeRequest::Kind::kReplace,
                                 .name = others[0]->name(),
                                 .newcomer = newcomer.name()},
                                master.clock().Mono() + kScriptStepMax, [](const absl::Status&) {});
  Process* const next = AwaitWrite(others);
  if (next == nullptr) return;
  if (!master.member().core().configuration().joint())
    return world_.checks.Fail("script: the change has not begun");
  Isolate({});
  AddMember(*next, newcomer.name());
}

// All replicas restart empty, and need seconds for their full sync. The master goes on taking
// writes, but for the moment of the election that records them.
void Scripts::CopyLong(Process& master) {
  constexpr absl::Duration kPauseMax = absl::Milliseconds(500);
  for (int i = 0; i < 200; ++i) {
    clients_.Fill(master, 20);
    RunFor(absl::Milliseconds(2));
  }
  Side replicas = All();
  std::erase(replicas, &master);
  Wipe(replicas);
  world_.streams.SetGap(world_.profile.down_after / 3);
  const MonoTime begun = world_.scheduler.now();
  const Epoch epoch = master.member().view().epoch;
  MonoTime taken = begun;
  const bool healed = Await("5: the wiped members are never recorded", [&] {
    const MonoTime now = world_.scheduler.now();
    if (now - begun > 3 * kPauseMax) world_.streams.SetGap({});
    if (now - taken > kPauseMax)
      world_.checks.Fail("5: the master takes no write while others copy");
    // Forwarded writes wait until a new master has committed its first record.
    if (master.member().core().is_settled_master() && clients_.Fill(master, 1)) taken = now;
    return taken == now && master.member().view().epoch > epoch;
  });
  if (healed && taken - begun < 2 * kPauseMax)
    world_.checks.Fail("script: the copy was too short to show anything");
}

// All lose power, and with it writes of a quorum. The promotion that says so is written, but its
// sync fails. The member restarts formed, without ever having been master, and the checks must know
// why it lacks those writes.
void Scripts::FailPromotion() {
  const Side all = All();
  Epoch before;
  const auto promise_of = [](Process* each) { return each->member().core().state().promise; };
  const auto have_promised = [&] {
    return std::ranges::all_of(all, [&](Process* each) { return promise_of(each) > before; });
  };
  // A vote for a later election would be the first sync to fail, in place of the promotion.
  const auto knows_later_election = [&](Process* each) {
    return each->monitor().status().epoch > promise_of(each).number;
  };
  do {
    for (Process* each : all) before = std::max(before, promise_of(each));
    for (Process* each : all) each->CutPower(/*loses_all=*/true);
    for (Process* each : all) each->Start();
    // The last answer takes longer than this to reach the leader.
    if (!Await("script: no fence", have_promised, absl::Microseconds(20))) return;
  } while (std::ranges::any_of(all, knows_later_election));
  for (Process* each : all) each->FailDisk(absl::InternalError("no sync"), /*only_syncs=*/true);
  const auto has_failed = [&] { return std::ranges::any_of(all, &Process::disk_failed); };
  if (!Await("script: no disk fails", has_failed)) return;
  for (Process* each : all) each->Kill("kill");
  for (Process* each : all) each->Start();
  const auto is_formed = [](Process* each) { return each->member().view().formed; };
  if (std::ranges::none_of(all, is_formed))
    world_.checks.Fail("script: the promotion is not on disk");
}

// The master is killed while its replicas lag, and is back within down_after.
void Scripts::ReturnAhead(Process& master) {
  world_.streams.SetGap(world_.profile.down_after / 20);
  for (int i = 0; i < 100; ++i) clients_.Fill(master, 2);
  const Position ahead = master.member().view().position;
  const auto is_known = [&] {
    return After(master, 1).member().view().announced >= ahead &&
           master.engine().persisted_index() >= ahead.index;
  };
  if (!Await("script: the replicas do not hear of the burst", is_known)) return;
  master.Kill("kill");
  world_.streams.SetGap({});
  RunFor(world_.profile.down_after / 2);
  Merge(ahead);
}

// --- Tools

Process& Scripts::After(const Process& process, int steps) const {
  return *processes_[static_cast<size_t>((process.machine() + steps) % world_.profile.founders())];
}

Scripts::Side Scripts::All() const {
  Side all;
  for (const auto& process : processes_) all.push_back(process.get());
  return all;
}

void Scripts::Isolate(const Side& side) {
  world_.Fault("partition", "*");
  world_.network.Mend();
  for (Process* inside : side) {
    for (Process* outside : All()) {
      if (std::ranges::count(side, outside) > 0) continue;
      world_.network.Cut(inside->machine(), outside->machine());
      world_.network.Cut(outside->machine(), inside->machine());
    }
  }
}

void Scripts::Wipe(const Side& side) {
  for (Process* each : side) {
    each->Kill("kill");
    each->Wipe();
    each->Start();
  }
}

bool Scripts::TryToAdd(Process& master, const std::string& name) {
  // Shared: the answer may come after the wait has failed.
  const auto added = std::make_shared<std::optional<bool>>();
  master.member().ChangeMembers(
      {.kind = replication::ChangeRequest::Kind::kAddMember, .name = name},
      master.clock().Mono() + kScriptStepMax / 6,
      [added](const absl::Status& made) { *added = made.ok(); });
  return Await("5: a change is never answered", [&] { return added->has_value(); }) && **added;
}

bool Scripts::AddMember(Process& master, const std::string& name) {
  const bool added = TryToAdd(master, name);
  if (!added) world_.checks.Fail("script: no member is added");
  return added;
}

bool Scripts::GrowWithout(Process& master, Process& other, Process& stale) {
  Wipe({&other});
  const auto is_recorded = [&] {
    const auto& members = stale.member().core().configuration();
    return !members.joint() && members.Names(other.member().view().id);
  };
  if (!Await("5: a wiped member is never recorded", is_recorded)) return false;
  Isolate({&stale});
  // Until its stream has ended: what is in flight would arrive later.
  RunFor(3 * world_.profile.down_after);
  return AddMember(master, "d") && AddMember(master, "e") && AwaitWrite({&master}) != nullptr;
}

bool Scripts::AddReaders(Process& master) {
  return std::ranges::all_of(All(), [&](Process* node) {
    if (!node->reader()) return true;
    master.member().ChangeMembers(
        {.kind = replication::ChangeRequest::Kind::kAddReader, .name = node->name()},
        MonoTime::InfiniteFuture(), [](const absl::Status&) {});
    return Await("script: no read replica is added", [&] {
      return node->IsRecordedBy(master) &&
             master.member().core().commit() >=
                 master.member().core().state().configurations.newest_index();
    });
  });
}

Process* Scripts::AwaitWrite(const Side& side) {
  std::vector<const Operation*> tried;
  Process* master = nullptr;
  Await("5: no write is acknowledged", [&] {
    for (const Operation* op : tried) {
      if (op->acked) master = processes_[static_cast<size_t>(op->machine)].get();
    }
    for (Process* each : side) {
      if (master != nullptr || !each->alive() || !each->member().commit_point().epoch) continue;
      if (const Operation* op = clients_.Probe(*each)) tried.push_back(op);
    }
    return master != nullptr;
  });
  return master;
}

Position Scripts::AwaitWeakWrite(Process& master) {
  Await("5: the expected master takes no write",
        [&] { return master.member().core().is_settled_master() && clients_.Fill(master, 1); });
  return master.member().view().position;
}

Process* Scripts::Merge(const Position& kept) {
  Isolate({});
  for (Process* each : All()) each->Start();
  RunFor(4 * world_.profile.down_after);
  const Convergence group(processes_, world_.profile);
  if (!Await("5: the sides do not merge", [&] { return group.IsLevel(); })) return nullptr;
  Process* const master = AwaitWrite(All());
  if (master == nullptr) return nullptr;
  if (!master->member().branch().Holds(kept)) world_.checks.Fail("3: the wrong side has won");
  const auto names_it = [&](const VirtualWitness& each) { return each.master() == master->name(); };
  return Await("5: a witness names another master",
               [&] { return std::ranges::all_of(witnesses_, names_it); })
             ? master
             : nullptr;
}

bool Scripts::Await(const char* otherwise, absl::FunctionRef<bool()> done, absl::Duration period) {
  const MonoTime end = world_.scheduler.now() + kScriptStepMax;
  while (world_.scheduler.now() < end) {
    RunFor(period);
    if (!world_.checks.violation().empty()) return false;
    if (done()) return true;
  }
  world_.checks.Fail(otherwise);
  return false;
}

void Scripts::RunFor(absl::Duration d) {
  world_.scheduler.RunUntil(world_.scheduler.now() + d,
                            [this] { return !world_.checks.violation().empty(); });
}

}  // namespace vigil::simulation
