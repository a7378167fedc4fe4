#include "replication/net/grpc_loop.h"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>

namespace vigil::replication {
namespace {

constexpr std::chrono::seconds kLoopPatience(20);

TEST(GrpcLoop, DoesAllThatIsPostedOnce) {
  constexpr int kPosts = 1000;
  std::atomic<int> done{0};
  std::promise<void> all;
  GrpcLoop loop;
  EXPECT_FALSE(loop.IsPolling());
  for (int i = 0; i < kPosts; ++i) {
    loop.Post([&] {
      if (++done == kPosts) all.set_value();
    });
  }
  EXPECT_EQ(all.get_future().wait_for(kLoopPatience),
            std::future_status::ready);
  EXPECT_EQ(done, kPosts);
}

// Like a disk that hangs, for several streams at the same time.
TEST(GrpcLoop, BlockedHandlersHoldUpNobodyElse) {
  constexpr int kBlocked = 5;
  std::promise<void> release;
  const std::shared_future<void> released = release.get_future().share();
  GrpcLoop loop;
  for (int i = 0; i < kBlocked; ++i) {
    std::promise<void> blocked;
    loop.Post([&blocked, released] {
      blocked.set_value();
      released.wait();
    });
    ASSERT_EQ(blocked.get_future().wait_for(kLoopPatience),
              std::future_status::ready)
        << i;
  }
  release.set_value();
  std::promise<void> after;
  loop.Post([&] { after.set_value(); });
  EXPECT_EQ(after.get_future().wait_for(kLoopPatience),
            std::future_status::ready);
}

}  // namespace
}  // namespace vigil::replication
