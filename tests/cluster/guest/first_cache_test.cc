// Tests of Options::ForCache and Node::GetOrLoad.
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <future>
#include <latch>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/support/group.h"
#include "vigil/vigil.h"

namespace vigil::guest_first {

using absl::StatusCode;
using Loaded = absl::StatusOr<std::string>;

Loader Returning(const Loaded& result) {
  return [result] { return result; };
}

Loaded NotToBeCalled() {
  ADD_FAILURE() << "a loader was called";
  return "";
}

// A call of GetOrLoad on another thread, whose loader waits for End().
class HeldLoad {
 public:
  HeldLoad(Node& node, const std::string& key,
           const LoadOptions& options = {.timeout = absl::Minutes(1)}) {
    result_ = std::async(std::launch::async, [this, &node, key, options] {
      return node.GetOrLoad(
          key,
          [this] {
            begun_.set_value();
            return go_on_.get_future().get()();
          },
          options);
    });
    begun_.get_future().wait();
  }
  Loaded End(const Loader& rest) {
    go_on_.set_value(rest);
    return result_.get();
  }

 private:
  std::promise<void> begun_;
  std::promise<Loader> go_on_;
  std::future<Loaded> result_;
};

class GetOrLoad : public testing::Test {
 protected:
  // Ends the load of "k" with `rest`, and returns what another thread got that
  // was waiting for it. Nothing shows when a thread has begun to wait; one that
  // came too late runs its own loader, and the round does not count.
  Loaded SeenByAWaiter(const Loader& rest) {
    for (;;) {
      HeldLoad load(*node_, "k");
      const uint64_t misses = node_->status().misses;
      auto waiter = std::async(std::launch::async, [&] {
        return node_->GetOrLoad("k", Returning(absl::DataLossError("late")),
                                {.timeout = absl::InfiniteDuration()});
      });
      EXPECT_TRUE(
          test::Eventually([&] { return node_->status().misses > misses; }));
      try {
        load.End(rest).IgnoreError();
      } catch (const std::runtime_error&) {
        ++caught_;
      }
      Loaded seen = waiter.get();
      if (!absl::IsDataLoss(seen.status())) return seen;
      if (++late_ == 100) return absl::UnknownError("no thread ever waited");
    }
  }

