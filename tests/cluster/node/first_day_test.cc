// Tests of what an application relies on first: defaults, readiness, closing, and a cache that
// several nodes share.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <string>

#include "tests/cluster/live_group.h"
#include "tests/support/temp_dir.h"
#include "vigil/vigil.h"

namespace vigil::test {
namespace {

constexpr std::chrono::minutes kFirstDayTimeout{1};

TEST(NodeFirstDay, DefaultAckHoldsUnlessAWriteNamesAnother) {
  EXPECT_FALSE(Node::Open({.default_ack = Ack::kDisk}).ok());
  const auto node = Node::Open({.default_ack = Ack::kQuorum}).value();
  EXPECT_EQ(node->Set("k", "v")->receipt.reached, Ack::kQuorum);
  EXPECT_EQ(node->Set("k", "v", {.ack = Ack::kMemory})->receipt.reached, Ack::kMemory);
  EXPECT_EQ(node->Hash("h").Set("f", "v")->receipt.reached, Ack::kQuorum);
  const auto body = [](Transaction& t) { return t.Delete("k").status(); };
  EXPECT_EQ(node->Update({"k"}, body)->reached, Ack::kQuorum);
  EXPECT_EQ(node->Update({"k"}, body, {.ack = Ack::kMemory})->reached, Ack::kMemory);

  std::promise<Ack> promise;
  std::future<Ack> reached = promise.get_future();
  auto move_only = [to = std::move(promise)](auto set) mutable {
    to.set_value(set->receipt.reached);
  };
  ASSERT_TRUE(node->async().Set("k", "v").Then(std::move(move_only)).accepted());
  EXPECT_EQ(reached.get(), Ack::kQuorum);
}

TEST(NodeFirstDay, AClosedNodeReadsButDoesNotWrite) {
  const TempDir dir;
  const Options options{.data_dir = dir.path()};
  auto node = Node::Open(options).value();
  EXPECT_EQ(node->WaitUntilReady(), absl::OkStatus());
  ASSERT_TRUE(node->Set("k", "v").ok());
  EXPECT_EQ(node->Close(), absl::OkStatus());
  EXPECT_EQ(node->Close(), absl::OkStatus());
  EXPECT_EQ(node->Get("k")->data, "v");
  EXPECT_EQ(node->Get("other").status().ToString(), "NOT_FOUND: no such key");
  EXPECT_EQ(node->status().keys, 1u);
  EXPECT_TRUE(absl::IsCancelled(node->Set("k", "w").status()));
  EXPECT_TRUE(absl::IsCancelled(node->WaitUntilReady()));
  node.reset();
  EXPECT_EQ(Node::Open(options).value()->Get("k")->data, "v");
}

TEST(NodeFirstDay, AGroupIsOneCache) {
  LiveGroup group(3, [](Options& options) {
    options.data_dir.clear();
    options.sentinel.down_after = std::chrono::seconds(10);
    options.max_memory = 16 << 20;
    options.eviction = Eviction::kAllkeysLfu;
  });
  Node& master = group.master();
  Node& replica = *group.replicas()[0];
  ASSERT_EQ(replica.WaitUntilReady(kFirstDayTimeout), absl::OkStatus());

  // A value that one node has loaded reaches the others.
  const Cache<std::string> pages(replica, "pages");
  EXPECT_EQ(pages.Get("k", [] { return "loaded"; }).value(), "loaded");
  for (Node* other : {&master, group.replicas()[1]}) {
    const Cache<std::string> same(*other, "pages");
    EXPECT_TRUE(Eventually([&] { return same.GetIfPresent("k").value_or("") == "loaded"; }));
  }

  // A read on a replica is a use on the master.
  ASSERT_TRUE(master.Set("used", "v").ok());
  const auto unused = master.Inspect("used")->frequency;
  EXPECT_TRUE(Eventually(
      [&] { return replica.Get("used").ok() && master.Inspect("used")->frequency > unused; }));

  const auto client =
      Client::Connect({.addresses = {master.role().master_address}, .default_ack = Ack::kQuorum},
                      kFirstDayTimeout)
          .value();
  EXPECT_EQ(client->Set("used", "w", {.timeout = kFirstDayTimeout})->receipt.reached, Ack::kQuorum);
  EXPECT_EQ(master.Close(), absl::OkStatus());
  EXPECT_EQ(master.status().keys, 1u);
}

}  // namespace
}  // namespace vigil::test
