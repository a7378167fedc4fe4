#include "vigil/recipes/rate_limiter.h"

#include <gtest/gtest.h>

#include <future>

#include "engine/base/random.h"
#include "engine/engine.h"
#include "tests/support/fakes/manual_clock.h"
#include "tests/vigil/recipes/waits.h"
#include "vigil/internal/recipes/limiter_commands.h"
#include "vigil/node.h"

namespace vigil {
namespace {

TEST(RateLimiter, ACounterOfAnUnknownFormatIsAnErrorAndStaysAsItIs) {
  const auto node = Node::Open({}).value();
  const RateLimiter limiter(*node, "r", {.limit = 3, .window = absl::Hours(2)});
  const std::string key = "rate:2h:1:rann", value = "\2more";
  ASSERT_TRUE(node->Set(key, value, {.database = kProtectedDatabase}).ok());
  EXPECT_TRUE(absl::IsUnimplemented(limiter.Take("ann").status()));
  EXPECT_EQ(node->Get(key, {kProtectedDatabase})->data, value);
}

TEST(RateLimiter, AllowsTheLimitInEachWindowAndCountsNoRefusal) {
  const auto node = Node::Open({}).value();
  const RateLimiter limiter(*node, "r:", {.limit = 3, .window = absl::Hours(2)});
  EXPECT_EQ(limiter.Take("ann", 2).value().remaining, 1);
  const RateLimiter::Decision refused = limiter.Take("ann", 2).value();
  EXPECT_FALSE(refused.allowed);
  EXPECT_GT(refused.retry_after, absl::Hours(1));
  EXPECT_TRUE(limiter.Take("ann").value().allowed);
  EXPECT_FALSE(limiter.Take("ann").value().allowed);
  EXPECT_TRUE(limiter.Take("bob").value().allowed);
  for (const int cost : {-1, 0})
    EXPECT_TRUE(absl::IsInvalidArgument(limiter.Take("eve", cost).status()));
}

TEST(RateLimiter, HistoriesTakeNoMemoryFromTheCounters) {
  const auto admitted_keys = [](int64_t cost) {
    const auto node = Node::Open({.max_memory = 4 << 20}).value();
    const RateLimiter limiter(*node, "r", {.limit = 3, .window = absl::Hours(1)});
    int keys = 0;
    for (int i = 0; i < 20'000; ++i) keys += limiter.Take(std::to_string(10'000 + i), cost).ok();
    return keys;
  };
  // A key that has been charged more than 1 has a history.
  EXPECT_GT(admitted_keys(2), admitted_keys(1) * 9 / 10);
}

TEST(RateLimiter, ResetForgetsOneKey) {
  const auto node = Node::Open({}).value();
  const RateLimiter limiter(*node, "r", {.limit = 3, .window = absl::Hours(2)});
  for (const char* key : {"ann", "bob"}) ASSERT_TRUE(limiter.Take(key, 3).value().allowed);
  for (const char* key : {"ann", "eve"}) EXPECT_EQ(limiter.Reset(key), absl::OkStatus());
  EXPECT_TRUE(limiter.Take("ann", 3).value().allowed);
  EXPECT_FALSE(limiter.Take("bob").value().allowed);
}

TEST(RateLimiterInAGroup, DeniesWhatCannotFitEvenWithoutAMaster) {
  testing::Group group(3, {.configure = NoFailover});
  const int replica = group.replicas()[0];
  const RateLimiter::Decision bulk =
      RateLimiter(group[replica], "r", {.limit = 3}).Take("k", 4).value();
  EXPECT_FALSE(bulk.allowed);
  EXPECT_EQ(bulk.remaining, 3);
  EXPECT_EQ(bulk.retry_after, kForever);
  group.Isolate(replica);
  const RateLimiter suspended(group[replica], "r", {.limit = 0, .timeout = kSoon});
  EXPECT_FALSE(suspended.Take("k").value().allowed);
  std::promise<absl::StatusOr<RateLimiter::Decision>> answer;
  const auto done = [&](absl::StatusOr<RateLimiter::Decision> taken) { answer.set_value(taken); };
  ASSERT_TRUE(suspended.async().Take("k").Then(done).accepted());
  EXPECT_FALSE(answer.get_future().get().value().allowed);
}

// The rule alone, on a clock that moves only when told.
class SlidingWindow : public ::testing::Test {
 protected:
  SlidingWindow() { engine_->OpenGate({}); }

