// Tests of members that are added, removed and replaced while the application writes. Every later
// master has all writes that were acknowledged at kQuorum.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/cluster/live_group.h"
#include "tests/support/group.h"
#include "tests/support/process/free_port.h"
#include "tests/support/temp_dir.h"

namespace vigil::test {
namespace {

void Wipe(Group& group, int node) {
  group.Stop(node);
  std::filesystem::remove_all(group.options(node).data_dir);
}

// The first node forms a group of one, and the others join it.
void Joining(Options& o) {
  for (const MemberAddress& each : std::exchange(o.members, {})) {
    if (each.name == o.node_id) {
      o.members = {each};
    } else if (o.node_id != "a") {
      o.join.push_back(each.address);
    }
  }
}

// A founder gives votes only once it has `join`.
void LetGrow(Group& group) {
  group.options(0).join = {group.options(1).members[0].address};
  group.Restart(0);
}

// Makes the first nodes members, up to the first error.
absl::Status GrowTo(Group& group, int members) {
  if (group.options(0).join.empty()) LetGrow(group);
  absl::Status added;
  for (int i = 1; i < members && added.ok(); ++i)
    added = group[0].admin().AddMember(group.options(i).node_id);
  return added;
}

std::string MembersOf(const Node& node) {
  std::string text;
  for (const MemberStatus& member : node.status().members) {
    absl::StrAppend(&text, text.empty() ? "" : " ", member.name);
    if (member.kind != MemberKind::kMember) {
      const std::string_view kind = ToString(member.kind);
      absl::StrAppend(&text, ":", absl::string_view(kind.data(), kind.size()));
    }
  }
  return text;
}

// Writes at kQuorum through one node, one write after the other, and remembers which were
// acknowledged.
class Writer {
 public:
  explicit Writer(Node& node) : node_(node), thread_([this] { Run(); }) {}
  ~Writer() { Stop(); }
  void Stop() {
    stop_ = true;
    if (thread_.joinable()) thread_.join();
  }
  int acknowledged() const { return acknowledged_; }

  // The acknowledged writes that `node` lacks.
  std::vector<int> MissingIn(const Node& node) const {
    std::vector<int> missing;
    for (const int i : written_) {
      if (!node.Exists(absl::StrCat("w", i)).value()) missing.push_back(i);
    }
    return missing;
  }

 private:
  void Run() {
    for (int i = 0; !stop_; ++i) {
      const SetOptions options{.ack = Ack::kQuorum, .timeout = absl::Seconds(5)};
      if (!node_.Set(absl::StrCat("w", i), "x", options).ok()) continue;
      written_.push_back(i);
      ++acknowledged_;
    }
  }

