// Allocations that fail on the nodes' own threads.
#include "tests/support/group.h"

#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <string>
#include <thread>

#include "engine/base/out_of_memory.h"
#include "tests/allocation/failing_allocations.h"

namespace vigil::test {
namespace {

class FailedAllocationInAGroup : public ::testing::Test {
 protected:
  static Batch Transfer(uint64_t text_bytes) {
    Batch batch;
    batch.Increment("from", -1);
    batch.Set("text", std::string(text_bytes, 't'));
    batch.Increment("to", 1);
    return batch;
  }
  // Returns how many nodes had failed.
  int RestartFailedNodes() {
    int failed = 0;
    for (int i = 0; i < group_.size(); ++i) {
      if (group_[i].status().health.ok()) continue;
      ++failed;
      EXPECT_FALSE(group_[i].Set("k", "v", {.timeout = kShort}).ok());
      group_.Restart(i);
    }
    return failed;
  }
  // A node that fails late is restarted late.
  int ExpectRecovery() {
    int failed = 0;
    EXPECT_TRUE(Eventually([&] {
      failed += RestartFailedNodes();
      for (int i = 0; i < group_.size(); ++i) {
        if (group_[i].status().kind != MemberKind::kMember ||
            !group_[i].Get("to", Freshness::Linearizable(), {}, kShort).ok())
          return false;
      }
      return true;
    }));
    for (int i = 0; i < group_.size(); ++i) {
      const auto values = group_[i].GetMany({"from", "to"});
      if (!values.ok()) continue;
      EXPECT_EQ((*values)[0]->data, "-" + std::string((*values)[1]->data));
    }
    return failed;
  }

  static constexpr absl::Duration kShort = absl::Milliseconds(300);
  Group group_{3, InMemory([](Options& o) { o.close_timeout = absl::Seconds(1); })};
};

TEST_F(FailedAllocationInAGroup, FailsTheReplicaWhileTheOtherNodesContinue) {
  ASSERT_TRUE(Master(group_).Write(Transfer(1), {.ack = Ack::Replicas(2)}).ok());
  Batch batch = Transfer(1);
  batch.SetRange("text", 8'000'000, "y");
  {
    const FailingAllocations failing({.bytes_min = 8'000'000, .spares_this_thread = true});
    EXPECT_TRUE(Master(group_).Write(batch, {.ack = Ack::kQuorum}).ok());
    ASSERT_TRUE(Eventually(FailingAllocations::happened));
  }
  ExpectRecovery();
}

// Begins an asynchronous call again and again, each time on a new node, and lets one more allocation
// succeed before one fails. The test hangs if a node cannot be destroyed afterwards.
void ExpectNodeClosesAfterEachFailure(
    const std::function<void(Node&, std::function<void()>)>& begin) {
  for (int n = 0;; ++n) {
    std::atomic<bool> ended{false};
    const auto node = Node::Open({}).value();
    const FailingAllocations failing({.after = n});
    CatchBadAlloc([&] { begin(*node, [&] { ended = true; }); });
    while (!ended && !FailingAllocations::happened()) std::this_thread::yield();
    if (!FailingAllocations::happened()) return;
  }
}

TEST(FailedAllocationInAnAsyncCall, OfAWriteDoesNotKeepTheNodeFromClosing) {
  ExpectNodeClosesAfterEachFailure([](Node& node, std::function<void()> end) {
    node.async().Set("k", "v").Then([end](const auto&) { end(); }).status().IgnoreError();
  });
}

TEST(FailedAllocationInAnAsyncCall, OfACacheDoesNotKeepTheNodeFromClosing) {
  ExpectNodeClosesAfterEachFailure([](Node& node, std::function<void()> end) {
    const Cache<int> cache(node, "c");
    const auto load = [](Done<int> loaded) { loaded(1); };
    cache.async().Get("k", load).Then([end](const auto&) { end(); }).status().IgnoreError();
  });
}

// Which allocation is the nth depends on the threads' timing.
TEST_F(FailedAllocationInAGroup, NoThreadEndsTheProcess) {
  ASSERT_TRUE(Master(group_).Write(Transfer(1), {.ack = Ack::Replicas(2)}).ok());
  for (int n = 0; n < 300 && !HasFailure(); ++n) {
    SCOPED_TRACE(n);
    group_.WaitForMaster();
    {
      const FailingAllocations failing({.after = n, .spares_this_thread = true});
      while (!FailingAllocations::happened()) {
        Replica(group_)
            .Write(Transfer(3000), {.ack = Ack::kQuorum, .timeout = kShort})
            .IgnoreError();
      }
    }
    ExpectRecovery();
  }
}

}  // namespace
}  // namespace vigil::test
