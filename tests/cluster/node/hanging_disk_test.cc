// Tests of a node whose disk hangs: no caller waits longer than its time-out.
#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "tests/cluster/live_group.h"
#include "tests/cluster/live_node.h"
#include "tests/support/fakes/memory_storage.h"
#include "vigil/internal/node/node_impl.h"

namespace vigil::test {
namespace {

using engine::MemoryDisk;
using engine::MemoryStorage;

absl::StatusOr<std::unique_ptr<Node>> OpenOn(std::shared_ptr<MemoryDisk> disk,
                                             const Options& options, const TaskOptions& work = {}) {
  return NodeImpl::Open(options, work, [disk](const std::string&, const Logger&) {
    return std::make_unique<MemoryStorage>(disk);
  });
}

class NodeHangingDisk : public ::testing::Test {
 protected:
  void SetUp() override {
    options_ = OptionsOfGroup(1, "/unused")[0];
    options_.close_timeout = absl::Milliseconds(200);
    options_.logger = [this](LogSeverity, std::string_view) { ++calls_; };
    options_.on_event = [this](const Event&) { ++calls_; };
  }
  // The node's remaining threads end when the disk answers again.
  void TearDown() override {
    disk_->Hang(false);
    EXPECT_TRUE(Eventually([&] { return disk_.use_count() == 1; }));
  }

  absl::StatusOr<std::unique_ptr<Node>> Open(const TaskOptions& work = {}) {
    return OpenOn(disk_, options_, work);
  }

