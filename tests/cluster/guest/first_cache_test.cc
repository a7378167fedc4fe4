// Tests of a Cache among the threads of an application.
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <latch>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/support/group.h"
#include "vigil/vigil.h"

namespace vigil::guest_first {

// A Get of "k" on another thread, whose loader waits for End().
class HeldLoad {
 public:
  explicit HeldLoad(const Cache<std::string>& cache) {
    result_ = std::async(std::launch::async, [this, cache] {
      return cache.Get("k", [this] {
        begun_.count_down();
        ended_.wait();
        return "held";
      });
    });
    begun_.wait();
  }
  absl::StatusOr<std::string> End() {
    ended_.count_down();
    return result_.get();
  }

 private:
  std::latch begun_{1}, ended_{1};
  std::future<absl::StatusOr<std::string>> result_;
};

TEST(FirstCache, ThreadsThatMissTogetherOnAReplicaRunOneLoader) {
  // A slow machine must not cause a failover, which would drop fills.
  test::Group group(3,
                    test::InMemory([](Options& o) { o.sentinel.down_after = absl::Seconds(5); }));
  Node& replica = test::Replica(group);
  ASSERT_TRUE(replica.Set("j", "v", {.ack = Ack::kQuorum}).ok());
  const Cache<int> cache(replica, "numbers", {.timeout = absl::Minutes(1)});
  constexpr int kKeys = 2000;
  std::atomic<int> loads{0};
  const auto read_all = [&] {
    for (int i = 0; i < kKeys; ++i) {
      const auto load = [&] {
        ++loads;
        return i;
      };
      EXPECT_EQ(cache.Get(absl::StrCat(i), load).value(), i);
    }
  };
  std::vector<std::jthread> threads;
  for (int i = 0; i < 8; ++i) threads.emplace_back(read_all);
  threads.clear();
  EXPECT_EQ(loads, kKeys);
}

TEST(FirstCache, ALoaderThatHangsDoesNotBlockItsKeyForEver) {
  const auto node = Node::Open({}).value();
  const Cache<std::string> cache(
      *node, "pages",
      {.timeout = absl::Milliseconds(1), .abandon_load_after = absl::Milliseconds(5)});
  HeldLoad hung(cache);
  EXPECT_TRUE(
      test::Eventually([&] { return cache.Get("k", [] { return "new"; }).value_or("") == "new"; }));
  EXPECT_EQ(hung.End().value(), "held");
}

TEST(FirstCache, CloseCancelsAWaitingCallback) {
  const auto node = Node::Open({}).value();
  const Cache<std::string> cache(*node, "pages", {.timeout = absl::Hours(1)});
  HeldLoad load(cache);
  std::promise<absl::Status> seen;
  std::latch called(1);
  const Subscription role = node->OnRole([&, first = true](const RoleView&) mutable {
    if (!std::exchange(first, false)) return;
    called.count_down();
    seen.set_value(cache.Get("k", [] { return "second"; }).status());
  });
  called.wait();
  EXPECT_EQ(node->Close(), absl::OkStatus());
  EXPECT_TRUE(absl::IsCancelled(seen.get_future().get()));
  EXPECT_EQ(load.End().value(), "held");
}

TEST(PrivateStore, EvictsKeysAtItsLimit) {
  const auto node = Node::Open({.max_memory = 1 << 20, .eviction = Eviction::kS3Fifo}).value();
  ASSERT_TRUE(test::SetKeys(*node, "k", 3000, std::string(1000, 'v')).ok());
  EXPECT_GT(node->status().evicted_keys, 1500u);
}

}  // namespace vigil::guest_first
