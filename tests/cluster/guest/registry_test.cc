// CacheNodes in one process, which find each other through a Registry.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "tests/support/process/free_port.h"
#include "tests/support/threads.h"
#include "vigil/internal/cache_node/registry_value.h"
#include "vigil/testing.h"
#include "vigil/vigil.h"

namespace vigil::guest_registry {

using test::Eventually;
using ::testing::HasSubstr;

class CacheNodesWithARegistry : public ::testing::Test {
 protected:
  std::unique_ptr<CacheNode> Open(size_t index) {
    options_.listen = absl::StrCat("127.0.0.1:", ports_[index]);
    return CacheNode::Open(options_).value();
  }
  std::unique_ptr<CacheNode> OpenReady(size_t index) {
    std::unique_ptr<CacheNode> node = Open(index);
    EXPECT_EQ(node->WaitUntilReady(), absl::OkStatus());
    return node;
  }

  const std::vector<int> ports_ = process::FreePorts(3).value();
  const std::shared_ptr<testing::MemoryRegistry> registry_ =
      std::make_shared<testing::MemoryRegistry>();
  CacheNodeOptions options_{.group = "shop", .registry = registry_};
};

TEST_F(CacheNodesWithARegistry, NeedAnAddressToListenOn) {
  EXPECT_THAT(CacheNode::Open(options_).status().ToString(),
              HasSubstr("INVALID_ARGUMENT: listen is"));
}

TEST_F(CacheNodesWithARegistry, PassTheirEntriesOnAndTheLastOneReleasesTheValue) {
  std::unique_ptr<CacheNode> node = OpenReady(0);
  ASSERT_EQ(Cache<int>(*node, "c").Set("k", 7).status(), absl::OkStatus());
  node = OpenReady(1);
  EXPECT_EQ(Cache<int>(*node, "c").GetIfPresent("k").value_or(0), 7);
  EXPECT_EQ(Cache<int>(*node, "c").Invalidate("other").status(), absl::OkStatus());
  EXPECT_EQ(node->status().foundings, 0u);
  node.reset();
  for (const size_t index : {2, 0})
    EXPECT_EQ(Open(index)->WaitUntilReady(absl::Seconds(10)), absl::OkStatus());
}

TEST_F(CacheNodesWithARegistry, SayNoOkInAnOutageButKeepTheirEntries) {
  options_.registry_lease = absl::Seconds(5);
  const auto first = OpenReady(0), second = OpenReady(1);
  const CacheOptions covered{.stale_if_error = absl::Hours(1), .timeout = absl::Milliseconds(200)};
  const Cache<int> cache(*second, "c", covered), other(*second, "other", covered);
  ASSERT_EQ(cache.Set("k", 7).status(), absl::OkStatus());
  ASSERT_EQ(cache.Set("kept", 7).status(), absl::OkStatus());
  registry_->SetAvailable(false);
  for (const auto* node : {&first, &second})
    ASSERT_TRUE(Eventually([&] { return !(*node)->status().confirmed; }));
  EXPECT_THAT(other.Invalidate("k").status().ToString(), HasSubstr("UNAVAILABLE"));
  const auto fail = []() -> absl::StatusOr<int> { return absl::UnavailableError("it is away"); };
  EXPECT_EQ(cache.Get("k", fail).value_or(0), 7);
  registry_->SetAvailable(true);
  ASSERT_EQ(second->WaitUntilReady(), absl::OkStatus());
  EXPECT_EQ(cache.GetIfPresent("kept").value_or(0), 7);
  EXPECT_EQ(first->status().foundings + second->status().foundings, 1u);
}

TEST_F(CacheNodesWithARegistry, ShareTheirStateAndANewGroupKeepsItsLocksApart) {
  options_.registry_lease = absl::Seconds(10);  // A closing master renews nothing.
  const TableOptions table{.ttl = absl::Hours(1), .timeout = absl::Minutes(1)};
  const LockOptions lock{.ttl = absl::Seconds(5)};
  auto first = Open(0);
  const LockOptions patient{.ttl = lock.ttl, .timeout = absl::Minutes(1)};
  EXPECT_EQ(Lock(*first, "first", patient).TryAcquire().status(), absl::OkStatus());
  ASSERT_EQ(Table<int>(*first, "s:", table).Set("ann", 1).status(), absl::OkStatus());
  const auto second = Open(1);
  const Table<int> sessions(*second, "s:", table);
  EXPECT_EQ(sessions.Modify("ann", [](int& n) { ++n; }).value(), 2);
  std::atomic<int> messages = 0, gaps = 0, new_groups = 0;
  const auto news = second->Subscribe(
      "news", [&](auto) { ++messages; }, [&] { ++gaps; });
  const Subscription on_start_over = second->OnStartOver([&] { ++new_groups; });
  ASSERT_EQ(first->Publish("news", "text").status(), absl::OkStatus());
  ASSERT_TRUE(Eventually([&] { return messages == 1; }));
  const LockGuard old = Lock(*second, "l", lock).Acquire(absl::Minutes(1)).value();
  EXPECT_TRUE(absl::IsAborted(Lock(*first, "l", lock).TryAcquire().status()));

  // The first node hands its group over. The second one then finds that group's value released.
  first.reset();
  EXPECT_EQ(sessions.Get("ann").value(), 2);
  ASSERT_TRUE(Eventually([&] {
    const auto text = registry_->Read("shop", absl::Seconds(1)).value();
    RegistryValue value = RegistryValue::Decode(text.value()).value();
    value.lease = {};
    return registry_->CompareAndSwap("shop", text, value.Encode(), absl::Seconds(1)).value();
  }));
  ASSERT_TRUE(Eventually([&] { return new_groups == 1; }));
  EXPECT_EQ(second->status().new_groups, 1u);
  EXPECT_EQ(gaps, 1);
  EXPECT_TRUE(absl::IsNotFound(sessions.Get("ann").status()));
  const LockGuard next = Lock(*second, "l", lock).Acquire(absl::Minutes(1)).value();
  EXPECT_FALSE(old.held());
  EXPECT_GT(next.token(), old.token());
}

TEST_F(CacheNodesWithARegistry, NeverTellAClientThatASessionIsMissing) {
  const auto node = OpenReady(0);
  const TableOptions table{.ttl = absl::Hours(1)};
  ASSERT_EQ(Table<int>(*node, "s:", table).Set("ann", 1).status(), absl::OkStatus());
  const auto client =
      Client::Connect({.addresses = {absl::StrCat("127.0.0.1:", ports_[0])}}).value();
  const Table<int> sessions(*client, "s:", table);
  for (const absl::Status& refused :
       {sessions.Get("ann").status(), sessions.ForEach([](auto, auto&) {}),
        sessions.Modify("ann", [](int&) {}).status(), sessions.Delete("ann").status(),
        client->Exists("s:ann").status(), client->GetMany({"s:ann"}).status(),
        client->KeyCount().status(), client->Hash("h").Size().status(),
        client->Watch({.prefix = "s:", .initial = true}, [](auto&) {}).status()})
    EXPECT_THAT(refused.ToString(), HasSubstr("need a vigil::Node"));
  EXPECT_EQ(Cache<int>(*client, "c").Get("k", [] { return 7; }).value(), 7);
  EXPECT_EQ(client->Subscribe("news", [](auto) {}).status(), absl::OkStatus());
}

TEST_F(CacheNodesWithARegistry, RefuseTheSharedStateWhileTheyAlsoHavePeers) {
  options_.peers = {absl::StrCat("127.0.0.1:", ports_[0])};
  const auto node = Open(0);
  for (const absl::Status& refused :
       {Table<int>(*node, "s:", {}).Get("k").status(), node->Publish("news", "text").status(),
        Lock(*node, "l").Acquire(absl::InfiniteDuration()).status()})
    EXPECT_THAT(refused.ToString(), HasSubstr("with a registry and without peers"));
}

TEST_F(CacheNodesWithARegistry, OutlastOneThatThrowsAndThenHangs) {
  struct Broken : Registry {
    absl::StatusOr<std::optional<std::string>> Read(const std::string&, absl::Duration) override {
      if (!std::exchange(has_thrown, true)) throw std::runtime_error("no driver");
      hangs.Notify();
      may_return.WaitForNotification();
      return std::nullopt;
    }
    absl::StatusOr<bool> CompareAndSwap(const std::string&, const std::optional<std::string>&,
                                        const std::string&, absl::Duration) override {
      return false;
    }
    bool has_thrown = false;
    absl::Notification hangs, may_return;
  };
  const auto broken = std::make_shared<Broken>();
  options_.registry = broken;
  auto node = Open(0);
  broken->hangs.WaitForNotification();
  EXPECT_THAT(node->status().unavailable_reason, HasSubstr("it threw: no driver"));
  EXPECT_EQ(Cache<int>(*node, "c").Get("k", [] { return 2; }).value_or(0), 2);
  EXPECT_EQ(node->Close(), absl::OkStatus());
  node.reset();
  options_.registry.reset();
  broken->may_return.Notify();
  EXPECT_TRUE(Eventually([&] { return broken.use_count() == 1; }));
}

}  // namespace vigil::guest_registry
