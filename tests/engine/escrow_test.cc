#include "engine/escrow.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "tests/engine/engine_fixture.h"
#include "tests/engine/forwarded_pops.h"
#include "tests/support/collections/forest.h"

namespace vigil::engine {
namespace {

class EscrowTest : public EngineTest {
 protected:
  void SetUp() override {
    options_.key_bytes_max = 100;
    options_.value_bytes_max = 8000;
    options_.page_bytes_max = 1000;
    OpenMasterInMemory();
    jobs_ = PushJobs(*engine_, 3);
  }
  void TearDown() override {
    EXPECT_EQ(Forest(CellsOf(*engine_)).deposits, 0u);
  }

  uint64_t Pop(int count = 3, bool back = false) {
    return PopIntoEscrow(*engine_, "deposit/1",
                         EncodeTuple("list.pop", false, back, count))
        .index;
  }
  void Settle(uint64_t delivered = 0) {
    EXPECT_EQ(engine_->escrow().Settle("deposit/1", delivered, engine_->gate()),
              absl::OkStatus());
  }
  // As another version has left it.
  void StoreDeposit(const std::string& bytes) {
    DedupEntry entry = Depositing({});
    entry.key = "deposit/1";
    entry.always = true;
    entry.value = [&](const auto&, auto) { return bytes; };
    ASSERT_TRUE(engine_->Mutate({.key = "k"}, kForever, &entry).ok());
  }
  std::vector<std::string> DeadLetters() {
    return QueuedJobs(*engine_, 0, kDeadLetters);
  }

