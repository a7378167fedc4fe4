// Tests of transactions, messages and the reasons of errors, as an application sees them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/support/group.h"
#include "tests/support/temp_dir.h"
#include "vigil/internal/hooks.h"

namespace vigil::test {
namespace {

const TransactOptions kPatientUpdate{.timeout = absl::Seconds(60)};

absl::Status DoNothing(Transaction&) { return absl::OkStatus(); }

// An increment that is right only if reading and writing are one step.
absl::Status AddOne(Transaction& t) {
  const auto n = t.Get("n");
  const int next = (n ? std::stoi(std::string(n->data)) : 0) + 1;
  if (auto set = t.Set("n", absl::StrCat(next)); !set.ok()) return set.status();
  return t.Publish("n", absl::StrCat(next)).status();
}

TEST(NodeTransaction, MovesAKeyBetweenDatabasesInOneRecord) {
  const auto node = *Node::Open({});
  const auto set = node->Set("", "v", {.ttl = absl::Hours(1)});
  const auto moved = Hooks(*node).Transact({"", {"", {.database = 3}}}, [](Transaction& t) {
    const ValueView value = t.Get("").value();
    EXPECT_TRUE(t.Delete("")->applied);
    EXPECT_FALSE(t.Increment("", 1, {.database = 16}).ok());
    return t.Set("", value.data, {.expires_at = value.expires_at, .database = 3}).status();
  });
  ASSERT_TRUE(moved.ok()) << moved.status();
  EXPECT_TRUE(moved->changed);
  EXPECT_FALSE(moved->pending);
  EXPECT_EQ(moved->receipt.index, set->receipt.index + 1);
  EXPECT_FALSE(node->Exists("").value());
  EXPECT_EQ(node->Get("", {3})->version, moved->receipt.index);
  EXPECT_GT(*node->TimeToLive("", {3}), absl::Minutes(50));
  EXPECT_FALSE(Hooks(*node).Transact({"k"}, DoNothing)->changed);
  EXPECT_TRUE(absl::IsInvalidArgument(
      Hooks(*node).Transact({{"k", {.database = 16}}}, DoNothing).status()));
}

TEST(NodeTransaction, TheErrorOfABodyIsReturnedAsItIs) {
  const auto node = *Node::Open({});
  const absl::Status mine = absl::FailedPreconditionError("mine");
  const auto body = [&](Transaction& t) {
    EXPECT_TRUE(AddOne(t).ok());
    return mine;
  };
  EXPECT_EQ(Hooks(*node).Transact({"n"}, body).status(), mine);
  EXPECT_EQ(node->Update({"n"}, body, {.ack = Ack::kQuorum}).status(), mine);
  EXPECT_FALSE(node->Exists("n").value());
}

TEST(NodeTransaction, ABodyThatCallsItsNodeFailsWhateverItReturns) {
  const auto node = *Node::Open({});
  const auto drop = [](const auto&) {};
  const std::function<void()> calls[] = {
      [&] { drop(node->Exists("n")); },
      [&] { drop(node->GetMany({"n"})); },
      [&] { drop(node->KeyCount()); },
      [&] { static_cast<void>(node->ForEach([](auto, const auto&) {})); },
      [&] { drop(Hooks(*node).CountReplicas({})); },
      [&] { node->SetHealth(absl::OkStatus()); },
      [&] { drop(node->OnRole(drop)); },
      [&] { EXPECT_FALSE(node->status().health.ok()); },
      [&] { EXPECT_TRUE(absl::IsFailedPrecondition(node->Get("n").status())); },
      [&] { EXPECT_FALSE(node->Set("n", "1").ok()); },
      [&] { EXPECT_FALSE(node->Update({"n"}, DoNothing).ok()); },
      [&] { EXPECT_FALSE(node->admin().SetOptions({}).ok()); },
      [&] { EXPECT_FALSE(node->async().Set("n", "1").Then(nullptr).accepted()); },
      [&] {
        EXPECT_FALSE(node->async()
                         .Read(
                             Freshness::Local(), [] {}, absl::Seconds(1))
                         .Then(drop)
                         .accepted());
      }};
  for (const auto& call : calls) {
    SCOPED_TRACE(&call - calls);
    const auto body = [&](Transaction& t) {
      call();
      return AddOne(t);
    };
    for (const absl::Status& failed :
         {node->Update({"n"}, body).status(), Hooks(*node).Transact({"n"}, body).status(),
          Hooks(*node).Transact({"n"}, body, {.read_only = true}).status()}) {
      EXPECT_TRUE(absl::IsFailedPrecondition(failed)) << failed;
      EXPECT_THAT(failed.ToString(), testing::HasSubstr("from the body"));
    }
    EXPECT_TRUE(absl::IsNotFound(node->Get("n").status()));
  }
  const auto allowed = [&](Transaction& t) {
    EXPECT_EQ(node->role().role, NodeRole::kMaster);
    EXPECT_EQ(node->admin().GetOptions().databases, 16);
    return AddOne(t);
  };
  EXPECT_TRUE(node->Update({"n"}, allowed).ok());
}

TEST(NodeTransaction, AnUnsupportedOptionFailsTheTransaction) {
  const auto node = *Node::Open({});
  const auto update = [&](const SetOptions& set, const TransactOptions& options = {}) {
    const auto body = [&](Transaction& t) {
      t.Set("k", "v", set).IgnoreError();
      return AddOne(t);
    };
    return node->Update({"k", "n"}, body, options).status().ToString();
  };
  using testing::HasSubstr;
  EXPECT_THAT(update({.ack = Ack::kDisk}), HasSubstr("without data_dir"));
  EXPECT_THAT(update({.ack = Ack::Replicas(1)}), HasSubstr("has 0 replicas"));
  EXPECT_THAT(update({.ack = Ack::Replicas(1)}, {.ack = Ack::kQuorum}),
              HasSubstr("has 0 replicas"));
  EXPECT_THAT(update({.timeout = absl::Seconds(1)}), HasSubstr("TransactOptions::timeout"));
  EXPECT_THAT(update({}, {.read_only = true, .ack = Ack::kQuorum}),
              HasSubstr("in a read_only transaction"));
  EXPECT_TRUE(absl::IsNotFound(node->Get("n").status()));
  EXPECT_EQ(update({.timeout = absl::Seconds(1)}, {.timeout = absl::Seconds(1)}), "OK");
  EXPECT_EQ(update({.timeout = Options().default_timeout}), "OK");
}

TEST(NodeTransaction, AQuorumWriteOfItsBodyIsNotOkWithoutReplicas) {
  Group group(3);
  const auto body = [](Transaction& t) { return t.Set("k", "v", {.ack = Ack::kQuorum}).status(); };
  for (const int each : group.replicas()) group.Stop(each);
  const TransactOptions brief{.timeout = absl::Milliseconds(20)};
  // Until the master notices, the outcome is unknown.
  absl::Status updated;
  ASSERT_TRUE(Eventually([&] {
    updated = Master(group).Update({"k"}, body, brief).status();
    return !absl::IsDeadlineExceeded(updated);
  }));
  EXPECT_EQ(ReasonOf(updated), Reason::kNoQuorum) << updated;
  const uint64_t last = Master(group).status().last_index;
  EXPECT_EQ(ReasonOf(Hooks(Master(group)).Transact({"k"}, body).status()), Reason::kNoQuorum);
  EXPECT_EQ(Master(group).status().last_index, last);
}

TEST(NodeTransaction, AWatchNoticesAKeyThatCameAndWentAndOutlivesTheNode) {
  WatchedKey watched;
  const auto node = *Node::Open({});
  const auto watch = [&](Transaction& t) {
    watched = WatchKey(t, {"k", {2}});
    return absl::OkStatus();
  };
  const auto exec = [&](Transaction& t) {
    return HasChanged(t, watched) ? absl::AbortedError("") : absl::OkStatus();
  };
  ASSERT_TRUE(Hooks(*node).Transact({{"k", {.database = 2}}}, watch, {.read_only = true}).ok());
  EXPECT_TRUE(Hooks(*node).Transact({watched.key()}, exec).ok());
  ASSERT_TRUE(
      node->Write(Batch().Set("k", "v", {.database = 2}).Delete("k", {.database = 2})).ok());
  EXPECT_TRUE(absl::IsAborted(Hooks(*node).Transact({watched.key()}, exec).status()));
}

TEST(NodeTransaction, DiskAndQuorumTogetherAreQuorumDurable) {
  Group group(1, OnDisk());
  const auto reached = [&](Ack of_write, Ack of_transaction) {
    const auto body = [&](Transaction& t) { return t.Set("k", "v", {.ack = of_write}).status(); };
    return Master(group)
        .Update({"k"}, body, {.ack = of_transaction, .timeout = absl::Seconds(60)})
        .value()
        .reached;
  };
  EXPECT_EQ(reached(Ack::kDisk, Ack::kMemory), Ack::kDisk);
  EXPECT_EQ(reached(Ack::kMemory, Ack::kQuorum), Ack::kQuorum);
  EXPECT_EQ(reached(Ack::kDisk, Ack::kQuorum), Ack::kQuorumDurable);
  EXPECT_EQ(reached(Ack::kQuorum, Ack::kQuorumDurable), Ack::kQuorumDurable);
}

TEST(NodeTransaction, WithFsyncAlwaysTheDiskIsWaitedForAfterwards) {
  const TempDir folder;
  Options options;
  options.data_dir = folder.path() + "/data";
  options.fsync = Fsync::kAlways;
  const auto node = *Node::Open(options);
  const auto added = Hooks(*node).Transact({"n"}, AddOne);
  ASSERT_TRUE(added.value().pending);
  EXPECT_EQ(node->Wait(added->receipt, Ack::kMemory, absl::Seconds(60))->reached, Ack::kDisk);
  EXPECT_TRUE(node->admin().SyncLog().ok());
  EXPECT_EQ(node->status().checkpoint_index, 0u);
  EXPECT_TRUE(node->admin().Checkpoint().ok());
  EXPECT_GE(node->status().checkpoint_index, added->receipt.index);
  EXPECT_TRUE(absl::IsFailedPrecondition((*Node::Open({}))->admin().Checkpoint()));
}

TEST(NodeTransaction, InspectTellsWhatTheEvictionPolicyKnows) {
  Options options{.max_memory = 64 << 20};
  options.eviction = Eviction::kAllkeysLru;
  const auto node = *Node::Open(options);
  ASSERT_TRUE(node->Set("k", "v").ok());
  EXPECT_FALSE(node->Inspect("k")->frequency);
  ASSERT_TRUE(Eventually([&] { return node->Inspect("k")->idle.value() > absl::ZeroDuration(); }));
  EXPECT_LT(node->Inspect("k")->idle.value(), absl::Minutes(2));
  ASSERT_TRUE(node->admin().SetOptions({.eviction = Eviction::kAllkeysLfu}).ok());
  EXPECT_FALSE(node->Inspect("k")->idle);
  EXPECT_GE(node->Inspect("k")->frequency.value(), 4);
}

class NodeTransactionGroup : public testing::Test {
 protected:
  // A slow machine must not cause a failover.
  static void SetUpTestSuite() {
    group_ = std::make_unique<Group>(
        3, InMemory([](Options& options) { options.sentinel.down_after = absl::Seconds(5); }));
  }
  static void TearDownTestSuite() { group_.reset(); }
  void SetUp() override {
    for (Node* node : {&Replica(*group_), &Replica(*group_, 1)})
      ASSERT_TRUE(node->FlushAll({.timeout = absl::Seconds(60)}).ok());
  }
  static Node& master() { return Master(*group_); }
  static Node& replica() { return Replica(*group_, 1); }

