// Tests of three nodes: after any operation on the master the replicas have the same data.
#include "tests/support/group.h"

#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"

namespace vigil::test {
namespace {

// Waits until the replicas have the master's whole log, and compares all data.
void ExpectAlike(Group& group) {
  const uint64_t last = Master(group).status().last_index;
  for (Node* replica : {&Replica(group), &Replica(group, 1)}) {
    ASSERT_TRUE(Eventually([&] { return replica->status().last_index >= last; }));
  }
  for (Node* replica : {&Replica(group), &Replica(group, 1)}) {
    EXPECT_TRUE(Eventually([&] { return DataOf(*replica) == DataOf(Master(group)); }));
  }
}

// The log in the master's memory no longer has what the replica missed.
TEST(NodeGroup, AReplicaThatWasAwayForLongContinuesFromTheLogOnDisk) {
  Group group(3, OnDisk([](Options& o) {
                o.log_memory_bytes = 1 << 20;
                o.max_value_bytes = 64 << 10;
              }));
  const int away = group.replicas()[0];
  group.Stop(away);
  const std::string value(1000, 'v');
  ASSERT_TRUE(SetKeys(Master(group), "k", 10'000, value).ok());
  ASSERT_GT(Master(group).status().log_first_index, 1000u);
  group.Restart(away);
  ExpectAlike(group);
  EXPECT_EQ(group[away].status().full_syncs, 0u);
}

TEST(NodeGroup, AReplicaContinuesFromTheDiskOfAMasterThatHasRestarted) {
  Group group(3, OnDisk());
  const int away = group.replicas()[0];
  ASSERT_TRUE(Master(group).Set("first", "v").ok());
  ExpectAlike(group);
  group.Stop(away);
  ASSERT_TRUE(SetKeys(Master(group), "k", 1000).ok());
  for (const int step : {2, 1}) group.Stop((away + step) % 3);
  for (const int step : {1, 2, 3}) group.Restart((away + step) % 3);
  Node& replica = group[away];
  ASSERT_TRUE(Eventually([&] { return replica.KeyCount().value_or(0) == 1001; }));
  EXPECT_EQ(replica.status().full_syncs, 0u);
}

TEST(NodeGroup, OnlyTheMasterEvictsAndTheReplicasFollow) {
  Group group(3, OnDisk([](Options& o) {
                o.max_memory = size_t{2} << 20;
                o.eviction = Eviction::kAllkeysLru;
              }));
  Node& master = Master(group);
  std::vector<Subscription> watches;
  std::vector<std::unique_ptr<std::atomic<uint64_t>>> evicted;
  const auto watch = [&](Node& node) {
    auto& count = *evicted.emplace_back(std::make_unique<std::atomic<uint64_t>>(0));
    auto added = node.Watch({.kinds = ChangeKind::kEvicted},
                            [&count](const ChangeBatch& batch) { count += batch.changes.size(); });
    ASSERT_TRUE(added.ok());
    watches.push_back(*std::move(added));
  };
  watch(master);
  for (Node* replica : {&Replica(group), &Replica(group, 1)}) watch(*replica);
  constexpr int kKeys = 6000;
  for (int i = 0; i < kKeys; ++i) {
    ASSERT_TRUE(master.Set(absl::StrCat("k", i), std::string(1000, 'v')).ok());
    // Reads on a replica do not make it evict other keys than the master.
    Replica(group).Get("k1").status().IgnoreError();
  }
  ExpectAlike(group);
  const uint64_t gone = kKeys - master.KeyCount().value();
  EXPECT_GT(gone, 3000u);
  for (const auto& count : evicted) {
    EXPECT_TRUE(Eventually([&] { return *count == gone; })) << *count << " of " << gone;
  }
}

TEST(NodeGroup, KeysExpireEverywhere) {
  Group group(3, OnDisk());
  Node& master = Master(group);
  for (int i = 0; i < 1000; ++i) {
    ASSERT_TRUE(
        master.Set(absl::StrCat("k", i), "v", {.ttl = absl::Milliseconds(i % 200 + 1)}).ok());
  }
  ASSERT_TRUE(master.Set("stays", "v").ok());
  for (Node* node : {&Replica(group), &Replica(group, 1), &master}) {
    EXPECT_TRUE(Eventually([&] { return node->KeyCount().value_or(0) == 1; }))
        << node->KeyCount().value_or(0);
  }
  ExpectAlike(group);
}

TEST(NodeGroup, WithoutForwardingAReplicaRefusesEveryWriteAndNamesTheMaster) {
  Group group(3, OnDisk([](Options& options) { options.forward_writes = false; }));
  Node& master = Master(group);
  Node& replica = Replica(group);
  ASSERT_TRUE(master.Set("k", "v", {.ack = Ack::kQuorum}).ok());
  ASSERT_TRUE(Eventually([&] { return !replica.status().role.master.empty(); }));
  const absl::Status statuses[] = {
      replica.Set("k", "w").status(),
      replica.Delete("k").status(),
      replica.DeleteMany({"k"}).status(),
      replica.Increment("n").status(),
      replica.IncrementFloat("n", 1).status(),
      replica.Append("k", "w").status(),
      replica.SetRange("k", 0, "w").status(),
      replica.Rename("k", "n").status(),
      replica.Expire("k", absl::Hours(1)).status(),
      replica.Persist("k").status(),
      replica.Write(Batch().Set("k", "w")).status(),
      replica.FlushDatabase().status(),
      replica.FlushAll().status(),
      replica.SwapDatabases(0, 1).status(),
  };
  for (const absl::Status& status : statuses) {
    EXPECT_EQ(status.code(), absl::StatusCode::kFailedPrecondition) << status;
    ASSERT_TRUE(MasterOf(status).has_value()) << status;
    EXPECT_EQ(MasterOf(status)->name, master.status().server.node_id);
  }
  ExpectAlike(group);
}

}  // namespace
}  // namespace vigil::test
