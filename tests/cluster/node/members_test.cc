// Tests of members that are added, removed and replaced while the application
// writes. Every later master has all writes that were acknowledged at kQuorum.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/cluster/live_group.h"
#include "tests/support/process/free_port.h"
#include "tests/support/temp_dir.h"

namespace vigil::test {
namespace {

// Nodes "a", "b", ...: the first forms a group of one, the others join it.
class GrowingGroup {
 public:
  // `adjust` may modify the options of each node.
  explicit GrowingGroup(
      int nodes, std::function<void(Options&)> adjust = [](Options&) {})
      : ports_(*process::FreePorts(nodes)), adjust_(std::move(adjust)) {
    nodes_.resize(static_cast<size_t>(nodes));
    Open(0);
    EXPECT_EQ(AwaitMasterIndex(), 0u);
  }

  static std::string NameOf(size_t i) {
    return std::string(1, static_cast<char>('a' + i));
  }
  void Open(size_t i) {
    Options o = OptionsOf(ports_, i, folder_.path());
    o.members = {o.members[i]};
    if (i > 0) {
      for (size_t other = 0; other < ports_.size(); ++other) {
        if (other != i)
          o.join.push_back(absl::StrCat("127.0.0.1:", ports_[other]));
      }
    }
    adjust_(o);
    nodes_[i] = std::make_unique<LiveNode>(o);
    ASSERT_TRUE(nodes_[i]->status().ok()) << nodes_[i]->status();
  }
  // Opens nodes and adds them to the group of one, up to the first error.
  absl::Status GrowTo(size_t members) {
    absl::Status added;
    for (size_t i = 1; i < members && added.ok(); ++i) {
      Open(i);
      added = node(0).admin().AddMember(NameOf(i));
    }
    return added;
  }
  void Close(size_t i) { nodes_[i].reset(); }
  void Wipe(size_t i) {
    Close(i);
    std::filesystem::remove_all(folder_.path() + "/" + NameOf(i));
  }
  Node& node(size_t i) { return **nodes_[i]; }

  // Waits for a master among the open nodes.
  size_t AwaitMasterIndex() {
    size_t found = 0;
    EXPECT_TRUE(Eventually([&] {
      for (size_t i = 0; i < nodes_.size(); ++i) {
        found = i;
        if (nodes_[i] && node(i).status().role.role == NodeRole::kMaster)
          return true;
      }
      return false;
    }));
    return found;
  }

