// Runs whole groups of real cores, engines and sentinels with all kinds of faults. Each run depends
// only on its seed. tests/simulation/run runs more seeds.
#include "tests/simulation/simulation.h"

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/simulation/each_seed.h"
#include "tests/simulation/seeds.h"

namespace vigil::simulation {
namespace {

// Runs seeds, which must find nothing, and calls `add` for each.
void RunSeeds(uint64_t seeds, const std::vector<std::string>& faults,
              const std::function<void(const Outcome&)>& add, uint64_t first = 1) {
  std::string replay = "tests/simulation/run";
  for (const std::string& kind : faults) absl::StrAppend(&replay, " --faults ", kind);
  EachSeed::Run(first, seeds, {.faults = faults}, [&](uint64_t seed, const Outcome& outcome) {
    EXPECT_EQ(outcome.violation, "") << replay << " --seed " << seed << " --trace 1";
    add(outcome);
    return outcome.violation.empty();
  });
}

uint64_t Count(const Outcome& outcome, const std::string& fault) {
  const auto it = outcome.faults.find(fault);
  return it == outcome.faults.end() ? 0 : it->second;
}

// The number of seeds of the next test. The two tests after it continue with the following seeds.
constexpr uint64_t kSeeds = 50;

TEST(Simulation, KeepsTheInvariantsAndHeals) {
  uint64_t promotions = 0;
  uint64_t acknowledged = 0;
  uint64_t dropped = 0;
  uint64_t minorities = 0;
  uint64_t full_syncs = 0;
  uint64_t repeated = 0;
  uint64_t messages = 0;
  uint64_t checks = 0;
  uint64_t pipelined = 0;
  uint64_t silent_deaths = 0;
  uint64_t paused_steps = 0;
  std::map<std::string, uint64_t> reads = {
      {"plain_read", 0}, {"stale_read_refused", 0}, {"read_in_sync_check", 0}};
  std::map<std::string, uint64_t> client_runs = {{"step_resumed", 0},
                                                 {"step_not_resumed", 0},
                                                 {"step_lacks_room", 0},
                                                 {"client_run_proposed", 0}};
  RunSeeds(kSeeds, {}, [&](const Outcome& outcome) {
    for (auto& [kind, times] : reads) times += Count(outcome, kind);
    for (auto& [kind, times] : client_runs) times += Count(outcome, kind);
    paused_steps += Count(outcome, "step_paused");
    checks += Count(outcome, "check");
    repeated += outcome.transactions_repeated;
    pipelined += outcome.pipelined_batches;
    silent_deaths += Count(outcome, "silent_death");
    messages += outcome.messages;
    promotions += outcome.promotions;
    acknowledged += outcome.acknowledged;
    dropped += outcome.dropped;
    minorities += Count(outcome, "minority_stays_down");
    full_syncs += outcome.full_syncs;
  });
  RecordProperty("promotions", static_cast<int>(promotions));
  RecordProperty("acknowledged", static_cast<int>(acknowledged));
  // A run in which nothing happens proves nothing.
  EXPECT_GT(promotions, kSeeds);
  EXPECT_GT(acknowledged, 100 * kSeeds);
  EXPECT_GT(dropped, 0u);
  EXPECT_GT(full_syncs, kSeeds / 10);
  EXPECT_GT(minorities, 0u);
  EXPECT_GT(checks, kSeeds);
  EXPECT_GT(repeated, kSeeds / 2);
  EXPECT_GT(pipelined, 0u);
  EXPECT_GT(silent_deaths, 0u);
  EXPECT_GT(messages, 100 * kSeeds);
  for (const auto& [kind, times] : reads) EXPECT_GT(times, 10 * kSeeds) << kind;
  for (const auto& [kind, times] : client_runs) EXPECT_GT(times, kSeeds) << kind;
  EXPECT_GT(paused_steps, 0u);
}

TEST(Simulation, KeepsTheInvariantsWithMoreSeeds) {
  RunSeeds(
      kSlow ? 25 : 200, {}, [](const Outcome&) {}, /*first=*/kSeeds + 1);
}

TEST(Simulation, KeepsTheInvariantsWithManyMoreSeeds) {
  RunSeeds(
      kSlow ? 25 : 750, {}, [](const Outcome&) {}, /*first=*/kSeeds + 201);
}

// Resumed full syncs are rare with other fault profiles.
TEST(Simulation, FullSyncsContinueAfterBrokenStreams) {
  uint64_t resumed = 0;
  RunSeeds(kSlow ? 20 : 100, {"syncs"},
           [&](const Outcome& outcome) { resumed += outcome.resumed_syncs; });
  EXPECT_GT(resumed, 0u);
}

TEST(Simulation, ASecondFaultInARecoveryLosesNothing) {
  std::map<std::string, uint64_t> seen = {{"reload", 0},
                                          {"aimed_at_full_sync", 0},
                                          {"aimed_at_rewind", 0},
                                          {"aimed_at_handover", 0},
                                          {"aimed_at_start", 0}};
  const auto count = [&](const Outcome& outcome) {
    for (auto& [kind, times] : seen) times += Count(outcome, kind);
  };
  RunSeeds(kSlow ? 20 : 100,
           {"aims", "small_messages", "little_memory", "handovers", "breaks_in_syncs"}, count);
  // Random faults rarely make a replica reload its data, whereas this script aims at that.
  RunSeeds(4, {"master_lost_in_syncs"}, count);
  for (const auto& [kind, times] : seen) EXPECT_GT(times, 0u) << kind;
}

TEST(Simulation, RecordsMayBeLargerThanMessagesAndLogs) {
  uint64_t resyncs = 0;
  RunSeeds(kSlow ? 3 : 10, {"large_records", "small_logs", "kills", "partitions"},
           [&](const Outcome& outcome) { resyncs += outcome.full_syncs + outcome.rewinds; });
  EXPECT_GT(resyncs, 0u);
}

TEST(Simulation, DeleteAndExpireObeyTheirVersion) {
  RunSeeds(10, {"versions", "kills", "wrong_clocks"}, [](const Outcome&) {});
}

TEST(Simulation, CollectionsStayWholeAndNoJobVanishes) {
  constexpr uint64_t kRuns = 40;  // the bounds below are averages
  uint64_t jobs = 0, recipe_jobs = 0, grants = 0;
  uint64_t rewinds = 0;
  RunSeeds(kRuns, {"collections", "wrong_clocks", "partitions", "broken_streams"},
           [&](const Outcome& outcome) {
             jobs += outcome.jobs;
             recipe_jobs += outcome.recipe_jobs;
             grants += outcome.grants;
             rewinds += outcome.rewinds;
           });
  EXPECT_GT(jobs, 5 * kRuns);
  EXPECT_GT(recipe_jobs, 2 * kRuns);
  EXPECT_GT(grants, 2 * kRuns);
  EXPECT_GT(rewinds, 0u);
}

TEST(Simulation, CachesServeNoInvalidatedValueAndWaitForLoadsOnly) {
  constexpr uint64_t kRuns = 10;  // the bounds below are averages
  std::map<std::string, uint64_t> seen = {
      {"cache_stored_hit", 0},     {"cache_pending_hit", 0},   {"cache_hit_beside_invalidation", 0},
      {"cache_fast_stale_hit", 0}, {"cache_stale_hit", 0},     {"cache_dropped_fill", 0},
      {"cache_redelivery", 0},     {"cache_in_sync_check", 0}, {"cache_unconfirmed_miss", 0},
      {"cache_not_found_hit", 0}};
  RunSeeds(kRuns, {"caches", "partitions"}, [&](const Outcome& outcome) {
    for (auto& [kind, times] : seen) times += Count(outcome, kind);
  });
  for (const auto& [kind, times] : seen) EXPECT_GT(times, kRuns) << kind;
}

TEST(Simulation, AtTheBoundCachesForgetOnlyFailedSets) {
  std::map<std::string, uint64_t> seen = {{"cache_forgotten_sets", 0}, {"cache_collapse", 0}};
  RunSeeds(4, {"caches", "partitions", "few_kept_invalidations"}, [&](const Outcome& outcome) {
    for (auto& [kind, times] : seen) times += Count(outcome, kind);
  });
  for (const auto& [kind, times] : seen) EXPECT_GT(times, 0u) << kind;
}

TEST(Simulation, FlushAllAndInvalidationsEndTheValuesThatStayInTheirProcess) {
  std::map<std::string, uint64_t> seen = {
      {"cache_flush_all", 0}, {"cache_oversized_fill", 0}, {"cache_uncacheable_load", 0}};
  RunSeeds(2, {"caches", "flush_all", "oversized_loads"}, [&](const Outcome& outcome) {
    for (auto& [kind, times] : seen) times += Count(outcome, kind);
  });
  for (const auto& [kind, times] : seen) EXPECT_GT(times, 0u) << kind;
}

TEST(Simulation, TwoReleasesShareTheirInvalidationsButNoValues) {
  std::map<std::string, uint64_t> seen = {
      {"cache_roll_out", 0}, {"cache_roll_back", 0}, {"cache_other_version_miss", 0}};
  RunSeeds(2, {"caches", "partitions", "releases"}, [&](const Outcome& outcome) {
    for (auto& [kind, times] : seen) times += Count(outcome, kind);
  });
  for (const auto& [kind, times] : seen) EXPECT_GT(times, 0u) << kind;
}

TEST(Simulation, EachItemOfAListIsInvalidatedEvenIfAWriteFails) {
  std::map<std::string, uint64_t> seen = {{"cache_bulk_invalidation", 0},
                                          {"cache_failed_bulk_invalidation", 0}};
  RunSeeds(2, {"caches", "partitions", "bulk_invalidations"}, [&](const Outcome& outcome) {
    for (auto& [kind, times] : seen) times += Count(outcome, kind);
  });
  for (const auto& [kind, times] : seen) EXPECT_GT(times, 0u) << kind;
}

TEST(Simulation, AValueFromBeforeItsLoadIsStoredOnlyIfItsStampIsCurrent) {
  std::map<std::string, uint64_t> seen = {{"cache_stamped_load", 0}, {"cache_late_load", 0}};
  RunSeeds(2, {"caches", "partitions", "stamped_loads"}, [&](const Outcome& outcome) {
    for (auto& [kind, times] : seen) times += Count(outcome, kind);
  });
  for (const auto& [kind, times] : seen) EXPECT_GT(times, 0u) << kind;
}

TEST(Simulation, AFaultOfOneReplicaMakesNoOtherNodeReload) {
  RunSeeds(2, {"caches_beside_a_fault"}, [](const Outcome&) {});
}

TEST(Simulation, LoadsAndInvalidationsMayOutliveTheirEpoch) {
  uint64_t seals = 0;
  RunSeeds(2, {"caches_over_failovers"},
           [&](const Outcome& outcome) { seals += Count(outcome, "cache_sealed_bucket"); });
  EXPECT_GT(seals, 0u);
}

TEST(Simulation, ASharedObjectEndsWithItsBytesThoughTheirIndexIsReused) {
  RunSeeds(1, {"reused_index"}, [](const Outcome& outcome) { EXPECT_GT(outcome.rewinds, 0u); });
}

TEST(Simulation, CachesWorkDuringAnUpgrade) {
  RunSeeds(2, {"rolling_upgrade", "caches"}, [](const Outcome&) {});
}

TEST(Simulation, TheAutopilotFindsRemovesAndRestoresMembers) {
  uint64_t moves = 0;
  uint64_t removals = 0;
  RunSeeds(kSlow ? 6 : 15, {"moves", "partitions"}, [&](const Outcome& outcome) {
    moves += Count(outcome, "move");
    removals += Count(outcome, "removal");
  });
  EXPECT_GT(moves, 0u);
  EXPECT_GT(removals, 0u);
}

TEST(Simulation, ClosingMembersGiveUpTheirVotes) {
  uint64_t leaves = 0;
  RunSeeds(kSlow ? 4 : 8, {"autopilot", "handovers"},
           [&](const Outcome& outcome) { leaves += Count(outcome, "leave"); });
  EXPECT_GT(leaves, 0u);
}

// Healing ends only when no zone has a majority.
TEST(Simulation, TheAutopilotSpreadsVotesOverZones) {
  RunSeeds(kSlow ? 2 : 6, {"zones", "kills", "partitions"}, [](const Outcome&) {});
}

TEST(Simulation, NodesBeyondMaxVotersAreSpares) {
  RunSeeds(kSlow ? 2 : 4, {"spares", "kills", "partitions"}, [](const Outcome&) {});
}

TEST(Simulation, MembersMayHaveNoDisk) {
  uint64_t wipes = 0;
  RunSeeds(kSlow ? 20 : 100, {"memory_only"},
           [&](const Outcome& outcome) { wipes += Count(outcome, "wipe"); });
  EXPECT_GT(wipes, 0u);
}

// In these a node without a disk trimmed its log before the checks had read it. A change of timing
// gives them other runs; LogTap's own test does not depend on that.
TEST(Simulation, TheChecksSeeRecordsThatTheLogHasTrimmed) {
  for (const uint64_t seed : {9401053, 9702213})
    RunSeeds(
        1, {}, [](const Outcome&) {}, /*first=*/seed);
}

// In this run a disk fails at the end of a full sync, and the node goes on serving its old data.
TEST(Simulation, TheChecksKnowThatAFailedSyncHasInstalledNothing) {
  RunSeeds(
      1, {}, [](const Outcome&) {}, /*first=*/31000114);
}

// Two takeovers got one epoch number, and a transaction that had read under one of them was applied
// under the other.
TEST(Simulation, TwoEpochsOfOneNumberAreKeptApart) {
  RunSeeds(
      1, {}, [](const Outcome&) {}, /*first=*/5801786);
}

TEST(Simulation, ANodeWhoseDiskFailsInTheSwitchKeepsTheHistoryOfItsLog) {
  RunSeeds(
      1, {"small_messages", "tiny_logs", "bursts", "slow_network"}, [](const Outcome&) {},
      /*first=*/69);
}

TEST(Simulation, AGroupOutlivesTheLossOfItsMajority) {
  uint64_t recoveries = 0;
  const auto add = [&](const Outcome& outcome) {
    recoveries += Count(outcome, "operator_for_majority_lost");
  };
  constexpr uint64_t kRuns = kSlow ? 3 : 10;
  RunSeeds(kRuns, {"memory_only", "wipes_of_many"}, add);
  RunSeeds(kRuns, {"unclean_elections", "wipes_of_many", "power_cuts"}, add);
  EXPECT_EQ(recoveries, 0u) << "these need no operator";
  RunSeeds(2 * kRuns, {"rejoins", "wipes_of_many", "storms"}, add);
  EXPECT_GT(std::exchange(recoveries, 0), 0u);
  RunSeeds(2 * kRuns, {"majority_is_lost"}, add);
  EXPECT_GT(recoveries, 0u);
}

TEST(Simulation, MembersComeAndGo) {
  uint64_t changes = 0;
  RunSeeds(kSlow ? 20 : 200, {"changes"},
           [&](const Outcome& outcome) { changes += outcome.changes_of_members; });
  EXPECT_GT(changes, kSlow ? 20u : 200u);
}

TEST(Simulation, MastersHandOver) {
  constexpr uint64_t kRuns = kSlow ? 10 : 40;
  uint64_t handovers = 0;
  RunSeeds(kRuns, {"handovers", "priority_zero"},
           [&](const Outcome& outcome) { handovers += Count(outcome, "handover"); });
  EXPECT_GT(handovers, kRuns / 4);
}

// The members keep the data safe even if elections go wrong.
class WithRogueLeaders : public testing::TestWithParam<const char*> {};

TEST_P(WithRogueLeaders, KeepsTheInvariantsAndHeals) {
  constexpr uint64_t kRuns = 40;  // also with sanitizers: promotions are rare
  uint64_t promotions = 0;
  RunSeeds(kRuns, {"rogue_leaders", "damaged_messages", "kills", GetParam()},
           [&](const Outcome& outcome) { promotions += Count(outcome, "rogue_promotion"); });
  EXPECT_GT(promotions, kRuns / 2);
}

INSTANTIATE_TEST_SUITE_P(Simulation, WithRogueLeaders,
                         testing::Values("tiny_logs", "power_cuts", "wipes", "changes",
                                         "one_founder"),
                         [](const auto& kind) { return std::string(kind.param); });

// world/scripts.cc says what happens in these, and checks that it does.
void PlayScript(const std::string& name) {
  RunSeeds(kSlow ? 2 : 6, {name}, [](const Outcome&) {});
}

TEST(Simulation, WipedMembersElectNobodyWithOneThatMissedAChange) { PlayScript("missed_changes"); }

TEST(Simulation, AFounderWithoutItsDirectoryRejoinsItsGroup) { PlayScript("founder_returns"); }

TEST(Simulation, SixNodesWithThreeVotesScaleDownInOneStep) { PlayScript("scale_down"); }

TEST(Simulation, NoMemberMissesAChangeWhileOthersVouchForTheOldList) {
  PlayScript("outdated_lists");
}

TEST(Simulation, AnUncleanElectionOverwritesNoSideThatKeptItsQuorum) {
  PlayScript("stale_takeover");
}

TEST(Simulation, TwoMembersAndAWitnessFailOver) {
  PlayScript("witnessed_pair");
  RunSeeds(kSlow ? 5 : 20, {"witness", "kills", "partitions"}, [](const Outcome&) {});
}

TEST(Simulation, APowerCutLosesNoDefaultWriteIfOnlyAMinorityLacksDirectories) {
  PlayScript("mixed_disks");
}

TEST(Simulation, WitnessesJudgeTheMasterAsClientsSeeIt) { PlayScript("witnesses_judge"); }

TEST(Simulation, AfterTakeoversTheSideThatTheWitnessesNameWins) {
  PlayScript("last_survivor");
  PlayScript("stray_takeover");
  uint64_t takeovers = 0;
  RunSeeds(kSlow ? 5 : 20, {"takeovers", "kills", "partitions"},
           [&](const Outcome& outcome) { takeovers += Count(outcome, "takeover"); });
  EXPECT_GT(takeovers, 0);
}

TEST(Simulation, AStrictGroupNeitherTakesOverNorGivesWay) {
  PlayScript("mode_change");
  RunSeeds(kSlow ? 5 : 10, {"mixed_modes", "partitions"}, [](const Outcome&) {});
}

TEST(Simulation, ADeadMasterThatHasMoreThanItsReplicasGetsTimeToReturn) {
  PlayScript("master_returns");
}

TEST(Simulation, ACopiedDirectoryCountsForNothingWhileTheOriginalAnswers) {
  PlayScript("copied_directory");
}

TEST(Simulation, AFailoverThatTheWitnessesExpectSucceeds) { PlayScript("quorum_check"); }

TEST(Simulation, AnInitialMasterWinsOnlyOverNodesThatNameIt) { PlayScript("ordered_restart"); }

TEST(Simulation, WritesAfterAnUncleanElectionOutlastTheAbsentMembersReturn) {
  PlayScript("missed_epochs");
}

TEST(Simulation, AMasterThatIsCutOffWithAJoiningNodeReplacesNobody) { PlayScript("lonely_change"); }

TEST(Simulation, AMasterContinuesWhileWipedMembersCopyItsData) { PlayScript("long_copy"); }

TEST(Simulation, ReplicasKeepTheirDataIfTheMasterIsLostInTheirFullSyncs) {
  RunSeeds(kSlow ? 2 : 16, {"master_lost_in_syncs"}, [](const Outcome&) {});
}

TEST(Simulation, TheOnlyReplicaCatchesUpAlthoughItsMemoryIsFull) { PlayScript("last_replica"); }

TEST(Simulation, AMasterThatAnswersPingsAndCannotCommitIsReplaced) { PlayScript("gray_master"); }

TEST(Simulation, AnExternalReplicaAppliesEachCommandOnce) { PlayScript("external_replica"); }

TEST(Simulation, DamageIsFoundAndOnlyAMinorityIsRepaired) { PlayScript("damage"); }

TEST(Simulation, AGroupIsUpgradedNodeByNode) { PlayScript("rolling_upgrade"); }

TEST(Simulation, APromotionMayOutliveItsFailedSync) { PlayScript("failed_promotion"); }

TEST(Simulation, CacheNodesNeedNoOperator) {
  std::map<std::string, uint64_t> counts;
  RunSeeds(22, {"cache_nodes"}, [&](const Outcome& outcome) {
    for (const auto& [kind, count] : outcome.faults) counts[kind] += count;
  });
  for (const char* kind : {"close", "reused_address", "kept_invalidation", "load_over_replacement",
                           "invalidation_before_attach", "interrupted_copy", "small_samples"})
    EXPECT_GT(counts[kind], 0u) << kind;
}

TEST(Simulation, CacheNodesWithARegistryAreNeverTwoGroups) {
  std::map<std::string, uint64_t> counts;
  RunSeeds(24, {"registry"}, [&](const Outcome& outcome) {
    for (const auto& [kind, count] : outcome.faults) counts[kind] += count;
  });
  for (const char* kind :
       {"lost_group", "registry_outage", "handover_for_registry", "lost_registry_answer",
        "session_read", "session_of_another_group", "modified", "message_received"})
    EXPECT_GT(counts[kind], 0u) << kind;
}

TEST(Simulation, CacheNodesBeyondTheLimitHarmNobodyAndJoinLater) {
  RunSeeds(1, {"full_group"}, [](const Outcome&) {});
}

TEST(Simulation, FillsOnNarrowLinksMakeNoWriteFail) {
  RunSeeds(2, {"narrow_links"}, [](const Outcome&) {});
}

TEST(Simulation, ASlowReplicaHoldsBackNoFillAndReturnsToSync) {
  RunSeeds(2, {"slow_replica"}, [](const Outcome&) {});
}

TEST(Simulation, TheSameSeedGivesTheSameTrace) {
  for (const uint64_t seed : {3, 5, 17, 42}) {
    Simulation::Options options;
    if (seed == 5) options.faults = {"cache_nodes"};
    if (seed == 17) options.faults = {"caches"};
    if (seed == 42) options.faults = {"collections", "little_memory"};
    const Outcome one = Simulation(seed, options).Run();
    const Outcome two = Simulation(seed, options).Run();
    EXPECT_EQ(one.digest, two.digest) << seed;
    EXPECT_EQ(one.operations, two.operations) << seed;
    EXPECT_NE(one.digest, Simulation(seed + 1).Run().digest);
  }
}

}  // namespace
}  // namespace vigil::simulation
