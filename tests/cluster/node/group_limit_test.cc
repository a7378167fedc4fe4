// Regression tests: a node with an outdated max_memory or eviction became master, and
// evicted the data of its group.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/cluster/live_group.h"

namespace vigil::test {
namespace {

constexpr size_t kOldLimit = 1 << 20;
constexpr size_t kRaisedLimit = 8 << 20;
constexpr int kKeysBeyondOldLimit = 30;

absl::Status FillBeyondOldLimit(Node& node) {
  return SetKeys(node, "k", kKeysBeyondOldLimit, std::string(100'000, 'v'),
                 {.ack = Ack::kQuorum});
}

// A write would evict at once what the housekeeper has left.
void ExpectKeepsAllKeys(Node& master) {
  const auto set =
      master.Set("new", std::string(200'000, 'v'), {.ack = Ack::kQuorum});
  ASSERT_TRUE(set.ok()) << set.status();
  ASSERT_TRUE(master.Delete("new", {.ack = Ack::kQuorum}).ok());
  const NodeStatus status = master.status();
  EXPECT_EQ(status.evicted_keys, 0u);
  EXPECT_EQ(master.KeyCount().value(), uint64_t{kKeysBeyondOldLimit});
  EXPECT_EQ(status.memory.limit_bytes, kRaisedLimit);
  EXPECT_THAT(status.memory.warning,
              testing::HasSubstr("max_memory is 1048576"));
}

void RestartAndPromote(LiveGroup& group, size_t i) {
  group.Close(i);
  group.Open(i);
  Node& node = *group.live(i);
  ASSERT_TRUE(Eventually([&] {
    const NodeStatus status = node.status();
    return status.kind == MemberKind::kMember && status.obstacle.empty();
  }));
  ASSERT_EQ(node.admin().Failover(group.options(i).node_id), absl::OkStatus());
}

// The parameter: whether the nodes have directories.
class NodeGroupLimit : public testing::TestWithParam<bool> {
 protected:
  LiveGroup group_{3, [](Options& o) {
                     o.max_memory = kOldLimit;
                     o.sentinel.down_after = absl::Seconds(2);
                     if (!GetParam()) o.data_dir.clear();
                   }};
};

TEST_P(NodeGroupLimit, ARaisedLimitOutlastsARestartOfEachMember) {
  for (size_t i = 0; i < 3; ++i) {
    ASSERT_TRUE(
        group_.live(i)->admin().SetOptions({.max_memory = kRaisedLimit}).ok());
  }
  ASSERT_EQ(FillBeyondOldLimit(group_.master()), absl::OkStatus());
  size_t master = 0;
  for (size_t n = 0; n < 3; ++n) {
    master = (group_.master_index() + n) % 3;
    ASSERT_NO_FATAL_FAILURE(RestartAndPromote(group_, master));
    ExpectKeepsAllKeys(*group_.live(master));
  }
  Node& node = *group_.live(master);
  EXPECT_TRUE(group_.live(master).AwaitLog("stays in force"));

  ASSERT_TRUE(node.admin().SetOptions({.max_memory = kOldLimit}).ok());
  EXPECT_TRUE(
      Eventually([&] { return node.status().memory.used_bytes <= kOldLimit; }));
  EXPECT_EQ(node.status().memory.warning, "");
}

INSTANTIATE_TEST_SUITE_P(Directories, NodeGroupLimit, testing::Bool());

// It was forgotten if the master died before the next ping.
TEST(NodeRaisedLimit, IsInForceOnTheReplicaWhenTheCallReturns) {
  LiveGroup group(2, [](Options& o) {
    o.max_memory = kOldLimit;
    o.sentinel.down_after = absl::Seconds(2);
  });
  ASSERT_EQ(group.master().admin().SetOptions({.max_memory = kRaisedLimit}),
            absl::OkStatus());
  EXPECT_EQ(group.replicas()[0]->status().memory.limit_bytes, kRaisedLimit);
}

TEST(NodeOwnLimit, ARaisedLimitOutlastsTheRestartOfTheOnlyNode) {
  LiveGroup group(1, [](Options& o) { o.max_memory = kOldLimit; });
  ASSERT_TRUE(
      group.master().admin().SetOptions({.max_memory = kRaisedLimit}).ok());
  ASSERT_EQ(FillBeyondOldLimit(group.master()), absl::OkStatus());
  group.Close(0);
  group.Open(0);
  ExpectKeepsAllKeys(group.master());

  // Other options than those that the change replaced are meant.
  group.Close(0);
  group.options(0).max_memory = 2 * kOldLimit;
  group.Open(0);
  EXPECT_TRUE(Eventually([&] {
    return group.master().status().memory.used_bytes <= 2 * kOldLimit;
  }));
}

TEST(NodeOwnLimit, AnOverruledPolicyRefusesWritesAndEvictsNothing) {
  LiveGroup group(1, [](Options& o) { o.max_memory = kOldLimit; });
  ASSERT_TRUE(group.master()
                  .admin()
                  .SetOptions({.eviction = Eviction::kNoEviction})
                  .ok());
  group.Close(0);
  group.Open(0);
  Node& node = group.master();
  EXPECT_TRUE(absl::IsResourceExhausted(FillBeyondOldLimit(node)));
  EXPECT_EQ(node.status().evicted_keys, 0u);
  EXPECT_EQ(node.status().memory.policy, "noeviction");
  ASSERT_TRUE(node.admin().SetOptions({.eviction = Eviction::kSieve}).ok());
  EXPECT_EQ(FillBeyondOldLimit(node), absl::OkStatus());
}

}  // namespace
}  // namespace vigil::test