  Options options_;
  std::atomic<int> calls_{0};
  std::shared_ptr<MemoryDisk> disk_ = std::make_shared<MemoryDisk>();
};

bool IsReplica(const Node& node) {
  return Eventually([&] { return node.status().role.role == NodeRole::kReplica; });
}

bool IsMaster(const Node& node) {
  return Eventually([&] { return node.status().role.role == NodeRole::kMaster; });
}

TEST_F(NodeHangingDisk, ADamagedIdentityIsRefusedWithAWayForward) {
  ASSERT_TRUE(MemoryStorage(disk_).WriteMeta("member", "rubbish").ok());
  const absl::Status opened = Open().status();
  EXPECT_TRUE(absl::IsDataLoss(opened)) << opened;
  EXPECT_NE(opened.message().find("Restore a backup"), std::string::npos) << opened;
}

TEST_F(NodeHangingDisk, OptionallyWritesContinueInMemoryAfterAFailure) {
  options_.on_storage_failure = OnStorageFailure::kContinueInMemory;
  const auto node = Open();
  ASSERT_TRUE(node.ok()) << node.status();
  ASSERT_TRUE(IsMaster(**node));
  disk_->FailWrites(absl::ResourceExhaustedError("full"));
  EXPECT_TRUE(absl::IsInternal((*node)->Set("a", "v", {.ack = Ack::kDisk}).status()));
  EXPECT_TRUE((*node)->Set("b", "v").ok());
  EXPECT_TRUE((*node)->Exists("b").value());
  EXPECT_FALSE((*node)->status().health.ok());
}

TEST_F(NodeHangingDisk, OpenEndsInTimeAndTheDirectoryIsFreeWhenTheDiskAnswers) {
  disk_->Hang(true);
  EXPECT_TRUE(absl::IsDeadlineExceeded(Open({.timeout = absl::Milliseconds(50)}).status()));
  std::stop_source stop;
  std::thread other([&] { stop.request_stop(); });
  EXPECT_TRUE(absl::IsCancelled(Open({.cancel = stop.get_token()}).status()));
  other.join();
  const int calls = calls_;
  disk_->Hang(false);
  EXPECT_TRUE(Eventually([&] { return disk_.use_count() == 1; }));
  EXPECT_EQ(calls_, calls) << "the application was called afterwards";
  const auto node = Open();
  ASSERT_TRUE(node.ok()) << node.status();
  EXPECT_TRUE(IsMaster(**node));
}

TEST_F(NodeHangingDisk, TheDestructorCancelsPendingCallsAndAbandonsTheDisk) {
  auto node = Open();
  ASSERT_TRUE(node.ok()) << node.status();
  ASSERT_TRUE(IsMaster(**node));
  ASSERT_TRUE((*node)->Set("kept", "v", {.ack = Ack::kDisk}).ok());
  disk_->Hang(true);
  std::atomic<int> told{0};
  const auto tell = [&](const auto& answer) {
    EXPECT_TRUE(absl::IsCancelled(answer.status())) << answer.status();
    ++told;
  };
  EXPECT_TRUE((*node)
                  ->async()
                  .Set("k", "v", {.ack = Ack::kDisk, .timeout = absl::InfiniteDuration()})
                  .Then(tell)
                  .accepted());
  const absl::Time before = absl::Now();
  node->reset();
  EXPECT_LT(absl::Now() - before, absl::Seconds(10));
  EXPECT_EQ(told, 1);
  const int calls = calls_;
  disk_->Hang(false);
  ASSERT_TRUE(Eventually([&] { return disk_.use_count() == 1; }));
  EXPECT_EQ(calls_, calls) << "the application was called afterwards";

  const auto again = Open();
  ASSERT_TRUE(again.ok()) << again.status();
  ASSERT_TRUE(IsMaster(**again));
  EXPECT_TRUE((*again)->Exists("kept").value());
}

// Each callback waits, without a time-out, in a call that the hanging disk blocks.
TEST_F(NodeHangingDisk, TheDestructorUnblocksACallbackThatWaitsInACall) {
  options_.log_memory_bytes = 1 << 20;
  const std::string large(64 << 10, 'x');
  const auto set = [&](Node& node, const Ack& ack) {
    return node.Set("k", large, {.ack = ack, .timeout = absl::InfiniteDuration()}).status();
  };
  const std::function<absl::Status(Node&)> calls[] = {
      [&](Node& node) { return set(node, Ack::kDisk); },
      [&](Node& node) { return set(node, Ack::kQuorum); },
      // Writes until the log in memory is full.
      [&](Node& node) {
        absl::Status last;
        while (last.ok()) last = set(node, Ack::kMemory);
        return last;
      },
      [&](Node& node) { return node.admin().Backup("/unused", {}); },
      [&](Node& node) { return node.admin().AddReadReplica("b", absl::InfiniteDuration()); },
  };
  for (const auto& call : calls) {
    auto node = Open();
    ASSERT_TRUE(node.ok()) << node.status();
    ASSERT_TRUE(IsMaster(**node));
    std::atomic<bool> begun{false};
    absl::Status told;
    const auto watch = (*node)->Watch({}, [&](const ChangeBatch&) {
      if (begun.exchange(true)) return;
      disk_->Hang(true);
      told = call(**node);
    });
    ASSERT_TRUE(watch.ok()) << watch.status();
    ASSERT_TRUE((*node)->Set("first", "v").ok());
    ASSERT_TRUE(Eventually([&] { return begun.load(); }));
    node->reset();
    EXPECT_TRUE(absl::IsCancelled(told)) << told;
    disk_->Hang(false);
    ASSERT_TRUE(Eventually([&] { return disk_.use_count() == 1; }));
  }
}

// The disk reports no error, and the master still answers its peers.
TEST(NodeHangingMaster, IsReplacedAndReturnsAsAReplica) {
  std::vector<std::shared_ptr<MemoryDisk>> disks;
  std::vector<std::unique_ptr<Node>> nodes;
  for (const Options& options : OptionsOfGroup(3, "/unused")) {
    disks.push_back(std::make_shared<MemoryDisk>());
    auto node = OpenOn(disks.back(), options);
    ASSERT_TRUE(node.ok()) << node.status();
    nodes.push_back(*std::move(node));
  }
  const auto master = [&] {
    for (size_t i = 0; i < 3; ++i) {
      if (nodes[i]->role().role == NodeRole::kMaster) return i;
    }
    return size_t{3};
  };
  ASSERT_TRUE(Eventually([&] { return master() < 3; }));
  const size_t old = master();
  ASSERT_TRUE(nodes[old]->Set("before", "v", {.ack = Ack::kQuorum}).ok());
  disks[old]->Hang(true);
  ASSERT_TRUE(nodes[old]->Set("during", "v").ok());
  // The old master itself reports its role only when its disk answers.
  Node& other = *nodes[(old + 1) % 3];
  Node& third = *nodes[(old + 2) % 3];
  EXPECT_TRUE(Eventually([&] {
    return other.role().role == NodeRole::kMaster || third.role().role == NodeRole::kMaster;
  }));
  EXPECT_TRUE(other.Set("after", "v", {.ack = Ack::kQuorum}).ok());
  disks[old]->Hang(false);
  EXPECT_TRUE(IsReplica(*nodes[old]));
  EXPECT_TRUE(Eventually([&] { return nodes[old]->KeyCount().value_or(0) == 3; }));
}

}  // namespace
}  // namespace vigil::test
