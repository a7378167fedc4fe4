// Tests of what an operator sees and changes while a group runs.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "tests/cluster/live_group.h"
#include "tests/support/group.h"
#include "tests/support/process/free_port.h"
#include "tests/support/temp_dir.h"

namespace vigil::test {
namespace {

MemberStatus MemberSeenBy(const Node& node, const std::string& name) {
  for (const MemberStatus& member : node.status().members) {
    if (member.name == name) return member;
  }
  return {};
}

TEST(NodeSteering, APrivateStoreBecomesACache) {
  const auto node = Node::Open({}).value();
  ASSERT_TRUE(SetKeys(*node, "k", 4000, std::string(1000, 'v')).ok());
  ASSERT_TRUE(node->admin()
                  .SetOptions(ParseOptions({{"max_memory", "2mb"},
                                            {"eviction", "s3-fifo"},
                                            {"slow_log_threshold", "0"},
                                            {"labels", "zone=west"}})
                                  .value())
                  .ok());
  EXPECT_TRUE(Eventually([&] { return node->status().memory.used_bytes <= 2 << 20; }));
  ASSERT_TRUE(node->Set("timed", "v").ok());
  const NodeStatus status = node->status();
  EXPECT_GT(status.keys, 500u);
  EXPECT_EQ(status.memory.policy, "s3-fifo");
  EXPECT_EQ(status.slow_log.at(0).key, "timed");
  EXPECT_EQ(status.members.at(0).labels.at("zone"), "west");
  EXPECT_EQ(node->admin().GetOptions().max_memory, 2u << 20);
  EXPECT_TRUE(absl::IsFailedPrecondition(node->admin().MoveMember("a", "h:1")));
}

TEST(NodeSteering, TheNextWriteObeysNewLimits) {
  // Without its only replica the master commits nothing, and is not replaced.
  Group group(2);
  Node& master = Master(group);
  ASSERT_TRUE(Eventually([&] { return master.status().good_replicas == 1; }));
  for (const int each : group.replicas()) group.Stop(each);
  ASSERT_TRUE(Eventually([&] { return master.status().good_replicas == 0; }));
  ASSERT_TRUE(master.Set("k", "v").ok());
  ASSERT_TRUE(master.admin().SetOptions({.min_replicas_to_write = 1}).ok());
  EXPECT_TRUE(absl::IsUnavailable(master.Set("k", "v").status()));
  ASSERT_TRUE(
      master.admin().SetOptions({.min_replicas_to_write = 0, .max_unreplicated_bytes = 1}).ok());
  EXPECT_TRUE(
      absl::IsResourceExhausted(master.Set("k", "v", {.timeout = absl::ZeroDuration()}).status()));
  ASSERT_TRUE(master.admin().SetOptions({.max_unreplicated_bytes = 0}).ok());
  EXPECT_TRUE(master.Set("k", "v").ok());
}

TEST(NodeSteering, EveryNodeSeesLabelsPrioritiesAndTheLastFailover) {
  Group group(3, OnDisk([](Options& o) { o.labels = {{"host", o.node_id}}; }));
  ASSERT_TRUE(
      group[0].admin().SetOptions({.priority = 7, .labels = Labels{{"zone", "west"}}}).ok());
  for (int i = 0; i < 3; ++i) {
    Node& node = group[i];
    EXPECT_TRUE(Eventually([&] {
      const NodeStatus status = node.status();
      return MemberSeenBy(node, "a").labels == Labels{{"zone", "west"}} &&
             MemberSeenBy(node, "b").labels == Labels{{"host", "b"}} &&
             status.candidates.at(0).priority == 7 && status.last_failover &&
             !status.last_failover->cause.empty();
    }));
    EXPECT_EQ(MemberSeenBy(node, "b").version, node.status().server.version);
    EXPECT_LT(absl::Now() - node.status().last_failover.value().ended, absl::Minutes(5));
  }
}

TEST(NodeSteering, AMemberMovesWhileItIsDownAndCountsAgain) {
  LiveGroup group(3, [](Options& o) { o.sentinel.down_after = absl::Seconds(5); });
  Node& master = group.master();
  const size_t mover = (group.master_index() + 1) % 3;
  Options& options = group.options(mover);
  const std::string name = options.node_id;
  ASSERT_TRUE(master.Set("before", "v", {.ack = Ack::Replicas(2)}).ok());
  const std::string address = absl::StrCat("127.0.0.1:", process::FreePorts(1).value()[0]);
  group.Close(mover);

  EXPECT_TRUE(absl::IsInvalidArgument(master.admin().MoveMember(name, "no port")));
  EXPECT_TRUE(absl::IsInvalidArgument(master.admin().MoveMember(master.role().master, address)));
  ASSERT_EQ(master.admin().MoveMember(name, address), absl::OkStatus());

  // Whatever still runs at the former address acknowledges nothing.
  group.Open(mover);
  EXPECT_TRUE(group.live(mover).AwaitLog("open it there"));
  group.Close(mover);

  const std::string former = std::exchange(options.members[mover].address, address);
  EXPECT_TRUE(absl::IsFailedPrecondition(Node::Open(options).status()));
  options.moved_from = former;
  group.Open(mover);
  group.Close((mover + 1) % 3);
  EXPECT_TRUE(Eventually([&] { return master.Set("after", "v", {.ack = Ack::kQuorum}).ok(); }));
  EXPECT_EQ(group.live(mover)->status().full_syncs, 0u);
  EXPECT_TRUE(Eventually([&] {
    const NodeStatus status = master.status();
    return status.candidates.at(mover).ineligible_reason.empty() &&
           MemberSeenBy(*group.live(mover), name).address == address;
  }));
}

// Needs promtool in PATH; tests/run sees to that.
TEST(NodePrometheus, PromtoolAcceptsTheMetrics) {
  const TempDir folder;
  const auto check = [&](const std::string& command, const std::string& text) {
    std::ofstream(folder.path() + "/input") << text;
    return std::system(
        absl::StrCat("promtool check ", command, " ", folder.path(), "/input").c_str());
  };
  Group group(2, OnDisk());
  ASSERT_TRUE(Master(group).Set("k", "v", {.ack = Ack::kQuorum}).ok());
  const std::string master = Metrics(Master(group).status());
  const std::string replica = Metrics(Replica(group).status());
  EXPECT_EQ(check("metrics <", master), 0) << master;
  EXPECT_EQ(check("metrics <", replica), 0) << replica;
  EXPECT_EQ(check("metrics <", Metrics(Node::Open({}).value()->status())), 0);
}

}  // namespace
}  // namespace vigil::test
