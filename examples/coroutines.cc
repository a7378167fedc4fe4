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
#include <string>
#include <utility>

using namespace std::chrono_literals;

// Serves a cached page, twice an hour at most. After each call the coroutine goes on in its own
// loop, not on the node's callback thread.
asio::awaitable<std::string> Serve(vigil::Store& store) {
  const vigil::RateLimiter visits(store, "visits", {.limit = 2, .window = 1h});
  const auto visit = co_await vigil::Await(visits.async().Take("ann"), asio::use_awaitable);
  if (!visit.ok()) co_return visit.status().ToString();
  if (!visit->allowed) co_return "too many visits";

  const vigil::Cache<std::string> pages(store, "pages", {.ttl = 10min});
  // A real loader would start a request, and call `loaded` with its answer. That can be after the
  // Get has ended, so the request must not refer to this coroutine's variables.
  const auto load = [](auto loaded) { loaded("welcome"); };
  const auto page = co_await vigil::Await(pages.async().Get("home", load), asio::use_awaitable);
  co_return page.ok() ? *page : page.status().ToString();
}

asio::awaitable<void> Visit(vigil::Store& store) {
  for (int i = 0; i < 3; ++i) {
    const std::string answer = co_await Serve(store);
    std::cout << answer << "\n";
  }
}

int main() {
  asio::io_context loop;
  auto node = vigil::Node::Open({}).value();
  asio::co_spawn(loop, Visit(*node), asio::detached);
  loop.run();
  return node->Close().ok() ? 0 : 1;
}
