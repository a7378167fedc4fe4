// Tests of what options.h and async.h document, on a group of one.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "tests/cluster/live_group.h"
#include "tests/support/group.h"
#include "vigil/cache.h"

namespace vigil::test {
namespace {

using absl::StatusCode;
using testing::ElementsAre;
using testing::HasSubstr;

constexpr size_t kMiB = size_t{1} << 20;
const std::string kValue(1000, 'v');

// --- Memory

auto TwoMiBWith(Eviction eviction) {
  return [eviction](Options& o) {
    o.max_memory = 2 * kMiB;
    o.eviction = eviction;
  };
}

class NodeEviction : public testing::TestWithParam<Eviction> {};

// Writes three times as much as max_memory allows.
TEST_P(NodeEviction, WritesContinueWhileKeysAreEvicted) {
  test::Group group(1, {.directories = true, .configure = TwoMiBWith(GetParam())});
  Node& node = group[0];
  std::atomic<uint64_t> evicted{0};
  const auto watch = node.Watch({.kinds = ChangeKind::kEvicted},
                                [&](const ChangeBatch& batch) { evicted += batch.changes.size(); });
  ASSERT_TRUE(watch.ok());
  constexpr uint64_t kKeys = 6000;
  for (uint64_t i = 0; i < kKeys; ++i) {
    const auto set = node.Set(absl::StrCat("k", i), kValue, {.ttl = absl::Hours(1)});
    ASSERT_TRUE(set.ok()) << i << ": " << set.status();
    ASSERT_TRUE(node.Exists(absl::StrCat("k", i)).value()) << "not the new one";
  }
  const uint64_t left = node.KeyCount().value();
  EXPECT_GT(left, 1000u);
  EXPECT_LT(left, 2100u);
  EXPECT_TRUE(Eventually([&] { return evicted == kKeys - left; }))
      << evicted << " reported, " << left << " left";
}

INSTANTIATE_TEST_SUITE_P(All, NodeEviction,
                         testing::Values(Eviction::kAllkeysLru, Eviction::kAllkeysLfu,
                                         Eviction::kAllkeysRandom, Eviction::kVolatileLru,
                                         Eviction::kVolatileLfu, Eviction::kVolatileRandom,
                                         Eviction::kVolatileTtl, Eviction::kS3Fifo));

TEST(NodeMemory, ByDefaultEntriesOfCachesAreEvictedAndKeysAreNot) {
  const auto node = Node::Open({.max_memory = 2 * kMiB}).value();
  EXPECT_EQ(node->status().memory.policy, "cache-entries");
  ASSERT_TRUE(SetKeys(*node, "session", 1000, "idle", {.ttl = absl::Hours(1)}).ok());
  const Cache<std::string> pages(*node, "pages", {.ttl = absl::Hours(1)});
  const std::string page(10'000, 'p');
  for (int i = 0; i < 600; ++i)
    ASSERT_EQ(pages.Set(std::to_string(i), page).status(), absl::OkStatus());
  EXPECT_GT(node->status().evicted_keys, 300u);
  EXPECT_EQ(node->KeyCount().value(), 1000u);

  // Keys displace the entries, and then the store is full.
  ASSERT_EQ(SetKeys(*node, "a", 100, page), absl::OkStatus());
  const absl::Status full = SetKeys(*node, "b", 200, page);
  EXPECT_EQ(full.code(), StatusCode::kResourceExhausted);
  EXPECT_THAT(full.message(), HasSubstr("Only entries of caches are evicted"));
  EXPECT_EQ(node->Keys("session").value().size(), 1000u);
}

TEST(NodeMemory, WithoutEvictionAFullNodeRefusesAndChangesNothing) {
  test::Group group(1, {.configure = TwoMiBWith(Eviction::kNoEviction)});
  Node& node = group[0];
  absl::Status full;
  int keys = 0;
  for (; full.ok(); ++keys) full = node.Set(absl::StrCat("k", keys), kValue).status();
  --keys;
  EXPECT_EQ(full.code(), StatusCode::kResourceExhausted);
  EXPECT_GT(keys, 1000);
  const uint64_t last = node.status().last_index;
  const auto code = [](const auto& result) { return result.status().code(); };
  // More than the write that was just refused.
  const std::string more(3000, 'v');
  EXPECT_EQ(code(node.Append("k0", more)), StatusCode::kResourceExhausted);
  EXPECT_EQ(code(node.SetRange("k0", 1000, more)), StatusCode::kResourceExhausted);
  EXPECT_EQ(code(node.Write(Batch().Set("k0", "v").Append("k1", more))),
            StatusCode::kResourceExhausted);
  std::promise<StatusCode> reported;
  EXPECT_TRUE(node.async()
                  .Set("new", kValue)
                  .Then([&](const auto& set) { reported.set_value(code(set)); })
                  .accepted());
  EXPECT_EQ(reported.get_future().get(), StatusCode::kResourceExhausted);
  EXPECT_EQ(node.status().last_index, last);
  EXPECT_EQ(node.KeyCount().value(), static_cast<uint64_t>(keys));
  EXPECT_EQ(node.Get("k0")->data, kValue);
  // Writes that take no memory are applied, and may free some.
  EXPECT_TRUE(node.Expire("k0", absl::Hours(1)).ok());
  EXPECT_TRUE(node.Delete("k1")->applied);
  EXPECT_TRUE(node.Delete("k2")->applied);
  EXPECT_TRUE(node.Set("new", "v").ok());
}

TEST(NodeMemory, TheVolatilePoliciesTakeOnlyWhatExpires) {
  test::Group group(1, {.configure = TwoMiBWith(Eviction::kVolatileTtl)});
  Node& node = group[0];
  ASSERT_TRUE(SetKeys(node, "stay", 500, kValue).ok());
  ASSERT_TRUE(SetKeys(node, "go", 4000, kValue, {.ttl = absl::Hours(1)}).ok());
  for (int i = 0; i < 500; ++i) {
    EXPECT_TRUE(node.Exists(absl::StrCat("stay", i)).value());
  }
  absl::Status full;
  for (int i = 0; i < 4000 && full.ok(); ++i)
    full = node.Set(absl::StrCat("more", i), kValue).status();
  EXPECT_EQ(full.code(), StatusCode::kResourceExhausted);
}

// Regression test: keys were evicted before the write was checked.
TEST(NodeMemory, AnImpossibleWriteEvictsNothing) {
  test::Group group(1, {.configure = TwoMiBWith(Eviction::kAllkeysLru)});
  Node& node = group[0];
  ASSERT_TRUE(SetKeys(node, "k", 1000, kValue).ok());
  EXPECT_EQ(node.SetRange("k0", uint64_t{1} << 60, "v").status().code(),
            StatusCode::kInvalidArgument);
  EXPECT_EQ(node.SetRange("k0", UINT64_MAX, "").status().code(), StatusCode::kOk);
  EXPECT_EQ(node.Set("large", std::string(3 * kMiB, 'v')).status().code(),
            StatusCode::kResourceExhausted);
  EXPECT_EQ(node.KeyCount().value(), 1000u);
}

// --- Disk

TEST(NodeDisk, WithoutADirectoryNothingIsSynced) {
  test::Group group(1);
  Node& node = group[0];
  EXPECT_EQ(node.Set("k", "v", {.ack = Ack::kDisk}).status().code(), StatusCode::kInvalidArgument);
  EXPECT_FALSE(node.Exists("k").value());
  const auto set = node.Set("k", "v", {.ack = Ack::kQuorum});
  ASSERT_TRUE(set.ok()) << set.status();
  EXPECT_EQ(node.Wait(set->receipt, Ack::kDisk).status().code(), StatusCode::kInvalidArgument);
}

TEST(NodeDisk, ByDefaultAPlainSetBecomesDurableByItself) {
  test::Group group(1, {.directories = true});
  Node& node = group[0];
  const auto set = node.Set("k", "v");
  ASSERT_TRUE(set.ok()) << set.status();
  EXPECT_EQ(set->receipt.reached, Ack::kMemory);
  EXPECT_TRUE(Eventually([&] { return node.status().durable_index >= set->receipt.index; }));
}

TEST(NodeDisk, FsyncChangesWhileTheNodeRuns) {
  for (const Fsync opened : {Fsync::kNever, Fsync::kAlways}) {
    test::Group group(1, {.directories = true, .configure = [&](Options& o) { o.fsync = opened; }});
    Node& node = group[0];
    for (const Fsync fsync : {Fsync::kAlways, Fsync::kNever, Fsync::kEverySecond}) {
      ASSERT_TRUE(node.admin().SetOptions({.fsync = fsync}).ok());
      EXPECT_TRUE(node.Set("k", "v", {.ack = Ack::kQuorum}).ok());
      EXPECT_EQ(node.Set("k", "v")->receipt.reached,
                fsync == Fsync::kAlways ? Ack::kDisk : Ack::kMemory);
    }
    EXPECT_TRUE(Eventually([&] {
      const NodeStatus status = node.status();
      return status.durable_index == status.last_index;
    }));
  }
}

TEST(NodeDisk, FsyncAlwaysMakesEveryWriteWaitForTheDisk) {
  test::Group group(
      1, {.directories = true, .configure = [](Options& o) { o.fsync = Fsync::kAlways; }});
  Node& node = group[0];
  EXPECT_EQ(node.Set("k", "v")->receipt.reached, Ack::kDisk);
  EXPECT_EQ(node.Set("k", "v", {.ack = Ack::kQuorum})->receipt.reached, Ack::kQuorum);
  std::promise<Ack> reported;
  EXPECT_TRUE(
      node.async()
          .Set("k", "v")
          .Then([&](absl::StatusOr<SetResult> set) { reported.set_value(set->receipt.reached); })
          .accepted());
  EXPECT_EQ(reported.get_future().get(), Ack::kDisk);
}

// Regression test: renaming a key of the largest accepted size was refused.
TEST(NodeLimits, TheLargestAcceptedKeyAndValueCanBeRenamed) {
  test::Group group(1, {.directories = true, .configure = [](Options& o) {
                          o.max_key_bytes = 8;
                          o.max_value_bytes = 1000;
                        }});
  Node& node = group[0];
  EXPECT_FALSE(node.Set("123456789", "v").ok());
  EXPECT_FALSE(node.Set("k", std::string(1001, 'v')).ok());
  ASSERT_TRUE(node.Set("12345678", kValue, {.ttl = absl::Hours(1)}).ok());
  const auto renamed = node.Rename("12345678", "abcdefgh");
  ASSERT_TRUE(renamed.ok()) << renamed.status();
  EXPECT_EQ(node.Get("abcdefgh")->data, kValue);
}

// Regression test: the replica refused the message with the value, for ever.
TEST(NodeLimits, AValueThatIsOlderThanALowerLimitIsStillReplicated) {
  const std::string large(8 << 20, 'v');
  LiveGroup group(3);
  const size_t away = (group.master_index() + 1) % 3;
  group.Close(away);
  ASSERT_TRUE(group.master().Set("k", large, {.ack = Ack::kQuorum}).ok());
  for (size_t i = 0; i < 3; ++i) group.Close(i);
  for (size_t i = 0; i < 3; ++i) {
    group.options(i).max_value_bytes = 1000;
    group.options(i).log_memory_bytes = 1 << 20;
    group.Open(i);
  }
  ASSERT_TRUE(Eventually([&] { return group.live(away)->Exists("k").value_or(false); }))
      << group.live(away).LogText();
  EXPECT_TRUE(group.live(away)->Get("k")->data == large);
}

TEST(NodeLimits, ChangeWhenTheLastMemberHasRestartedWithThem) {
  LiveGroup group(3, [](Options& o) { o.max_value_bytes = 999; });
  const auto writes = [&](size_t i, const std::string& value, int database) {
    return group.live(i)->Set("k", value, {.ack = Ack::Replicas(2), .database = database}).ok();
  };
  for (size_t i = 0; i < 3; ++i) {
    EXPECT_FALSE(writes(0, kValue, 0));
    EXPECT_FALSE(writes(0, "v", 31));
    group.Close(i);
    group.options(i).databases = 32;
    group.options(i).max_value_bytes = 1000;
    group.Open(i);
    ASSERT_TRUE(Eventually([&] { return writes(i, "v", 0); }));
    if (i == 2) break;
    EXPECT_THAT(group.live(i)->status().limits_warning,
                HasSubstr("databases is 32 in this node's options, but 16"));
    EXPECT_EQ(group.live(i)->admin().ConfigGet()->at("databases"), "16");
  }
  for (size_t i = 0; i < 3; ++i) {
    EXPECT_TRUE(Eventually([&] { return writes(i, kValue, 31); }));
    EXPECT_EQ(group.live(i)->status().limits_warning, "");
  }

  // A node with outdated options obeys its log.
  group.Close(0);
  group.options(0).databases = 16;
  group.Open(0);
  EXPECT_TRUE(Eventually([&] { return writes(0, "later", 31); }));
  EXPECT_EQ(group.live(0)->Get("k", {.database = 31}).value().data, "later");
}

TEST(NodeLimits, DatabasesWithKeysDoNotGoAway) {
  const TempDir folder;
  const auto open = [&](int databases) {
    Options options;
    options.data_dir = folder.path();
    options.databases = databases;
    return Node::Open(options).value();
  };
  ASSERT_TRUE(open(16)->Set("k", "v", {.database = 9}).ok());
  {
    const auto node = open(4);
    EXPECT_THAT(node->status().limits_warning, HasSubstr("but 10 in"));
    EXPECT_EQ(node->status().keys, 1u);
    ASSERT_TRUE(node->FlushAll().ok());
  }
  const auto node = open(4);
  EXPECT_EQ(node->status().limits_warning, "");
  EXPECT_FALSE(node->Set("k", "v", {.database = 4}).ok());
}

TEST(NodeLimits, AnOptionOutOfRangeIsNamed) {
  Options o = OptionsOf({1}, 0, "");
  o.max_async_operations = 0;
  const auto node = Node::Open(o);
  EXPECT_EQ(node.status().code(), StatusCode::kInvalidArgument);
  EXPECT_THAT(node.status().ToString(), HasSubstr("max_async_operations"));
}

// --- Lifetimes and callbacks

TEST(NodeLifetime, APinnedValueOutlivesTheNode) {
  const std::string large(100'000, 'v');
  PinnedValue short_one;
  PinnedValue long_one;
  {
    Group group(1, OnDisk());
    ASSERT_TRUE(Master(group).Set("long", large).ok());
    ASSERT_TRUE(Master(group).Set("short", "v").ok());
    long_one = *Master(group).GetPinned("long");
    short_one = *Master(group).GetPinned("short");
  }
  EXPECT_EQ(long_one.data(), large);
  EXPECT_EQ(short_one.data(), "v");
}

TEST(NodeWatch, ReportsChangesInOrder) {
  test::Group group(1);
  Node& node = group[0];
  std::mutex mu;
  std::vector<std::string> reported;
  const auto watch = node.Watch({.prefix = "k"}, [&](const ChangeBatch& batch) {
    const std::lock_guard lock(mu);
    for (const Change& change : batch.changes) {
      reported.push_back(absl::StrCat(static_cast<uint32_t>(change.kind), " ", change.database,
                                      change.key, "=", change.value));
    }
  });
  ASSERT_TRUE(watch.ok());
  ASSERT_TRUE(node.Set("other", "v").ok());
  ASSERT_TRUE(node.Write(Batch().Set("k1", "1").Increment("k2", 2)).ok());
  ASSERT_TRUE(node.Rename("k1", "k3").ok());
  ASSERT_TRUE(node.Delete("k2").ok());
  ASSERT_TRUE(node.Set("k", "v", {.ttl = absl::Milliseconds(1)}).ok());
  ASSERT_TRUE(Eventually([&] { return node.KeyCount().value_or(0) == 2; }));
  ASSERT_TRUE(node.FlushDatabase().ok());
  EXPECT_TRUE(Eventually([&] {
    const std::lock_guard lock(mu);
    return !reported.empty() && reported.back() == "16 0=";
  }));
  const std::lock_guard lock(mu);
  EXPECT_THAT(reported, ElementsAre("1 0k1=1", "1 0k2=2", "2 0k1=", "1 0k3=1", "2 0k2=", "1 0k=v",
                                    "4 0k=", "16 0="));
  EXPECT_EQ(node.Watch({.kinds = 0}, [](const ChangeBatch&) {}).status().code(),
            StatusCode::kInvalidArgument);
}

// Regression test: changes had the number of the database's place in the store.
TEST(NodeWatch, ReportsTheApplicationsDatabaseNumbersAfterASwap) {
  test::Group group(1);
  Node& node = group[0];
  ASSERT_TRUE(node.SwapDatabases(3, 4).ok());
  std::mutex mu;
  std::vector<std::string> reported;
  const auto watch = node.Watch({}, [&](const ChangeBatch& batch) {
    const std::lock_guard lock(mu);
    for (const Change& change : batch.changes)
      reported.push_back(absl::StrCat(change.database, change.key));
  });
  ASSERT_TRUE(node.Set("a", "v", {.database = 3}).ok());
  ASSERT_TRUE(node.SwapDatabases(3, 5).ok());
  ASSERT_TRUE(node.Set("b", "v", {.database = 5}).ok());
  ASSERT_TRUE(node.FlushDatabase({.database = 5}).ok());
  EXPECT_TRUE(Eventually([&] {
    const std::lock_guard lock(mu);
    return reported.size() == 5;
  }));
  const std::lock_guard lock(mu);
  // "5" and "3": the second swap. The last "5": the flush.
  EXPECT_THAT(reported, ElementsAre("3a", "5", "3", "5b", "5"));
}

TEST(NodeAsync, ExcessOperationsAreRefusedAndEachAcceptedOperationCompletesOnce) {
  test::Group group(
      1, {.directories = true, .configure = [](Options& o) { o.max_async_operations = 4; }});
  Node& node = group[0];
  constexpr int kCalls = 500;
  int accepted = 0;
  std::atomic<int> done{0};
  std::vector<std::atomic<int>> reported(kCalls);
  std::vector<bool> refused(kCalls);
  for (int i = 0; i < kCalls; ++i) {
    const AsyncOperation operation = node.async()
                                         .Set(absl::StrCat("k", i), "v", {.ack = Ack::kDisk})
                                         .Then([&, i](const absl::StatusOr<SetResult>& set) {
                                           EXPECT_TRUE(set.ok()) << set.status();
                                           ++reported[i];
                                           ++done;
                                         });
    if (operation.accepted()) {
      ++accepted;
      continue;
    }
    refused[i] = true;
    EXPECT_TRUE(absl::IsResourceExhausted(operation.status()));
  }
  ASSERT_TRUE(Eventually([&] { return done == accepted; }));
  for (int i = 0; i < kCalls; ++i) EXPECT_EQ(reported[i], refused[i] ? 0 : 1) << i;
  EXPECT_EQ(node.KeyCount().value(), static_cast<uint64_t>(accepted));
  EXPECT_GE(accepted, 4);
  EXPECT_LT(accepted, kCalls);
}

// Every callback begins another operation, whatever its result was, until the node is destroyed.
// All accepted operations are completed before the destructor returns.
TEST(NodeAsync, ANodeEndsInTheMiddleOfManyOperations) {
  std::atomic<int> accepted{0};
  std::atomic<int> reported{0};
  {
    Group group(1, OnDisk());
    Node& node = Master(group);
    std::function<void()> begin = [&] {
      const AsyncOperation operation = node.async()
                                           .Set("k", "v", {.ack = Ack::kDisk})
                                           .Then([&](const absl::StatusOr<SetResult>&) {
                                             ++reported;
                                             begin();
                                           });
      if (operation.accepted()) ++accepted;
    };
    for (int i = 0; i < 64; ++i) begin();
    ASSERT_TRUE(Eventually([&] { return reported > 1000; }));
    group.Stop(0);
  }
  EXPECT_EQ(accepted, reported);
}

}  // namespace
}  // namespace vigil::test
