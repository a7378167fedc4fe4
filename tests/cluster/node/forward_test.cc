// Tests of writes on replicas over real sockets and disks: the master applies each of them once.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <future>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "tests/cluster/live_group.h"
#include "tests/support/group.h"
#include "vigil/types/list.h"

namespace vigil::test {
namespace {

const WriteOptions kPatient{.ack = Ack::kQuorum, .timeout = absl::Seconds(60)};

TEST(NodeForward, EveryWriteOnAReplicaRunsOnTheMasterAndIsVisibleLocally) {
  LiveGroup group(3);
  Node& here = *group.replicas()[0];
  ASSERT_TRUE(Eventually([&] { return !here.status().role.master.empty(); }));
  ASSERT_TRUE(here.Set("k", "5", {.timeout = absl::Seconds(60)}).ok());
  EXPECT_EQ(here.Get("k")->data, "5") << "read your own writes";
  EXPECT_EQ(here.Increment("k", 2)->value, 7);
  EXPECT_EQ(here.IncrementFloat("k", 0.5)->value, 7.5);
  EXPECT_EQ(ReasonOf(here.Increment("k").status()), Reason::kNotAnInteger);
  EXPECT_EQ(here.Append("k", "1")->size, 4u);
  EXPECT_EQ(here.SetRange("k", 0, "9")->size, 4u);
  EXPECT_TRUE(here.Rename("k", "n")->applied);
  EXPECT_TRUE(here.Expire("n", absl::Hours(1))->applied);
  EXPECT_GT(*here.TimeToLive("n"), absl::Minutes(59));
  EXPECT_TRUE(here.Persist("n")->applied);
  EXPECT_TRUE(here.ExpireAt("n", absl::InfinitePast())->applied);
  EXPECT_FALSE(here.Exists("n").value());
  const auto set = here.Set("k", "new", {.return_previous = true});
  EXPECT_FALSE(set->previous.has_value());
  const auto swapped =
      here.Set("k", "newer", {.if_version = set->receipt.index, .return_previous = true});
  EXPECT_EQ(swapped->previous->data, "new");
  EXPECT_FALSE(here.Set("k", "x", {.if_version = 1})->applied);
  EXPECT_EQ(here.Write(Batch().Set("a", "1").Increment("a", 4), kPatient)->results[1].integer, 5);
  EXPECT_TRUE(absl::IsAborted(here.Write(Batch().CheckAbsent("a")).status()));
  EXPECT_EQ(here.DeleteMany({"a", "none"})->deleted, 1u);
  EXPECT_TRUE(here.Delete("k")->applied);
  ASSERT_TRUE(here.Set("z", "v", {.database = 3}).ok());
  EXPECT_TRUE(here.SwapDatabases(0, 3).ok());
  EXPECT_EQ(here.Get("z")->data, "v");
  EXPECT_TRUE(here.FlushDatabase().ok());
  const auto flushed = here.FlushAll();
  ASSERT_TRUE(flushed.ok());
  EXPECT_EQ(here.Wait(*flushed, Ack::kQuorumDurable)->reached, Ack::kQuorumDurable);
  std::promise<absl::StatusOr<IncrementResult>> reported;
  EXPECT_TRUE(here.async()
                  .Increment("n", 3, kPatient)
                  .Then([&](auto r) { reported.set_value(std::move(r)); })
                  .accepted());
  EXPECT_EQ(reported.get_future().get()->value, 3);
  EXPECT_EQ(here.Get("n")->data, "3");

  const NodeStatus status = here.status();
  EXPECT_GE(status.forwarding.sent, 20u);
  EXPECT_EQ(status.forwarding.unknown, 0u);
  EXPECT_GE(group.master().status().forwarding.received, 20u);
  EXPECT_TRUE(absl::StrContains(InfoText(status, "forwarding"), "forwarded_writes_received:0"));
}

TEST(NodeForward, LargeAndManyValuesPass) {
  // With a sanitizer, this load can keep the replicas silent for the default isolation_timeout.
  LiveGroup group(3, [](Options& o) { o.sentinel.down_after = absl::Seconds(10); });
  Node& here = *group.replicas()[0];
  const std::string large(16 << 20, 'x');
  const auto set = here.Set("large", large, {.ack = Ack::kQuorum, .timeout = absl::Seconds(60)});
  ASSERT_TRUE(set.ok()) << set.status();
  const auto again =
      here.Set("large", "small", {.return_previous = true, .timeout = absl::Seconds(60)});
  ASSERT_TRUE(again.ok()) << again.status();
  EXPECT_EQ(again->previous->data.size(), large.size());
  EXPECT_TRUE(absl::IsInvalidArgument(here.Set("k", std::string((16 << 20) + 1, 'x')).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(here.Set("k", std::string(64 << 20, 'x')).status()));
  // The largest record.
  ASSERT_TRUE(here.Set(std::string(65536, 'k'), large, {.timeout = kPatient.timeout}).ok());
  EXPECT_TRUE(here.Rename(std::string(65536, 'k'), std::string(65536, 'n'),
                          {.ack = Ack::Replicas(2), .timeout = kPatient.timeout})
                  .ok());
  std::atomic<int> done{0};
  constexpr int kMany = 5000;
  for (int i = 0; i < kMany; ++i) {
    EXPECT_TRUE(here.async()
                    .Increment("n", 1, kPatient)
                    .Then([&](const auto& result) {
                      EXPECT_TRUE(result.ok()) << result.status();
                      ++done;
                    })
                    .accepted());
  }
  EXPECT_TRUE(Eventually([&] { return done == kMany; }));
  EXPECT_EQ(here.Get("n")->data, absl::StrCat(kMany));
}

TEST(NodeForward, OneWriteMayBeLargerThanAnyMessageOfThePort) {
  LiveGroup group(3, [](Options& o) {
    o.max_value_bytes = 256 << 10;
    o.sentinel.down_after = absl::Seconds(10);
  });
  const std::string value(256 << 10, 'v');
  const auto push = [&](Store& store, size_t count) {
    return store.List("l")
        .PushMany(ListEnd::kBack, std::vector<std::string_view>(count, value),
                  {.ack = Ack::Replicas(2), .timeout = kPatient.timeout})
        .status();
  };
  Node& replica = *group.replicas()[0];
  EXPECT_EQ(push(replica, 20), absl::OkStatus());
  EXPECT_EQ(ReasonOf(push(replica, 33)), Reason::kTooLarge) << "by the master";
  EXPECT_EQ(ReasonOf(push(replica, 50)), Reason::kTooLarge) << "before it is sent";
  const auto popped = replica.List("l").PopMany(ListEnd::kFront, 20, {.timeout = kPatient.timeout});
  ASSERT_TRUE(popped.ok()) << popped.status();
  EXPECT_TRUE(popped->value == std::vector(20, value));
}

TEST(NodeForward, AClosingReplicaStillForwardsAcceptedWrites) {
  LiveGroup group(3, [](Options& o) { o.data_dir.clear(); });
  const size_t replica = (group.master_index() + 1) % 3;
  constexpr int kWrites = 1000;
  int confirmed = 0;
  for (int i = 0; i < kWrites; ++i) {
    const auto count = [&](const auto& result) { confirmed += result.ok(); };
    ASSERT_TRUE(group.live(replica)->async().Increment("n", 1, kPatient).Then(count).accepted());
  }
  group.Close(replica);
  EXPECT_EQ(confirmed, kWrites);
  EXPECT_EQ(group.master().Get("n", Freshness::Linearizable()).value().data, absl::StrCat(kWrites));
}

TEST(NodeForward, WithoutAMasterTheCloseCancelsWritesWithinItsTimeout) {
  Options options = OptionsOfGroup(3, "")[0];
  options.close_timeout = absl::Milliseconds(200);
  auto node = Node::Open(options).value();
  absl::Status result;
  ASSERT_TRUE(node->async()
                  .Set("k", "v", {.timeout = absl::Hours(1)})
                  .Then([&](const auto& set) { result = set.status(); })
                  .accepted());
  node.reset();
  EXPECT_TRUE(absl::IsCancelled(result)) << result;
}

TEST(NodeForward, WritesWaitingForAMasterAreReportedAsMemoryUse) {
  Group group(2, InMemory([](Options& o) { o.close_timeout = absl::Seconds(1); }));
  Node& here = Replica(group);
  group.Stop(group.master());
  EXPECT_EQ(here.status().memory.forwarding_bytes, 0u);
  const std::string value(1 << 20, 'v');
  EXPECT_TRUE(here.async()
                  .Set("k", value, {.timeout = absl::Seconds(60)})
                  .Then([](const auto&) {})
                  .accepted());
  EXPECT_TRUE(Eventually([&] { return here.status().memory.forwarding_bytes > value.size(); }));
}

}  // namespace
}  // namespace vigil::test
