#include "replication/replicator.h"

#include <algorithm>
#include <atomic>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/replication/engine_group.h"
#include "tests/support/mutation.h"
#include "tests/support/temp_dir.h"

namespace vigil::replication {
namespace {

constexpr Epoch kFirst{1, NodeId{9}};
constexpr Epoch kSecond{2, NodeId{9}};

// Writes `keys` values, and goes on until the log no longer has the first of them.
// A number of writes does not ensure that: the log is cut later, and only between blobs.
bool WriteMoreThanTheLogKeeps(EngineGroup& group, EngineGroup::Node& master, int keys = 3000,
                              size_t value_bytes = 100) {
  const uint64_t first = master.engine->last_index() + 1;
  const std::string value(value_bytes, 'v');
  for (int i = 0; i < keys; ++i) master.Set("key" + std::to_string(i), value);
  return group.Eventually([&] {
    if (!master.engine->ReadLog(first, 1).ok()) return true;
    master.Set("key0", value);
    return false;
  });
}

// Forms the group, and closes c while the master writes more than its log keeps. So c needs a full
// sync when it returns.
bool LeaveCBehind(EngineGroup& group, int keys = 3000, size_t value_bytes = 100) {
  group.Bootstrap();
  if (!group.AreLevel(group[0], group[2])) return false;
  group.Close(group[2]);
  return WriteMoreThanTheLogKeeps(group, group[0], keys, value_bytes);
}

// Opens a node again, as a replica of the first master.
void Reopen(EngineGroup& group, EngineGroup::Node& node) {
  group.Open(node);
  group.Follow(node, group[0], kFirst);
}

// Reopens a node, and waits until its full sync has begun. Then its disk hangs.
bool ReopenAndHangInSync(EngineGroup& group, EngineGroup::Node& node) {
  const auto hung = std::make_shared<std::atomic<bool>>(false);
  node.on_role = [&node, hung] {
    if (!node.replicator->status().syncing || *hung) return;
    node.disk->Hang(true);
    *hung = true;  // only now, or the caller's Hang(false) could come first
  };
  Reopen(group, node);
  return group.Eventually([&] { return hung->load(); });
}

// Stops all messages to a node as soon as its sync has begun.
void FreezeInSync(EngineGroup& group, EngineGroup::Node& node) {
  node.on_role = [&group, &node] {
    if (node.replicator->status().syncing) group.network().Freeze(node.address, true);
  };
}

// Ends FreezeInSync() of c, which then catches up in a third epoch.
void ExpectThatCCatchesUp(EngineGroup& group) {
  group.network().Freeze("c:1", false);
  const Epoch third{3, NodeId{9}};
  group.Fence(group[1], third);
  ASSERT_TRUE(group.Promote(group[0], third, group.Fence(group[0], third)));
  group.Follow(group[1], group[0], third);
  group[2].on_role = nullptr;
  group.Follow(group[2], group[0], third);
  EXPECT_TRUE(group.AreLevel(group[0], group[2]));
}

TEST(Replicator, WritesReachReplicasAndAreCommitted) {
  EngineGroup group;
  group.Bootstrap();
  uint64_t last = 0;
  for (int i = 0; i < 200; ++i) {
    last = group[0].Set("key" + std::to_string(i), "value");
  }
  EXPECT_TRUE(group[0].AwaitCommit(last, absl::Seconds(30)));
  for (size_t replica : {1, 2}) {
    EXPECT_TRUE(group.AreLevel(group[0], group[replica]));
    EXPECT_TRUE(group.Eventually([&] { return group[replica].replicator->view().formed; }));
    EXPECT_EQ(group[replica].Set("key", "value"), 0u) << "its gate is closed";
  }
}

// Regression test: right after the answer a write could still be refused.
TEST(Replicator, APromotionIsAnnouncedOnlyOnceTheNodeIsMaster) {
  GroupOptions options;
  options.members = 1;
  EngineGroup group(options);
  Replicator& replicator = *group[0].replicator;
  const MemberView member = group.Fence(group[0], kFirst).view;
  std::promise<std::pair<Role, Epoch>> found;
  replicator.Promote(
      {.epoch = kFirst,
       .position = member.position,
       .nonce = member.nonce,
       .all_members = true,
       .configuration = {.members = {{member.name, member.address, member.id}}}},
      [&](const PromoteReply& reply) {
        EXPECT_TRUE(reply.promoted) << reply.refusal;
        found.set_value({replicator.status().view.role, replicator.commit_point().epoch});
      });
  EXPECT_EQ(found.get_future().get(), std::pair(Role::kMaster, kFirst));
}

// No heartbeat and no waiting call wakes the replicator here. It checks the log by itself while
// there are writes, and the first write after a pause wakes it.
TEST(Replicator, WithoutADiskItFollowsTheLog) {
  GroupOptions options;
  options.members = 1;
  options.without_disk = true;
  options.replication.heartbeat = options.replication.tick_max = absl::Minutes(10);
  EngineGroup group(options);
  group.Bootstrap();
  for (int i = 0; i < 4; ++i) {
    for (int k = 0; k < 3; ++k) {
      const uint64_t last = group[0].Set("key", "value");
      ASSERT_TRUE(group[0].AwaitCommit(last, absl::Seconds(30)));
    }
    EXPECT_FALSE(group[0].AwaitCommit(UINT64_MAX, absl::Milliseconds(100)));
  }
}

TEST(Replicator, ReplicasGetRecordsAndTheirCommitWithoutATick) {
  GroupOptions options = Patient();
  options.watched = false;
  options.replication.heartbeat = options.replication.tick_max = absl::Minutes(10);
  EngineGroup group(options);
  group.Bootstrap();
  for (int i = 0; i < 20; ++i) {
    const uint64_t last = group[0].Set("key", "value");
    for (const size_t replica : {1, 2}) {
      ASSERT_TRUE(group.Eventually([&] {
        return group[replica].engine->last_index() == last &&
               group[replica].replicator->log_facts().commit == last;
      }));
    }
  }
}

// No tick comes here either.
TEST(Replicator, AnOnlyVoterThatNobodyWatchesCommitsWhenItIsAsked) {
  for (const bool without_disk : {false, true}) {
    GroupOptions options;
    options.members = 1;
    options.without_disk = without_disk;
    options.watched = false;
    options.replication.heartbeat = options.replication.tick_max = absl::Minutes(10);
    EngineGroup group(options);
    group.Bootstrap();
    for (int i = 0; i < 100; ++i) {
      const uint64_t last = group[0].Set("key", "value");
      group[0].replicator->Want({.quorum = true});
      group[0].replicator->Flush();
      ASSERT_TRUE(group[0].AwaitCommit(last, absl::Seconds(30)));
    }
  }
}

TEST(Replicator, TheCommitPointStandsStillWithoutAQuorumAndEndsWithItsEpoch) {
  EngineGroup group;
  group.Bootstrap();
  group.Separate();
  const uint64_t index = group[0].Set("key", "value");
  EXPECT_FALSE(group[0].AwaitCommit(index, absl::Milliseconds(20)));
  EXPECT_TRUE(group.Eventually([&] { return group[0].status().isolated; }));

  std::thread fence([&] { group.Fence(group[0], kSecond); });
  EXPECT_FALSE(group[0].AwaitCommit(index, absl::InfiniteDuration(), kFirst));
  fence.join();
}

TEST(Replicator, AStoppedNodeUnblocksItsWriters) {
  EngineGroup group;
  group.Bootstrap();
  std::thread stop([&] { group[0].replicator->Stop(); });
  EXPECT_FALSE(group[0].AwaitCommit(1 << 20, absl::InfiniteDuration(), kFirst));
  stop.join();
}

TEST(Replicator, AReplicaNeitherExpiresNorEvictsByItself) {
  GroupOptions options;
  // Only when the test asks for it.
  options.engine.housekeeping_period = absl::Hours(1);
  options.engine.max_memory = size_t{1} << 20;
  options.engine.eviction = Eviction::kAllkeysLru;
  EngineGroup group(options);
  group.Bootstrap();
  for (int i = 0; i < 3000; ++i) {
    ASSERT_NE(group[0].Set("key" + std::to_string(i), std::string(999, 'v')), 0u);
  }
  EXPECT_TRUE(group.AreLevel(group[0], group[1]));
  EXPECT_GT(group[0].engine->status().evicted_keys, 1000u);
  EXPECT_EQ(group[1].engine->status().evicted_keys, 0u);

  const WallTime soon{SystemClock().Wall().ms + 1};
  ASSERT_TRUE(engine::SetKey(*group[0].engine, "brief", "v", soon, {INT64_MAX}).ok());
  EXPECT_TRUE(group.Eventually([&] {
    return group[1].engine->last_index() == group[0].engine->last_index() &&
           SystemClock().Wall() > soon;
  }));
  const uint64_t keys = group[1].engine->KeyCount();
  EXPECT_FALSE(group[1].engine->Exists("brief")) << "hidden";
  EXPECT_EQ(group[1].engine->DeleteExpired(), 0u);
  EXPECT_EQ(group[1].engine->KeyCount(), keys) << "but there";
  EXPECT_EQ(group[0].engine->DeleteExpired(), 1u);
  EXPECT_TRUE(group.Eventually([&] { return group[1].engine->KeyCount() == keys - 1; }));
}

TEST(Replicator, AFullSyncWhileWritingIsExact) {
  EngineGroup group(LittleLog());
  group.Close(group[2]);
  group.Open(group[2]);  // Bootstrap() needs all three
  group.Bootstrap();
  group.Close(group[2]);
  ASSERT_TRUE(WriteMoreThanTheLogKeeps(group, group[0]));
  std::atomic<bool> stop = false;
  // It ends at some time: a writer that is faster than a full sync can make it begin again and
  // again.
  std::thread writer([&] {
    for (int i = 0; !stop && i < 50'000; ++i) {
      group[0].Set("key" + std::to_string(i % 4000), std::to_string(i));
    }
  });
  Reopen(group, group[2]);
  EXPECT_TRUE(group.Eventually([&] {
    const ReplicatorStatus status = group[2].status();
    return status.counters.full_syncs > 0 && status.view.linked;
  }));
  stop = true;
  writer.join();
  EXPECT_TRUE(group.AreLevel(group[0], group[2]));
  EXPECT_TRUE(group[2].replicator->view().formed);
  EXPECT_EQ(group[2].status().dropped.dropped_writes, 0u);
}

TEST(Replicator, AFullSyncContinuesAfterABrokenStream) {
  GroupOptions options = LittleLog();
  // The log of the master reaches back to the beginning of the full sync.
  options.engine.log_memory_bytes = 4 << 20;
  EngineGroup group(options);
  ASSERT_TRUE(LeaveCBehind(group, 8000, 1000));
  // Limit the writes to what the master's log holds. Otherwise the full sync would have to begin
  // again.
  std::atomic<int> writes = 0;
  std::atomic<bool> stop = false;
  std::thread writer([&] {
    for (int i = 0; !stop;) {
      if (i < writes) {
        group[0].Set("key" + std::to_string(i % 9000), std::to_string(i));
        ++i;
      } else {
        std::this_thread::yield();
      }
    }
  });
  EngineGroup::Node& c = group[2];
  Reopen(group, c);
  for (int cuts = 0; cuts < 5; ++cuts) {
    writes += 5000;
    const uint64_t before = c.status().counters.resumed_full_syncs;
    EXPECT_TRUE(group.Eventually([&] { return c.status().syncing; }));
    group.network().Cut("a:1", "c:1");
    EXPECT_TRUE(group.Eventually(
        [&] { return c.status().counters.resumed_full_syncs > before || c.status().view.linked; }));
  }
  stop = true;
  writer.join();
  EXPECT_TRUE(group.AreLevel(group[0], c));
  EXPECT_EQ(c.status().counters.full_syncs, 1u);
  EXPECT_GE(c.status().counters.resumed_full_syncs, 1u);
}

TEST(Replicator, ALogReaderLearnsOfTheSwitchAfterAResumedSync) {
  GroupOptions options = LittleLog();
  options.engine.log_memory_bytes = 4 << 20;
  EngineGroup group(options);
  ASSERT_TRUE(LeaveCBehind(group, 16'000, 1000));
  EngineGroup::Node& c = group[2];
  ASSERT_TRUE(ReopenAndHangInSync(group, c));
  // Break the stream in the middle of the sync, and refuse a new one for a while.
  group.network().Refuse("a:1", "c:1", true);
  group.network().Cut("a:1", "c:1");
  c.disk->Hang(false);
  ASSERT_TRUE(group.Eventually([&] { return !c.replicator->log_facts().replacing; }));
  const uint64_t generation = c.replicator->log_facts().generation;
  group.network().Refuse("a:1", "c:1", false);
  EXPECT_TRUE(group.AreLevel(group[0], c));
  EXPECT_EQ(c.status().counters.full_syncs, 1u);
  EXPECT_EQ(c.status().counters.resumed_full_syncs, 1u);
  EXPECT_GT(c.replicator->log_facts().generation, generation);
}

TEST(Replicator, TwoFullSyncsAtOnceShareTheSnapshot) {
  EngineGroup group(LittleLog());
  group.Bootstrap();
  for (size_t i : {1, 2}) ASSERT_TRUE(group.AreLevel(group[0], group[i]));
  for (size_t i : {1, 2}) group.Close(group[i]);
  ASSERT_TRUE(WriteMoreThanTheLogKeeps(group, group[0], 16'000, 1000));
  // The second full sync begins in the middle of the first, which is suspended there.
  for (size_t i : {1, 2}) EXPECT_TRUE(ReopenAndHangInSync(group, group[i]));
  group[1].disk->Hang(false);
  EXPECT_TRUE(group.Eventually([&] { return group[0].engine->shared_snapshot_chunks() > 0; }));
  group[2].disk->Hang(false);
  for (size_t i : {1, 2}) {
    EXPECT_TRUE(group.AreLevel(group[0], group[i]));
    EXPECT_EQ(group[i].status().counters.full_syncs, 1u);
  }
}

TEST(Replicator, AFenceInMidSyncFallsBackToTheOldDataSet) {
  EngineGroup group(LittleLog());
  ASSERT_TRUE(LeaveCBehind(group));
  EngineGroup::Node& c = group[2];
  FreezeInSync(group, c);
  Reopen(group, c);
  ASSERT_TRUE(group.Eventually([&] { return c.status().syncing; }));
  // Read this only now: c may first have followed until the log that it needed was trimmed.
  const uint64_t last = c.engine->last_index();

  const FenceReply fenced = group.Fence(c, kSecond);
  EXPECT_TRUE(fenced.promised);
  EXPECT_TRUE(fenced.view.exact);
  EXPECT_TRUE(fenced.view.formed);
  EXPECT_EQ(fenced.view.position.index, last);
  EXPECT_EQ(c.engine->last_index(), last);

  ExpectThatCCatchesUp(group);
}

// The same without memory for two data sets: the old one comes back from the disk.
TEST(Replicator, AFenceInMidSyncBringsBackTheOldDataThatWereFreed) {
  EngineGroup group(LittleLog());
  group.Bootstrap();
  group[0].Set("old", "value");
  ASSERT_TRUE(group.AreLevel(group[0], group[2]));
  group.Close(group[2]);
  ASSERT_TRUE(WriteMoreThanTheLogKeeps(group, group[0]));
  EngineGroup::Node& c = group[2];
  FreezeInSync(group, c);
  group.Open(c);
  c.engine->SetOptions({.max_memory = 1});
  group.Follow(c, group[0], kFirst);
  ASSERT_TRUE(group.Eventually([&] { return c.status().syncing; }));
  EXPECT_TRUE(c.engine->loading());
  EXPECT_FALSE(c.engine->Exists("old"));
  EXPECT_FALSE(c.replicator->view().exact);
  const uint64_t last = c.engine->last_index();

  const FenceReply fenced = group.Fence(c, kSecond);
  EXPECT_TRUE(fenced.promised) << "it does not wait for the data";
  EXPECT_FALSE(fenced.view.exact);
  EXPECT_TRUE(fenced.view.formed);
  EXPECT_EQ(fenced.view.position.index, last);
  ASSERT_TRUE(group.Eventually([&] { return c.replicator->view().exact; }));
  EXPECT_FALSE(c.engine->loading());
  EXPECT_EQ(c.engine->last_index(), last);
  EXPECT_EQ(c.engine->Get("old")->value, "value");

  ExpectThatCCatchesUp(group);
}

// The replicator's thread, which sends the acknowledgements, waits for the disk, but the master
// still gets signs of life from the replica.
TEST(Replicator, AReplicaThatItsDiskHoldsUpInAFullSyncIsNotGivenUp) {
  GroupOptions options = LittleLog();
  options.replication.link_timeout = absl::Milliseconds(500);
  EngineGroup group(options);
  ASSERT_TRUE(LeaveCBehind(group));
  EngineGroup::Node& c = group[2];
  ASSERT_TRUE(ReopenAndHangInSync(group, c));
  const MonoTime until = SystemClock().Mono() + 3 * options.replication.link_timeout;
  ASSERT_TRUE(group.Eventually([&] { return SystemClock().Mono() > until; }));
  EXPECT_TRUE(c.status().syncing);
  c.disk->Hang(false);
  EXPECT_TRUE(group.AreLevel(group[0], c));
  EXPECT_EQ(c.status().counters.full_syncs, 1u);
  EXPECT_EQ(c.status().counters.resumed_full_syncs, 0u) << "the link was given up";
}

TEST(Replicator, AReplicaLearnsFromItsMasterThatItIsInSync) {
  EngineGroup group;
  group.Bootstrap();
  EXPECT_TRUE(group.Eventually([&] { return group[1].status().in_sync; }));
  group.Separate();
  EXPECT_TRUE(group.Eventually([&] { return !group[1].status().in_sync; }));
}

// Regression test: the master closed their streams, and counted as isolated.
TEST(Replicator, ReplicasThatApplyALargeRecordAreNotSilent) {
  GroupOptions options;
  options.replication.link_timeout = absl::Milliseconds(500);
  options.replication.isolation_timeout = options.replication.link_timeout;
  EngineGroup group(options);
  group.Bootstrap();
  group[0].Set("key", "value");
  for (size_t replica : {1, 2}) {
    ASSERT_TRUE(group.AreLevel(group[0], group[replica]));
    group[replica].disk->Hang(true);
  }
  group[0].Set("large", std::string(8 << 20, 'v'));
  const MonoTime until = SystemClock().Mono() + 2 * options.replication.link_timeout;
  ASSERT_TRUE(group.Eventually([&] { return SystemClock().Mono() > until; }));
  EXPECT_TRUE(group.Eventually([&] { return !group[0].replicator->isolated(); }));
  for (size_t replica : {1, 2}) {
    group[replica].disk->Hang(false);
    EXPECT_TRUE(group.AreLevel(group[0], group[replica]));
  }
}

// A read asks both replicas for an echo, on the calling thread if it is its turn.
TEST(Replicator, AReplicaThatHangsHoldsNoReadUp) {
  GroupOptions options;
  options.replication.link_timeout = absl::Hours(1);
  EngineGroup group(options);
  group.Bootstrap();
  group[0].Set("key", "value");
  for (size_t replica : {1, 2}) EXPECT_TRUE(group.AreLevel(group[0], group[replica]));
  group.network().Freeze("c:1", true);
  std::atomic<int> confirmed{0};
  for (int i = 1; i <= 100; ++i) {
    group[0].replicator->AskRead(MonoTime::InfiniteFuture(), [&](const ReadAnswer& answer) {
      if (answer.outcome == ReadOutcome::kConfirmed) ++confirmed;
    });
    ASSERT_TRUE(group.Eventually([&] { return confirmed == i; })) << i;
  }
  group.network().Freeze("c:1", false);
}

// Only a master continues in memory. A replica that cannot store records is of no use.
TEST(Replicator, AReplicaThatContinuesInMemoryIsOutWhenItsDiskFails) {
  GroupOptions options;
  options.engine.on_storage_failure = OnStorageFailure::kContinueInMemory;
  EngineGroup group(options);
  group.Bootstrap();
  group[1].disk->FailWrites(absl::InternalError("no space"));
  group[0].Set("key", "value");
  EXPECT_TRUE(group.Eventually([&] { return !group[1].replicator->view().healthy; }));
  EXPECT_TRUE(group.AreLevel(group[0], group[2]));
}

TEST(Replicator, AMasterWithABrokenDiskStepsDown) {
  EngineGroup group;
  group.Bootstrap();
  const uint64_t last = group[0].Set("key", "value");
  ASSERT_TRUE(group[0].AwaitCommit(last, absl::Seconds(30)));
  group[0].disk->FailWrites(absl::InternalError("no space"));
  group[0].Set("lost", "value");
  EXPECT_TRUE(group.Eventually([&] {
    const MemberView view = group[0].replicator->view();
    return view.role == Role::kReplica && !view.healthy;
  }));
  EXPECT_EQ(group[0].replicator->master_epoch(), Epoch{});
  EXPECT_EQ(group[0].Set("key", "more"), 0u);
  EXPECT_FALSE(group.Fence(group[0], kSecond).promised);
  EXPECT_TRUE(group[0].engine->Get("key").has_value()) << "reads go on";

  const size_t master = group.FailOver(kSecond);
  EXPECT_TRUE(group.AreLevel(group[1], group[2]));
  EXPECT_TRUE(group[master].engine->Get("key").has_value());
}

// Its thread writes a change of members to the disk, and waits for it.
TEST(Replicator, AMasterWhoseThreadHangsCountsNoReplicaAsGood) {
  GroupOptions options;
  options.replication.min_replicas_to_write = 1;
  options.replication.min_replicas_max_lag = absl::Milliseconds(500);
  EngineGroup group(options);
  group.Bootstrap();
  Replicator& master = *group[0].replicator;
  ASSERT_TRUE(group.Eventually(
      [&] { return master.write_terms().good_replicas == 2 && !master.isolated(); }));
  group[0].disk->Hang(true);
  master.ChangeMembers({.kind = ChangeRequest::Kind::kRemove, .name = "c"},
                       MonoTime::InfiniteFuture(), [](const absl::Status&) {});
  EXPECT_TRUE(
      group.Eventually([&] { return master.write_terms().lacks_replicas && master.isolated(); }));
  EXPECT_TRUE(master.master_epoch()) << "it still believes to be the master";
  group[0].disk->Hang(false);
  EXPECT_TRUE(
      group.Eventually([&] { return !master.write_terms().lacks_replicas && !master.isolated(); }));
}

TEST(Replicator, AReaderIsToldWhenItsStepFailsOnABrokenDisk) {
  EngineGroup group;
  group.Bootstrap();
  Replicator& master = *group[0].replicator;
  std::atomic<int> answers{0};
  master.AskCommit(master.master_epoch(), /*index=*/1'000'000, MonoTime::InfiniteFuture(),
                   [&](const ReadAnswer& answer) {
                     EXPECT_NE(answer.outcome, ReadOutcome::kConfirmed);
                     ++answers;
                   });
  group[0].disk->FailWrites(absl::InternalError("no space"));
  // The promise does not reach the disk, so the following actions are skipped.
  master.Fence({.epoch = kSecond}, [](const FenceReply&) {});
  EXPECT_TRUE(group.Eventually([&] { return answers == 1; }));
}

// An old master, "a", that kept writing while the others elected a new one.
class OldMaster : public testing::Test {
 protected:
  explicit OldMaster(GroupOptions options = {})
      : group_([&] {
          options.folder = folder_.path();
          return options;
        }()) {
    group_.Bootstrap();
    for (int i = 0; i < 300; ++i) last_ = group_[0].Set("key" + std::to_string(i), "value");
    EXPECT_TRUE(group_[0].AwaitCommit(last_, absl::Seconds(30)));
    group_.Separate();
    group_[0].on_dropped = [this](const DroppedReport& report) {
      const std::vector<std::string> writes = Read(report.source);
      MutexLock lock(mu_);
      reported_.insert(reported_.end(), writes.begin(), writes.end());
      report.mark_delivered();
    };
  }

  // Makes writes that reach no replica, some of them to keys that all nodes have.
  void WriteAlone(int writes) {
    for (int i = 0; i < writes; ++i) {
      const std::string key = (i % 2 == 0 ? "key" : "lost") + std::to_string(i);
      const std::string value = "lost" + std::to_string(i);
      const uint64_t index = group_[0].Set(key, value);
      written_.push_back(absl::StrCat(key, "=", value, "@1/", index));
    }
  }

  // Lets a new master take over and write, and lets the old one follow it.
  EngineGroup::Node& FailOverAndWrite() {
    EngineGroup::Node& master = group_[group_.FailOver(kSecond)];
    for (int i = 0; i < 200; ++i)
      master.Set("key" + std::to_string(3 * i), "new" + std::to_string(i));
    group_.Join();
    return master;
  }

  std::vector<std::string> reported() {
    MutexLock lock(mu_);
    return reported_;
  }

  TempDir folder_;
  uint64_t last_ = 0;
  Mutex mu_;
  std::vector<std::string> reported_ ABSL_GUARDED_BY(mu_);
  std::vector<std::string> written_;
  EngineGroup group_;  // last: its callbacks use the others

 private:
  static std::vector<std::string> Read(const DroppedSource& source) {
    std::vector<std::string> writes;
    DroppedReader reader(source);
    const auto tail = reader.ReadHead();
    EXPECT_TRUE(tail.ok()) << tail.status();
    for (auto next = reader.Next(); next.ok() && next->has_value(); next = reader.Next()) {
      ForEachEffect((*next)->record, [&](const engine::RecordView& effect) {
        const Position at = tail->history.PositionAt(effect.index);
        writes.push_back(absl::StrCat(std::string(effect.key), "=", std::string(effect.value), "@",
                                      ToString(at)));
      });
    }
    return writes;
  }
};

class OldMasterOfALittleLog : public OldMaster {
 protected:
  OldMasterOfALittleLog() : OldMaster(LittleLog()) {}
};

TEST_F(OldMaster, RewindsAndReportsItsDroppedWrites) {
  WriteAlone(100);
  EngineGroup::Node& master = FailOverAndWrite();
  group_.Follow(group_[0], master, kSecond);
  EXPECT_TRUE(group_.AreLevel(group_[0], master));
  EXPECT_TRUE(group_.AreLevel(group_[1], group_[2]));
  EXPECT_TRUE(group_.Eventually([&] { return !reported().empty(); }));
  EXPECT_EQ(reported(), written_);
  const ReplicatorStatus status = group_[0].status();
  EXPECT_EQ(status.counters.rewinds, 1u);
  EXPECT_EQ(status.counters.full_syncs, 0u);
  EXPECT_TRUE(group_.Eventually([&] { return group_[0].status().dropped.dropped_writes == 100; }));
  EXPECT_TRUE(group_[0].replicator->view().formed);

  // After a restart it works like any other replica.
  group_.Close(group_[0]);
  group_.Open(group_[0]);
  group_.Follow(group_[0], master, kSecond);
  master.Set("after", "value");
  EXPECT_TRUE(group_.AreLevel(group_[0], master));
  EXPECT_EQ(reported().size(), 100u) << "told once";
}

TEST_F(OldMaster, HasNothingToHandBackIfAllArrived) {
  EngineGroup::Node& master = FailOverAndWrite();
  group_.Follow(group_[0], master, kSecond);
  EXPECT_TRUE(group_.AreLevel(group_[0], master));
  EXPECT_EQ(group_[0].status().counters.rewinds, 0u);
  EXPECT_TRUE(reported().empty());
}

TEST_F(OldMaster, APowerCutInTheMiddleOfTheRewindIsRepeated) {
  WriteAlone(100);
  EngineGroup::Node& old = group_[0];
  ASSERT_TRUE(old.engine->Sync().ok());
  EngineGroup::Node& master = FailOverAndWrite();
  for (int round = 0; round < 3; ++round) {
    FreezeInSync(group_, old);
    group_.Follow(old, master, kSecond);
    ASSERT_TRUE(group_.Eventually([&] { return old.status().syncing; }));
    EXPECT_EQ(old.engine->Get("lost1")->value, "lost1") << "reads go on";
    old.disk->PowerCut(0);
    group_.Close(old);
    old.on_role = nullptr;
    group_.network().Freeze("a:1", false);
    group_.Open(old);
    EXPECT_EQ(old.engine->Get("lost1")->value, "lost1");
    EXPECT_TRUE(reported().empty());
  }
  group_.Follow(old, master, kSecond);
  EXPECT_TRUE(group_.AreLevel(old, master));
  EXPECT_TRUE(group_.Eventually([&] { return !reported().empty(); }));
  EXPECT_EQ(reported(), written_);
}

TEST_F(OldMaster, AFenceInTheMiddleOfTheRewindFallsBack) {
  WriteAlone(20);
  EngineGroup::Node& old = group_[0];
  const uint64_t end = old.engine->last_index();
  EngineGroup::Node& master = FailOverAndWrite();
  FreezeInSync(group_, old);
  group_.Follow(old, master, kSecond);
  ASSERT_TRUE(group_.Eventually([&] { return old.status().syncing; }));
  const FenceReply fenced = group_.Fence(old, Epoch{3, NodeId{9}});
  EXPECT_TRUE(fenced.view.exact);
  EXPECT_TRUE(fenced.view.formed);
  EXPECT_EQ(fenced.view.position, (Position{kFirst, end}));
  EXPECT_EQ(old.engine->Get("lost1")->value, "lost1");
  EXPECT_TRUE(reported().empty());
  group_.network().Freeze("a:1", false);
}

TEST_F(OldMaster, AFullSyncReportsDroppedWritesThatCannotBeRewound) {
  WriteAlone(10);
  const int all[] = {0};
  const auto flushed =
      engine::Flush(*group_[0].engine, all, SystemClock().Mono() + absl::Seconds(30));
  ASSERT_TRUE(flushed.ok());
  EngineGroup::Node& master = FailOverAndWrite();
  group_.Follow(group_[0], master, kSecond);
  EXPECT_TRUE(group_.AreLevel(group_[0], master));
  EXPECT_TRUE(group_.Eventually([&] { return reported().size() == 11; }));
  EXPECT_EQ(group_[0].status().counters.full_syncs, 1u);
}

TEST_F(OldMasterOfALittleLog, AfterALongTimeAFullSyncReportsItsDroppedWrites) {
  WriteAlone(20);
  EngineGroup::Node& master = FailOverAndWrite();
  ASSERT_TRUE(WriteMoreThanTheLogKeeps(group_, master));
  group_.Follow(group_[0], master, kSecond);
  EXPECT_TRUE(group_.AreLevel(group_[0], master));
  EXPECT_TRUE(group_.Eventually([&] { return !reported().empty(); }));
  EXPECT_EQ(reported(), written_);
  EXPECT_GE(group_[0].status().counters.full_syncs, 1u);
}

TEST(Replicator, ASlowReplicaCostsTheMasterNoMemory) {
  EngineGroup group(LittleLog());
  group.Bootstrap();
  group.network().Freeze("c:1", true);
  uint64_t last = 0;
  size_t most = 0;
  for (int i = 0; i < 10'000; ++i) {
    last = group[0].Set("key" + std::to_string(i % 100), std::string(999, 'v'));
    most = std::max(most, group[0].engine->status().memory.log_bytes);
  }
  EXPECT_LE(most, 1u << 20) << "of 10 MB";
  EXPECT_TRUE(group[0].AwaitCommit(last, absl::Seconds(30))) << "the other replica is enough";
  group.network().Freeze("c:1", false);
  EXPECT_TRUE(group.AreLevel(group[0], group[2]));
}

// Regression test of a deadlock. Destroying a link waits for its handler, which waited for room in
// the inbox, but only the thread that destroyed the link could make room.
TEST(Replicator, ALinkIsEndedWhileItsDataWaits) {
  GroupOptions options;
  options.replication.message_bytes = 1 << 20;
  EngineGroup group(options);
  group.Bootstrap();
  std::atomic<bool> stop = false;
  std::thread writer([&] {
    for (int i = 0; !stop; ++i) {
      group[0].Set("key" + std::to_string(i % 8), std::string(300'000, 'v'));
    }
  });
  for (int i = 0; i < 20; ++i) {
    group.network().Cut("a:1", "c:1");
    EXPECT_TRUE(group.Fence(group[2], kFirst).promised) << "it still answers";
  }
  stop = true;
  writer.join();
  EXPECT_TRUE(group.AreLevel(group[0], group[2]));
}

TEST(Replicator, ReadersAreRefusedWhileTooManyWaitForAThreadThatHangsOnItsDisk) {
  EngineGroup group;
  group.Bootstrap();
  EngineGroup::Node& node = group[0];
  node.disk->Hang(true);
  // Make it persist a promise.
  node.replicator->Fence({.epoch = kSecond}, [](const FenceReply&) {});
  std::atomic<size_t> refused{0};
  const auto ask = [&] {
    return node.replicator->AskRead(MonoTime::InfiniteFuture(), [&](const ReadAnswer& answer) {
      refused += answer.outcome == ReadOutcome::kBusy;
    });
  };
  for (size_t i = 0; i < Inbox::kEventsMax; ++i) ask();
  const size_t before = refused;
  ask();
  EXPECT_EQ(refused, before + 1);
  node.disk->Hang(false);
  group.Close(node);
}

TEST(Replicator, AStoppedNodeAnswersReadsWithNoMaster) {
  EngineGroup group;
  group[0].replicator->Stop();
  std::optional<ReadOutcome> told;
  group[0].replicator->AskRead(MonoTime::InfiniteFuture(),
                               [&](const ReadAnswer& answer) { told = answer.outcome; });
  EXPECT_EQ(told, ReadOutcome::kNoMaster);
}

TEST(Replicator, AChangedLinkTimeoutAppliesToAStreamThatBringsNoHello) {
  struct MuteLink final : Link {
    bool Send(Message) override { return !closed; }
    bool HasRoom() override { return true; }
    void Close() override { closed = true; }

    std::atomic<bool> closed{false};
  };
  GroupOptions options;
  options.replication.dial_timeout = absl::Milliseconds(10);
  options.replication.link_timeout = absl::Hours(1);
  EngineGroup group(options);
  Options changed = options.replication;
  changed.address = group[0].address;
  changed.link_timeout = absl::Milliseconds(100);
  group[0].replicator->SetOptions(changed);
  // The replicator handles events in order, so it answers the fence after it has the new options.
  group.Fence(group[0], kFirst);
  const auto mute = std::make_shared<MuteLink>();
  group[0].replicator->OnAccepted(mute);
  EXPECT_TRUE(group.Eventually([&] { return mute->closed.load(); }));
}

TEST(Replicator, StopsInTheMiddleOfEverything) {
  for (int round = 0; round < 5; ++round) {
    EngineGroup group(LittleLog());
    group.Bootstrap();
    std::atomic<bool> stop = false;
    std::thread writer([&] {
      for (int i = 0; !stop; ++i) {
        group[0].Set("key" + std::to_string(i), std::string(200, 'v'));
      }
    });
    std::thread trouble([&] {
      while (!stop) group.network().Cut("a:1", "b:1");
    });
    ASSERT_TRUE(group.Eventually([&] { return group[0].engine->last_index() > 500; }));
    for (size_t i : {1, 0, 2}) group[i].replicator->Stop();
    stop = true;
    writer.join();
    trouble.join();
  }
}

TEST(ReplicatorLocks, AMasterWhoseTransactionHangsStepsDownButDoesNotPromise) {
  GroupOptions options;
  options.replication.link_timeout = absl::Milliseconds(100);
  EngineGroup group(options);
  group.Bootstrap();
  Replicator& master = *group[0].replicator;
  const auto body = [&](engine::Transaction*) {
    EXPECT_TRUE(group.Eventually([&] { return !master.view().healthy; }));
    const FenceReply fenced = group.Fence(group[0], kSecond);
    EXPECT_FALSE(fenced.promised);
    EXPECT_FALSE(fenced.view.healthy);
    EXPECT_EQ(fenced.view.role, Role::kReplica);
    return absl::OkStatus();
  };
  const auto ended = group[0].engine->Transact(
      {.all_keys = true, .busy_after = absl::ZeroDuration()}, body, MonoTime{});
  EXPECT_TRUE(absl::IsUnavailable(ended.status())) << ended.status();
  EXPECT_TRUE(group.Eventually([&] { return master.view().healthy; }));
  EXPECT_TRUE(group.Fence(group[0], kSecond).promised);
}

}  // namespace
}  // namespace vigil::replication
