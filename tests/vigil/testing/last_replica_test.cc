// A cache without disks whose master reaches only one replica. That has no room for two data sets, and
// has the only other copy of the quorum's writes.
#include <gtest/gtest.h>

#include <string>

#include "absl/strings/match.h"
#include "tests/support/group.h"

namespace vigil::test::last_replica_test {
namespace {

constexpr size_t kLimit = 4 << 20;
const std::string kValue(16 << 10, 'v');

testing::GroupOptions SmallCache(Duration max_lag) {
  return InMemory([max_lag](Options& o) {
    o.max_memory = kLimit;
    o.value_bytes_max = kValue.size();
    o.log_memory_bytes = 1 << 20;
    o.min_replicas_max_lag = max_lag;
  });
}

// Writes twice the limit, which is eight times the log.
absl::Status Overfill(Node& master, const std::string& prefix) {
  return SetKeys(master, prefix, 2 * kLimit / kValue.size(), kValue);
}

// Cuts the replica off for longer than the master waits.
void LeaveBehind(Group& group, int replica) {
  Node& master = Master(group);
  ASSERT_TRUE(Overfill(master, "old").ok());
  ASSERT_TRUE(master.Set("promised", "v", {.ack = Ack::kQuorum}).ok());
  group.Isolate(replica);
  ASSERT_TRUE(Overfill(master, "new").ok());
  group.Heal();
  ASSERT_TRUE(Eventually([&] {
    return absl::StrContains(group[replica].status().refusal,
                             "no room for two data sets");
  }));
  EXPECT_TRUE(group[replica].Get("promised").ok());
}

void ExpectThatItCatchesUp(Group& group, int replica) {
  Node& node = group[replica];
  ASSERT_TRUE(Eventually([&] { return node.status().linked; }));
  EXPECT_EQ(node.status().refusal, "");
  EXPECT_TRUE(Eventually(
      [&] { return node.Set("again", "v", {.ack = Ack::kQuorum}).ok(); }));
}

TEST(LastReplica, IsNotOutrun) {
  Group group(2, SmallCache(absl::Hours(1)));
  const int replica = group.replicas()[0];
  const uint64_t syncs = group[replica].status().full_syncs;
  group.Delay(group.master(), replica, absl::Milliseconds(5));
  ASSERT_TRUE(Overfill(Master(group), "k").ok());
  ASSERT_TRUE(Master(group).Set("last", "v", {.ack = Ack::kQuorum}).ok());
  EXPECT_EQ(group[replica].status().full_syncs, syncs);
}

TEST(LastReplica, TakesAFullSyncOnceItsLimitIsRaised) {
  Group group(2, SmallCache(absl::Milliseconds(200)));
  const int replica = group.replicas()[0];
  ASSERT_NO_FATAL_FAILURE(LeaveBehind(group, replica));
  ASSERT_TRUE(
      group[replica].admin().SetOptions({.max_memory = 3 * kLimit}).ok());
  ExpectThatItCatchesUp(group, replica);
}

TEST(LastReplica, TakesAFullSyncOnceTheThirdMemberIsBack) {
  Group group(3, SmallCache(absl::Milliseconds(200)));
  const int replica = group.replicas()[0];
  const int third = group.replicas()[1];
  group.Kill(third);
  ASSERT_NO_FATAL_FAILURE(LeaveBehind(group, replica));
  group.Restart(third);
  ExpectThatItCatchesUp(group, replica);
}

}  // namespace
}  // namespace vigil::test::last_replica_test