  static inline std::unique_ptr<Group> group_;
};

TEST_F(NodeTransactionGroup, UpdatesOnAllNodesLoseNothingAndPublishInOrder) {
  constexpr int kEach = 30;
  std::mutex mu;
  std::vector<int> heard;
  const auto subscription = replica().Subscribe("n", [&](std::string_view n) {
    const std::lock_guard lock(mu);
    heard.push_back(std::stoi(std::string(n)));
    EXPECT_GE(std::stoi(replica().Get("n").value().data), heard.back());
  });
  ASSERT_TRUE(replica().Publish("n2", "another channel").ok());
  {
    std::vector<std::jthread> threads;
    for (Node* node : {&master(), &Replica(*group_), &replica()}) {
      threads.emplace_back([node] {
        for (int i = 0; i < kEach; ++i) {
          const auto added = node->Update({"n"}, AddOne, kPatientUpdate);
          EXPECT_TRUE(added.ok()) << added.status();
        }
      });
    }
  }
  EXPECT_EQ(master().Get("n")->data, absl::StrCat(3 * kEach));
  ASSERT_TRUE(Eventually([&] {
    const std::lock_guard lock(mu);
    return heard.size() >= 3 * kEach;
  }));
  for (size_t i = 0; i < heard.size(); ++i) ASSERT_EQ(heard[i], static_cast<int>(i) + 1);
}

TEST_F(NodeTransactionGroup, OnAReplicaAnErrorFromStaleDataIsNotReturned) {
  int runs = 0;
  const auto body = [&](Transaction& t) {
    if (t.Exists("ready")) return t.Set("done", "yes").status();
    // The replica cannot apply this while the body holds the key.
    if (++runs == 1) std::jthread([] { EXPECT_TRUE(master().Set("ready", "").ok()); }).join();
    return absl::NotFoundError("not ready");
  };
  const auto updated = replica().Update({"ready", "done"}, body, kPatientUpdate);
  EXPECT_TRUE(updated.ok()) << updated.status();
  EXPECT_EQ(replica().Get("done").value().data, "yes");
  const auto throws = [](Transaction&) -> absl::Status { throw std::runtime_error("mine"); };
  EXPECT_THROW(replica().Update({"k"}, throws).IgnoreError(), std::runtime_error);
}

TEST_F(NodeTransactionGroup, OnAReplicaASwapDoesNotPassForTheSameVersion) {
  const WriteOptions everywhere{Ack::Replicas(2), absl::Seconds(60)};
  ASSERT_TRUE(
      replica().Write(Batch().Set("n", "10").Set("n", "20", {.database = 1}), everywhere).ok());
  int runs = 0;
  const auto body = [&](Transaction& t) {
    if (++runs == 1) std::jthread([] { EXPECT_TRUE(master().SwapDatabases(0, 1).ok()); }).join();
    return AddOne(t);
  };
  ASSERT_TRUE(replica().Update({"n"}, body, kPatientUpdate).ok());
  EXPECT_EQ(master().Get("n").value().data, "21");
}

// Each of the first runs of the body loses against a write that it causes.
TEST_F(NodeTransactionGroup, AnUpdateThatKeepsLosingMakesNoOtherWriteFail) {
  int runs = 0;
  const auto body = [&](Transaction& t) {
    if (++runs <= 10)
      std::jthread([] {
        EXPECT_EQ(Hooks(master()).Transact({"n"}, AddOne).status(), absl::OkStatus());
      }).join();
    return AddOne(t);
  };
  ASSERT_TRUE(replica().Set("n", "0").ok());
  EXPECT_TRUE(replica().Update({"n"}, body, kPatientUpdate).ok());

  runs = 0;
  std::promise<absl::Status> ended;
  const auto done = [&](const auto& result) { ended.set_value(result.status()); };
  ASSERT_TRUE(replica().async().Update({"n"}, body, kPatientUpdate).Then(done).accepted());
  EXPECT_EQ(ended.get_future().get(), absl::OkStatus());
  EXPECT_EQ(master().Get("n").value().data, "22");
}

TEST_F(NodeTransactionGroup, TheStrongestAckOfTheBodyHoldsOnEveryNode) {
  const auto body = [](Transaction& t) {
    t.Set("k", "v", {.ack = Ack::Replicas(2)}).IgnoreError();
    return t.Publish("c", "m", {.ack = Ack::Replicas(1)}).status();
  };
  for (Node* node : {&master(), &replica()}) {
    EXPECT_EQ(node->Update({"k"}, body, kPatientUpdate).value().reached, Ack::Replicas(2));
  }
  const CommitResult applied = Hooks(master()).Transact({"k"}, body).value();
  EXPECT_TRUE(applied.pending);
  EXPECT_EQ(applied.ack, Ack::Replicas(2));
}

TEST_F(NodeTransactionGroup, OnAReplicaABodyThatCallsANodeFailsToo) {
  const auto body = [](Transaction& t) {
    static_cast<void>(replica().Exists("n"));
    return AddOne(t);
  };
  EXPECT_THAT(replica().Update({"n"}, body, kPatientUpdate).status().ToString(),
              testing::HasSubstr("from the body"));
  EXPECT_TRUE(absl::IsNotFound(master().Get("n").status()));
}

TEST_F(NodeTransactionGroup, TransactIsNotForwardedAndItsAckIsAwaitedLater) {
  EXPECT_EQ(ReasonOf(Hooks(replica()).Transact({"n"}, AddOne).status()), Reason::kNotMaster);
  EXPECT_EQ(ReasonOf(Hooks(replica()).Transact({"n"}, AddOne, {.read_only = true}).status()),
            Reason::kReadOnly);
  const auto flush = [](Transaction& t) { return t.FlushAll().status(); };
  EXPECT_EQ(ReasonOf(replica().Update({}, flush, {.all_keys = true}).status()), Reason::kNotMaster);

  const auto added = Hooks(master()).Transact({"n"}, AddOne, {.ack = Ack::kQuorum});
  ASSERT_TRUE(added.value().pending);
  std::promise<absl::StatusOr<Receipt>> reached;
  ASSERT_TRUE(master()
                  .async()
                  .Wait(added->receipt, Ack::Replicas(2), absl::Seconds(60))
                  .Then([&](auto r) { reached.set_value(std::move(r)); })
                  .accepted());
  EXPECT_TRUE(reached.get_future().get().ok());
  EXPECT_EQ(Hooks(master()).CountReplicas(added->receipt), 2);
  EXPECT_EQ(Hooks(master()).CountReplicas({99, 1, 1}), 0);
  EXPECT_EQ(Hooks(replica()).CountReplicas(added->receipt), 0);
}

TEST_F(NodeTransactionGroup, AnErrorHasItsReasonAlsoIfTheWriteWasForwarded) {
  ASSERT_TRUE(master().Set("text", "abc").ok());
  for (Node* node : {&master(), &replica()}) {
    for (const Ack ack : {Ack::kMemory, Ack::kQuorum}) {
      const WriteOptions how{.ack = ack, .timeout = absl::Seconds(60)};
      EXPECT_EQ(ReasonOf(node->Increment("text", 1, how).status()), Reason::kNotAnInteger);
      EXPECT_EQ(ReasonOf(node->Write(Batch().IncrementFloat("text", 1), how).status()),
                Reason::kNotAFloat);
      EXPECT_EQ(ReasonOf(node->SetRange("text", 1 << 30, "v", how).status()), Reason::kTooLarge);
    }
  }
}

}  // namespace
}  // namespace vigil::test
