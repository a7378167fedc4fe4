// Regression tests: a node with an outdated max_memory or eviction became master, and evicted the
// data of its group.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/support/group.h"

namespace vigil::test {
namespace {

constexpr size_t kOldLimit = 1 << 20;
constexpr size_t kRaisedLimit = 8 << 20;
constexpr int kKeysBeyondOldLimit = 30;

// The group records a policy that can evict any key.
void EvictKeysAtOldLimit(Options& options) {
  options.max_memory = kOldLimit;
  options.eviction = Eviction::kS3Fifo;
}

absl::Status FillBeyondOldLimit(Node& node) {
  return SetKeys(node, "k", kKeysBeyondOldLimit, std::string(100'000, 'v'), {.ack = Ack::kQuorum});
}

// A write would evict at once what the housekeeper has left.
void ExpectKeepsAllKeys(Node& master) {
  const auto set = master.Set("new", std::string(200'000, 'v'), {.ack = Ack::kQuorum});
  ASSERT_TRUE(set.ok()) << set.status();
  ASSERT_TRUE(master.Delete("new", {.ack = Ack::kQuorum}).ok());
  const NodeStatus status = master.status();
  EXPECT_EQ(status.evicted_keys, 0u);
  EXPECT_EQ(master.KeyCount().value(), uint64_t{kKeysBeyondOldLimit});
  EXPECT_EQ(status.memory.limit_bytes, kRaisedLimit);
  EXPECT_THAT(status.memory.warning, testing::HasSubstr("max_memory is 1048576"));
}

void RestartAndPromote(Group& group, int i) {
  group.Restart(i);
  Node& node = group[i];
  ASSERT_TRUE(Eventually([&] {
    const NodeStatus status = node.status();
    return status.kind == MemberKind::kMember && status.unavailable_reason.empty();
  }));
  ASSERT_EQ(node.admin().Failover(group.options(i).node_id), absl::OkStatus());
}

// The parameter: whether the nodes have directories.
class NodeGroupLimit : public testing::TestWithParam<bool> {
 protected:
  Group group_{3, OnDisk([](Options& o) {
                 o.max_memory = kOldLimit;
                 o.eviction = Eviction::kS3Fifo;
                 o.sentinel.down_after = absl::Seconds(2);
                 if (!GetParam()) o.data_dir.clear();
               })};
};

TEST_P(NodeGroupLimit, ARaisedLimitOutlastsARestartOfEachMember) {
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(group_[i].admin().SetOptions({.max_memory = kRaisedLimit}).ok());
  }
  ASSERT_EQ(FillBeyondOldLimit(Master(group_)), absl::OkStatus());
  int master = 0;
  for (int n = 0; n < 3; ++n) {
    master = (group_.master() + n) % 3;
    ASSERT_NO_FATAL_FAILURE(RestartAndPromote(group_, master));
    ExpectKeepsAllKeys(group_[master]);
  }
  Node& node = group_[master];
  EXPECT_TRUE(Logs(group_, master, "stays in force"));

  ASSERT_TRUE(node.admin().SetOptions({.max_memory = kOldLimit}).ok());
  EXPECT_TRUE(Eventually([&] { return node.status().memory.used_bytes <= kOldLimit; }));
  EXPECT_EQ(node.status().memory.warning, "");
}

INSTANTIATE_TEST_SUITE_P(Directories, NodeGroupLimit, testing::Bool());

// It was forgotten if the master died before the next ping.
TEST(NodeRaisedLimit, IsInTheReplicasLogWhenTheCallReturns) {
  Group group(2, OnDisk([](Options& o) {
                o.max_memory = kOldLimit;
                o.sentinel.down_after = absl::Seconds(2);
              }));
  ASSERT_EQ(Master(group).admin().SetOptions({.max_memory = kRaisedLimit}), absl::OkStatus());
  const int replica = 1 - group.master();
  group.Stop(replica);
  group.Stop(1 - replica);
  group.Restart(replica);
  EXPECT_EQ(group[replica].status().memory.limit_bytes, kRaisedLimit);
}

TEST(NodeOwnLimit, ARaisedLimitOutlastsTheRestartOfTheOnlyNode) {
  Group group(1, OnDisk(EvictKeysAtOldLimit));
  ASSERT_TRUE(Master(group).admin().SetOptions({.max_memory = kRaisedLimit}).ok());
  ASSERT_EQ(FillBeyondOldLimit(Master(group)), absl::OkStatus());
  group.Restart(0);
  ExpectKeepsAllKeys(Master(group));

  // Other options than those that the change replaced are meant.
  group.Stop(0);
  group.options(0).max_memory = 2 * kOldLimit;
  group.Restart(0);
  EXPECT_TRUE(
      Eventually([&] { return Master(group).status().memory.used_bytes <= 2 * kOldLimit; }));
}

TEST(NodeOwnLimit, AnOverruledPolicyRefusesWritesAndEvictsNothing) {
  Group group(1, OnDisk(EvictKeysAtOldLimit));
  ASSERT_TRUE(Master(group).admin().SetOptions({.eviction = Eviction::kNoEviction}).ok());
  group.Restart(0);
  Node& node = Master(group);
  EXPECT_TRUE(absl::IsResourceExhausted(FillBeyondOldLimit(node)));
  EXPECT_EQ(node.status().evicted_keys, 0u);
  EXPECT_EQ(node.status().memory.policy, "noeviction");
  ASSERT_TRUE(node.admin().SetOptions({.eviction = Eviction::kS3Fifo}).ok());
  EXPECT_EQ(FillBeyondOldLimit(node), absl::OkStatus());
}

void ExpectEvictsKeys(Node& master) {
  EXPECT_EQ(FillBeyondOldLimit(master), absl::OkStatus());
  const NodeStatus status = master.status();
  EXPECT_GT(status.evicted_keys, 0u);
  EXPECT_EQ(status.memory.policy, "s3-fifo");
  EXPECT_EQ(status.memory.warning, "");
  EXPECT_EQ(master.admin().ConfigGet()->at("eviction"), "s3-fifo");
}

TEST(NodeDefaultEviction, ADirectoryThatEvictedKeysContinuesUntilAPolicyIsChosen) {
  Group group(1, OnDisk(EvictKeysAtOldLimit));
  ASSERT_TRUE(Master(group).Set("k", "v").ok());
  group.options(0).eviction.reset();
  group.Restart(0);
  ASSERT_TRUE(Master(group).admin().SetOptions({.max_memory = 2 * kOldLimit}).ok());
  ExpectEvictsKeys(Master(group));

  ASSERT_TRUE(Master(group).admin().SetOptions({.eviction = Eviction::kCacheEntries}).ok());
  group.Restart(0);
  EXPECT_EQ(Master(group).status().memory.policy, "cache-entries");
}

TEST(NodeDefaultEviction, AnEmptyNodeEvictsKeysIfItsGroupDoes) {
  Group group(3, {.configure = [](Options& o) {
                EvictKeysAtOldLimit(o);
                o.sentinel.down_after = absl::Seconds(2);
              }});
  ASSERT_TRUE(Master(group).Set("k", "v", {.ack = Ack::Replicas(2)}).ok());
  const int empty = group.replicas()[0];
  group.options(empty).eviction.reset();
  ASSERT_NO_FATAL_FAILURE(RestartAndPromote(group, empty));
  ExpectEvictsKeys(group[empty]);
}

}  // namespace
}  // namespace vigil::test
