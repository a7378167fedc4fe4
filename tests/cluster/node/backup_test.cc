// Tests of backups of a running node, and of nodes that are restored from them.
#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <memory>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/rocksdb/storage.h"
#include "tests/cluster/live_node.h"
#include "tests/engine/records.h"
#include "tests/support/group.h"
#include "tests/support/temp_dir.h"

namespace vigil::test {
namespace {

class NodeBackup : public ::testing::Test {
 protected:
  std::string Dir(const std::string& name) const { return absl::StrCat(folder_.path(), "/", name); }
  // Options of a new group of `members` nodes, with data below this test's folder.
  std::vector<Options> NewGroup(int members) const {
    return OptionsOfGroup(members, folder_.path());
  }

  const TempDir folder_;
};

TEST_F(NodeBackup, HasAllEarlierWritesAndIsConsistentUnderConcurrentWrites) {
  Group group(1, OnDisk());
  Node& node = Master(group);
  ASSERT_TRUE(SetKeys(node, "before", 1000).ok());
  std::atomic<bool> stop{false};
  std::thread writer([&] {
    for (int i = 0; !stop; ++i) node.Set(absl::StrCat("beside", i), "v").status().IgnoreError();
  });
  const absl::Status made = node.admin().Backup(Dir("backup"));
  stop = true;
  writer.join();
  ASSERT_TRUE(made.ok()) << made;

  int reported = 0;
  const auto checked = VerifyBackup(Dir("backup"), [&](const TaskStatus&) { ++reported; });
  ASSERT_TRUE(checked.ok()) << checked.status();
  EXPECT_GT(checked->bytes, 0u);
  EXPECT_GE(checked->position.index, 1000u);
  EXPECT_EQ(checked->position.epoch, node.status().role.epoch);
  EXPECT_GT(reported, 0);

  const Options restored = NewGroup(1)[0];
  const auto from = RestoreBackup(Dir("backup"), restored);
  ASSERT_TRUE(from.ok()) << from.status();
  EXPECT_EQ(from->lineage, node.status().lineage);
  LiveNode again(restored);
  ASSERT_TRUE(again.status().ok()) << again.status();
  ASSERT_TRUE(again.AwaitRole(NodeRole::kMaster)) << again.LogText();
  for (int i = 0; i < 1000; ++i) EXPECT_TRUE(again->Exists(absl::StrCat("before", i)).value()) << i;
  EXPECT_TRUE(again->Set("after", "v", {.ack = Ack::kQuorum}).ok());
}

TEST_F(NodeBackup, ItsTimeOutlastsARestartButIsNotRestored) {
  const Options options{.data_dir = Dir("data")};
  auto node = Node::Open(options).value();
  EXPECT_FALSE(node->admin().Backup(Dir("data")).ok());
  EXPECT_EQ(node->status().last_backup, std::nullopt);
  const absl::Time before = absl::Now() - absl::Milliseconds(1);
  ASSERT_TRUE(node->admin().Backup(Dir("first")).ok());
  ASSERT_TRUE(node->admin().Backup(Dir("second")).ok());
  const std::optional<absl::Time> made = node->status().last_backup;
  EXPECT_GE(made, before);
  EXPECT_LE(made, absl::Now());
  node.reset();
  EXPECT_EQ(Node::Open(options).value()->status().last_backup, made);

  const Options restored{.data_dir = Dir("restored")};
  ASSERT_TRUE(RestoreBackup(Dir("second"), restored).ok());
  EXPECT_EQ(Node::Open(restored).value()->status().last_backup, std::nullopt);
}

TEST_F(NodeBackup, IsRefusedOnANodeThatHasNeverSynced) {
  const Options options = NewGroup(3)[0];
  // The second start finds the beginning of a log, as if the first catch-up had been interrupted.
  for (const uint64_t index : {1, 2}) {
    {
      LiveNode node(options);
      ASSERT_TRUE(node.status().ok()) << node.status();
      EXPECT_EQ(node->admin().Backup(Dir("backup")).code(), absl::StatusCode::kUnavailable);
      EXPECT_FALSE(std::filesystem::exists(Dir("backup")));
    }
    const auto storage = *engine::OpenRocksDbStorage(options.data_dir);
    ASSERT_TRUE(storage->AppendLog(index, index, engine::SetRecord(index, "k", "v"), true).ok());
  }
}

TEST_F(NodeBackup, AGroupBeginsAgainFromOneRestoredMember) {
  std::map<std::string, std::string> data;
  {
    Group group(3, OnDisk());
    ASSERT_TRUE(SetKeys(Master(group), "k", 100, "v", {.ack = Ack::kQuorum}).ok());
    data = DataOf(Master(group));
    const absl::Status made = Master(group).admin().Backup(Dir("backup"));
    ASSERT_TRUE(made.ok()) << made;
  }
  Group again(3, OnDisk([&](Options& o) {
                if (o.node_id != "b") return;
                EXPECT_EQ(RestoreBackup(Dir("backup"), o).status(), absl::OkStatus());
              }));
  EXPECT_EQ(again.master(), 1);
  for (int i = 0; i < 3; ++i)
    EXPECT_TRUE(Eventually([&] { return DataOf(again[i]) == data; })) << again.log(i);
}

// Two of three machines are lost for good, so no master can be elected any more. A backup of the
// survivor is the other way out, besides Admin::Recover.
TEST_F(NodeBackup, TheSurvivorOfALostMajorityStartsAgainAlone) {
  std::map<std::string, std::string> data;
  {
    Group group(3, OnDisk());
    ASSERT_TRUE(Master(group).Set("k", "v", {.ack = Ack::Replicas(2)}).ok());
    const int left = group.replicas()[0];
    for (int i = 0; i < 3; ++i) {
      if (i != left) group.Stop(i);
    }
    Node& node = group[left];
    EXPECT_TRUE(Eventually([&] { return !node.status().unavailable_reason.empty(); }));
    data = DataOf(node);
    const absl::Status made = node.admin().Backup(Dir("backup"));
    ASSERT_TRUE(made.ok()) << made;
  }
  const Options alone = NewGroup(1)[0];
  ASSERT_TRUE(RestoreBackup(Dir("backup"), alone).ok());
  LiveNode again(alone);
  ASSERT_TRUE(again.AwaitRole(NodeRole::kMaster)) << again.LogText();
  EXPECT_EQ(DataOf(*again), data);
  EXPECT_TRUE(again->Set("after", "v", {.ack = Ack::kQuorum}).ok());
}

// The parameter says whether the member that is lost is the master.
class NodeBackupOfLostMember : public NodeBackup, public testing::WithParamInterface<bool> {};

// Regression test: the others took the restored node for their master, and gave up all that was
// written after the backup.
TEST_P(NodeBackupOfLostMember, AMemberRestoredAloneAtItsOldAddressDoesNotDisturbTheGroup) {
  const std::vector<Options> options = NewGroup(3);
  std::vector<std::unique_ptr<LiveNode>> nodes;
  for (const Options& each : options) nodes.push_back(std::make_unique<LiveNode>(each));
  const int index = AwaitMaster(nodes);
  ASSERT_GE(index, 0);
  LiveNode& master = *nodes[static_cast<size_t>(index)];
  ASSERT_TRUE(master->Set("k", "old", {.ack = Ack::kQuorum}).ok());
  ASSERT_TRUE(master->admin().Backup(Dir("backup")).ok());
  ASSERT_TRUE(master->Set("k", "new", {.ack = Ack::Replicas(2)}).ok());

  const size_t lost = static_cast<size_t>(index + (GetParam() ? 0 : 1)) % 3;
  nodes[lost].reset();
  Options alone = options[lost];
  alone.members = {alone.members[lost]};
  alone.data_dir = Dir("restored");
  ASSERT_TRUE(RestoreBackup(Dir("backup"), alone).ok());
  LiveNode restored(alone);
  ASSERT_TRUE(restored.AwaitRole(NodeRole::kMaster)) << restored.LogText();

  const absl::Time end = absl::Now() + 2 * alone.sentinel.down_after;
  ASSERT_TRUE(Eventually([&] { return absl::Now() > end; }));
  for (const auto& node : nodes) {
    if (node == nullptr) continue;
    EXPECT_EQ((*node)->Get("k")->data, "new") << node->LogText();
    EXPECT_TRUE((*node)->Set("other", "v", {.ack = Ack::kQuorum}).ok());
  }
  EXPECT_EQ(restored->Get("k")->data, "old");
  EXPECT_FALSE(restored->Exists("other").value());
}

INSTANTIATE_TEST_SUITE_P(ReplicaAndMaster, NodeBackupOfLostMember, testing::Bool());

TEST_F(NodeBackup, AForeignOrDamagedBackupIsRefusedAndLeavesNothing) {
  Group group(1, OnDisk());
  ASSERT_TRUE(Master(group).Set("k", "v").ok());
  ASSERT_TRUE(Master(group).admin().Backup(Dir("backup")).ok());

  Options other = NewGroup(1)[0];
  other.group = "another";
  EXPECT_EQ(RestoreBackup(Dir("backup"), other).status().code(),
            absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(VerifyBackup(folder_.path()).status().code(), absl::StatusCode::kFailedPrecondition);

  for (const auto& file : std::filesystem::directory_iterator(Dir("backup"))) {
    if (file.path().filename() == "BACKUP" || file.file_size() == 0) continue;
    std::fstream bytes(file.path(), std::ios::in | std::ios::out | std::ios::binary);
    const int first = bytes.get();
    bytes.seekp(0);
    bytes.put(static_cast<char>(first ^ 1));
    break;
  }
  const Options fresh = NewGroup(1)[0];
  EXPECT_EQ(RestoreBackup(Dir("backup"), fresh).status().code(), absl::StatusCode::kDataLoss);
  EXPECT_FALSE(std::filesystem::exists(fresh.data_dir));
  EXPECT_EQ(Master(group).admin().Backup(Dir("backup")).code(),
            absl::StatusCode::kFailedPrecondition)
      << "there is something already";
}

TEST_F(NodeBackup, ARestoreNeedsTheMembersAndRemembersThem) {
  Group group(1, OnDisk());
  ASSERT_TRUE(Master(group).admin().Backup(Dir("backup")).ok());
  const Options listed = OptionsOfGroup(3, Dir(""))[0];
  Options joining = listed;
  joining.members.resize(1);
  joining.join = {listed.members[1].address};
  EXPECT_TRUE(absl::IsInvalidArgument(RestoreBackup(Dir("backup"), joining).status()));
  ASSERT_TRUE(RestoreBackup(Dir("backup"), listed).ok());
  EXPECT_EQ(Node::Open(joining).value()->status().members.size(), 3u);
  joining.members[0].address = listed.members[2].address;
  EXPECT_TRUE(absl::IsFailedPrecondition(Node::Open(joining).status()));
}

TEST_F(NodeBackup, WithoutADirectoryThereIsNothingToBackUp) {
  Group group(1);
  EXPECT_EQ(Master(group).admin().Backup(Dir("backup")).code(),
            absl::StatusCode::kFailedPrecondition);
}

TEST_F(NodeBackup, VerifyAndRestoreReportProgressInKeysAndBytes) {
  Group group(1, OnDisk());
  ASSERT_TRUE(SetKeys(Master(group), "k", 2000).ok());
  ASSERT_TRUE(Master(group).admin().Backup(Dir("backup")).ok());
  for (const std::string what : {"verify", "restore"}) {
    TaskStatus last;
    const OnProgress on_progress = [&](const TaskStatus& work) { last = work; };
    const auto done = what == "verify" ? VerifyBackup(Dir("backup"), on_progress)
                                       : RestoreBackup(Dir("backup"), NewGroup(1)[0], on_progress);
    ASSERT_TRUE(done.ok()) << done.status();
    EXPECT_EQ(last.what, what);
    EXPECT_EQ(last.keys, 2000u);
    EXPECT_EQ(last.total, 2000u);
    EXPECT_EQ(last.bytes, done->bytes);
    EXPECT_EQ(last.total_bytes, done->bytes);
    EXPECT_GT(last.bytes_per_second, 0);
  }
}

TEST_F(NodeBackup, OpenReportsItsProgress) {
  Group group(1, OnDisk());
  ASSERT_TRUE(SetKeys(Master(group), "k", 2000).ok());
  ASSERT_TRUE(Master(group).admin().Backup(Dir("backup")).ok());
  Options restored = NewGroup(1)[0];
  ASSERT_TRUE(RestoreBackup(Dir("backup"), restored).ok());
  std::atomic<int> loads{0};
  restored.on_progress = [&](const TaskStatus& work) { loads += work.what == "load"; };
  const LiveNode node(restored);
  EXPECT_TRUE(node.status().ok()) << node.status();
  EXPECT_GT(loads, 0);
}

TEST_F(NodeBackup, CancellingAndErrorsReachTheCallerWithoutANode) {
  Group group(1, OnDisk());
  ASSERT_TRUE(Master(group).admin().Backup(Dir("backup")).ok());
  std::stop_source stop;
  stop.request_stop();
  const auto checked = VerifyBackup(Dir("backup"), nullptr, {.cancel = stop.get_token()});
  EXPECT_EQ(checked.status().code(), absl::StatusCode::kCancelled);
  EXPECT_EQ(ReadDroppedWrites(Dir("missing"), [](const DroppedWrite&) {}).code(),
            absl::StatusCode::kNotFound);
}

}  // namespace
}  // namespace vigil::test
