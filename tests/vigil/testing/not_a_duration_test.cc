// Every kind of argument refuses a duration that was made from a NaN. duration_test.cc checks the
// conversion.
#include <gtest/gtest.h>

#include <future>
#include <string>
#include <string_view>
#include <vector>

#include "engine/command/duration_check.h"
#include "tests/support/group.h"
#include "vigil/vigil.h"

namespace vigil::test::not_a_duration {
namespace {

constexpr Duration kNaN = internal::kNotADuration;

void ExpectRefused(const std::vector<absl::Status>& results) {
  for (size_t i = 0; i < results.size(); ++i)
    EXPECT_TRUE(absl::IsInvalidArgument(results[i])) << "call " << i << ": " << results[i];
}

void ExpectEveryStoreToRefuse(Store& store) {
  const auto ignore = [](auto&&...) {};
  const auto nothing = [](Transaction&) { return absl::OkStatus(); };
  const auto readers = store.Stream("stream").Group("readers");
  const Cache<std::string> cache(store, "cache", {.ttl = absl::Hours(1)});
  const auto load = [] { return std::string("v"); };
  const auto load_many = [](const auto&) { return Cache<std::string>::Loaded(); };
  ASSERT_TRUE(cache.Set("hit", "v").ok());
  std::promise<absl::Status> later;
  ASSERT_TRUE(cache.async()
                  .Get(
                      "hit", [](auto done) { done(std::string("v")); }, kNaN)
                  .Then([&](const auto& value) { later.set_value(value.status()); })
                  .status()
                  .ok());
  ExpectRefused({
      store.Set("k", "new", {.ttl = kNaN}).status(),
      store.Set("k", "new", {.timeout = kNaN}).status(),
      store.Expire("k", kNaN).status(),
      store.async().Expire("k", kNaN).Then(ignore).status(),
      store.Write(Batch().Expire("k", kNaN)).status(),
      store.Write(Batch().Hash("hash").Set("field", "v", {.ttl = kNaN})).status(),
      store.Key("k").GetAndExpire(kNaN).status(),
      store.Hash("hash").Expire({"field"}, kNaN).status(),
      store.List("list").PopFront({.wait = kNaN}).status(),
      store.async().List("list").PopFront({.wait = kNaN}).Then(ignore).status(),
      readers.ClaimIdle("thief", kNaN).status(),
      readers.Pending({.min_idle = kNaN}).status(),
      store.Update({"k"}, nothing, {.timeout = kNaN}).status(),
      store.Update({"k"}, nothing, {.busy_after = kNaN}).status(),
      store.Call("nothing", {"k"}, "", {.busy_after = kNaN}).status(),
      store.Get("k", Freshness::MaxStaleness(kNaN)).status(),
      store.Get("k", Freshness::Linearizable(), {}, kNaN).status(),
      store.Watch({.timeout = kNaN}, ignore).status(),
      Lock(store, "lock").Acquire(kNaN).status(),
      Lock(store, "lock", {.ttl = kNaN}).TryAcquire().status(),
      Queue(store, "queue").Push("job", {.delay = kNaN}).status(),
      Queue(store, "queue").Pop(kNaN).status(),
      RateLimiter(store, "rate", {.limit = 1, .window = kNaN}).Take("k").status(),
      cache.Get("hit", load, kNaN).status(),
      cache.Get("miss", load, kNaN).status(),
      cache.GetMany({"hit"}, load_many, kNaN).status(),
      later.get_future().get(),
      Cache<std::string>(store, "cache", {.ttl = kNaN}).Set("k", "v").status(),
      Cache<std::string>(store, "cache", {.max_staleness = kNaN}).GetIfPresent("k").status(),
  });
}

TEST(NotADuration, IsRefusedByEveryKindOfCallAndChangesNothing) {
  Group group(1, InMemory([](Options& o) {
                o.procedures["nothing"] = [](auto&&...) { return std::string(); };
              }));
  Node& node = Master(group);
  Client& client = group.Connect();
  const auto readers = node.Stream("stream").Group("readers");
  ASSERT_TRUE(node.Set("k", "v").ok());
  ASSERT_TRUE(node.Hash("hash").Set("field", "v").ok());
  ASSERT_TRUE(node.Stream("stream").Add({{"field", "v"}}).ok());
  ASSERT_TRUE(readers.Create().ok());
  ASSERT_TRUE(node.Stream("stream").Add({{"field", "v"}}).ok());
  ASSERT_TRUE(readers.Read("owner").ok());

  ExpectEveryStoreToRefuse(node);
  ExpectEveryStoreToRefuse(client);
  const auto ignores_errors = [](Transaction& t) {
    ExpectRefused({t.Expire("k", kNaN).status(), t.Hash("hash").Expire({"field"}, kNaN).status(),
                   t.Stream("stream").Group("readers").ClaimIdle("thief", kNaN).status()});
    return absl::OkStatus();
  };
  node.Update({"k", "hash", "stream"}, ignores_errors).IgnoreError();
  ExpectRefused({node.async().Set("k", "new", {.timeout = kNaN}).Then([](auto) {}).status(),
                 node.WaitUntilReady(kNaN), node.admin().Failover("", kNaN),
                 node.admin().Check({.timeout = kNaN}).status(),
                 node.admin().SetOptions({.slow_log_threshold = kNaN}),
                 client.admin().RemoveMember("b", kNaN),
                 Options{.default_timeout = kNaN}.Validate(),
                 Options{.check_period = kNaN}.Validate()});

  EXPECT_EQ(node.Get("k").value().data, "v");
  EXPECT_EQ(node.Hash("hash").Get("field").value(), "v");
  EXPECT_EQ(readers.Pending().value().at(0).consumer, "owner");
}

}  // namespace
}  // namespace vigil::test::not_a_duration
