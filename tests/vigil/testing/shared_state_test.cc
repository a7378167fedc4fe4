// The recipes and messages of a private CacheNode. Where a test replaces the inner node, it acts as the
// supervisor's thread.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "tests/support/nodes.h"
#include "vigil/internal/cache_node/cache_node_parts.h"
#include "vigil/testing.h"
#include "vigil/vigil.h"

namespace vigil::shared_state_test {

using test::Eventually;
using ::testing::HasSubstr;

template <typename T>
std::future<absl::StatusOr<T>> Begun(const Deferred<T>& call) {
  const auto result = std::make_shared<std::promise<absl::StatusOr<T>>>();
  const AsyncOperation begun =
      call.Then([result](absl::StatusOr<T> value) { result->set_value(std::move(value)); });
  if (!begun.accepted()) result->set_value(begun.status());
  return result->get_future();
}

class SharedState : public ::testing::Test {
 protected:
  static constexpr size_t kMemory = 16 << 20;

  void OpenNext() {
    ASSERT_EQ(inner_.Open({}), absl::OkStatus());
    inner_.Attach();
  }

  const std::unique_ptr<CacheNode> node_ =
      CacheNode::Open({.max_memory = kMemory, .logger = [](auto...) {}}).value();
  CacheNodeParts& parts_ = CacheNodeParts::Of(*node_);
  InnerNode& inner_ = parts_.supervisor.inner();
  const Table<std::string> sessions_{*node_, "s:", {.ttl = absl::Hours(1), .sliding = true}};
  const RateLimiter limiter_{*node_, "r", {.limit = 1, .window = absl::Hours(1)}};
  const Lock lock_{*node_, "l"};
};

TEST_F(SharedState, ATableWorksAsOnANodeButNeedsAFiniteTtl) {
  ASSERT_EQ(sessions_.Set("a", "1").status(), absl::OkStatus());
  EXPECT_EQ(sessions_.Modify("a", [](std::string& text) { text += "2"; }).value(), "12");
  std::string all;
  EXPECT_EQ(sessions_.ForEach([&](auto key, auto& text) { all += std::string(key) + text; }),
            absl::OkStatus());
  EXPECT_EQ(all, "a12");
  const Table<std::string> elsewhere(*node_, "s:", {.ttl = absl::Hours(1), .database = 1});
  EXPECT_TRUE(absl::IsNotFound(elsewhere.Get("a").status()));
  EXPECT_TRUE(sessions_.Delete("a").value().applied);
  EXPECT_TRUE(absl::IsNotFound(sessions_.Get("a").status()));

  const Table<std::string> lasting(*node_, "t:", {});
  for (const absl::Status& refused :
       {lasting.Set("a", "1").status(),
        lasting
            .Modify(
                "a", [](auto&) {}, "1")
            .status(),
        sessions_.Set("a", "1", {.ttl = absl::InfiniteDuration()}).status()})
    EXPECT_THAT(refused.ToString(), HasSubstr("INVALID_ARGUMENT: ttl is infinite"));
}

TEST_F(SharedState, OtherWritesAreRefusedWithAnErrorThatNamesNode) {
  Store& store = internal::StoreOf(*node_);
  const LockGuard guard = lock_.TryAcquire().value();
  for (const absl::Status& refused :
       {store.Set("k", "v", {.ttl = absl::Hours(1)}).status(), store.FlushAll().status(),
        store.Hash("h").Set("f", "v").status(), Queue(store, "q").Push("job").status(),
        store.Write(guard.Fenced()).status()})
    EXPECT_THAT(refused.ToString(), HasSubstr("need a vigil::Node"));

  const auto other = Node::Open({}).value();
  const auto log_out = [&](Transaction& t) { return sessions_.In(t).Delete("a").status(); };
  for (const absl::Status& refused : {other->Update({sessions_.key("a")}, log_out).status(),
                                      other->Write(guard.Fenced().Set("k", "v")).status(),
                                      Begun(other->async().Write(guard.Fenced())).get().status()})
    EXPECT_THAT(refused.ToString(), HasSubstr("need a vigil::Node"));
}

TEST_F(SharedState, AWriteThatOutlastsTheLeaseHasAnUnknownOutcome) {
  const auto end_lease = [&](std::string&) {
    parts_.backend.SetRegistryLeaseEnd(SystemClock().Mono());
  };
  EXPECT_TRUE(absl::IsDeadlineExceeded(sessions_.Modify("a", end_lease, "1").status()));
}

TEST_F(SharedState, IsNotEvictedAndNoPartBlocksAnother) {
  absl::Status full;
  int stored = 0;
  while ((full = sessions_.Set(absl::StrCat(stored), std::string(4000, 'x')).status()).ok())
    ++stored;
  EXPECT_THAT(full.ToString(), HasSubstr("RESOURCE_EXHAUSTED: the tables are full"));
  EXPECT_EQ(sessions_.Set("0", std::string(4000, 'y')).status(), absl::OkStatus());
  EXPECT_TRUE(limiter_.Take("k").value().allowed);
  const std::string long_name(1000, 'n');
  for (int n = 0; (full = limiter_.Take(absl::StrCat(n, long_name)).status()).ok();) ++n;
  EXPECT_THAT(full.ToString(), HasSubstr("RESOURCE_EXHAUSTED: the counters"));
  std::vector<LockGuard> guards;
  for (full = absl::OkStatus(); full.ok();) {
    auto guard =
        Lock(*node_, absl::StrCat(guards.size(), long_name), {.ttl = absl::Hours(1)}).TryAcquire();
    if ((full = guard.status()).ok()) guards.push_back(*std::move(guard));
  }
  EXPECT_THAT(full.ToString(), HasSubstr("RESOURCE_EXHAUSTED: the locks take"));

  const Cache<std::string> cache(*node_, "c");
  for (size_t n = 0; n < kMemory / 20'000 + 100; ++n)
    ASSERT_EQ(cache.Set(absl::StrCat(n), std::string(20'000, 'x')).status(), absl::OkStatus());
  EXPECT_EQ(cache.Invalidate("1").status(), absl::OkStatus());
  EXPECT_GT(node_->status().evicted_keys, 0u);
  for (int n = 0; n < stored; ++n) ASSERT_TRUE(sessions_.Get(absl::StrCat(n)).ok()) << n;
  EXPECT_FALSE(limiter_.Take("k").value().allowed);
}

TEST_F(SharedState, WithoutAGroupOrALeaseEachCallFails) {
  ASSERT_TRUE(sessions_.Set("a", "1").ok());
  const auto expect_unavailable = [&] {
    for (const absl::Status& failed :
         {sessions_.Get("a").status(), sessions_.Get("a", Freshness::Local()).status(),
          sessions_.Set("b", "1").status(), sessions_.Modify("a", [](auto&) {}).status(),
          sessions_.ForEach([](auto, auto&) {}), limiter_.Take("k").status(),
          Begun(limiter_.async().Take("k")).get().status(), lock_.TryAcquire().status(),
          node_->Publish("news", "text").status()})
      EXPECT_TRUE(absl::IsUnavailable(failed)) << failed;
  };
  parts_.backend.SetRegistryLeaseEnd(SystemClock().Mono());
  expect_unavailable();
  parts_.backend.SetRegistryLeaseEnd(MonoTime::InfiniteFuture());
  EXPECT_EQ(sessions_.Get("a").value(), "1");
  inner_.Discard();
  expect_unavailable();
  ASSERT_EQ(node_->Close(), absl::OkStatus());
  EXPECT_TRUE(absl::IsCancelled(sessions_.Get("a").status()));
  EXPECT_TRUE(absl::IsCancelled(lock_.Acquire(absl::InfiniteDuration()).status()));
}

TEST_F(SharedState, ANewReplicaWaitsForItsCopyAndNeverAnswersNotFoundBefore) {
  inner_.Discard();
  parts_.store.ExpectNode(true);
  const Table<std::string> hasty(*node_, "s:", {.timeout = absl::Milliseconds(1)});
  EXPECT_EQ(ReasonOf(hasty.Get("a").status()), Reason::kLoading);
  const Table<std::string> patient(*node_,
                                   "s:", {.ttl = absl::Hours(1), .timeout = absl::Hours(1)});
  auto set = std::async(std::launch::async, [&] { return patient.Set("a", "1").status(); });
  EXPECT_EQ(set.wait_for(std::chrono::milliseconds(20)), std::future_status::timeout);
  OpenNext();
  EXPECT_EQ(set.get(), absl::OkStatus());
}

TEST_F(SharedState, AllOfItGoesWithTheInnerNodeAndWaitersGoOn) {
  ASSERT_TRUE(sessions_.Set("a", "1").ok());
  ASSERT_TRUE(limiter_.Take("k").value().allowed);
  const LockGuard old = Lock(*node_, "l", {.ttl = absl::Hours(1)}).TryAcquire().value();
  auto blocking = std::async(std::launch::async,
                             [&] { return lock_.Acquire(absl::InfiniteDuration()).status(); });
  auto waiting = Begun(lock_.async().Acquire(absl::InfiniteDuration()));
  ASSERT_TRUE(Eventually([&] { return lock_.status().value().waiters == 2; }));
  inner_.Discard();
  OpenNext();
  EXPECT_EQ(waiting.get().status(), absl::OkStatus());
  EXPECT_EQ(blocking.get(), absl::OkStatus());
  EXPECT_TRUE(absl::IsNotFound(sessions_.Get("a").status()));
  EXPECT_TRUE(limiter_.Take("k").value().allowed);
}

TEST_F(SharedState, LocksObeyTheTermsOfTheGroup) {
  Writer& writer = inner_.parts()->commands->writer();
  const MonoTime now = SystemClock().Mono();
  writer.SetLockTerms({now + absl::Hours(1), absl::Seconds(20), 1'000'000});
  EXPECT_THAT(lock_.TryAcquire().status().ToString(), HasSubstr("UNAVAILABLE: this group is new"));
  writer.SetLockTerms({now, absl::Seconds(20), 1'000'000});
  EXPECT_THAT(Lock(*node_, "l", {.ttl = absl::Seconds(21)}).TryAcquire().status().ToString(),
              HasSubstr("registry_lease of 20s"));
  LockGuard guard = lock_.TryAcquire().value();
  EXPECT_GT(guard.token(), 1'000'000u);
  EXPECT_EQ(lock_.status().value().token, guard.token());
  EXPECT_EQ(node_->status().locks.at(0).token, guard.token());
  EXPECT_EQ(guard.Release(), absl::OkStatus());
}

TEST_F(SharedState, CloseStopsTheJobOfALeader) {
  absl::Notification leads;
  auto ended = std::async(std::launch::async, [&] {
    return LeaderElection(*node_, "job").WhileLeader([&](const std::stop_token& stop, uint64_t) {
      absl::Notification stopped;
      const std::stop_callback on_stop(stop, [&] { stopped.Notify(); });
      leads.Notify();
      stopped.WaitForNotification();
    });
  });
  leads.WaitForNotification();
  EXPECT_EQ(node_->Close(), absl::OkStatus());
  EXPECT_TRUE(absl::IsCancelled(ended.get()));
}

TEST_F(SharedState, ASubscriptionGoesOnInTheNextGroupAfterAGap) {
  std::atomic<int> messages = 0, gaps = 0;
  const auto subscription = Begun(node_->async().Subscribe(
                                      "news", [&](auto) { ++messages; }, [&] { ++gaps; }))
                                .get();
  ASSERT_TRUE(node_->Publish("news", "1").ok());
  ASSERT_TRUE(Eventually([&] { return messages == 1; }));
  EXPECT_EQ(gaps, 0);
  inner_.Discard();
  OpenNext();
  ASSERT_TRUE(Begun(node_->async().Publish("news", "2")).get().ok());
  ASSERT_TRUE(Eventually([&] { return messages == 2; }));
  EXPECT_EQ(gaps, 1);
}

TEST_F(SharedState, ABlockedSubscriberGetsAGapAndDelaysNoReplacement) {
  absl::Notification may_return;
  std::atomic<size_t> seen = 0;
  std::atomic<bool> has_gap = false;
  const auto subscription = node_->Subscribe(
      "news", [&](auto) { may_return.WaitForNotification(); }, [&] { has_gap = true; });
  const auto probe = inner_.parts()->messages->Subscribe("news", [&](auto) { ++seen; });
  const std::string message(100'000, 'x');
  for (size_t sent = 1; sent < MessageRelay::kQueuedBytesMax / message.size() + 4; ++sent) {
    ASSERT_TRUE(node_->Publish("news", message).ok());
    if (sent % 8 != 0) continue;
    ASSERT_TRUE(Eventually([&] { return seen == sent; }));
  }
  ASSERT_TRUE(node_->Publish("news", message).ok());
  ASSERT_TRUE(
      Eventually([&] { return seen > MessageRelay::kQueuedBytesMax / message.size() + 3; }));
  inner_.Discard();
  may_return.Notify();
  EXPECT_TRUE(Eventually([&] { return has_gap.load(); }));
}

TEST(AsyncSubscribe, ReturnsBesideAHungMasterAndWorksOnEveryStore) {
  testing::Group group;
  Store* const stores[] = {&group[group.master()], &group[group.replicas()[0]], &group.Connect()};
  std::atomic<int> messages = 0, gaps = 0;
  const auto subscribe = [&](Store& store) {
    return Begun(store.async().Subscribe(
        "news", [&](auto) { ++messages; }, [&] { ++gaps; }));
  };
  ASSERT_TRUE(stores[0]->Publish("news", "too early").ok());
  std::vector<Subscription> subscriptions;
  for (Store* store : stores) subscriptions.push_back(subscribe(*store).get().value());
  ASSERT_TRUE(stores[0]->Publish("news", "text").ok());
  ASSERT_TRUE(Eventually([&] { return messages >= 3; }));
  EXPECT_EQ(messages, 3);
  EXPECT_EQ(gaps, 0);

  group.Pause(group.master());
  auto pending = subscribe(*stores[1]);
  EXPECT_EQ(pending.wait_for(std::chrono::seconds(0)), std::future_status::timeout);
  EXPECT_EQ(pending.get().status(), absl::OkStatus());
  group.Resume(group.master());
}

}  // namespace vigil::shared_state_test