  std::unique_ptr<Node> node_ = Node::Open(Options::ForCache(4 << 20)).value();
  int caught_ = 0;
  int late_ = 0;
};

TEST_F(GetOrLoad, StoresWithItsOptionsAndCountsOneMiss) {
  const LoadOptions options{.ttl = absl::Hours(1), .database = 3};
  EXPECT_EQ(node_->GetOrLoad("k", Returning("v"), options), Loaded("v"));
  EXPECT_EQ(node_->GetOrLoad("k", NotToBeCalled, options), Loaded("v"));
  EXPECT_EQ(node_->status().misses, 1u);
  EXPECT_EQ(node_->status().hits, 1u);
  EXPECT_LE(node_->TimeToLive("k", {3}).value(), absl::Hours(1));
  EXPECT_FALSE(node_->Exists("k").value());
}

TEST_F(GetOrLoad, ManyThreadsRunOneLoaderForEachKey) {
  constexpr int kKeys = 2000;
  std::atomic<int> loads{0};
  const auto read_all = [&] {
    for (int i = 0; i < kKeys; ++i) {
      const std::string key = absl::StrCat(i);
      const auto load = [&] {
        ++loads;
        return key;
      };
      EXPECT_EQ(node_->GetOrLoad(key, load, {.timeout = absl::Minutes(1)}),
                Loaded(key));
    }
  };
  std::vector<std::jthread> threads;
  for (int i = 0; i < 16; ++i) threads.emplace_back(read_all);
  threads.clear();
  EXPECT_EQ(loads, kKeys);
}

TEST_F(GetOrLoad, AnErrorIsSharedAndNotStored) {
  const Loaded error = absl::UnavailableError("the database is down");
  EXPECT_EQ(SeenByAWaiter(Returning(error)), error);
  EXPECT_EQ(node_->GetOrLoad("k", Returning(error)), error);
  EXPECT_EQ(node_->GetOrLoad("k", Returning("v")), Loaded("v"));
}

TEST_F(GetOrLoad, AnExceptionReachesItsCallerAndReleasesTheOthers) {
  const Loaded seen =
      SeenByAWaiter([]() -> Loaded { throw std::runtime_error("oops"); });
  EXPECT_EQ(seen.status().code(), StatusCode::kAborted);
  EXPECT_GT(caught_, 0);
  EXPECT_EQ(node_->GetOrLoad("k", Returning("v")), Loaded("v"));
}

TEST_F(GetOrLoad, AWaiterTimesOutAndOtherKeysDoNotWait) {
  HeldLoad load(*node_, "k");
  const Loaded late =
      node_->GetOrLoad("k", NotToBeCalled, {.timeout = absl::Milliseconds(1)});
  EXPECT_EQ(late.status().code(), StatusCode::kDeadlineExceeded);
  EXPECT_EQ(node_->GetOrLoad("j", Returning("j")), Loaded("j"));
  EXPECT_EQ(node_->GetOrLoad("k", Returning("1"), {.database = 1}),
            Loaded("1"));
  EXPECT_TRUE(node_->Delete("j").ok());
  EXPECT_TRUE(node_->Delete("k", {.database = 1}).ok());
  EXPECT_EQ(load.End(Returning("v")), Loaded("v"));
  EXPECT_TRUE(node_->Exists("k").value());
}

TEST_F(GetOrLoad, ALoaderMayLoadOtherKeysButNotItsOwn) {
  const auto loading = [&](const std::string& key) {
    return [&, key] { return node_->GetOrLoad(key, Returning("v")); };
  };
  EXPECT_EQ(node_->GetOrLoad("k", loading("k")).status().code(),
            StatusCode::kFailedPrecondition);
  EXPECT_EQ(node_->GetOrLoad("k", loading("j")), Loaded("v"));
}

TEST_F(GetOrLoad, AValueThatIsWrittenMeanwhileWins) {
  HeldLoad load(*node_, "k");
  ASSERT_TRUE(node_->Set("k", "new").ok());
  EXPECT_EQ(load.End(Returning("old")), Loaded("new"));
  EXPECT_EQ(node_->Get("k").value().data, "new");
}

TEST_F(GetOrLoad, AValueThatIsDeletedMeanwhileIsNotKept) {
  const std::function<bool()> deletes[] = {
      [&] { return node_->Delete("k").ok(); },
      [&] {
        return node_->DeleteMany({"j", "k"}).ok();
      },
      [&] { return node_->Write(Batch().Delete("k")).ok(); },
      [&] { return node_->Expire("k", absl::ZeroDuration()).ok(); },
      [&] { return node_->FlushAll().ok(); },
      [&] { return node_->async().Delete("k").Then(nullptr).accepted(); }};
  for (const auto& delete_it : deletes) {
    HeldLoad load(*node_, "k");
    EXPECT_TRUE(delete_it());
    EXPECT_EQ(load.End(Returning("old")), Loaded("old"));
    ASSERT_FALSE(node_->Exists("k").value()) << &delete_it - deletes;
  }
}

TEST_F(GetOrLoad, ACallAfterADeleteDoesNotWaitForTheOldValue) {
  HeldLoad load(*node_, "k");
  EXPECT_TRUE(node_->Delete("k").ok());
  EXPECT_EQ(node_->GetOrLoad("k", Returning("new")), Loaded("new"));
  EXPECT_EQ(load.End(Returning("old")), Loaded("new"));
  EXPECT_EQ(node_->Get("k").value().data, "new");
}

TEST_F(GetOrLoad, AValueThatHasExpiredSinceStillWins) {
  HeldLoad load(*node_, "k");
  ASSERT_TRUE(
      node_->Set("k", "new", {.expires_at = absl::UnixEpoch() + absl::Hours(1)})
          .ok());
  EXPECT_EQ(load.End(Returning("old")), Loaded("old"));
  EXPECT_TRUE(absl::IsNotFound(node_->Get("k").status()));
}

TEST_F(GetOrLoad, ReadsOfTheMissingKeyDoNotKeepItFromBeingStored) {
  HeldLoad load(*node_, "k");
  const auto look = [](Transaction& t) {
    EXPECT_FALSE(t.Exists("k"));
    return absl::OkStatus();
  };
  ASSERT_TRUE(node_->Transact({"k"}, look, {.read_only = true}).ok());
  EXPECT_EQ(load.End(Returning("v")), Loaded("v"));
  EXPECT_TRUE(node_->Get("k").ok());
}

TEST_F(GetOrLoad, AfterATimeOutOfAWaiterTheNextCallLoadsAgain) {
  HeldLoad hung(*node_, "k");
  EXPECT_TRUE(absl::IsDeadlineExceeded(
      node_->GetOrLoad("k", NotToBeCalled, {.timeout = absl::Milliseconds(1)})
          .status()));
  EXPECT_EQ(node_->GetOrLoad("k", Returning("new")), Loaded("new"));
  EXPECT_EQ(hung.End(Returning("late")), Loaded("new"));
  EXPECT_EQ(node_->Get("k").value().data, "new");
}

TEST_F(GetOrLoad, AfterATimeOutOfItsOwnCallNobodyWaitsForALoader) {
  HeldLoad hung(*node_, "k", {.timeout = absl::Nanoseconds(1)});
  const LoadOptions briefly{.ttl = absl::Milliseconds(1)};
  EXPECT_EQ(node_->GetOrLoad("k", Returning("new"), briefly), Loaded("new"));
  ASSERT_TRUE(test::Eventually([&] { return !node_->Get("k").ok(); }));
  EXPECT_EQ(hung.End(Returning("late")), Loaded("late"));
  EXPECT_FALSE(node_->Get("k").ok()) << "a newer value has been there";
}

TEST_F(GetOrLoad, AValueThatDoesNotFitIsStillReturned) {
  const std::string large(5 << 20, 'v');
  EXPECT_TRUE(node_->GetOrLoad("k", Returning(large)) == Loaded(large));
  EXPECT_FALSE(node_->Exists("k").value());
}

TEST_F(GetOrLoad, WhatCanNeverBeStoredIsNotLoaded) {
  for (const Loaded& refused :
       {node_->GetOrLoad(std::string(65537, 'k'), NotToBeCalled),
        node_->GetOrLoad("k", nullptr),
        node_->GetOrLoad("k", NotToBeCalled, {.ttl = absl::ZeroDuration()}),
        node_->GetOrLoad("k", NotToBeCalled, {.database = 16})}) {
    EXPECT_EQ(refused.status().code(), StatusCode::kInvalidArgument);
  }
}

TEST_F(GetOrLoad, TheEndOfTheNodeCancelsAWaitingCallbackAndSparesTheLoader) {
  Node& node = *node_;
  HeldLoad load(node, "k");
  std::promise<void> called;
  Loaded seen;
  const Subscription role = node.OnRole([&](const RoleView&) {
    called.set_value();
    seen = node.GetOrLoad("k", NotToBeCalled,
                          {.timeout = absl::InfiniteDuration()});
  });
  called.get_future().wait();
  ASSERT_TRUE(test::Eventually([&] { return node.status().misses == 2; }));
  node_.reset();
  EXPECT_EQ(seen.status().code(), StatusCode::kCancelled);
  EXPECT_EQ(load.End(Returning("v")), Loaded("v"));
}

// A replica's later write reaches the master behind the value that it has loaded.
bool AwaitFill(Node& node) { return node.Delete("behind the fill").ok(); }

TEST(GetOrLoadOnAReplica, WaitsForOneRoundTripAndDoesNotLoadAgain) {
  test::Group group(3, test::InMemory([](Options& o) {
                      o.sentinel.down_after = absl::Seconds(5);
                    }));
  Node& replica = test::Replica(group);
  ASSERT_TRUE(replica.Set("j", "v", {.ack = Ack::kQuorum}).ok());
  // Holds the key on the master, so that its value cannot be stored.
  std::latch locked(1), returned(1);
  std::jthread holder;
  const auto load = [&] {
    holder = std::jthread([&] {
      test::Master(group)
          .Transact({"k"},
                    [&](Transaction&) {
                      locked.count_down();
                      returned.wait();
                      return absl::OkStatus();
                    })
          .IgnoreError();
    });
    locked.wait();
    return "v";
  };
  EXPECT_EQ(replica.GetOrLoad("k", load, {.timeout = absl::InfiniteDuration()}),
            Loaded("v"));
  returned.count_down();
  EXPECT_EQ(replica.GetOrLoad("k", Returning("again")), Loaded("v"));
}

TEST(GetOrLoadOnAReplica, ThreadsThatMissTogetherRunOneLoader) {
  test::Group group(3, test::InMemory([](Options& o) {
                      o.sentinel.down_after = absl::Seconds(5);
                    }));
  Node& replica = test::Replica(group);
  ASSERT_TRUE(replica.Set("j", "v", {.ack = Ack::kQuorum}).ok());
  constexpr int kKeys = 200;
  std::atomic<int> loads{0};
  {
    std::vector<std::jthread> threads;
    for (int t = 0; t < 4; ++t) {
      threads.emplace_back([&] {
        for (int i = 0; i < kKeys; ++i) {
          const auto load = [&] { return absl::StrCat(++loads); };
          EXPECT_TRUE(replica
                          .GetOrLoad(absl::StrCat(i), load,
                                     {.timeout = absl::Seconds(30)})
                          .ok());
        }
      });
    }
  }
  EXPECT_EQ(loads, kKeys);
}

TEST(GetOrLoadOnAReplica, StoresThroughTheMasterAndDoesNotWaitForOne) {
  test::Group group(2);
  Node& replica = test::Replica(group);
  // Now it has caught up.
  ASSERT_TRUE(replica.Set("j", "v", {.ack = Ack::kQuorum}).ok());
  EXPECT_EQ(replica.GetOrLoad("k", Returning("v")), Loaded("v"));
  ASSERT_TRUE(AwaitFill(replica));
  EXPECT_TRUE(test::Master(group).Exists("k").value());

  group.Stop(group.master());
  ASSERT_TRUE(test::Eventually([&] { return !replica.status().linked; }));
  EXPECT_EQ(replica.GetOrLoad("l", Returning("v"),
                              {.timeout = absl::InfiniteDuration()}),
            Loaded("v"));
}

class GetOrLoadInAGroup : public testing::Test {
 protected:
  void SetUp() override {
    // Until a node has caught up, it stores nothing.
    for (int i = 0; i < 3; ++i) AwaitStoring(group_[i]);
  }
  static void AwaitStoring(Node& node) {
    ASSERT_TRUE(test::Eventually([&] {
      return node.Delete("probe").ok() &&
             node.GetOrLoad("probe", Returning("")).ok() && AwaitFill(node) &&
             node.Get("probe").ok();
    }));
  }
  static bool IsStored(Node& node) {
    EXPECT_TRUE(AwaitFill(node));
    const absl::Status found =
        node.Get("k", Freshness::Linearizable(), {}, absl::Seconds(30))
            .status();
    EXPECT_TRUE(found.ok() || absl::IsNotFound(found)) << found;
    return found.ok();
  }

