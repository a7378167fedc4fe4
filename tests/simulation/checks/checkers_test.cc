// Tests of the checkers that no seeded bug gets to, because another checker finds it first, and of
// mistakes that checkers have made.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "engine/log/log_ring.h"
#include "tests/simulation/checks/delivered_jobs.h"
#include "tests/simulation/checks/formed_promoted.h"
#include "tests/simulation/checks/fresh_values.h"
#include "tests/simulation/checks/held_by.h"
#include "tests/simulation/checks/log_tap.h"
#include "tests/simulation/checks/one_master.h"
#include "tests/simulation/checks/quorum_survival.h"
#include "tests/simulation/checks/whole_batches.h"
#include "tests/support/fakes/manual_clock.h"
#include "tests/support/mutation.h"

namespace vigil::simulation {
namespace {

constexpr Epoch kOne{1, NodeId{7}};
constexpr Epoch kTwo{2, NodeId{7}};

TEST(OneMaster, FindsASecondMasterAndASecondPromote) {
  OneMaster checker;
  EXPECT_EQ(checker.OnMaster(kOne, 0), "");
  EXPECT_EQ(checker.OnMaster(kTwo, 1), "");
  EXPECT_NE(checker.OnMaster(kOne, 1), "");
  EXPECT_EQ(checker.OnPromoteAsked(kOne, 0), "");
  EXPECT_EQ(checker.OnPromoteAsked(kOne, 0), "") << "a duplicate";
  EXPECT_NE(checker.OnPromoteAsked(kOne, 1), "");
}

TEST(FormedPromoted, FindsAnUnformedMasterUnlessAllChoseTheGreatestLog) {
  FormedPromoted checker;
  checker.OnState(1, /*formed=*/true, {kOne, 10});
  const auto promoted = [&](uint64_t index, bool by_all) {
    return checker.OnMaster(0, kTwo, {kOne, index}, /*was_unformed=*/true, by_all,
                            /*members=*/0b111);
  };
  EXPECT_EQ(promoted(11, /*by_all=*/true), "");
  EXPECT_NE(promoted(11, /*by_all=*/false), "");
  EXPECT_NE(promoted(10, /*by_all=*/true), "");
  checker.OnState(1, /*formed=*/true, {{kTwo.number + 1, kTwo.leader}, 10});
  EXPECT_EQ(promoted(10, /*by_all=*/true), "") << "of a later epoch";
}

TEST(FreshValues, ExcusesOnlyALostInvalidationAndASetThatWasStillInFlight) {
  bool is_excused = false;
  FreshValues checker([&](const Position&) { return is_excused; });
  const FreshValues::ProcessId writer(0, 1), other(1, 1);
  const Branch behind{.history = History({{kOne, 1}}), .last = 4};
  const Branch level{.history = behind.history, .last = 5};
  const auto allows = [&](const FreshValues::ProcessId& in, const Branch& data, uint64_t version,
                          bool is_of_set = false) {
    return checker.OnValue({in, data, checker.Tick()}, data, "k", version, is_of_set).empty();
  };
  checker.OnSetAcked(1);
  checker.OnCalled({writer, "k", {{"k", 3}}, checker.Tick()});
  EXPECT_FALSE(allows(writer, behind, 2));
  EXPECT_FALSE(checker.HasDeliveredAll(writer));
  checker.OnAcked({writer, "k", {{"k", 3}}, checker.Tick()}, {kOne, 5},
                  /*by_quorum=*/true);
  EXPECT_TRUE(checker.HasDeliveredAll(writer));
  EXPECT_TRUE(allows(other, behind, 2));
  EXPECT_FALSE(allows(other, level, 2));
  EXPECT_TRUE(allows(other, level, 2, /*is_of_set=*/true));
  EXPECT_FALSE(allows(other, level, 1, /*is_of_set=*/true));
  EXPECT_FALSE(allows(writer, behind, 2));
  is_excused = true;
  EXPECT_TRUE(allows(writer, behind, 2));
  EXPECT_FALSE(allows(writer, level, 2));
}

TEST(HeldBy, AJoiningNodeCountsOnceTheMasterNamesIt) {
  const replication::Member a{"a", "a", {1}}, b{"b", "b", {2}};
  const replication::Member c{"c", "c", {3}}, d{"d", "d", {4}};
  HeldBy checker;
  checker.OnMembers(kOne, 0, {.members = {a, b, c}});
  for (const NodeId id : {a.id, d.id}) checker.OnSynced(id, {kOne, 5});
  EXPECT_NE(checker.OnAcked({kOne, 5}, kOne, /*durable=*/true), "");
  checker.OnMembers(kOne, 6, {.members = {a, b, d}, .before = {a, b, c}});
  EXPECT_NE(checker.OnAcked({kOne, 5}, kOne, /*durable=*/true), "");
  checker.OnMembers(kOne, 7, {.members = {a, b, d}});
  EXPECT_EQ(checker.OnAcked({kOne, 5}, kOne, /*durable=*/true), "");
  for (const NodeId id : {a.id, c.id}) checker.OnSynced(id, {kOne, 8});
  EXPECT_NE(checker.OnAcked({kOne, 8}, kOne, /*durable=*/true), "");
}

TEST(QuorumSurvival, ALostMajorityExcusesNoLaterWrite) {
  constexpr Epoch kThree{3, NodeId{7}};
  const Branch survivor{.history = History({{kOne, 1}}), .last = 4};
  QuorumSurvival checker;
  EXPECT_EQ(checker.OnAcked({kOne, 5}, kOne, /*durable=*/true), "");
  EXPECT_EQ(checker.OnChosenByAll(kTwo, survivor, /*members=*/1,
                                  {.quorum_writes = true, .durable_writes = true}),
            "");
  EXPECT_EQ(checker.OnMaster(kTwo, survivor), "");
  EXPECT_EQ(checker.OnAcked({kTwo, 6}, kTwo, /*durable=*/false), "");
  EXPECT_TRUE(checker.Excused({kOne, 5}));
  EXPECT_FALSE(checker.Excused({kTwo, 6}));
  EXPECT_NE(checker.OnMaster(kThree, survivor), "");
}

TEST(WholeBatches, FindsHalfOfAnOpeningAndHalfOfATransfer) {
  const ManualClock clock;
  const auto engine = *engine::Engine::Open({.background = false}, nullptr, clock, nullptr);
  engine->OpenGate({});
  const auto set = [&](size_t account, int64_t more) {
    EXPECT_TRUE(engine::SetKey(*engine, WholeBatches::Accounts()[account],
                               std::to_string(WholeBatches::kEach + more), {},
                               MonoTime::InfiniteFuture())
                    .ok());
    return WholeBatches::Check(*engine);
  };
  for (const size_t account : {0, 1, 2}) EXPECT_NE(set(account, 0), "");
  EXPECT_EQ(set(3, 0), "");
  EXPECT_NE(set(0, -5), "");
  EXPECT_EQ(set(1, 5), "");
}

TEST(LogTap, HasEveryRecordOfALogThatOverflowsAlsoAfterAFullSync) {
  const ManualClock clock;
  LogTap tap;
  engine::EngineOptions options{.background = false, .log_memory_bytes = 1};
  tap.Attach(options);
  const auto engine = *engine::Engine::Open(options, nullptr, clock, nullptr);
  constexpr size_t kChunk = engine::LogRing::kChunkBytes;
  for (int syncs = 0; syncs < 2; ++syncs) {
    LogTree tree;
    Branch branch{.history = History({{kOne, 1}})};
    engine->OpenGate({});
    for (const size_t bytes : {kChunk / 3, kChunk / 5, 2 * kChunk}) {
      for (int i = 0; i < 10; ++i) {
        ASSERT_TRUE(
            engine::SetKey(*engine, "k", std::string(bytes, 'v'), {}, MonoTime::InfiniteFuture())
                .ok());
      }
      ASSERT_FALSE(engine->ReadLog(branch.last + 1, 1).ok()) << "not trimmed";
      branch.last = engine->last_index();
      for (const engine::LogSlice& slice : tap.Take(*engine))
        EXPECT_EQ(tree.Learn(slice, branch), "");
      EXPECT_EQ(tree.size(), branch.last);
      EXPECT_TRUE(tap.Take(*engine).empty());
    }
    engine->CloseGate();
    ASSERT_EQ(engine->BeginStaging(0), absl::OkStatus());
    ASSERT_EQ(engine->CommitStaging({}), absl::OkStatus());
    tap.SkipToEnd(*engine);
  }
}

// A pop took a job in the first epoch. Its caller got the answer of the second, with a quorum.
TEST(DeliveredJobs, OnlyTheLossOfTheEpochThatAnsweredExcusesAVanishedJob) {
  using Kind = ElementChange::Kind;
  engine::LogSlice log{.first = 1};
  std::string records;
  for (const Kind kind : {Kind::kInsert, Kind::kRemoveRange}) {
    std::string change, batch;
    engine::ElementEffect{.kind = kind, .value = "job"}.EncodeTo(change);
    engine::AppendEffect({.type = engine::RecordType::kElement,
                          .key = DeliveredJobs::kQueue.name,
                          .value = change,
                          .database = DeliveredJobs::kQueue.database},
                         batch);
    engine::EncodeRecord({.type = engine::RecordType::kBatch, .index = ++log.last, .value = batch},
                         records);
  }
  log.records = records;
  const Branch branch{.history = History({{kOne, 1}}), .last = log.last};
  LogTree tree;
  ASSERT_EQ(tree.Learn(log, branch), "");
  const Operation pop{.value = "pop", .at = {kOne, log.last}};
  for (const std::string job : {"another job", ""}) {
    DeliveredJobs checker;
    checker.OnAnswered(pop.value, {job, {{kTwo.number, kTwo.leader.value, 9}, Ack::kQuorum}});
    const auto check = [&](bool epochs_lost) {
      return checker.Check({&pop}, tree, branch, epochs_lost,
                           [](const Position&) { return false; });
    };
    EXPECT_NE(check(/*epochs_lost=*/false), "");
    EXPECT_EQ(check(/*epochs_lost=*/true), "");
  }
}

}  // namespace
}  // namespace vigil::simulation
