#include "vigil/config/layer_options.h"

#include <gtest/gtest.h>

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

TEST(MakeReplicationOptions, AMasterIsIsolatedAfterHalfOfDownAfterByDefault) {
  Options options;
  options.sentinel.down_after = absl::Seconds(4);
  EXPECT_EQ(MakeReplicationOptions(options).isolation_timeout,
            absl::Seconds(2));
}

}  // namespace
}  // namespace vigil