  // A slow machine must not cause a failover.
  test::Group group_{3, test::InMemory([](Options& o) {
                       o.sentinel.down_after = absl::Seconds(5);
                     })};
};

TEST_F(GetOrLoadInAGroup, AnInvalidationFromAnywhereWins) {
  Node* const master = &test::Master(group_);
  Node* const other = &test::Replica(group_, 1);
  std::vector<std::function<bool()>> invalidations;
  for (WriteCommands* at :
       std::vector<WriteCommands*>{master, other, &group_.Connect()}) {
    invalidations.insert(
        invalidations.end(),
        {[at] { return at->Delete("k").ok(); },
         [at] { return at->Write(Batch().Set("j", "").Delete("k")).ok(); },
         [at] { return at->Set("k", "new").ok() && at->Delete("k").ok(); },
         [at] { return at->FlushDatabase().ok(); }});
  }
  for (Node* at : {master, other}) {
    invalidations.push_back([at] {
      return at->Update({"k"}, [](auto& t) { return t.Delete("k").status(); })
          .ok();
    });
  }
  for (Node* loading : {master, &test::Replica(group_)}) {
    for (size_t i = 0; i < invalidations.size(); ++i) {
      HeldLoad load(*loading, "k");
      EXPECT_TRUE(invalidations[i]());
      EXPECT_EQ(load.End(Returning("old")), Loaded("old"));
      ASSERT_FALSE(IsStored(*loading)) << i;
    }
  }
}

TEST_F(GetOrLoadInAGroup, ACallAfterADeleteElsewhereDoesNotWaitForTheOldValue) {
  Node& here = test::Replica(group_);
  HeldLoad old(here, "k");
  EXPECT_TRUE(test::Replica(group_, 1).Delete("k").ok());
  HeldLoad fresh(here, "k");
  EXPECT_EQ(old.End(Returning("old")), Loaded("old"));
  EXPECT_EQ(fresh.End(Returning("new")), Loaded("new"));
  ASSERT_TRUE(AwaitFill(here));
  EXPECT_EQ(test::Master(group_).Get("k").value().data, "new");
}

TEST_F(GetOrLoadInAGroup, ADeleteWinsThoughItsMasterHasGoneAgain) {
  Node& first = test::Master(group_);
  Node& second = test::Replica(group_);
  const auto hand_over = [](Node& from, Node& to) {
    EXPECT_TRUE(test::Eventually([&] {
      from.admin().Failover(to.status().server.node_id).IgnoreError();
      return to.role().role == NodeRole::kMaster;
    }));
  };
  HeldLoad load(first, "k");
  hand_over(first, second);
  EXPECT_TRUE(second.Delete("k").ok());
  hand_over(second, first);
  EXPECT_EQ(load.End(Returning("old")), Loaded("old"));
  EXPECT_FALSE(IsStored(first));
}

TEST(ForCache, EvictsAtItsLimit) {
  const auto node = Node::Open(Options::ForCache(1 << 20)).value();
  ASSERT_TRUE(test::SetKeys(*node, "k", 3000, std::string(1000, 'v')).ok());
  EXPECT_GT(node->status().evicted_keys, 1500u);
}

}  // namespace vigil::guest_first
