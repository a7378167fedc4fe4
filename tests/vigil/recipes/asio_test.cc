// vigil::Await with asio's completion tokens.
#include <gtest/gtest.h>

#include <asio/associated_cancellation_slot.hpp>
#include <asio/bind_executor.hpp>
#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <memory>
#include <optional>

#include "vigil/vigil.h"

namespace vigil {
namespace {

TEST(AwaitInAsio, TheResultArrivesOnTheLoopOfItsHandler) {
  const auto node = Node::Open({}).value();
  asio::io_context loop;
  std::optional<absl::Status> result;
  Await(node->async().Set("k", "v"), asio::bind_executor(loop, [&](const auto& set) {
          EXPECT_TRUE(loop.get_executor().running_in_this_thread());
          result = set.status();
        }));
  loop.run();
  EXPECT_EQ(result, absl::OkStatus());
}

TEST(AwaitInAsio, ALoopThatIsDestroyedBeforeItsNodeDestroysTheWaitingHandlers) {
  const auto node = Node::Open({}).value();
  auto loop = std::make_unique<asio::io_context>();
  const auto captured = std::make_shared<int>();
  Await(node->async().List("l").PopFront({.wait = absl::InfiniteDuration()}),
        asio::bind_executor(*loop, [captured](const auto&) { ADD_FAILURE(); }));
  loop.reset();
  EXPECT_EQ(captured.use_count(), 1);
  EXPECT_EQ(node->Close(), absl::OkStatus());
}

TEST(AwaitInAsio, ACallThatDropsItsCallbackDoesNotKeepTheLoopRunning) {
  asio::io_context loop;
  Await(Deferred<int>([](Done<int>) { return AsyncOperation(); }),
        asio::bind_executor(loop, [](const auto&) { ADD_FAILURE(); }));
  loop.poll();
  EXPECT_TRUE(loop.stopped());
}

TEST(AwaitInAsio, ALoopMayBeDestroyedWhileResultsArrive) {
  const auto node = Node::Open({}).value();
  const auto captured = std::make_shared<int>();
  for (int round = 0; round < 200; ++round) {
    asio::io_context loop;
    for (int call = 0; call < 4; ++call)
      Await(node->async().Increment("n"), asio::bind_executor(loop, [captured](const auto&) {}));
  }
  EXPECT_EQ(captured.use_count(), 1);
}

}  // namespace
}  // namespace vigil
