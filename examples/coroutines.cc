// A node in an event loop: asio's coroutines await its asynchronous calls.
#include <vigil/vigil.h>

#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <asio/use_awaitable.hpp>
#include <chrono>
#include <iostream>
#include <memory>
#include <string>
#include <utility>

using namespace std::chrono_literals;

// Awaits `begin(done)`, which may make any call of vigil::Async. The coroutine goes on in
// its own loop, not on the node's callback thread.
template <typename T, typename Begin>
asio::awaitable<absl::StatusOr<T>> Await(Begin begin) {
  const auto start = [begin](auto handler) {
    const auto work = asio::make_work_guard(handler);
    const auto resume = std::make_shared<decltype(handler)>(std::move(handler));
    const auto done = [work, resume](absl::StatusOr<T> result) {
      asio::post(work.get_executor(), [resume, result] { (*resume)(result); });
    };
    const vigil::AsyncOperation call = begin(done);
    if (!call.accepted()) done(call.status());
  };
  return asio::async_initiate<decltype(asio::use_awaitable),
                              void(absl::StatusOr<T>)>(start,
                                                       asio::use_awaitable);
}

// Serves a cached page, twice an hour at most.
asio::awaitable<std::string> Serve(vigil::Async& store) {
  const auto count = [&](auto done) {
    return store.Increment("visits", 1, {.ttl = 1h, .max = 2}, done);
  };
  const auto visit = co_await Await<vigil::IncrementResult>(count);
  if (!visit.ok()) co_return visit.status().ToString();
  if (!visit->applied) co_return "too many visits";

  const auto load = [&](auto done) {
    // A real loader would start a request, and call `loaded` with its answer.
    return store.GetOrLoad(
        "page", [](auto loaded) { loaded("welcome"); }, {.ttl = 10min}, done);
  };
  const auto page = co_await Await<std::string>(load);
  co_return page.ok() ? *page : page.status().ToString();
}

asio::awaitable<void> Visit(vigil::Async& store) {
  for (int i = 0; i < 3; ++i) {
    const std::string answer = co_await Serve(store);
    std::cout << answer << "\n";
  }
}

int main() {
  asio::io_context loop;  // outlives the node, whose callbacks post to it
  auto node = vigil::Node::Open({}).value();
  asio::co_spawn(loop, Visit(node->async()), asio::detached);
  loop.run();
  return node->Close().ok() ? 0 : 1;
}
