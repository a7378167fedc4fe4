// Writes and loads that begin on any node of a group.
#include <array>
#include <future>
#include <memory>
#include <string>
#include <vector>

#include "tests/support/group.h"
#include "tests/vigil/promised.h"
#include "vigil/cache.h"

namespace vigil::test {
namespace {

constexpr absl::Duration kPatience = absl::Seconds(30);
const WriteOptions kByQuorum{.ack = Ack::kQuorum, .timeout = kPatience};

class AnyNode : public testing::Test {
 protected:
  // Number 0 is the master.
  Node& node(size_t i) { return i == 0 ? Master(group_) : Replica(group_, i - 1); }
  std::string On(size_t i, const std::string& key) {
    const auto value = node(i).Get(key);
    return value.ok() ? value->data : "(none)";
  }

  Group group_{3, InMemory([](Options& o) { o.sentinel.down_after = absl::Seconds(10); })};
};

TEST_F(AnyNode, ALimitedIncrementTellsCountAndExpiryEvenIfRefused) {
  const IncrementOptions limit{.ttl = absl::Hours(1), .max = 3, .timeout = kPatience};
  EXPECT_FALSE(node(1).Increment("n", 4, limit)->applied);
  EXPECT_EQ(On(0, "n"), "(none)");
  const IncrementResult first = node(1).Increment("n", 3, limit).value();
  EXPECT_TRUE(first.applied);
  EXPECT_EQ(first.expires_at, node(0).Get("n")->expires_at);
  EXPECT_NE(first.expires_at, absl::InfiniteFuture());
  const IncrementResult refused = node(2).Increment("n", 1, limit).value();
  EXPECT_FALSE(refused.applied);
  EXPECT_EQ(refused.value, 3);
  EXPECT_EQ(refused.expires_at, first.expires_at);
}

TEST_F(AnyNode, OnlyThePresentVersionRenewsOrDeletes) {
  Node& b = node(1);
  const uint64_t old = b.Increment("k", 1, kByQuorum)->receipt.index;
  const ExpireOptions renew{.if_version = old, .timeout = kPatience};
  const uint64_t renewed = b.Expire("k", absl::Hours(1), renew)->receipt.index;
  EXPECT_FALSE(b.Expire("k", absl::Hours(2), renew)->applied);
  EXPECT_FALSE(b.Delete("k", {.if_version = old, .timeout = kPatience})->applied);
  EXPECT_TRUE(b.Delete("k", {.if_version = renewed, .timeout = kPatience})->applied);
}

TEST_F(AnyNode, AsynchronousUpdatesOfAllNodesAreAppliedOnceEach) {
  const TransactOptions how{.ack = Ack::kQuorum, .timeout = kPatience};
  std::array<Promised<Receipt>, 12> updates;
  for (size_t i = 0; i < updates.size(); ++i) {
    auto body = [throws = std::make_unique<bool>(i < 3)](Transaction& t) {
      const absl::Status added = t.Increment("n").status();
      if (*throws) throw 1;
      return added;
    };
    EXPECT_TRUE(node(i % 3)
                    .async()
                    .Update({std::string("n")}, std::move(body), how)
                    .Then(updates[i].done())
                    .accepted());
  }
  for (size_t i = 0; i < updates.size(); ++i) {
    EXPECT_EQ(updates[i].Get().status().code(),
              i < 3 ? absl::StatusCode::kUnknown : absl::StatusCode::kOk);
  }
  EXPECT_EQ(On(0, "n"), "9");
}

Cache<std::string> Pages(Node& node) { return {node, "pages", {.timeout = kPatience}}; }

// An asynchronous Get of "k", whose loader leaves the answer to the test.
struct HeldLoad {
  explicit HeldLoad(Node& node)
      : call(Pages(node)
                 .async()
                 .Get("k", [this](auto loaded) { begun.set_value(std::move(loaded)); })
                 .Then(result.done())) {}
  Done<std::string> AwaitLoader() { return begun.get_future().get(); }

  std::promise<Done<std::string>> begun;
  Promised<std::string> result;
  AsyncOperation call;
};

TEST_F(AnyNode, AnAsynchronousLoadIsSharedAndOutlastsItsCall) {
  HeldLoad first(node(0));
  auto loaded = first.AwaitLoader();
  HeldLoad second(node(0));
  first.call.Cancel();
  EXPECT_TRUE(absl::IsCancelled(first.result.Get().status()));
  loaded("v");
  EXPECT_EQ(second.result.Get().value(), "v");
  EXPECT_EQ(Pages(node(0)).GetIfPresent("k").value(), "v");
}

TEST_F(AnyNode, AnInvalidationElsewhereWinsOverAnAsynchronousLoad) {
  HeldLoad load(node(1));
  auto loaded = load.AwaitLoader();
  EXPECT_TRUE(Pages(node(2)).Invalidate("k").ok());
  loaded("stale");
  EXPECT_EQ(load.result.Get().value(), "stale");
  // When this write returns, the loading node has applied the invalidation.
  ASSERT_TRUE(node(1).Increment("later", 1, kByQuorum).ok());
  for (const size_t i : {0, 1})
    EXPECT_TRUE(absl::IsNotFound(Pages(node(i)).GetIfPresent("k").status()));
}

TEST_F(AnyNode, ALoaderMayAnswerAfterTheEndOfItsNode) {
  HeldLoad load(node(1));
  auto loaded = load.AwaitLoader();
  group_.Stop(group_.replicas()[0]);
  EXPECT_TRUE(absl::IsCancelled(load.result.Get().status()));
  loaded("late");
}

TEST_F(AnyNode, AsynchronousWritesAreAppliedInOrder) {
  Promised<IncrementResult> result;
  EXPECT_TRUE(node(1).async().Increment("n", 2, kByQuorum).Then(result.done()).accepted());
  const auto done = result.Get();
  ASSERT_TRUE(done.ok()) << done.status();
  EXPECT_EQ(done->value, 2);
  EXPECT_EQ(done->receipt.reached, Ack::kQuorum);
  EXPECT_EQ(On(1, "n"), "2");
  // Writes are applied in the order of the calls.
  std::vector<Promised<SetResult>> many(100);
  for (size_t i = 0; i < many.size(); ++i) {
    EXPECT_TRUE(node(1)
                    .async()
                    .Set("last", absl::StrCat(i), {.timeout = kPatience})
                    .Then(many[i].done())
                    .accepted());
  }
  for (auto& each : many) EXPECT_TRUE(each.Get().ok());
  EXPECT_EQ(On(0, "last"), "99");
}

}  // namespace
}  // namespace vigil::test