 private:
  const TempDir folder_;
  const std::vector<int> ports_;
  const std::function<void(Options&)> adjust_;
  std::vector<std::unique_ptr<LiveNode>> nodes_;
};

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

// Writes at kQuorum through one node, one write after the other, and remembers
// which were acknowledged.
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
      const SetOptions options{.ack = Ack::kQuorum,
                               .timeout = absl::Seconds(5)};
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
      node->Transact({"k"}, [](Transaction&) { return absl::OkStatus(); },
                     {.read_only = true});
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
  EXPECT_TRUE(node.AwaitLog("join is ignored")) << node.LogText();
  EXPECT_TRUE(node.AwaitRole(NodeRole::kMaster)) << node.LogText();
}

TEST(NodeMembers, AGroupGrowsFromOneToFiveAndLosesNoQuorumWrite) {
  GrowingGroup group(5);
  Writer writer(group.node(0));
  ASSERT_EQ(group.GrowTo(5), absl::OkStatus());
  EXPECT_EQ(MembersOf(group.node(0)), "a b c d e");
  EXPECT_EQ(group.node(0).status().members_version, 9u);
  const int so_far = writer.acknowledged();
  EXPECT_TRUE(Eventually([&] { return writer.acknowledged() > so_far; }));
  writer.Stop();
  EXPECT_GT(writer.acknowledged(), 0);
  // A group of five survives the loss of two members, including the master.
  group.Close(0);
  group.Close(4);
  const size_t next = group.AwaitMasterIndex();
  EXPECT_TRUE(writer.MissingIn(group.node(next)).empty());
  EXPECT_EQ(MembersOf(group.node(next)), "a b c d e");
}

TEST(NodeMembers, AMemberIsRemovedAndTheRestGoesOn) {
  GrowingGroup group(3);
  ASSERT_EQ(group.GrowTo(3), absl::OkStatus());
  EXPECT_TRUE(absl::IsNotFound(group.node(0).admin().RemoveMember("x")));
  EXPECT_TRUE(absl::IsAlreadyExists(group.node(0).admin().AddMember("b")));
  const absl::Status removed = group.node(0).admin().RemoveMember("c");
  ASSERT_TRUE(removed.ok()) << removed;
  EXPECT_EQ(MembersOf(group.node(0)), "a b");
  EXPECT_TRUE(Becomes(group.node(2), MemberKind::kNewcomer));
  group.Close(2);
  const SetOptions quorum{.ack = Ack::kQuorum};
  EXPECT_TRUE(group.node(0).Set("k", "v", quorum).ok());
  // A master may remove itself; another member then takes over.
  const absl::Status self = group.node(0).admin().RemoveMember("a");
  // There may be a new master before this node learns that the change is
  // committed.
  EXPECT_TRUE(self.ok() || absl::IsDeadlineExceeded(self)) << self;
  EXPECT_TRUE(Eventually(
      [&] { return group.node(1).status().role.role == NodeRole::kMaster; }));
  EXPECT_EQ(MembersOf(group.node(1)), "b");
  EXPECT_TRUE(group.node(1).Set("k2", "v", quorum).ok());
  EXPECT_TRUE(group.node(1).Exists("k").value());
}

TEST(NodeMembers, AWipedMemberGetsItsPlaceBack) {
  GrowingGroup group(3);
  ASSERT_EQ(group.GrowTo(3), absl::OkStatus());
  const SetOptions quorum{.ack = Ack::kQuorum};
  ASSERT_TRUE(group.node(0).Set("before", "v", quorum).ok());
  Writer writer(group.node(0));
  group.Wipe(2);
  group.Open(2);
  EXPECT_TRUE(Becomes(group.node(2), MemberKind::kMember));
  EXPECT_TRUE(group.node(2).Exists("before").value());
  const absl::Status nothing = group.node(0).admin().ReplaceMember("c", "c");
  EXPECT_TRUE(absl::IsAlreadyExists(nothing)) << nothing;
  writer.Stop();
  // The new member votes, and can become master.
  group.Close(0);
  const size_t next = group.AwaitMasterIndex();
  EXPECT_TRUE(writer.MissingIn(group.node(next)).empty());
  EXPECT_TRUE(group.node(next).Set("after", "v", quorum).ok());
}

TEST(NodeMembers, AWipedMemberWhoseOptionsNameNoPresentMemberIsFound) {
  bool outdated = false;
  GrowingGroup group(3, [&](Options& options) {
    if (!outdated) return;
    options.join.clear();
    options.members.push_back({"gone", "127.0.0.1:1"});
  });
  ASSERT_EQ(group.GrowTo(3), absl::OkStatus());
  ASSERT_TRUE(group.node(0).Set("before", "v").ok());
  group.Wipe(2);
  outdated = true;
  group.Open(2);
  EXPECT_TRUE(Eventually(
      [&] { return group.node(2).Exists("before").value_or(false); }));
  EXPECT_TRUE(Becomes(group.node(2), MemberKind::kMember));
  EXPECT_EQ(MembersOf(group.node(2)), "a b c");
}

TEST(NodeMembers, AnotherNodeTakesThePlaceOfAMember) {
  GrowingGroup group(4);
  ASSERT_EQ(group.GrowTo(3), absl::OkStatus());
  group.Close(2);
  group.Open(3);
  const absl::Status replaced = group.node(0).admin().ReplaceMember("c", "d");
  ASSERT_TRUE(replaced.ok()) << replaced;
  EXPECT_EQ(MembersOf(group.node(0)), "a b d");
  EXPECT_TRUE(Becomes(group.node(3), MemberKind::kMember));
}

// A cache without disks, during an update of the program.
TEST(NodeMembers, AMemoryOnlyGroupLivesThroughARollingRestart) {
  LiveGroup group(3, [](Options& o) {
    o.data_dir.clear();
    o.fsync = Fsync::kAlways;  // has no effect without a disk
  });
  const SetOptions quorum{.ack = Ack::kQuorum, .timeout = absl::Seconds(30)};
  ASSERT_TRUE(group.master().Set("before", "v", quorum).ok());
  for (size_t i = 0; i < 3; ++i) {
    group.Close(i);
    group.Open(i);
    ASSERT_TRUE(Eventually([&] {
      return group.live(i)->status().kind == MemberKind::kMember &&
             group.live(i)->Exists("before").value_or(false);
    })) << i
        << group.live(i).LogText();
    // Any node will do: it knows the master, or waits for one.
    const auto set = group.live(i)->Set(absl::StrCat("after ", i), "v", quorum);
    ASSERT_TRUE(set.ok()) << set.status();
  }
  // A quorum has the last write: perhaps the other two.
  EXPECT_TRUE(
      Eventually([&] { return group.live(0)->KeyCount().value_or(0) == 4; }));
}

TEST(NodeMembers, AReadReplicaFollowsAndCountsForNothing) {
  GrowingGroup group(2);
  group.Open(1);
  const absl::Status added = group.node(0).admin().AddReadReplica("b");
  ASSERT_TRUE(added.ok()) << added;
  EXPECT_EQ(MembersOf(group.node(0)), "a b:read_replica");
  const SetOptions quorum{.ack = Ack::kQuorum};
  ASSERT_TRUE(group.node(0).Set("k", "v", quorum).ok());
  EXPECT_TRUE(
      Eventually([&] { return group.node(1).Exists("k").value_or(false); }));
  EXPECT_TRUE(Becomes(group.node(1), MemberKind::kReadReplica));
  // A read replica forwards its writes, and does not vote.
  EXPECT_TRUE(group.node(1).Set("k2", "v", quorum).ok());
  group.Close(1);
  EXPECT_TRUE(group.node(0).Set("k3", "v", quorum).ok())
      << "nobody waits for a read replica";
  // After a restart it is still a read replica.
  group.Open(1);
  EXPECT_TRUE(
      Eventually([&] { return group.node(1).Exists("k3").value_or(false); }));
  EXPECT_TRUE(Becomes(group.node(1), MemberKind::kReadReplica));
  EXPECT_TRUE(group.node(0).admin().RemoveMember("b").ok());
  EXPECT_EQ(MembersOf(group.node(0)), "a");
}

// a ─▶ b ─▶ c ─▶ d, where b, c and d are read replicas.
TEST(NodeMembers, ReadReplicasFollowEachOtherInAChain) {
  GrowingGroup group(4, [](Options& o) {
    // `join` lists the other nodes in order.
    if (o.node_id == "c") o.replicate_from = o.join[1];
    if (o.node_id == "d") o.replicate_from = o.join[2];
  });
  for (size_t i = 1; i < 4; ++i) {
    group.Open(i);
    const absl::Status added =
        group.node(0).admin().AddReadReplica(GrowingGroup::NameOf(i));
    ASSERT_TRUE(added.ok()) << added;
  }
  const auto chained = [&](size_t i) {
    return Eventually([&] { return group.node(i).status().chained; });
  };
  EXPECT_TRUE(chained(2));
  EXPECT_TRUE(chained(3));
  EXPECT_TRUE(Eventually([&] {
    const NodeStatus status = group.node(0).status();
    return status.replicas.size() == 1 && status.replicas[0].name == "b";
  }));
  // A linearizable read at the end of the chain sees every acknowledged write.
  ASSERT_TRUE(group.node(0).Set("k", "v").ok());
  const auto value = group.node(3).Get("k", Freshness::Linearizable());
  ASSERT_TRUE(value.ok()) << value.status();
  // The result of a forwarded write comes back through the chain.
  EXPECT_TRUE(group.node(3).Set("k2", "v").ok());
  EXPECT_TRUE(group.node(3).Exists("k2").value());
  // If a node of the chain is down, the next one skips it.
  group.Close(2);
  ASSERT_TRUE(group.node(0).Set("k3", "v").ok());
  EXPECT_TRUE(
      Eventually([&] { return group.node(3).Exists("k3").value_or(false); }));
  EXPECT_FALSE(group.node(3).status().chained);
  group.Open(2);
  EXPECT_TRUE(chained(2));
  EXPECT_TRUE(chained(3));
  EXPECT_EQ(group.node(3).KeyCount().value(), 3u);
}

TEST(NodeMembers, OnlyTheMasterChangesTheMembersAndSaysWhatItWaitsFor) {
  GrowingGroup group(2);
  const absl::Status nobody =
      group.node(0).admin().AddMember("b", absl::Milliseconds(300));
  EXPECT_TRUE(absl::IsUnavailable(nobody)) << nobody;
  group.Open(1);
  // The same asynchronously: the callback thread gets the result.
  std::promise<absl::Status> added;
  ASSERT_TRUE(group.node(0)
                  .async()
                  .AddMember("b", absl::Seconds(60),
                             [&](absl::Status s) { added.set_value(s); })
                  .accepted());
  EXPECT_EQ(added.get_future().get(), absl::OkStatus());
  const absl::Status elsewhere = group.node(1).admin().RemoveMember("a");
  EXPECT_TRUE(absl::IsFailedPrecondition(elsewhere)) << elsewhere;
  EXPECT_EQ(MasterOf(elsewhere).value_or(MasterHint{}).name, "a");
  // One member of two is no quorum, and cannot remove the other.
  group.Close(1);
  ASSERT_TRUE(
      Eventually([&] { return group.node(0).status().good_replicas == 0; }));
  const absl::Status alone =
      group.node(0).admin().RemoveMember("b", absl::Milliseconds(300));
  EXPECT_TRUE(absl::IsUnavailable(alone)) << alone;
  EXPECT_EQ(MembersOf(group.node(0)), "a b");
}

// The messages of a full sync may be larger than the longest accepted value.
TEST(NodeMembers, ANewcomerGetsManySmallValuesWhereLongOnesAreNotAccepted) {
  GrowingGroup group(2, [](Options& o) {
    o.value_bytes_max = 16 << 10;
    o.key_bytes_max = 1 << 10;
    o.log_memory_bytes = 1 << 20;
    o.log_disk_bytes = 1 << 20;
    o.checkpoint_period = absl::Milliseconds(100);
  });
  constexpr int kKeys = 20'000;
  const std::string value(1500, 'v');
  ASSERT_TRUE(SetKeys(group.node(0), "k", kKeys, value).ok());
  // Wait until the log has dropped them.
  ASSERT_TRUE(Eventually(
      [&] { return group.node(0).status().log_disk_bytes < 4 << 20; }));
  ASSERT_EQ(group.GrowTo(2), absl::OkStatus());
  EXPECT_EQ(group.node(1).status().full_syncs, 1u);
  EXPECT_EQ(group.node(1).KeyCount().value(), static_cast<uint64_t>(kKeys));
}

}  // namespace
}  // namespace vigil::test
