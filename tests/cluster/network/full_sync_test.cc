// Tests of a full sync as the application sees it, over a link that is slow and counts its bytes.
#include <gtest/gtest.h>

#include <atomic>
#include <deque>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "tests/cluster/live_group.h"
#include "tests/support/fakes/slow_link.h"
#include "tests/support/temp_dir.h"

namespace vigil::test {
namespace {

constexpr int kKeys = 30'000;
constexpr int kValueBytes = 1000;
constexpr int64_t kBytes = kKeys * kValueBytes;
const absl::Duration kDownAfter = Options().sentinel.down_after;

class NodeFullSync : public testing::Test {
 protected:
  // Makes a group of three. One replica has only the key "old", and is closed.
  // If the master `trims` its log, that does not reach back to the replica.
  void LeaveOneBehind(const LiveGroup::Change& change, bool trims = true) {
    for (const char* name : {"a", "b", "c"})
      links_.emplace_back(PathOf(name) + ".link", PathOf(name));
    group_.emplace(3, [&](Options& o) {
      for (auto& member : o.members) member.address = "unix:" + PathOf(member.name) + ".link";
      o.listen = "unix:" + PathOf(o.node_id);
      o.sentinel = {};  // the defaults
      o.max_value_bytes = 16 << 10;
      o.log_disk_bytes = o.log_memory_bytes = 1 << 20;
      o.checkpoint_period = absl::Milliseconds(100);
      o.on_progress = [this](const TaskStatus& work) {
        if (work.what == "full_sync") shown_keys_ = work.keys;
      };
      o.on_event = [this, node = o.node_id[0] - 'a'](const Event& event) {
        suspicions_[node] += event.name == "+sdown" && event.text.starts_with("master");
      };
      change(o);
    });
    away_ = (group_->master_index() + 1) % 3;
    ASSERT_TRUE(master().Set("old", "v").ok());
    ASSERT_TRUE(Eventually([&] { return replica().Exists("old").value_or(false); }));
    group_->Close(away_);
    const std::string value(kValueBytes, 'v');
    for (int i = 1; i <= kKeys; ++i) {
      // The other replica must not fall out of the small log.
      const Ack ack = i % 500 == 0 ? Ack::kQuorum : Ack::kMemory;
      ASSERT_TRUE(master().Set(absl::StrCat("k", i), value, {.ack = ack}).ok());
    }
    ASSERT_TRUE(Eventually([&] { return !trims || master().status().log_disk_bytes < 4 << 20; }));
  }

  void OpenBehindSlowLink() {
    link().Limit(kBytes / 30);
    group_->Open(away_);
  }

  // Opens the replica, and returns in the middle of its sync, which lasts until EndSync().
  void BeginSync() {
    OpenBehindSlowLink();
    ASSERT_TRUE(Eventually([&] { return shown_keys_ > 0; }));
  }

  void EndSync() {
    link().Limit(0);
    ASSERT_TRUE(Eventually(
        [&] { return shown_keys_ >= kKeys && replica().KeyCount().value_or(0) > kKeys; }));
    EXPECT_EQ(replica().status().full_syncs, 1u);
    EXPECT_TRUE(DataOf(replica()) == DataOf(master()));
  }

  Node& master() { return group_->master(); }
  Node& replica() { return *group_->live(away_); }
  int replicas_suspicions() const { return suspicions_[away_]; }
  SlowLink& link() { return links_[group_->master_index()]; }

 private:
  std::string PathOf(const std::string& name) const { return sockets_.path() + "/" + name; }

  const TempDir sockets_;
  std::deque<SlowLink> links_;  // in front of each node
  std::atomic<uint64_t> shown_keys_{0};
  std::atomic<int> suspicions_[3] = {};  // of the master, by each node
  std::optional<LiveGroup> group_;
  size_t away_ = 0;
};

TEST_F(NodeFullSync, ASyncLongerThanDownAfterCausesNoFailover) {
  ASSERT_NO_FATAL_FAILURE(LeaveOneBehind([](Options&) {}));
  const uint64_t epoch = master().role().epoch;
  ASSERT_NO_FATAL_FAILURE(BeginSync());
  const int suspicions = replicas_suspicions();
  for (const absl::Time end = absl::Now() + 3 * kDownAfter; absl::Now() < end;) {
    const auto set = master().Set("old", "w", {.ack = Ack::kQuorum});
    ASSERT_TRUE(set.ok()) << set.status();
    absl::SleepFor(kDownAfter / 10);
  }
  EXPECT_EQ(replica().KeyCount().value(), 1u) << "the sync is over too soon";
  // The replica alone is no quorum, so the epoch would not show its suspicion.
  EXPECT_EQ(replicas_suspicions(), suspicions) << "pings waited behind the sync";
  EndSync();
  EXPECT_EQ(master().role().epoch, epoch);
}

TEST_F(NodeFullSync, AReplicaServesItsOldDataDuringTheSync) {
  ASSERT_NO_FATAL_FAILURE(LeaveOneBehind([](Options&) {}));
  ASSERT_NO_FATAL_FAILURE(BeginSync());
  EXPECT_TRUE(replica().Get("old").ok());
  EXPECT_TRUE(absl::IsNotFound(replica().Get("k1").status()));
  EndSync();
}

TEST_F(NodeFullSync, AReplicaThatReplaysTheLogIsReadyOnlyAtItsEnd) {
  ASSERT_NO_FATAL_FAILURE(
      LeaveOneBehind([](Options& o) { o.log_disk_bytes = 4 * kBytes; }, /*trims=*/false));
  ASSERT_TRUE(master().Delete("old", {.ack = Ack::kQuorum}).ok());
  OpenBehindSlowLink();
  ASSERT_TRUE(Eventually([&] { return replica().status().linked; }));
  EXPECT_TRUE(absl::IsDeadlineExceeded(replica().WaitUntilReady(absl::Milliseconds(50))));
  link().Limit(0);
  ASSERT_TRUE(replica().WaitUntilReady().ok());
  EXPECT_TRUE(absl::IsNotFound(replica().Get("old").status()));
  EXPECT_EQ(replica().status().full_syncs, 0u);
}

TEST_F(NodeFullSync, ItsProgressIsInTheStatus) {
  ASSERT_NO_FATAL_FAILURE(LeaveOneBehind([](Options&) {}));
  ASSERT_NO_FATAL_FAILURE(BeginSync());
  const NodeStatus status = replica().status();
  ASSERT_EQ(status.tasks.size(), 1u);
  EXPECT_EQ(status.tasks[0].what, "full_sync");
  EXPECT_GT(status.tasks[0].keys, 0u);
  EXPECT_LT(status.tasks[0].keys, status.tasks[0].total);
  EndSync();
}

class NodeFullSyncBytes : public NodeFullSync, public testing::WithParamInterface<bool> {};

TEST_P(NodeFullSyncBytes, OnlyCompressionReducesTheBytesSent) {
  ASSERT_NO_FATAL_FAILURE(LeaveOneBehind([](Options& o) { o.compress_replication = GetParam(); }));
  const int64_t before = link().bytes();
  ASSERT_NO_FATAL_FAILURE(BeginSync());
  EndSync();
  if (GetParam()) {
    EXPECT_LT(link().bytes() - before, kBytes / 10);
  } else {
    EXPECT_GT(link().bytes() - before, kBytes);
  }
}

INSTANTIATE_TEST_SUITE_P(OffAndOn, NodeFullSyncBytes, testing::Bool());

}  // namespace
}  // namespace vigil::test