  static constexpr char kDeadLetters[] = "__vigil__:undelivered:list:q";
  std::vector<std::string> jobs_;
};

TEST_F(EscrowTest, ForgetsOnlyWhatTheDeliveredRecordHasTaken) {
  for (const bool back : {false, true}) {
    Settle(Pop(2, back) + 1);
    Settle();
    EXPECT_EQ(QueuedJobs(*engine_), jobs_);
  }
  Settle(Pop());
  EXPECT_FALSE(engine_->Exists("q"));
}

TEST_F(EscrowTest, PutsBackMembersAndTheirScores) {
  const std::string calls[][2] = {
      {EncodeTuple("set.add", false, true, "a"),
       EncodeTuple("set.pop", false, 1)},
      {EncodeTuple("zset.add", false, 0, 0, false, true, "a", 1.5),
       EncodeTuple("zset.pop", false, false, 1)}};
  Settle(Pop());
  for (const auto& [add, pop] : calls) {
    ASSERT_TRUE(engine_->Mutate(OnQueue(add), kForever)->applied);
    const std::string first = PopIntoEscrow(*engine_, "deposit/1", pop).tuple;
    Settle();
    EXPECT_EQ(engine_->Mutate(OnQueue(pop), kForever)->tuple, first);
  }
}

TEST_F(EscrowTest, ANewMasterWaitsForConfirmationsFirst) {
  Pop();
  engine_->CloseGate();
  clock_.Advance(absl::Hours(100));
  engine_->OpenGate({});
  engine_->DeleteExpired();
  EXPECT_FALSE(engine_->Exists("q"));
  clock_.Advance(options_.escrow_grace);
  engine_->DeleteExpired();
  EXPECT_EQ(QueuedJobs(*engine_), jobs_);
}

TEST_F(EscrowTest, PutsBackMoreThanFitsARecordEvenAtMaxMemory) {
  Settle(Pop());
  jobs_ = PushJobs(*engine_, 1100);
  const uint64_t popped = Pop(1100);
  options_.max_memory = 1;
  engine_->SetOptions(options_);
  Settle();
  EXPECT_GT(engine_->last_index(), popped + 1);
  EXPECT_EQ(QueuedJobs(*engine_), jobs_);
}

TEST_F(EscrowTest, FollowsASwapAndRestoresTheExpiry) {
  const WallTime at{clock_.Wall().ms + 1000};
  ASSERT_TRUE(
      engine_
          ->Mutate(
              {.kind = Mutation::Kind::kExpire, .key = "q", .expires_at = at},
              kForever)
          .ok());
  Pop();
  ASSERT_TRUE(engine_->SwapDatabases(0, 1, kForever).ok());
  Settle();
  EXPECT_EQ(QueuedJobs(*engine_, 1), jobs_);
  EXPECT_EQ(engine_->Inspect("q", 1).value().expires_at, at);
}

TEST_F(EscrowTest, DropsWhatWouldHaveEndedWithItsKey) {
  ASSERT_TRUE(engine_
                  ->Mutate({.kind = Mutation::Kind::kExpire,
                            .key = "q",
                            .expires_at = {clock_.Wall().ms + 1}},
                           kForever)
                  .ok());
  Pop(1);
  clock_.Advance(absl::Seconds(1));
  Settle();
  EXPECT_FALSE(engine_->Exists("q"));
  PushJobs(*engine_, 1);
  Pop();
  ASSERT_TRUE(engine_->Flush({0}, kForever).ok());
  Settle();
  EXPECT_FALSE(engine_->Exists("q"));
}

TEST_F(EscrowTest, KeepsWhatFitsNeitherItsKeyNorTheDeadLetterKey) {
  Pop();
  Set("q", "string");
  Set(kDeadLetters, "string");
  EXPECT_FALSE(engine_->escrow().Settle("deposit/1", 0, 0).ok());
  ASSERT_TRUE(
      engine_
          ->Mutate({.kind = Mutation::Kind::kDelete, .key = kDeadLetters},
                   kForever)
          .ok());
  Settle();
  EXPECT_EQ(Get("q"), "string");
  EXPECT_EQ(DeadLetters(), jobs_);
}

TEST_F(EscrowTest, MakesDeadLettersOfSeveralPopsInSeveralRecords) {
  Settle(Pop());
  jobs_ = PushJobs(*engine_, 1100);
  DedupEntry dedup = Depositing("deposit/1");
  const std::string pop = EncodeTuple("list.pop", false, false, 400);
  ASSERT_TRUE(
      engine_->MutateMany(std::vector(3, OnQueue(pop)), kForever, &dedup).ok());
  Settle();
  EXPECT_GT(engine_->last_index(), dedup.index + 1);
  EXPECT_FALSE(engine_->Exists("q"));
  EXPECT_TRUE(std::ranges::is_permutation(DeadLetters(), jobs_));
}

TEST_F(EscrowTest, PutsBackTheDepositsOfEarlierBuilds) {
  const std::string push = EncodeTuple("list.push", false, true, false);
  for (uint8_t database = 0; database < 4; ++database) {
    StoreDeposit(EncodeTuple(database, "jobs", 0, push, EncodeTuple("a"),
                             EncodeTuple("b")));
    Settle();
    EXPECT_EQ(QueuedJobs(*engine_, database, "jobs"),
              (std::vector<std::string>{"a", "b"}));
  }
}

TEST_F(EscrowTest, KeepsADepositThatItCannotRead) {
  StoreDeposit(EncodeTuple(-1, "of a later version"));
  EXPECT_FALSE(engine_->escrow().Settle("deposit/1", 0, 0).ok());
  EXPECT_EQ(Forest(CellsOf(*engine_)).deposits, 1u);
  Settle(engine_->last_index());
}

TEST_F(EscrowTest, AJumpOfTheClockDoesNotShortenTheGrace) {
  Pop();
  clock_.JumpWall(absl::Hours(1));
  engine_->DeleteExpired();
  EXPECT_FALSE(engine_->Exists("q"));
  clock_.Advance(options_.escrow_grace);
  engine_->DeleteExpired();
  EXPECT_EQ(QueuedJobs(*engine_), jobs_);
}

}  // namespace
}  // namespace vigil::engine
