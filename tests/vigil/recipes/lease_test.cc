#include "vigil/recipes/lease.h"

#include <gtest/gtest.h>

#include <latch>
#include <stop_token>

#include "engine/base/random.h"
#include "vigil/recipes/lease_keeper.h"

namespace vigil::recipes {
namespace {

using enum LockWaiter::Action;
constexpr absl::Duration kTtl = absl::Seconds(10);
MonoTime At(double seconds) { return MonoTime{} + absl::Seconds(seconds); }

TEST(Lease, CountsFromTheSendingAndIsNeverRevived) {
  Lease lease(kTtl, At(0));
  EXPECT_EQ(lease.renew_at(), At(2));
  lease.OnFailed(At(2));
  EXPECT_EQ(lease.renew_at(), At(2.5));
  EXPECT_EQ(lease.ends_at(), At(8));
  lease.OnRenewed(At(3), At(7));
  EXPECT_EQ(lease.ends_at(), At(11));
  lease.OnRenewed(At(10), At(11));
  EXPECT_FALSE(lease.ValidAt(At(11)));
}

TEST(LockWaiter, NeedsOneHeartbeatToStandForItsTtl) {
  LockWaiter waiter(At(100));
  EXPECT_EQ(waiter.OnRead({7, kTtl}, At(0)), kWait);
  EXPECT_EQ(waiter.OnRead({8, kTtl}, At(10)), kWait);
  EXPECT_EQ(waiter.OnRead({8, kTtl}, At(19)), kWait);
  EXPECT_EQ(waiter.wake_at(), At(20));
  EXPECT_EQ(waiter.OnRead({8, kTtl}, At(20)), kTake);
}

TEST(LockWaiter, OutlastsItsDeadlineOnlyForAHolderThatSeemsDead) {
  EXPECT_EQ(LockWaiter(At(0)).OnRead({}, At(1)), kTake);
  EXPECT_EQ(LockWaiter(At(0)).OnRead({7, kTtl}, At(1)), kGiveUp);
  for (const absl::Duration age : {absl::Hours(1), absl::Hours(-1)}) {
    LockWaiter waiter(At(0));
    EXPECT_EQ(waiter.OnRead({7, kTtl, age}, At(1)), kWait);
    EXPECT_EQ(LockWaiter(waiter).OnRead({7, kTtl, age}, At(11)), kTake);
    EXPECT_EQ(waiter.OnRead({8, kTtl, age}, At(2)), kGiveUp);
  }
}

// Renewals and their answers are delayed or lost, wall clocks say anything, and the holder's
// clock is a tenth slow.
TEST(Lease, EndsBeforeAnyTakeover) {
  for (uint64_t seed = 0; seed < 300; ++seed) {
    Random random(seed);
    Lease lease(kTtl, At(0));
    LockWaiter waiter(MonoTime::InfiniteFuture());
    enum { kIdle, kSent, kApplied } renewal = kIdle;
    MonoTime sent;
    uint64_t version = 1;
    for (double now = 0;; now += 0.25) {
      const MonoTime slow = At(0.9 * now);
      const uint64_t dice = random.Uniform(6);
      if (renewal == kIdle) {
        sent = slow;
        if (lease.ValidAt(slow) && slow >= lease.renew_at()) renewal = kSent;
      } else if (dice == 0) {
        lease.OnFailed(sent);
        renewal = kIdle;
      } else if (dice == 1 && renewal == kSent) {
        ++version;
        renewal = kApplied;
      } else if (dice == 1) {
        lease.OnRenewed(sent, slow);
        renewal = kIdle;
      }
      const absl::Duration age = random.Between(-2 * kTtl, 2 * kTtl);
      if (waiter.OnRead({version, kTtl, age}, At(now)) != kTake) continue;
      ASSERT_FALSE(lease.ValidAt(slow)) << "seed " << seed;
      break;
    }
  }
}

TEST(LeaseKeeper, StoreThatHangsDelaysNoReportAndNoOtherStore) {
  LeaseKeeper keeper;
  const MonoTime now = LeaseKeeper::Now();
  const Lease due(absl::Hours(5), now + absl::Hours(-1));
  const int stores[2] = {};
  std::latch hanging(1), resume(1), reported(2);
  const auto hang = [&] {
    hanging.count_down();
    resume.wait();
    return absl::OkStatus();
  };
  const auto stuck = keeper.Add({due, &stores[0], hang, {}}).value();
  hanging.wait();

  const auto refuse = [] { return absl::AbortedError(""); };
  const auto report = [&] { reported.count_down(); };
  const std::stop_source expired, refused;
  const std::stop_callback on_expired(expired.get_token(), report);
  const std::stop_callback on_refused(refused.get_token(), report);
  const Lease brief(absl::Milliseconds(20), now);
  const auto same = keeper.Add({brief, &stores[0], refuse, expired}).value();
  const auto other = keeper.Add({due, &stores[1], refuse, refused}).value();
  reported.wait();
  resume.count_down();
  for (const auto id : {stuck, same, other}) {
    EXPECT_EQ(keeper.IsValid(id), id == stuck);
    EXPECT_TRUE(keeper.Remove(id));
  }
}

}  // namespace
}  // namespace vigil::recipes
