// No case depends on how quick the machine is: a ttl is either too long to end, or the case
// holds whenever it ends.
#include "vigil/recipes/lock.h"

#include <gtest/gtest.h>

#include <atomic>
#include <cstdlib>
#include <latch>
#include <optional>
#include <stdexcept>
#include <thread>
#include <vector>

#include "vigil/operation.h"
#include "vigil/recipes/contender.h"
#include "vigil/recipes/leader.h"
#include "vigil/recipes/lock_keys.h"
#include "vigil/testing.h"

namespace vigil {
namespace {

const LockOptions kTry{.ttl = absl::Hours(10)};
const LockOptions kLong{.ttl = kTry.ttl, .wait = absl::InfiniteDuration()};
const LockOptions kBrief{.ttl = absl::Milliseconds(300), .wait = kLong.wait};

void AwaitStop(const std::stop_token& token) {
  std::latch stopped(1);
  const std::stop_callback on_stop(token, [&] { stopped.count_down(); });
  stopped.wait();
}

class Locks : public ::testing::Test {
 protected:
  absl::Status Try(const LockOptions& options = kTry) {
    return Lock::Acquire(*node_, "x", options).status();
  }
  Lock Acquire(const LockOptions& options = kTry) {
    return Lock::Acquire(*node_, "x", options).value();
  }
  std::unique_ptr<Node> node_ = Node::Open({}).value();
};

TEST_F(Locks, ExcludeOthersUntilReleasedAndFenceWrites) {
  Lock first = Acquire();
  const Batch fenced = first.Fenced().Set("k", "v");
  EXPECT_TRUE(first.held());
  EXPECT_TRUE(node_->Write(fenced).ok());
  EXPECT_TRUE(node_->Exists("k").value());
  EXPECT_TRUE(absl::IsAborted(Try()));
  EXPECT_TRUE(absl::IsAborted(Try({.wait = absl::Milliseconds(5)})));
  EXPECT_EQ(first.Release(), absl::OkStatus());
  EXPECT_FALSE(first.held());
  EXPECT_TRUE(first.lost().stop_requested());
  EXPECT_GT(Acquire().token(), first.token());
  EXPECT_TRUE(absl::IsAborted(node_->Write(fenced).status()));
  EXPECT_EQ(Try(), absl::OkStatus());
}

TEST_F(Locks, RefuseWhatWouldBeUnsafe) {
  EXPECT_TRUE(absl::IsInvalidArgument(Try({.ack = Ack::kMemory})));
  EXPECT_TRUE(absl::IsInvalidArgument(Try({.ttl = absl::InfiniteDuration()})));
  ASSERT_TRUE(
      node_->Set("lock:beat:x", "junk", {.database = kProtectedDatabase}).ok());
  EXPECT_TRUE(absl::IsDataLoss(Try()));
}

TEST(LocksDeathTest, EndBeforeExitDestroysAStaticNode) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  const auto program = [] {
    static std::optional<Lock> lock;
    static std::unique_ptr<Node> node;
    std::atexit([] { std::_Exit(lock->held()); });
    node = Node::Open({}).value();
    lock = Lock::Acquire(*node, "x", kTry).value();
    std::exit(0);
  };
  EXPECT_EXIT(program(), ::testing::ExitedWithCode(0), "");
}

TEST_F(Locks, SurviveLostAnswersAndLateWrites) {
  const recipes::LockKeys keys(*node_, "x", kTry);
  const uint64_t unheard = keys.Take(0).value();
  const uint64_t token = recipes::Contender(keys).Run().value().token;
  EXPECT_TRUE(absl::IsAborted(keys.Release(unheard)));
  EXPECT_EQ(keys.Renew(token), absl::OkStatus());
  EXPECT_TRUE(absl::IsAborted(keys.Take(token).status()));
  EXPECT_EQ(keys.Release(token), absl::OkStatus());
  EXPECT_TRUE(absl::IsAborted(keys.Renew(token)));
}

TEST_F(Locks, AndTheirWaitersEndWithTheNode) {
  const Lock lock = Acquire();
  std::jthread waiter([&] { EXPECT_TRUE(absl::IsCancelled(Try(kLong))); });
  std::jthread([&](const std::stop_token& stop) {
    EXPECT_TRUE(absl::IsCancelled(Try({.wait = kLong.wait, .cancel = stop})));
  });
  EXPECT_EQ(node_->Close(), absl::OkStatus());
  waiter.join();
  node_.reset();
  EXPECT_FALSE(lock.held());
  EXPECT_TRUE(lock.lost().stop_requested());
}

TEST_F(Locks, LeaderGivesUpWhenItsJobEndsOrThrows) {
  const LeaderOptions options{.ttl = kTry.ttl};
  const auto job = [&](auto, auto) { EXPECT_TRUE(absl::IsAborted(Try())); };
  EXPECT_EQ(WhileLeader(*node_, "x", job, options), absl::OkStatus());
  const auto error = [](auto, auto) { return absl::InternalError("job"); };
  EXPECT_TRUE(absl::IsInternal(WhileLeader(*node_, "x", error, options)));
  const auto fail = [](auto, auto) { throw std::runtime_error("job"); };
  EXPECT_THROW(WhileLeader(*node_, "x", fail, options).IgnoreError(),
               std::runtime_error);
  EXPECT_EQ(Try(), absl::OkStatus());
}

TEST_F(Locks, LeaderIsStoppedByALossAndLeadsAgainUntilCancelled) {
  std::stop_source cancel;
  std::vector<uint64_t> tokens;
  const auto job = [&](const std::stop_token& stop, uint64_t token) {
    tokens.push_back(token);
    if (tokens.size() == 1) {
      EXPECT_TRUE(
          node_->Delete("lock:owner:x", {.database = kProtectedDatabase}).ok());
    } else {
      cancel.request_stop();
    }
    AwaitStop(stop);
  };
  EXPECT_TRUE(absl::IsCancelled(WhileLeader(
      *node_, "x", job, {.ttl = kBrief.ttl, .cancel = cancel.get_token()})));
  EXPECT_LT(tokens.at(0), tokens.at(1));
}

TEST(LocksInAGroup, PassBetweenNodesAndClientsAndOutlastAFailover) {
  testing::Group group(3);
  Store& replica = group[group.replicas()[0]];
  // A waiter that misses a release in the failover looks again after the ttl.
  const LockOptions options{.ttl = absl::Minutes(1), .wait = kLong.wait};
  Lock first = Lock::Acquire(replica, "x", options).value();
  std::atomic<uint64_t> last = first.token();
  const auto contend = [&](Store* store) {
    for (int i = 0; i < 5; ++i) {
      const Lock lock = Lock::Acquire(*store, "x", options).value();
      EXPECT_LT(last.exchange(lock.token()), lock.token());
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
  Lock lock = Lock::Acquire(testing::Group(1).Connect(), "x", kLong).value();
  EXPECT_FALSE(lock.held());
  EXPECT_TRUE(absl::IsAborted(lock.Release()));
}

TEST(LocksInAGroup, MasterThatIsCutOffLosesItsLockFirst) {
  testing::Group group(3);
  const Lock first = Lock::Acquire(group[group.master()], "x", kBrief).value();
  group.Isolate(group.master());
  const Lock second =
      Lock::Acquire(group[group.replicas()[0]], "x", kBrief).value();
  EXPECT_FALSE(first.held());
  EXPECT_GT(second.token(), first.token());
  AwaitStop(first.lost());
}

}  // namespace
}  // namespace vigil