  Node& node_;
  std::atomic<bool> stop_{false};
  std::atomic<int> acknowledged_{0};
  std::vector<int> written_;
  std::thread thread_;
};

// The status changes a moment after the data.
bool Becomes(Node& node, MemberKind kind) {
  return Eventually([&] { return node.status().kind == kind; });
}

TEST(NodeMembers, BeforeItsFirstSyncANodeDoesNotSayThatThereIsNoKey) {
  const TempDir folder;
  const std::vector<int> ports = *process::FreePorts(2);
  Options o = OptionsOf(ports, 0, folder.path());
  o.members = {o.members[0]};
  o.join = {absl::StrCat("127.0.0.1:", ports[1])};  // where no node runs yet
  LiveNode node(o);
  ASSERT_TRUE(node.status().ok()) << node.status();
  EXPECT_EQ(node->Get("k").status().code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(node->Inspect("k").status().code(), absl::StatusCode::kUnavailable);
  const auto read =
      node->Update({"k"}, [](Transaction&) { return absl::OkStatus(); }, {.read_only = true});
  EXPECT_EQ(ReasonOf(read.status()), Reason::kLoading);
}

// It was opened without `join` by mistake, the first time.
TEST(NodeMembers, ANodeWithAGroupOfItsOwnSaysThatItJoinsNoOther) {
  const TempDir folder;
  const std::vector<int> ports = *process::FreePorts(2);
  Options o = OptionsOf(ports, 0, folder.path());
  o.members = {o.members[0]};
  {
    LiveNode alone(o);
    ASSERT_TRUE(alone.AwaitRole(NodeRole::kMaster)) << alone.LogText();
  }
  o.join = {absl::StrCat("127.0.0.1:", ports[1])};
  LiveNode node(o);
  EXPECT_TRUE(node.AwaitLog("the only member of a group of its own")) << node.LogText();
  EXPECT_TRUE(node.AwaitRole(NodeRole::kMaster)) << node.LogText();
}

TEST(NodeMembers, AFounderWithoutJoinGivesNoVoteAndNamesTheStep) {
  Group group(2, OnDisk([](Options& o) {
                Joining(o);
                o.autopilot = AutopilotOptions{.stabilization_time = absl::ZeroDuration()};
              }));
  const absl::Status added = group.Connect().admin().AddMember("b");
  EXPECT_TRUE(absl::IsInvalidArgument(added)) << added;
  EXPECT_THAT(added.ToString(), testing::HasSubstr("in the option join"));
  EXPECT_TRUE(Logs(group, 0, "in the option join"));
  EXPECT_EQ(MembersOf(group[0]), "a");
}

TEST(NodeMembers, AFounderThatHasLostItsDirectoryRejoinsItsGroup) {
  Group group(3, OnDisk(Joining));
  ASSERT_EQ(GrowTo(group, 3), absl::OkStatus());
  ASSERT_TRUE(group[0].Set("k", "v", {.ack = Ack::kQuorum}).ok());
  Wipe(group, 0);
  group.options(0).join.clear();
  group.Restart(0);
  ASSERT_TRUE(Becomes(group[0], MemberKind::kMember) &&
              group[0].WaitUntilReady(absl::Seconds(20)).ok());
  EXPECT_EQ(group[0].Get("k", Freshness::Linearizable()).value().data, "v");
}

TEST(NodeMembers, AGroupGrowsFromOneToFiveAndLosesNoQuorumWrite) {
  Group group(5, OnDisk(Joining));
  LetGrow(group);
  Writer writer(group[0]);
  ASSERT_EQ(GrowTo(group, 5), absl::OkStatus());
  EXPECT_EQ(MembersOf(group[0]), "a b c d e");
  EXPECT_EQ(group[0].status().members_version, 9u);
  const int so_far = writer.acknowledged();
  EXPECT_TRUE(Eventually([&] { return writer.acknowledged() > so_far; }));
  writer.Stop();
  EXPECT_GT(writer.acknowledged(), 0);
  // A group of five survives the loss of two members, including the master.
  group.Stop(0);
  group.Stop(4);
  const int next = group.WaitForMaster();
  EXPECT_TRUE(writer.MissingIn(group[next]).empty());
  EXPECT_EQ(MembersOf(group[next]), "a b c d e");
}

TEST(NodeMembers, AMemberIsRemovedAndTheRestContinues) {
  Group group(3, OnDisk(Joining));
  ASSERT_EQ(GrowTo(group, 3), absl::OkStatus());
  EXPECT_TRUE(absl::IsNotFound(group[0].admin().RemoveMember("x")));
  EXPECT_TRUE(absl::IsAlreadyExists(group[0].admin().AddMember("b")));
  const absl::Status removed = group[0].admin().RemoveMember("c");
  ASSERT_TRUE(removed.ok()) << removed;
  EXPECT_EQ(MembersOf(group[0]), "a b");
  EXPECT_TRUE(Becomes(group[2], MemberKind::kNewcomer));
  group.Stop(2);
  const SetOptions quorum{.ack = Ack::kQuorum};
  EXPECT_TRUE(group[0].Set("k", "v", quorum).ok());
  // A master may remove itself; another member then takes over.
  const absl::Status self = group[0].admin().RemoveMember("a");
  // There may be a new master before this node learns that the change is committed.
  EXPECT_TRUE(self.ok() || absl::IsDeadlineExceeded(self)) << self;
  EXPECT_TRUE(Eventually([&] { return group[1].status().role.role == NodeRole::kMaster; }));
  EXPECT_EQ(MembersOf(group[1]), "b");
  EXPECT_TRUE(group[1].Set("k2", "v", quorum).ok());
  EXPECT_TRUE(group[1].Exists("k").value());
}

TEST(NodeMembers, AWipedMemberGetsItsPlaceBack) {
  Group group(3, OnDisk(Joining));
  ASSERT_EQ(GrowTo(group, 3), absl::OkStatus());
  const SetOptions quorum{.ack = Ack::kQuorum};
  ASSERT_TRUE(group[0].Set("before", "v", quorum).ok());
  Writer writer(group[0]);
  Wipe(group, 2);
  group.Restart(2);
  EXPECT_TRUE(Becomes(group[2], MemberKind::kMember));
  EXPECT_TRUE(group[2].Exists("before").value());
  const absl::Status nothing = group[0].admin().ReplaceMember("c", "c");
  EXPECT_TRUE(absl::IsAlreadyExists(nothing)) << nothing;
  writer.Stop();
  // The new member votes, and can become master.
  group.Stop(0);
  const int next = group.WaitForMaster();
  EXPECT_TRUE(writer.MissingIn(group[next]).empty());
  EXPECT_TRUE(group[next].Set("after", "v", quorum).ok());
}

TEST(NodeMembers, AWipedMemberWhoseOptionsNameNoPresentMemberIsFound) {
  Group group(3, OnDisk(Joining));
  ASSERT_EQ(GrowTo(group, 3), absl::OkStatus());
  ASSERT_TRUE(group[0].Set("before", "v").ok());
  Wipe(group, 2);
  group.options(2).join.clear();
  group.options(2).members.push_back({"gone", "127.0.0.1:1"});
  group.Restart(2);
  EXPECT_TRUE(Eventually([&] { return group[2].Exists("before").value_or(false); }));
  EXPECT_TRUE(Becomes(group[2], MemberKind::kMember));
  EXPECT_EQ(MembersOf(group[2]), "a b c");
}

TEST(NodeMembers, AnotherNodeTakesThePlaceOfAMember) {
  Group group(4, OnDisk(Joining));
  ASSERT_EQ(GrowTo(group, 3), absl::OkStatus());
  group.Stop(2);
  const absl::Status replaced = group[0].admin().ReplaceMember("c", "d");
  ASSERT_TRUE(replaced.ok()) << replaced;
  EXPECT_EQ(MembersOf(group[0]), "a b d");
  EXPECT_TRUE(Becomes(group[3], MemberKind::kMember));
}

TEST(NodeMembers, AReadReplicaFollowsAndCountsForNothing) {
  Group group(2, OnDisk(Joining));
  const absl::Status added = group[0].admin().AddReadReplica("b");
  ASSERT_TRUE(added.ok()) << added;
  EXPECT_EQ(MembersOf(group[0]), "a b:read_replica");
  const SetOptions quorum{.ack = Ack::kQuorum};
  ASSERT_TRUE(group[0].Set("k", "v", quorum).ok());
  EXPECT_TRUE(Eventually([&] { return group[1].Exists("k").value_or(false); }));
  EXPECT_TRUE(Becomes(group[1], MemberKind::kReadReplica));
  // A read replica forwards its writes, and does not vote.
  EXPECT_TRUE(group[1].Set("k2", "v", quorum).ok());
  group.Stop(1);
  EXPECT_TRUE(group[0].Set("k3", "v", quorum).ok()) << "nobody waits for a read replica";
  // After a restart it is still a read replica.
  group.Restart(1);
  EXPECT_TRUE(Eventually([&] { return group[1].Exists("k3").value_or(false); }));
  EXPECT_TRUE(Becomes(group[1], MemberKind::kReadReplica));
  EXPECT_TRUE(group[0].admin().RemoveMember("b").ok());
  EXPECT_EQ(MembersOf(group[0]), "a");
}

// a ─▶ b ─▶ c ─▶ d, where b, c and d are read replicas.
TEST(NodeMembers, ReadReplicasFollowEachOtherInAChain) {
  Group group(4, OnDisk([](Options& o) {
                Joining(o);
                // `join` lists the other nodes in order.
                if (o.node_id == "c") o.replicate_from = o.join[1];
                if (o.node_id == "d") o.replicate_from = o.join[2];
              }));
  for (int i = 1; i < 4; ++i) {
    const absl::Status added = group[0].admin().AddReadReplica(group.options(i).node_id);
    ASSERT_TRUE(added.ok()) << added;
  }
  const auto chained = [&](int i) { return Eventually([&] { return group[i].status().chained; }); };
  EXPECT_TRUE(chained(2));
  EXPECT_TRUE(chained(3));
  EXPECT_TRUE(Eventually([&] {
    const NodeStatus status = group[0].status();
    return status.replicas.size() == 1 && status.replicas[0].name == "b";
  }));
  // A linearizable read at the end of the chain sees every acknowledged write.
  ASSERT_TRUE(group[0].Set("k", "v").ok());
  const auto value = group[3].Get("k", Freshness::Linearizable());
  ASSERT_TRUE(value.ok()) << value.status();
  // The result of a forwarded write comes back through the chain.
  EXPECT_TRUE(group[3].Set("k2", "v").ok());
  EXPECT_TRUE(group[3].Exists("k2").value());
  // If a node of the chain is down, the next one skips it.
  group.Stop(2);
  ASSERT_TRUE(group[0].Set("k3", "v").ok());
  EXPECT_TRUE(Eventually([&] { return group[3].Exists("k3").value_or(false); }));
  EXPECT_FALSE(group[3].status().chained);
  group.Restart(2);
  EXPECT_TRUE(chained(2));
  EXPECT_TRUE(chained(3));
  EXPECT_EQ(group[3].KeyCount().value(), 3u);
}

TEST(NodeMembers, OnlyTheMasterChangesTheMembersAndSaysWhatItWaitsFor) {
  Group group(2, OnDisk(Joining));
  group.Stop(1);
  LetGrow(group);
  ASSERT_TRUE(Eventually([&] { return group[0].status().replicas.empty(); }));
  const absl::Status nobody = group[0].admin().AddMember("b", absl::Milliseconds(300));
  EXPECT_TRUE(absl::IsUnavailable(nobody)) << nobody;
  group.Restart(1);
  EXPECT_EQ(group[0].admin().AddMember("b", absl::Seconds(60)), absl::OkStatus());
  const absl::Status elsewhere = group[1].admin().RemoveMember("a");
  EXPECT_TRUE(absl::IsFailedPrecondition(elsewhere)) << elsewhere;
  EXPECT_EQ(MasterOf(elsewhere).value_or(MasterHint{}).name, "a");
  // One member of two is no quorum, and cannot remove the other.
  group.Stop(1);
  ASSERT_TRUE(Eventually([&] { return group[0].status().good_replicas == 0; }));
  const absl::Status alone = group[0].admin().RemoveMember("b", absl::Milliseconds(300));
  EXPECT_TRUE(absl::IsUnavailable(alone)) << alone;
  EXPECT_EQ(MembersOf(group[0]), "a b");
}

// The messages of a full sync may be larger than the longest accepted value.
TEST(NodeMembers, AJoiningNodeGetsManySmallValuesWhereLongOnesAreNotAccepted) {
  LiveGroup group(1, [](Options& o) {
    o.max_value_bytes = 16 << 10;
    o.max_key_bytes = 1 << 10;
    o.log_memory_bytes = 1 << 20;
    o.log_disk_bytes = 1 << 20;
    o.checkpoint_period = absl::Milliseconds(100);
  });
  constexpr int kKeys = 20'000;
  const std::string value(1500, 'v');
  ASSERT_TRUE(SetKeys(group.master(), "k", kKeys, value).ok());
  // Wait until the log has dropped them.
  ASSERT_TRUE(Eventually([&] { return group.master().status().log_disk_bytes < 4 << 20; }));
  Options options = group.options(0);
  options.join = {options.members[0].address};
  options.members = OptionsOfGroup(1, "")[0].members;
  options.data_dir += options.node_id = options.members[0].name = "b";
  LiveNode newcomer(options);
  ASSERT_EQ(group.master().admin().AddReadReplica("b"), absl::OkStatus());
  EXPECT_EQ(newcomer->status().full_syncs, 1u);
  EXPECT_EQ(newcomer->KeyCount().value(), static_cast<uint64_t>(kKeys));
}

}  // namespace
}  // namespace vigil::test
