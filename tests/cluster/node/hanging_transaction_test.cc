// Tests of a group in which the body of a transaction does not end.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include "absl/time/clock.h"
#include "tests/cluster/live_group.h"
#include "tests/support/group.h"
#include "vigil/internal/hooks.h"

namespace vigil::test {
namespace {

// Sets "stuck" in a transaction, whose body then waits for End().
class HangingBody {
 public:
  HangingBody(Node& node, const TransactOptions& options)
      : outcome_(std::async(std::launch::async, [this, &node, options] {
          const auto body = [this](Transaction& t) {
            const absl::Status set = t.Set("stuck", "v").status();
            begun_ = true;
            ends_.wait(false);
            return set;
          };
          return node.Update({"stuck"}, body, options).status();
        })) {
    EXPECT_TRUE(Eventually([this] { return begun_.load(); }));
  }
  ~HangingBody() { Release(); }

  absl::Status End() {
    Release();
    return outcome_.get();
  }

 private:
  void Release() {
    ends_ = true;
    ends_.notify_all();
  }

  std::atomic<bool> begun_{false};
  std::atomic<bool> ends_{false};
  std::future<absl::Status> outcome_;
};

// Nothing but a hanging body may cause a failover, however slow the machine is.
void WithPatientSentinels(Options& options) { options.sentinel.down_after = absl::Seconds(2); }

void ExpectReplacedWhileItHangs(bool all_keys) {
  LiveGroup group(3, WithPatientSentinels);
  Node& old = group.master();
  const std::vector<Node*> others = group.replicas();
  const SetOptions safe{.ack = Ack::kQuorum, .timeout = absl::Seconds(60)};
  for (Node* node : others) ASSERT_TRUE(node->Set("before", "v", safe).ok());

  HangingBody body(old, {.all_keys = all_keys,
                         .timeout = absl::InfiniteDuration(),
                         .busy_after = absl::ZeroDuration()});
  // It needs no lock, and keeps the old master's log ahead of the others'.
  std::jthread publisher([&](const std::stop_token& stop) {
    while (
        !stop.stop_requested() &&
        Hooks(old).Transact({}, [](Transaction& t) { return t.Publish("c", "m").status(); }).ok()) {
      absl::SleepFor(absl::Microseconds(200));
    }
  });
  // This one holds up a network thread of the old master.
  EXPECT_TRUE(others[0]->Increment("stuck", 1, {.ack = safe.ack, .timeout = safe.timeout}).ok());
  EXPECT_TRUE(Eventually([&] {
    return others[0]->role().role == NodeRole::kMaster ||
           others[1]->role().role == NodeRole::kMaster;
  }));
  for (Node* node : others) EXPECT_TRUE(node->Set("after", "v", safe).ok());
  EXPECT_TRUE(group.live(group.master_index()).AwaitLog("does not end"));

  const absl::Status outcome = body.End();
  EXPECT_TRUE(absl::IsUnavailable(outcome)) << outcome;
  EXPECT_THAT(std::string(outcome.message()), testing::HasSubstr("busy_after"));
  EXPECT_TRUE(Eventually([&] { return DataOf(old) == DataOf(*others[0]); }));
  EXPECT_EQ(old.Get("stuck").value().data, "1");
  EXPECT_TRUE(old.Get("before").ok());
  // It counts again.
  EXPECT_TRUE(old.Set("k", "v", {.ack = Ack::Replicas(2), .timeout = safe.timeout}).ok());
}

TEST(NodeHangingTransaction, AMasterWithOneKeyLockedIsReplaced) {
  ExpectReplacedWhileItHangs(/*all_keys=*/false);
}

TEST(NodeHangingTransaction, AMasterWithAllKeysLockedIsReplaced) {
  ExpectReplacedWhileItHangs(/*all_keys=*/true);
}

// Only time can show that nothing happens: three times down_after.
TEST(NodeHangingTransaction, ATransactionWithinItsTimeLimitOrOnALoneNodeIsLeftAlone) {
  const auto hasty = InMemory([](Options& o) { o.sentinel.down_after = absl::Milliseconds(500); });
  Group pair(2, hasty);
  Group alone(1, hasty);
  ASSERT_TRUE(Master(pair).Set("k", "v", {.ack = Ack::kQuorum}).ok());
  HangingBody allowed(Master(pair), {.busy_after = absl::Minutes(10)});
  HangingBody lone(Master(alone), {.busy_after = absl::ZeroDuration()});
  absl::SleepFor(absl::Milliseconds(1500));
  EXPECT_EQ(allowed.End(), absl::OkStatus());
  EXPECT_EQ(lone.End(), absl::OkStatus());
}

}  // namespace
}  // namespace vigil::test