  // If `without_history` is true, the command names only the counter.
  RateLimiter::Decision Take(int64_t cost = 1, const char* key = "k",
                             bool without_history = false) {
    const auto call = limiter_.Take(key, cost);
    internal::Command command = *call.command.value();
    if (without_history) command.more_keys = {};
    internal::Outcome outcome;
    EXPECT_EQ(engine_->Execute(command, outcome).status(), absl::OkStatus());
    return call.convert(outcome).value();
  }
  int64_t Burst() {
    int64_t allowed = 0;
    while (Take().allowed) ++allowed;
    return allowed;
  }

  ManualClock clock_;
  const std::unique_ptr<engine::Engine> engine_ =
      engine::Engine::Open({.background = false}, nullptr, clock_, nullptr).value();
  recipes::LimiterCommands limiter_{
      "r", {.limit = 100, .window = absl::Minutes(1), .ack = Ack::kMemory, .timeout = kForever}};
};

TEST_F(SlidingWindow, AllowsNoSecondBurstWhenAWindowEnds) {
  ASSERT_TRUE(Take().allowed);
  clock_.Advance(absl::Seconds(59));
  EXPECT_EQ(Burst(), 99);
  clock_.Advance(absl::Seconds(1));
  EXPECT_EQ(Burst(), 1);
  clock_.Advance(absl::Seconds(30));
  EXPECT_EQ(Burst(), 50);
  clock_.Advance(absl::Seconds(90));
  EXPECT_EQ(Burst(), 100);
}

TEST_F(SlidingWindow, AllowsASteadyCallerTheWholeLimit) {
  for (const int64_t limit : {100, 2, 1}) {
    limiter_.options.limit = limit;
    for (int i = 0; i < 500; ++i, clock_.Advance(absl::Minutes(1) / limit))
      ASSERT_TRUE(Take().allowed) << "call " << i << " at a limit of " << limit;
    clock_.Advance(absl::Minutes(2));
  }
}

TEST_F(SlidingWindow, RetryAfterIsExact) {
  Random random(1);
  for (int i = 0; i < 1000; ++i) {
    const auto cost = static_cast<int64_t>(1 + random.Uniform(100));
    const RateLimiter::Decision first = Take(cost);
    if (first.allowed) continue;
    clock_.Advance(first.retry_after - absl::Milliseconds(1));
    ASSERT_FALSE(Take(cost).allowed) << i;
    clock_.Advance(absl::Milliseconds(1));
    ASSERT_TRUE(Take(cost).allowed) << i;
  }
}

TEST_F(SlidingWindow, NeverAdmitsMoreThanAFixedWindow) {
  limiter_.options.limit = 5;
  Random random(1);
  int sliding = 0, fixed = 0;
  for (int i = 0; i < 5000; ++i) {
    if (random.Uniform(5) == 0) clock_.Advance(absl::Seconds(random.Uniform(70)));
    const bool new_allows = Take(1, "new").allowed, old_allows = Take(1, "old", true).allowed;
    ASSERT_LE(sliding += new_allows, fixed += old_allows) << i;
  }
  EXPECT_LT(sliding, fixed);
}

TEST_F(SlidingWindow, SharesItsCounterWithAFixedWindow) {
  ASSERT_TRUE(Take(60).allowed);
  EXPECT_EQ(Take(30, "k", /*without_history=*/true).remaining, 10);
  EXPECT_EQ(Burst(), 10);
}

TEST(RateLimiterInAGroup, LimitsOfOneNameHoldTogetherAndMayChange) {
  testing::Group group(1);
  const auto take = [&](int64_t limit, absl::Duration window) {
    return RateLimiter(group[0], "api", {.limit = limit, .window = window}).Take("ann").value();
  };
  int allowed = 0;
  for (int i = 0; i < 100; ++i) {
    if (i % 20 == 0) group.MoveClock(0, absl::Hours(2));
    allowed += take(10, absl::Hours(1)).allowed && take(25, absl::Hours(24)).allowed;
  }
  EXPECT_EQ(allowed, 25);
  EXPECT_EQ(take(30, absl::Hours(24)).remaining, 4);
  EXPECT_EQ(take(5, absl::Hours(24)).remaining, 0);
  // The window ends in 16 hours. Then the count of 26 must fade to 4.
  const absl::Duration fading = absl::Hours(24) * 21 / 26 + absl::Milliseconds(1);
  EXPECT_LE(take(5, absl::Hours(24)).retry_after, absl::Hours(16) + fading);
  group.MoveClock(0, absl::Hours(-100));
  EXPECT_LE(take(5, absl::Hours(24)).retry_after, absl::Hours(24) + fading);
}

}  // namespace
}  // namespace vigil
