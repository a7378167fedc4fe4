// Tests of groups that have lost their quorum, and get a master again.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <string>

#include "absl/strings/str_cat.h"
#include "tests/cluster/live_node.h"
#include "tests/support/group.h"

namespace vigil::test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

bool TakesQuorumWrites(Node& node) {
  return Eventually([&] { return node.Set("after", "v", {.ack = Ack::kQuorum}).ok(); });
}

bool SaysItWaitsFor(Node& node, const std::string& whom) {
  return Eventually(
      [&] { return node.status().unavailable_reason.starts_with("waiting for " + whom); });
}

void WriteToAll(test::Group& group) {
  ASSERT_TRUE(group[group.master()].Set("k", "v", {.ack = Ack::Replicas(2)}).ok());
}

TEST(NodeRecovery, TwoOfThreeWithoutDirectoriesRestartTogether) {
  test::Group group(3);
  WriteToAll(group);
  for (int i : group.replicas()) group.Stop(i);
  for (int i : group.replicas()) group.Restart(i);
  for (int i = 0; i < 3; ++i) {
    Node& node = group[i];
    ASSERT_TRUE(Eventually([&] {
      return node.Exists("k").value_or(false) && !node.status().possible_loss.empty();
    })) << group.log(i);
    EXPECT_THAT(node.status().possible_loss, HasSubstr("restarted without a directory"));
    EXPECT_TRUE(TakesQuorumWrites(node));
  }
}

// They might have added members, and committed writes with those.
TEST(NodeRecovery, TwoOfThreeThatRestartEmptyWithJoinWaitForRecover) {
  test::Group group(3);
  WriteToAll(group);
  Node& master = group[group.master()];
  for (int i : group.replicas()) group.Stop(i);
  for (int i : group.replicas()) {
    Options& options = group.options(i);
    options.join = {options.members[group.master()].address};
    options.members = {options.members[i]};
  }
  for (int i : group.replicas()) group.Restart(i);
  ASSERT_TRUE(SaysItWaitsFor(master, "Recover")) << master.status().unavailable_reason;
  EXPECT_TRUE(master.Set("weak", "v").ok());

  const auto made = master.admin().Recover();
  ASSERT_TRUE(made.ok()) << made.status();
  EXPECT_EQ(made->survivors.size(), 3u);
  EXPECT_TRUE(TakesQuorumWrites(master));
  EXPECT_TRUE(master.Exists("weak").value());
}

TEST(NodeRecovery, NobodyIsFencedWhileAWipedMemberCopiesTheData) {
  Group group(2, InMemory([](Options& o) { o.log_memory_bytes = 1 << 20; }));
  ASSERT_TRUE(SetKeys(Master(group), "k", 1000, std::string(100'000, 'v')).ok());
  group.Restart(group.replicas()[0]);
  ASSERT_TRUE(TakesQuorumWrites(Master(group)));
  const int copy = group.replicas()[0];
  ASSERT_TRUE(Logs(group, copy, ": fenced"));
  const std::string log = group.log(copy);
  EXPECT_LT(log.find("is exact at"), log.find(": fenced")) << log;
}

TEST(NodeRecovery, ACacheContinuesWithOneMemberDownAndAnotherRestarted) {
  test::Group group(3, {.configure = [](Options& o) {
                      o.sentinel.unclean_election_after = absl::Milliseconds(100);
                    }});
  WriteToAll(group);
  const int restarted = (group.master() + 1) % 3;
  for (int i : group.replicas()) group.Stop(i);
  group.Restart(restarted);
  EXPECT_TRUE(Eventually([&] { return group[restarted].Exists("k").value_or(false); }));
  EXPECT_TRUE(TakesQuorumWrites(group[restarted])) << group.log(restarted);
}

TEST(NodeRecovery, TheSurvivorBecomesTheGroupAndTheLostAreRefused) {
  test::Group group(3, {.directories = true});
  WriteToAll(group);
  EXPECT_TRUE(absl::IsFailedPrecondition(group[group.master()].admin().Recover().status()));
  const int left = (group.master() + 1) % 3;
  const int lost[] = {(left + 1) % 3, (left + 2) % 3};
  const std::string name = group.options(left).node_id;
  for (const int i : lost) group.Stop(i);
  Node& survivor = group[left];
  ASSERT_TRUE(
      SaysItWaitsFor(survivor, absl::StrCat(left == 0 ? "b" : "a", ", ", left == 2 ? "b" : "c")));

  const auto dry = survivor.admin().Recover({.dry_run = true});
  ASSERT_TRUE(dry.ok()) << dry.status();
  EXPECT_THAT(dry->survivors, ElementsAre(name));
  EXPECT_EQ(dry->lost.size(), 2u);
  EXPECT_EQ(dry->index, survivor.status().last_index);
  EXPECT_THAT(dry->possible_loss, HasSubstr("may be missing"));
  EXPECT_EQ(survivor.status().members.size(), 3u);

  // As if one more had been there at the dry run, or more data.
  RecoveryReport outdated[] = {*dry, *dry};
  outdated[0].survivors.push_back(dry->lost[0]);
  ++outdated[1].index;
  for (const RecoveryReport& each : outdated)
    EXPECT_TRUE(absl::IsAborted(survivor.admin().Recover({.confirmed = each}).status()));

  const auto made = survivor.admin().Recover({.confirmed = *dry});
  ASSERT_TRUE(made.ok()) << made.status() << group.log(left);
  EXPECT_EQ(made->master, name);
  EXPECT_TRUE(survivor.Set("k", "new", {.ack = Ack::kQuorum}).ok());

  // The lost majority returns first, and elects a master of its own.
  group.Stop(left);
  for (const int i : lost) group.Restart(i);
  ASSERT_TRUE(TakesQuorumWrites(group[lost[0]]));
  group.Restart(left);
  for (const int i : lost) {
    ASSERT_TRUE(Eventually([&] {
      return group[i].status().refusal.find("recovered without this node") != std::string::npos;
    })) << group.log(i);
    EXPECT_EQ(group[i].status().role.role, NodeRole::kReplica);
  }
  Node& master = group[left];
  EXPECT_EQ(master.Get("k")->data, "new");
  EXPECT_FALSE(master.Exists("after").value());

  group.Stop(lost[0]);
  std::filesystem::remove_all(group.options(lost[0]).data_dir);
  group.Restart(lost[0]);
  const absl::Status added = master.admin().AddMember(group.options(lost[0]).node_id);
  ASSERT_TRUE(added.ok()) << added;

  // One call is one recovery, even if its time-out has not run out.
  group.Stop(lost[0]);
  EXPECT_TRUE(SaysItWaitsFor(master, group.options(lost[0]).node_id));
  EXPECT_EQ(master.status().members.size(), 2u);
}

TEST(NodeRecovery, APrivateStoreHasNothingToRecover) {
  LiveNode node({});
  EXPECT_TRUE(absl::IsFailedPrecondition(node->admin().Recover().status()));
}

}  // namespace
}  // namespace vigil::test
