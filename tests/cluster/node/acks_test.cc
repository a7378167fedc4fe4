// Tests of Acks, and of the options that limit the loss of writes in a failover.
#include <gtest/gtest.h>

#include "absl/strings/match.h"
#include "engine/concurrency/clock.h"
#include "tests/cluster/live_group.h"
#include "tests/support/group.h"

namespace vigil::test {
namespace {

TEST(NodeAcks, EachLevelIsReached) {
  Group group(3, {.directories = true, .configure = [](Options& o) { o.fsync = Fsync::kNever; }});
  Node& master = group[group.master()];
  for (const Ack& ack : {Ack(Ack::kMemory), Ack(Ack::kDisk), Ack::Replicas(1), Ack::Replicas(2),
                         Ack(Ack::kQuorum), Ack(Ack::kQuorumDurable)}) {
    const auto set = master.Set("k", "v", {.ack = ack});
    ASSERT_TRUE(set.ok()) << set.status();
    EXPECT_EQ(set->receipt.reached, ack);
    const auto later = master.Wait(master.Set("k", "v")->receipt, ack);
    ASSERT_TRUE(later.ok()) << later.status();
    EXPECT_EQ(later->reached, ack);
  }
  // The nodes sync only because this write asks for it.
  const Receipt synced = master.Set("k", "v", {.ack = Ack::kQuorumDurable})->receipt;
  int members = master.status().durable_index >= synced.index;
  for (int replica : group.replicas())
    members += group[replica].status().durable_index >= synced.index;
  EXPECT_GE(members, 2);
}

TEST(NodeAcks, UnreplicatedWritesAreBoundedAndReported) {
  Group group(3, {.directories = true, .configure = [](Options& o) {
                    o.max_unreplicated_bytes = 1;
                    o.sentinel.down_after = absl::Seconds(20);
                    o.sentinel.failover_timeout = absl::Seconds(30);
                  }});
  Node& master = group[group.master()];
  ASSERT_TRUE(master.Set("k", "v", {.ack = Ack::Replicas(2)}).ok());
  const auto unreplicated = [&] { return master.status().unreplicated; };
  ASSERT_TRUE(Eventually([&] { return unreplicated().operations == 0; }));
  for (int i : group.replicas()) group.Stop(i);
  ASSERT_TRUE(master.Set("k", "v").ok());
  const SystemClock clock;
  const MonoTime began = clock.Mono();
  const auto late = master.Set("late", "v", {.timeout = absl::Milliseconds(50)});
  const absl::Duration took = clock.Mono() - began;
  EXPECT_TRUE(absl::IsResourceExhausted(late.status())) << late.status();
  const BackPressureStatus reported = master.status().back_pressure;
  EXPECT_EQ(reported.refused.unreplicated, 1u);
  EXPECT_EQ(reported.delayed_writes, 1u);
  // `delayed` is the rest of the time-out when the write began to wait.
  EXPECT_GE(took, absl::Milliseconds(50));
  EXPECT_GT(reported.delayed, absl::ZeroDuration());
  EXPECT_LE(reported.delayed, took);
  EXPECT_FALSE(master.Exists("late").value());
  EXPECT_EQ(unreplicated().operations, 1u);
  EXPECT_GT(unreplicated().bytes, 0u);
  // The age is that of the replicator's last step, which may be a while ago.
  EXPECT_TRUE(Eventually([&] { return unreplicated().age >= absl::Milliseconds(50); }));
  EXPECT_TRUE(
      absl::StrContains(InfoText(master.status(), "replication"), "unreplicated_operations:1\n"));
  for (int i : group.replicas()) group.Restart(i);
  EXPECT_TRUE(master.Set("late", "v", {.timeout = absl::Seconds(20)}).ok());
}

TEST(NodeAcks, AMasterWithoutEnoughReplicasRefusesWrites) {
  Group group(3, {.directories = true, .configure = [](Options& o) {
                    o.min_replicas_to_write = 1;
                    o.sentinel.down_after = absl::Seconds(20);
                    o.sentinel.failover_timeout = absl::Seconds(30);
                  }});
  Node& master = group[group.master()];
  ASSERT_TRUE(Eventually([&] { return master.status().good_replicas == 2; }));
  ASSERT_TRUE(master.Set("k", "v").ok());
  for (int i : group.replicas()) group.Stop(i);
  absl::Status refused;
  ASSERT_TRUE(Eventually([&] {
    refused = master.Set("k", "v").status();
    return !refused.ok();
  }));
  EXPECT_TRUE(absl::IsUnavailable(refused)) << refused;
  EXPECT_GT(master.status().back_pressure.refused.replicas, 0u);
  EXPECT_TRUE(absl::StrContains(refused.message(), "0 good replicas, 1 needed"));
  for (int i : group.replicas()) group.Restart(i);
  EXPECT_TRUE(Eventually([&] { return master.Set("k", "v").ok(); }));
}

TEST(NodeAcks, AnIsolatedMasterRefusesQuorumWritesAndOptionallyAll) {
  for (const bool all : {false, true}) {
    Group group(2, {.directories = true,
                    .configure = [&](Options& o) { o.refuse_writes_when_isolated = all; }});
    Node& master = group[group.master()];
    const int other = 1 - group.master();
    group.Stop(other);
    const SetOptions quorum = {.ack = Ack::kQuorum, .timeout = absl::Milliseconds(10)};
    ASSERT_TRUE(
        Eventually([&] { return absl::IsUnavailable(master.Set("probe", "v", quorum).status()); }));
    EXPECT_EQ(master.Set("k", "v").status().code(),
              all ? absl::StatusCode::kUnavailable : absl::StatusCode::kOk);
    EXPECT_EQ(master.Get("k", Freshness::Local()).ok(), !all);
    group.Restart(other);
    EXPECT_TRUE(Eventually([&] { return master.Set("k", "v").ok(); }));
  }
}

}  // namespace
}  // namespace vigil::test
