// A CacheNode without peers. Where a test replaces the inner node, it acts as the supervisor's thread.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include "tests/support/nodes.h"
#include "vigil/internal/cache_node/cache_node_parts.h"

namespace vigil::private_cache_node {

using test::Eventually;

template <typename Deferred>
absl::Status StatusOf(Deferred call) {
  const auto status = std::make_shared<std::promise<absl::Status>>();
  const AsyncOperation begun =
      std::move(call).Then([status](const auto& result) { status->set_value(result.status()); });
  return begun.accepted() ? status->get_future().get() : begun.status();
}

class PrivateCacheNode : public ::testing::Test {
 protected:
  int Get(int loaded) {
    return cache_.Get("k", [&] { return loaded; }).value();
  }
  void OpenNext() {
    ASSERT_EQ(inner_.Open({}), absl::OkStatus());
    inner_.Attach();
  }

  const std::unique_ptr<CacheNode> node_ =
      CacheNode::Open({.close_timeout = absl::Milliseconds(100), .logger = [](auto...) {}}).value();
  InnerNode& inner_ = CacheNodeParts::Of(*node_).supervisor.inner();
  CacheNodeBackend& backend_ = CacheNodeParts::Of(*node_).backend;
  const Cache<int> cache_{*node_, "c"};
};

TEST_F(PrivateCacheNode, WorksFromOpenUntilClose) {
  EXPECT_EQ(node_->WaitUntilReady(absl::ZeroDuration()), absl::OkStatus());
  EXPECT_EQ(Get(1), 1);
  EXPECT_EQ(Get(2), 1);
  EXPECT_TRUE(cache_.Set("k", 3, {.tags = {"t"}}).ok());
  EXPECT_EQ(Get(4), 3);
  EXPECT_TRUE(StatusOf(cache_.async().InvalidateTag("t")).ok());
  EXPECT_TRUE(absl::IsNotFound(StatusOf(cache_.async().GetIfPresent("k"))));
  EXPECT_EQ(node_->status().caches.at(0).hits, 2u);
  EXPECT_EQ(node_->Close(), absl::OkStatus());
  EXPECT_TRUE(absl::IsCancelled(cache_.Clear().status()));
  EXPECT_TRUE(absl::IsCancelled(cache_.GetIfPresent("k").status()));
  EXPECT_TRUE(absl::IsCancelled(node_->WaitUntilReady()));
}

TEST_F(PrivateCacheNode, WithoutAnInnerNodeItCachesLocallyAndKeepsInvalidations) {
  EXPECT_EQ(Get(1), 1);
  inner_.Discard();
  EXPECT_EQ(Get(2), 2);
  EXPECT_EQ(Get(3), 2);
  EXPECT_TRUE(absl::IsUnavailable(cache_.Invalidate("k").status()));
  EXPECT_EQ(Get(4), 4);
  EXPECT_EQ(node_->status().caches.at(0).undelivered_invalidations, 1u);
  OpenNext();
  EXPECT_TRUE(Eventually([&] { return cache_.status().undelivered_invalidations == 0; }));
  EXPECT_TRUE(Eventually([&] { return cache_.status().pending_fills == 0; }));
  EXPECT_EQ(Get(5), 5);
}

TEST_F(PrivateCacheNode, AfterItsLeaseItServesNoStoredEntryAndSaysNoOk) {
  const Cache<int> trusting(*node_, "t", {.max_staleness = absl::InfiniteDuration()});
  const auto get = [&](int loaded) { return trusting.Get("k", [&] { return loaded; }).value(); };
  backend_.SetLeaseEnd(SystemClock().Mono() + absl::Hours(1));
  ASSERT_EQ(trusting.Set("k", 1).status(), absl::OkStatus());
  EXPECT_EQ(get(2), 1);
  backend_.SetLeaseEnd(SystemClock().Mono());
  EXPECT_EQ(get(3), 3);
  EXPECT_TRUE(absl::IsUnavailable(trusting.Invalidate("k").status()));
}

TEST_F(PrivateCacheNode, AHeldWriteEndsAtItsTimeoutAtCancelOrWhenNoGroupIsExpected) {
  inner_.Discard();
  backend_.HoldWrites(true);
  const Cache<int> hasty(*node_, "c", {.timeout = absl::Milliseconds(1)});
  EXPECT_TRUE(absl::IsUnavailable(hasty.Invalidate("k").status()));
  EXPECT_TRUE(absl::IsUnavailable(StatusOf(hasty.async().Invalidate("k"))));

  const Cache<int> patient(*node_, "c", {.timeout = absl::InfiniteDuration()});
  std::promise<absl::Status> cancelled, refused;
  const auto begin = [&](std::promise<absl::Status>& ended) {
    return patient.async().Invalidate("k").Then(
        [&ended](const auto& result) { ended.set_value(result.status()); });
  };
  begin(cancelled).Cancel();
  EXPECT_TRUE(absl::IsCancelled(cancelled.get_future().get()));
  ASSERT_TRUE(begin(refused).accepted());
  backend_.HoldWrites(false);
  EXPECT_TRUE(absl::IsUnavailable(refused.get_future().get()));
}

TEST_F(PrivateCacheNode, AnAnswerFromAnEarlierInnerNodeIsNotAwaitedInTheLogOfTheNext) {
  CacheService& service = *backend_.caches();
  const auto named = service.Register("c").value();
  const Invalidation late = service.BeginInvalidation(*named, named->clear_key);
  inner_.Discard();
  OpenNext();
  Outcome outcome;
  outcome.receipt.epoch = 1000, outcome.receipt.leader = 1, outcome.receipt.index = 1000;
  service.EndInvalidation(late, outcome);
  EXPECT_TRUE(Eventually([&] { return named->local_invalidations.size() == 0; }));
}

// A replica that a full group refuses is connected again and again, but is never attached.
TEST_F(PrivateCacheNode, AnAcknowledgedClearIsSentAgainOnlyToAnotherLineage) {
  const auto connect = [&](uint64_t lineage) {
    inner_.Discard();
    ASSERT_EQ(inner_.Open({}), absl::OkStatus());
    backend_.Connect(*inner_.parts()->cache_backend, *backend_.caches(), Lineage{lineage});
  };
  const auto has_cleared = [&] {
    return inner_.parts()->engine->caches().Mark(engine::MarkId::Of(KeyName(cache_.all()).name)) >
           0;
  };
  connect(1);
  ASSERT_TRUE(cache_.Clear().ok());
  connect(1);
  EXPECT_EQ(cache_.status().undelivered_invalidations, 0u);
  EXPECT_FALSE(has_cleared());
  connect(2);
  EXPECT_TRUE(Eventually(has_cleared));
}

TEST_F(PrivateCacheNode, WithoutAGroupAGuardFailsAtOnceAndAnOpenOneOutlivesTheNode) {
  std::optional<ChangeGuard> outlives;
  {
    const auto node = CacheNode::Open().value();
    outlives = Cache<int>(*node, "c").GuardChange("k").value();
  }
  outlives.reset();
  inner_.Discard();
  EXPECT_TRUE(absl::IsUnavailable(cache_.GuardChange("k").status()));
  EXPECT_TRUE(absl::IsUnavailable(StatusOf(cache_.async().GuardChange("k"))));
  EXPECT_EQ(cache_.status().undelivered_invalidations, 0u);
}

TEST_F(PrivateCacheNode, CloseReportsAnInvalidationThatNoGroupHasTaken) {
  inner_.Discard();
  EXPECT_FALSE(cache_.Clear().ok());
  EXPECT_TRUE(absl::IsUnavailable(node_->Close()));
}

TEST_F(PrivateCacheNode, ALoadOutlivesItsInnerNodeButIsNotStoredInTheNext) {
  const auto load = [&] {
    inner_.Discard();
    OpenNext();
    return 1;
  };
  EXPECT_EQ(cache_.Get("k", load).value(), 1);
  EXPECT_EQ(Get(2), 2);
}

TEST_F(PrivateCacheNode, CallersSeeNoErrorAndNoOldValueDuringReplacements) {
  std::atomic<int> rounds = 0;
  std::vector<std::jthread> callers;
  for (const std::string key : {"blocking", "async"}) {
    callers.emplace_back([&, key](const std::stop_token& stop) {
      for (int value = 0; !stop.stop_requested(); ++value, ++rounds) {
        for (int i = 0; i < 20; ++i)
          ASSERT_EQ(cache_.Get(key, [&] { return value; }).value_or(-1), value);
        const absl::Status told = key == "async" ? StatusOf(cache_.async().Invalidate(key))
                                                 : cache_.Invalidate(key).status();
        ASSERT_TRUE(told.ok() || absl::IsUnavailable(told)) << told;
        ASSERT_EQ(node_->status().caches.size(), 1u);
      }
    });
  }
  for (int i = 0; i < 30; ++i) {
    inner_.Discard();
    OpenNext();
    ASSERT_TRUE(Eventually([&, before = rounds.load()] { return rounds > before + 2; }));
  }
}

}  // namespace vigil::private_cache_node
