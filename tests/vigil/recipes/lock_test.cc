#include "vigil/recipes/lock.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <cstdlib>
#include <future>
#include <latch>
#include <optional>
#include <stdexcept>
#include <thread>
#include <vector>

#include "tests/vigil/promised.h"
#include "tests/vigil/recipes/waits.h"
#include "vigil/vigil.h"

namespace vigil {
namespace {

template <typename AnyLock>
concept AcquiresWithoutAWait = requires(const AnyLock& lock) {
  lock.Acquire();
};
static_assert(!AcquiresWithoutAWait<Lock> && !AcquiresWithoutAWait<AsyncLock>);

const LockOptions kLong{.ttl = absl::Hours(10), .timeout = absl::Hours(1)};
const LockOptions kBrief{.ttl = absl::Milliseconds(300)};

void AwaitWaiters(const Lock& lock, uint64_t count) {
  while (lock.status().value().waiters != count) std::this_thread::yield();
}

class Locks : public ::testing::Test {
 protected:
  absl::Status Try() { return lock_.TryAcquire().status(); }

  std::unique_ptr<Node> node_ = Node::Open({}).value();
  const Lock lock_{*node_, "x", kLong};
};

TEST_F(Locks, ExcludeOthersUntilReleasedAndFenceWrites) {
  LockGuard first = lock_.TryAcquire().value();
  const Batch fenced = first.Fenced().Set("k", "v");
  EXPECT_TRUE(first.held());
  EXPECT_TRUE(node_->Write(fenced).ok());
  EXPECT_TRUE(absl::IsAborted(Try()));
  EXPECT_TRUE(absl::IsAborted(lock_.Acquire(kSoon).status()));
  EXPECT_EQ(lock_.status().value().token, first.token());
  EXPECT_EQ(first.Release(), absl::OkStatus());
  EXPECT_FALSE(first.held());
  EXPECT_TRUE(first.lost().stop_requested());
  EXPECT_GT(lock_.TryAcquire().value().token(), first.token());
  EXPECT_TRUE(absl::IsAborted(node_->Write(fenced).status()));
  EXPECT_EQ(node_->status().keys, 1u);
}

TEST_F(Locks, RefuseWhatWouldBeUnsafe) {
  for (const LockOptions& options : {LockOptions{.ack = Ack::kMemory}, {.ttl = kForever}})
    EXPECT_TRUE(absl::IsInvalidArgument(Lock(*node_, "x", options).TryAcquire().status()));
}

TEST_F(Locks, AreFreeInTheDataOfVersion02) {
  ASSERT_TRUE(node_
                  ->Write(Batch()
                              .Set("lock:beat:x", "10s 1 2", {.database = kProtectedDatabase})
                              .Set("lock:owner:x", "2", {.database = kProtectedDatabase}))
                  .ok());
  EXPECT_EQ(Try(), absl::OkStatus());
}

TEST_F(Locks, OfAnUnknownFormatAreAnErrorAndStayAsTheyAre) {
  const LockGuard held = Lock(*node_, "y", kLong).TryAcquire().value();
  const std::string known = node_->Get("lock:beat:y", {kProtectedDatabase})->data;
  for (const std::string& value : {"\4" + known.substr(1), known + "more", std::string()}) {
    ASSERT_TRUE(node_->Set("lock:beat:x", value, {.database = kProtectedDatabase}).ok());
    const uint64_t index = node_->status().last_index;
    const absl::Status refused = lock_.Acquire(kForever).status();
    EXPECT_TRUE(absl::IsUnimplemented(refused)) << refused;
    EXPECT_NE(refused.message().find("newer version"), std::string::npos);
    EXPECT_EQ(lock_.status().status(), refused);
    EXPECT_EQ(node_->status().last_index, index);
  }
}

TEST_F(Locks, ServeWaitersInOrderAndSkipThoseWhoGiveUp) {
  LockGuard first = lock_.TryAcquire().value();
  std::vector<int> order;
  std::vector<std::jthread> waiters;
  for (int i = 0; i < 5; ++i) {
    waiters.emplace_back([&, i](const std::stop_token& stop) {
      if (const auto guard = lock_.Acquire(kForever, stop); guard.ok()) order.push_back(i);
    });
    AwaitWaiters(lock_, i + 1);
  }
  EXPECT_THAT(Metrics(node_->status()), ::testing::HasSubstr("vigil_lock_waiters{lock=\"x\"} 5\n"));
  for (const int i : {0, 2}) waiters[i] = {};
  EXPECT_EQ(first.Release(), absl::OkStatus());
  const LockGuard again = lock_.Acquire(kForever).value();
  EXPECT_EQ(order, (std::vector{1, 3, 4}));
}

TEST_F(Locks, ThousandsAreRenewedByFewWrites) {
  std::vector<LockGuard> guards;
  for (int i = 0; i < 1000; ++i)
    guards.push_back(
        Lock(*node_, std::to_string(i), {.ttl = absl::Seconds(10)}).TryAcquire().value());
  const auto version = [&] {
    return node_->Inspect("lock:beat:999", {kProtectedDatabase})->version;
  };
  while (version() == guards.back().token()) std::this_thread::yield();
  EXPECT_LT(version(), guards.back().token() + 200);
}

TEST(LocksDeathTest, EndBeforeExitDestroysAStaticNode) {
  if (std::getenv("VIGIL_EMULATOR")) GTEST_SKIP() << "emulated: cannot exec";
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  const auto program = [] {
    static std::optional<LockGuard> guard;
    static std::unique_ptr<Node> node;
    std::atexit([] { std::_Exit(guard->held()); });
    node = Node::Open({}).value();
    guard = Lock(*node, "x", kLong).TryAcquire().value();
    std::exit(0);
  };
  EXPECT_EXIT(program(), ::testing::ExitedWithCode(0), "");
}

TEST_F(Locks, LocksAndTheirWaitersEndWithTheNode) {
  const LockGuard guard = lock_.TryAcquire().value();
  std::jthread waiter([&] { EXPECT_TRUE(absl::IsCancelled(lock_.Acquire(kForever).status())); });
  EXPECT_EQ(node_->Close(), absl::OkStatus());
  waiter.join();
  node_.reset();
  EXPECT_FALSE(guard.held());
  EXPECT_TRUE(guard.lost().stop_requested());
}

TEST_F(Locks, LeaderGivesUpWhenItsJobEndsOrThrows) {
  const LeaderElection election(*node_, "x", {.ttl = kLong.ttl, .holder = "ann"});
  const auto job = [&](auto, auto) {
    EXPECT_TRUE(absl::IsAborted(Try()));
    EXPECT_EQ(election.Leader().value(), "ann");
  };
  EXPECT_EQ(election.WhileLeader(job), absl::OkStatus());
  const auto error = [](auto, auto) { return absl::InternalError("job"); };
  EXPECT_TRUE(absl::IsInternal(election.WhileLeader(error)));
  const auto fail = [](auto, auto) { throw std::runtime_error("job"); };
  EXPECT_THROW(election.WhileLeader(fail).IgnoreError(), std::runtime_error);
  EXPECT_TRUE(absl::IsNotFound(election.Leader().status()));
}

TEST_F(Locks, LeaderIsStoppedByALossAndLeadsAgainUntilCancelled) {
  std::stop_source cancel;
  std::vector<uint64_t> tokens;
  const auto job = [&](const std::stop_token& stop, uint64_t token) {
    tokens.push_back(token);
    if (tokens.size() == 1) {
      EXPECT_TRUE(node_->Delete("lock:owner:x", {.database = kProtectedDatabase}).ok());
    } else {
      cancel.request_stop();
    }
    AwaitStop(stop);
  };
  EXPECT_TRUE(
      absl::IsCancelled(LeaderElection(*node_, "x", kBrief).WhileLeader(job, cancel.get_token())));
  EXPECT_LT(tokens.at(0), tokens.at(1));
}

TEST(LocksInAGroup, PassBetweenNodesAndClientsAndOutlastAFailover) {
  testing::Group group(3);
  const int replica = group.replicas()[0];
  LockGuard first = Lock(group[replica], "x", kLong).Acquire(kForever).value();
  EXPECT_EQ(Lock(group.Connect(), "x").status().value().holder, group.options(replica).node_id);
  std::atomic<uint64_t> last = first.token();
  const auto contend = [&](Store* store) {
    for (int i = 0; i < 5; ++i) {
      const LockGuard guard = Lock(*store, "x", kLong).Acquire(kForever).value();
      EXPECT_LT(last.exchange(guard.token()), guard.token());
    }
  };
  const std::jthread on_client(contend, &group.Connect());
  const std::jthread on_node(contend, &group[group.replicas()[1]]);
  group.Kill(group.master());
  group.WaitForMaster();
  EXPECT_EQ(last, first.token());
  EXPECT_EQ(first.Release(), absl::OkStatus());
}

TEST(LocksInAGroup, EndWithTheirClient) {
  LockGuard guard = Lock(testing::Group(1).Connect(), "x", kLong).TryAcquire().value();
  EXPECT_FALSE(guard.held());
  EXPECT_TRUE(absl::IsAborted(guard.Release()));
}

TEST(LocksInAGroup, MasterThatIsPausedLosesItsLockFirst) {
  testing::Group group(3);
  const int old = group.master();
  const Lock other(group[group.replicas()[0]], "x", kBrief);
  const LockGuard first = Lock(group[old], "x", kBrief).Acquire(kForever).value();
  group.Pause(old);
  EXPECT_NE(group.WaitForMaster(), old);
  const LockGuard second = other.Acquire(kForever).value();
  EXPECT_FALSE(first.held());
  EXPECT_GT(second.token(), first.token());
  AwaitStop(first.lost());
  group.Resume(old);
}

TEST(LocksInAGroup, AMasterThatIsCutOffConfirmsNoFencedWriteAndNoLimit) {
  testing::Group group(3, {.configure = NoFailover});
  Node& master = group[group.master()];
  const LockGuard guard =
      Lock(master, "x", {.ttl = kLong.ttl, .timeout = absl::Seconds(1)}).Acquire(kForever).value();
  group.Isolate(group.master());
  EXPECT_FALSE(master.Write(guard.Fenced().Set("k", "v"), {.timeout = kSoon}).ok());
  EXPECT_FALSE(RateLimiter(master, "r", {.timeout = kSoon}).Take("ann").ok());
  group.Heal();
}

// The result of a fenced write, by the blocking call and by the asynchronous one.
std::array<absl::StatusOr<BatchResult>, 2> WriteFenced(Store& store, const LockGuard& guard,
                                                       const WriteOptions& options) {
  const Batch batch = guard.Fenced().Set("k", "v");
  Promised<BatchResult> written;
  EXPECT_TRUE(store.async().Write(batch, options).Then(written.done()).accepted());
  return {written.Get(), store.Write(batch, options)};
}

TEST(LocksInAGroup, WithDirectoriesAFencedWriteWaitsForTheDiskThatIsTheDefault) {
  for (const Ack ack : {Ack::kDisk, Ack::kQuorumDurable}) {
    testing::Group group(
        1, {.directories = true, .configure = [&](Options& o) { o.default_ack = ack; }});
    const LockGuard guard = Lock(group[0], "x", kLong).TryAcquire().value();
    for (Store* const store :
         std::array<Store*, 2>{&group[0], &group.Connect({.default_ack = ack})}) {
      for (const auto& written : WriteFenced(*store, guard, {.timeout = kLong.timeout}))
        EXPECT_EQ(written.value().receipt.reached, Ack::kQuorumDurable);
    }
  }
}

TEST(LocksInAGroup, AFencedWriteWaitsForTheQuorumAndForTheReplicasThatAreTheDefault) {
  const auto configure = [](Options& options) {
    NoFailover(options);
    options.default_ack = Ack::Replicas(2);
  };
  testing::Group group(3, {.configure = configure});
  Node& master = group[group.master()];
  const LockGuard guard =
      Lock(master, "x", {.ttl = kLong.ttl, .timeout = absl::Seconds(5)}).Acquire(kForever).value();
  // Not with more replicas than there are.
  const Batch other = guard.Fenced().Set("other", "v");
  EXPECT_TRUE(absl::IsInvalidArgument(master.Write(other, {.ack = Ack::Replicas(3)}).status()));
  EXPECT_FALSE(master.Exists("other").value());

  group.Isolate(group.replicas()[1]);
  for (Store* const store : {&master, &group[group.replicas()[0]]}) {
    for (const auto& written : WriteFenced(*store, guard, {.timeout = absl::Milliseconds(100)})) {
      // On a busy machine, the time may end before a forwarded write is sent.
      EXPECT_TRUE(absl::IsDeadlineExceeded(written.status()) ||
                  (store != &master && absl::IsUnavailable(written.status())))
          << written.status();
    }
  }
  group.Heal();
}

TEST(LocksInAGroup, NoWallClockFreesALockButADeadWaiterIsSkipped) {
  testing::Group group(3, {.configure = NoFailover});
  const Lock lock(group[group.master()], "x", kLong);
  LockGuard first = lock.TryAcquire().value();
  const int dies = group.replicas()[0];
  std::jthread waiter([&] { Lock(group[dies], "x", kLong).Acquire(kForever).IgnoreError(); });
  AwaitWaiters(lock, 1);
  group.Kill(dies);
  group.MoveClock(group.master(), absl::Hours(9));
  EXPECT_TRUE(absl::IsAborted(lock.TryAcquire().status()));
  EXPECT_EQ(first.Release(), absl::OkStatus());
  EXPECT_TRUE(lock.TryAcquire().ok());
}

TEST(LocksInAGroup, TheNextLeadsAsSoonAsTheJobOfAClosedNodeHasReturned) {
  testing::Group group(3, {.configure = NoFailover});
  const int leaves = group.replicas()[0];
  std::latch leads(1);
  const std::jthread leader([&] {
    const auto job = [&](const std::stop_token& stop, uint64_t) {
      leads.count_down();
      AwaitStop(stop);
    };
    EXPECT_TRUE(absl::IsCancelled(LeaderElection(group[leaves], "x", kLong).WhileLeader(job)));
  });
  leads.wait();
  group.Stop(leaves);
  EXPECT_TRUE(Lock(group.Connect(), "x", kLong).Acquire(kForever).ok());
}

// The time-outs are an hour, so only the tokens can end these calls.
TEST(RecipesInAGroup, AStopTokenEndsCallsWithoutAMaster) {
  testing::Group group(3, {.configure = NoFailover});
  const std::vector<Store*> stores = EachWay(group);
  std::latch leading(std::ssize(stores));
  std::vector<std::jthread> calls;
  for (Store* const store : stores) {
    calls.emplace_back([&, store,
                        name = std::to_string(calls.size())](const std::stop_token& cancel) {
      const auto job = [&](const std::stop_token& stop, uint64_t) {
        leading.count_down();
        AwaitStop(stop);
      };
      EXPECT_TRUE(absl::IsCancelled(LeaderElection(*store, name, kLong).WhileLeader(job, cancel)));
    });
  }
  leading.wait();
  for (const int node : group.replicas()) group.Delay(group.master(), node, absl::Hours(1));
  for (Store* const store : stores) {
    calls.emplace_back([store](const std::stop_token& cancel) {
      const absl::Status ended = Lock(*store, "x", kLong).Acquire(kForever, cancel).status();
      EXPECT_TRUE(absl::IsCancelled(ended)) << ended;
    });
    calls.emplace_back([store](const std::stop_token& cancel) {
      EXPECT_TRUE(absl::IsCancelled(
          Queue(*store, "q", {.timeout = kLong.timeout}).Pop({}, cancel).status()));
    });
  }
  EXPECT_FALSE(stores[0]->Set("k", "v", {.ack = Ack::kQuorum, .timeout = 5 * kSoon}).ok());
}

TEST(RecipesInAGroup, DoNotDependOnTheCallbackThread) {
  const auto one_permit = [](Options& options) {
    NoFailover(options);
    options.max_async_operations = 1;
  };
  testing::Group group(3, {.configure = one_permit});
  for (Store* const store : EachWay(group)) {
    std::promise<void> checked;
    const auto in_callback = [&](auto) {
      store->async().Get("k").Then(nullptr).status().IgnoreError();  // takes the permit
      const Lock lock(*store, "x", kLong);
      LockGuard first = lock.TryAcquire().value();
      std::jthread waiter([&] { EXPECT_TRUE(lock.Acquire(kForever).ok()); });
      AwaitWaiters(lock, 1);
      EXPECT_EQ(first.Release(), absl::OkStatus());
      waiter.join();
      const Queue queue(*store, "q");
      EXPECT_TRUE(queue.Push("a", {.delay = kSoon}).ok());
      EXPECT_TRUE(queue.Done(queue.Pop(kForever).value()).ok());
      checked.set_value();
    };
    ASSERT_TRUE(store->async().Get("k").Then(in_callback).accepted());
    checked.get_future().wait();
  }
}

}  // namespace
}  // namespace vigil
