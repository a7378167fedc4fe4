#include <gtest/gtest.h>

#include "replication/core/replica_core.h"

namespace vigil::replication {
namespace {

TEST(QueueingDelay, GrowsOnASlowLinkAndNotWithTheDistanceOrAClocksRate) {
  QueueingDelay delay;
  const auto message = [&](int sent_ms, int arrived_ms) {
    return delay.OnMessage(MonoTime{} + absl::Milliseconds(sent_ms),
                           MonoTime{} + absl::Milliseconds(arrived_ms));
  };
  EXPECT_EQ(message(0, 5'000), absl::ZeroDuration());
  EXPECT_EQ(message(1'000, 6'050), absl::ZeroDuration());
  EXPECT_EQ(message(1'000, 6'090), absl::Milliseconds(40));
  EXPECT_EQ(message(1'010, 6'131), absl::Milliseconds(70));
  EXPECT_EQ(message(1'500, 6'550), absl::ZeroDuration());
}

}  // namespace
}  // namespace vigil::replication
