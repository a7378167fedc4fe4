// The master frees the lock of a dead holder: the real rules and housekeeper, in virtual time.
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "engine/engine.h"
#include "vigil/internal/recipes/contender.h"

namespace vigil::recipes {
namespace {

class LockReaping : public ::testing::Test, private Clock {
 protected:
  LockReaping() { master_->OpenGate({}); }

  // The grant is 7.
  void Acquire(const std::string& name) {
    const LockCommands lock{name, {.ack = Ack::kQuorum}};
    ASSERT_TRUE(Run(*lock.Make({.rule = "lock.acquire"}, 1, lock.options.ttl, 7)));
  }
  bool Renew(const std::string& name) {
    return Run(*LockCommands{name, {.ack = Ack::kQuorum}}.Renew(7));
  }
  // The housekeeper runs every second. Returns how many keys are left: two for each lock.
  uint64_t Pass(int seconds) {
    for (int i = 0; i < seconds; ++i) {
      mono_ = mono_ + absl::Seconds(1);
      master_->DeleteExpired();
    }
    return master_->status().keys;
  }

  MonoTime mono_;
  WallTime wall_{1'700'000'000'000};
  const std::unique_ptr<engine::Engine> master_ =
      engine::Engine::Open({.background = false}, nullptr, *this, nullptr).value();

 private:
  MonoTime Mono() const override { return mono_; }
  WallTime Wall() const override { return wall_; }
  bool Run(const Command& command) {
    Outcome outcome;
    return master_->Execute(command, outcome).ok() && outcome.As<bool>();
  }
};

TEST_F(LockReaping, TheLocksOfDeadHoldersGoAfterTheirTtlAndOthersStay) {
  for (int i = 0; i < 500; ++i) Acquire(std::to_string(i));
  EXPECT_EQ(Pass(10), 1000u);
  for (int i = 0; i < 5; ++i) {
    EXPECT_TRUE(Renew("250"));
    EXPECT_EQ(Pass(9), 2u);
  }
  EXPECT_EQ(Pass(12), 0u);
  EXPECT_FALSE(Renew("250"));
}

TEST_F(LockReaping, TheTtlCountsFromTheLastRenewal) {
  Acquire("x");
  Pass(2);
  ASSERT_TRUE(Renew("x"));
  EXPECT_EQ(Pass(10), 2u);
  EXPECT_EQ(Pass(1), 0u);
}

TEST_F(LockReaping, ALockOfAnUnknownFormatStaysAndHoldsUpNoOther) {
  Acquire("new");
  Acquire("old");
  Outcome outcome;
  ASSERT_TRUE(
      master_
          ->Execute(internal::SetRequest("lock:beat:new", "\4", {.database = kProtectedDatabase})
                        .command(),
                    outcome)
          .ok());

  std::string renewals;
  for (const char* name : {"new", "old"})
    internal::TupleWriter(renewals).Add(*LockCommands{name, {.ack = Ack::kQuorum}}.Renew(7));
  ASSERT_TRUE(master_->Execute({.rule = "batch", .value = renewals}, outcome).ok());
  internal::TupleReader results(outcome.tuple.view());
  EXPECT_FALSE(internal::TupleReader(results.String()).Bool());
  EXPECT_TRUE(internal::TupleReader(results.String()).Bool());

  EXPECT_EQ(Pass(12), 2u);
  const uint64_t index = master_->last_index();
  EXPECT_EQ(Pass(60), 2u);
  EXPECT_EQ(master_->last_index(), index);
}

TEST_F(LockReaping, TheWallClockDoesNotCount) {
  Acquire("x");
  Pass(1);
  wall_.ms += 86'400'000;
  EXPECT_EQ(Pass(9), 2u);
  EXPECT_EQ(Pass(1), 0u);
}

TEST_F(LockReaping, OnlyAMasterReapsAndItsTimersRestartAfterAFailover) {
  Acquire("x");
  Pass(9);
  master_->CloseGate();
  master_->OpenGate({});
  EXPECT_EQ(Pass(10), 2u);
  master_->CloseGate();
  EXPECT_EQ(Pass(60), 2u);
  master_->OpenGate({});
  EXPECT_EQ(Pass(10), 2u);
  EXPECT_EQ(Pass(1), 0u);
}

}  // namespace
}  // namespace vigil::recipes
