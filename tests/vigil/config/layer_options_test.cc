#include "vigil/internal/config/layer_options.h"

#include <gtest/gtest.h>

#include <utility>

namespace vigil {
namespace {

TEST(MakeReplicationOptions, PassesOnWhatLimitsTheWritesOfAMaster) {
  Options options;
  options.min_replicas_to_write = 2;
  options.min_replicas_max_lag = absl::Seconds(3);
  options.isolation_timeout = absl::Milliseconds(70);
  const replication::Options made = MakeReplicationOptions(options);
  EXPECT_EQ(made.min_replicas_to_write, 2);
  EXPECT_EQ(made.min_replicas_max_lag, absl::Seconds(3));
  EXPECT_EQ(made.isolation_timeout, absl::Milliseconds(70));
}

TEST(MakeReplicationOptions, ASmallMemoryLimitMakesTheSendWindowSmall) {
  const auto window_for = [](size_t max_memory) {
    Options options;
    options.max_memory = max_memory;
    return MakeReplicationOptions(options).send_window_bytes;
  };
  EXPECT_EQ(window_for(1 << 20), 512u << 10);
  EXPECT_EQ(window_for(256 << 20), 1u << 20);
  EXPECT_EQ(window_for(size_t{8} << 30), 4u << 20);
  EXPECT_EQ(window_for(0), 4u << 20);
}

TEST(MakeReplicationOptions, AMasterIsIsolatedAfterHalfOfDownAfterByDefault) {
  Options options;
  options.sentinel.down_after = absl::Seconds(4);
  EXPECT_EQ(MakeReplicationOptions(options).isolation_timeout, absl::Seconds(2));
}

TEST(MakeReplicationOptions, TheHeartbeatFollowsTheShortestTimeOutUpToASecond) {
  const auto heartbeat_ms = [](int down_after_ms, int max_lag_ms) {
    Options options;
    options.sentinel.down_after = absl::Milliseconds(down_after_ms);
    options.min_replicas_max_lag = absl::Milliseconds(max_lag_ms);
    const replication::Options made = MakeReplicationOptions(options);
    EXPECT_GE(made.link_timeout, 6 * made.heartbeat);
    EXPECT_LE(made.tick(), absl::Milliseconds(100));
    return absl::ToInt64Milliseconds(made.heartbeat);
  };
  EXPECT_EQ(heartbeat_ms(50, 10'000), 8);
  EXPECT_EQ(heartbeat_ms(1'000, 10'000), 166);
  EXPECT_EQ(heartbeat_ms(5'000, 10'000), 833);
  EXPECT_EQ(heartbeat_ms(30'000, 10'000), 1'000);
  EXPECT_EQ(heartbeat_ms(30'000, 1'000), 333);
}

TEST(MakeReplicationOptions, TheZoneIsTheLabelOfThatName) {
  Options options;
  options.labels = {{"rack", "7"}};
  EXPECT_EQ(MakeReplicationOptions(options).opened_with().zone, "");
  options.labels["zone"] = "west";
  EXPECT_EQ(MakeReplicationOptions(options).opened_with().zone, "west");
}

TEST(LogMemoryBytes, FollowsMaxMemoryUnlessItIsSet) {
  constexpr size_t kMiB = 1 << 20;
  Options options;
  for (const auto& [limit, log] : {std::pair(0, 64), {1, 4}, {32, 4}, {256, 16}, {4096, 64}}) {
    options.max_memory = limit * kMiB;
    EXPECT_EQ(LogMemoryBytes(options), log * kMiB) << limit;
  }
  EXPECT_TRUE(MakeEngineOptions(options).log_shrinks);
  options.log_memory_bytes = 100 * kMiB;
  EXPECT_EQ(LogMemoryBytes(options), 100 * kMiB);
  EXPECT_FALSE(MakeEngineOptions(options).log_shrinks);
}

}  // namespace
}  // namespace vigil
