// Client::async(), the recipes' async(), and coroutines.
#include <gtest/gtest.h>

#include <future>
#include <stop_token>
#include <string>
#include <vector>

#include "tests/vigil/recipes/begun.h"
#include "tests/vigil/recipes/waits.h"
#include "vigil/vigil.h"

namespace vigil {
namespace {

Begun UseData(Async& async) {
  const auto append = [](Transaction& t) { return t.Append("k", "w").status(); };
  const auto update = async.Update({"k"}, append);
  (co_await async.Set("k", "v")).value();
  (co_await update).value();
  const Value value = (co_await async.Get("k")).value();
  EXPECT_EQ(value.data, "vw");
  const auto popped = co_await async.List("l").PopFront({.wait = kForever});
  EXPECT_EQ(popped.value().value, "a");
}

Begun UseRecipes(Store& store) {
  const AsyncQueue queue = Queue(store, "q").async();
  const AsyncLock lock = Lock(store, "x").async();
  const AsyncRateLimiter limiter = RateLimiter(store, "r", {.limit = 9}).async();
  absl::StatusOr<LockGuard> guard = co_await lock.Acquire(kForever);
  const auto job = co_await queue.Pop(kForever);
  (co_await queue.Extend(job.value())).value();
  (co_await queue.Done(*job)).value();
  (co_await limiter.Take("ann")).value();
  const Deferred<Receipt> release = lock.Release(std::move(guard.value()));
  (co_await release).value();
}

template <typename T>
Begun ExpectCancelled(Deferred<T> call, std::stop_token stop) {
  const absl::StatusOr<T> result = co_await Await(call, stop);
  EXPECT_TRUE(absl::IsCancelled(result.status())) << result.status();
}

TEST(EventLoopsInAGroup, AwaitEveryKindOfCallOnNodesAndClients) {
  testing::Group group(3, {.configure = NoFailover});
  for (Store* const store : EachWay(group)) {
    LockGuard guard = Lock(*store, "x").TryAcquire().value();
    Begun data = UseData(store->async()), recipes = UseRecipes(*store);
    ASSERT_TRUE(store->List("l").PushBack("a").ok());
    ASSERT_TRUE(Queue(*store, "q").Push("a").ok());
    EXPECT_EQ(guard.Release(), absl::OkStatus());
    for (Begun* const each : {&data, &recipes}) each->ended.get();
    EXPECT_EQ(Lock(*store, "x").status().value().holder, "");
  }
}

TEST(EventLoopsInAGroup, WaitsEndWithTheirTokenOrWithTheirStore) {
  std::vector<Begun> left;
  {
    testing::Group group(3, {.configure = NoFailover});
    const LockGuard guard = Lock(group[0], "x", {.ttl = absl::Hours(1)}).TryAcquire().value();
    for (Store* const store : EachWay(group)) {
      std::stop_source stop;
      const Begun calls[] = {
          ExpectCancelled(Queue(*store, "q").async().Pop(kForever), stop.get_token()),
          ExpectCancelled(Lock(*store, "x").async().Acquire(kForever), stop.get_token())};
      stop.request_stop();
      for (const Begun& each : calls) each.ended.wait();
      left.push_back(ExpectCancelled(Queue(*store, "q").async().Pop(kForever), {}));
    }
  }
  for (const Begun& each : left) each.ended.wait();
}

}  // namespace
}  // namespace vigil
