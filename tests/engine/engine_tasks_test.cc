// Tests of what an engine reports about its long-running work, and about what writers wait for.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <future>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "engine/housekeeping/flush_task.h"
#include "engine/keyspace/data_set.h"
#include "engine/keyspace/shard_set.h"
#include "engine/memory/page_pool.h"
#include "tests/engine/engine_fixture.h"

namespace vigil::engine {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class EngineTasks : public EngineTest {
 protected:
  ~EngineTasks() override { engine_.reset(); }  // its threads report to this

  void Open() {
    engine_ = *Engine::Open(options_, nullptr, clock_, nullptr, [this](const TaskStatus& task) {
      MutexLock lock(mu_);
      reported_.push_back(task);
    });
  }
  std::vector<TaskStatus> reported() {
    MutexLock lock(mu_);
    return reported_;
  }
  // "what keys/total bytes"
  std::vector<std::string> Running() const {
    std::vector<std::string> tasks;
    for (const TaskStatus& task : engine_->tasks()) {
      tasks.push_back(task.what + " " + std::to_string(task.keys) + "/" +
                      std::to_string(task.total) + " " + std::to_string(task.bytes));
    }
    return tasks;
  }

 private:
  Mutex mu_;
  std::vector<TaskStatus> reported_ ABSL_GUARDED_BY(mu_);
};

TEST_F(EngineTasks, AFullSyncReportsKeysAndBytes) {
  Open();
  ASSERT_TRUE(engine_->BeginStaging(20, 3).ok());
  EXPECT_THAT(Running(), ElementsAre("full_sync 0/3 0"));
  const std::string entries = SetRecord(7, "a", "1") + SetRecord(9, "b", "2");
  ASSERT_TRUE(engine_->StageEntries(entries).ok());
  const std::string bytes = std::to_string(entries.size());
  EXPECT_THAT(Running(), ElementsAre("full_sync 2/3 " + bytes));
  const std::string log = SetRecord(21, "c", "3");
  ASSERT_TRUE(engine_->StageLog(log).ok());
  EXPECT_THAT(Running(),
              ElementsAre("full_sync 2/3 " + std::to_string(entries.size() + log.size())));
  ASSERT_TRUE(engine_->CommitStaging({}).ok());
  EXPECT_THAT(Running(), IsEmpty());
  ASSERT_EQ(reported().size(), 1u);
  EXPECT_EQ(reported()[0].keys, 2u);
}

TEST_F(EngineTasks, ARewindReportsKeysAndBytes) {
  Open();
  ASSERT_TRUE(engine_->Apply(SetRecords(1, 15)).ok());
  ASSERT_TRUE(engine_->BeginRewind(12, 1000).ok());
  EXPECT_THAT(Running(), ElementsAre("rewind 0/3 0"));
  const std::string entry = SetRecord(13, "k13", "theirs");
  ASSERT_TRUE(engine_->StageEntries(entry).ok());
  EXPECT_THAT(Running(), ElementsAre("rewind 1/3 " + std::to_string(entry.size())));
  ASSERT_TRUE(engine_->StageLog(entry).ok());
  ASSERT_TRUE(engine_->CommitStaging({}).ok());
  EXPECT_THAT(Running(), IsEmpty());
}

TEST_F(EngineTasks, ADroppedSyncIsNoLongerListed) {
  Open();
  ASSERT_TRUE(engine_->Apply(SetRecords(1, 15)).ok());
  ASSERT_TRUE(engine_->BeginRewind(12, 1000).ok());
  engine_->DropStaging();
  EXPECT_THAT(Running(), IsEmpty());
  ASSERT_TRUE(engine_->BeginStaging(20, 3).ok());
  engine_->DropStaging();
  EXPECT_THAT(Running(), IsEmpty());
}

TEST(FlushTask, ReportsTheInitialTotalAndWhatIsErasedSince) {
  const SystemClock clock;
  PagePool pool;
  ShardSet shard_set({}, 4, pool);
  constexpr uint64_t kKeys = 20'000;
  for (uint64_t i = 1; i <= kKeys; ++i) {
    const std::string key = "k" + std::to_string(i);
    shard_set.Apply({.type = RecordType::kSet, .index = i, .key = key});
  }
  DataSet data(std::move(shard_set), /*metered=*/false);
  TaskRegistry tasks(clock, nullptr);
  FlushTask flush(data, tasks);
  flush.Update();
  EXPECT_THAT(tasks.list(), IsEmpty());
  const std::string key = FlushKey(0);
  data.Apply({.type = RecordType::kSet, .index = kKeys + 1, .key = key, .database = kOwnDatabase});
  flush.Update();
  ASSERT_EQ(tasks.list().size(), 1u);
  EXPECT_EQ(tasks.list()[0].what, "flush");
  EXPECT_EQ(tasks.list()[0].keys, 0u);
  EXPECT_EQ(tasks.list()[0].total, kKeys);
  for (size_t shard_id = 0; data.flushed_cells() > 0; shard_id = (shard_id + 1) % 4) {
    data.Write(shard_id, [](Shard& shard) { shard.EraseSomeFlushed(); });
    flush.Update();
    const std::vector<TaskStatus> left = tasks.list();
    if (left.empty()) break;
    EXPECT_EQ(left[0].keys, kKeys - data.flushed_cells());
  }
  EXPECT_EQ(data.flushed_cells(), 0u);
  EXPECT_THAT(tasks.list(), IsEmpty()) << "it has ended";
}

// One flush at a time: if the housekeeper notices a flush in the middle of a round, some of it is
// already erased.
TEST_F(EngineTasks, ErasingFlushedKeysIsATask) {
  options_.housekeeping_period = absl::Milliseconds(1);
  Open();
  engine_->OpenGate({});
  constexpr uint64_t kKeys = 20'000;
  constexpr int kFlushes = 20;
  uint64_t keys = 0;
  for (int flush = 0; flush < kFlushes; ++flush) {
    for (uint64_t i = 0; i < kKeys; ++i) Set("k" + std::to_string(i), "v");
    ASSERT_TRUE(Flush(*engine_, std::vector<int>{0}, kForever).ok());
    while (engine_->status().bytes.cells > kKeys) std::this_thread::yield();
  }
  while (!engine_->tasks().empty()) std::this_thread::yield();
  for (const TaskStatus& task : reported()) {
    EXPECT_EQ(task.what, "flush");
    EXPECT_LE(task.keys, task.total);
    if (task.keys == task.total) keys += task.keys;
  }
  // Long work reports its end twice: as its last step, and as its end.
  EXPECT_GE(keys, kFlushes * kKeys / 4);
}

// --- Back-pressure

class EngineWritePressure : public EngineTest {
 protected:
  void SetUp() override {
    options_.log_memory_bytes = 1000;
    OpenMasterOnDisk();
  }
  void TearDown() override { disk_->Hang(false); }
  BackPressureStatus pressure() const { return engine_->status().back_pressure; }
};

TEST_F(EngineWritePressure, TheBacklogOfTheDiskIsReported) {
  AwaitPersisted(Set("k", "v"));
  EXPECT_EQ(pressure().backlog_bytes, 0u);
  disk_->Hang(true);
  FillLog(100);
  EXPECT_GE(pressure().backlog_bytes, 1000u);
  disk_->Hang(false);
  AwaitPersisted(engine_->last_index());
  EXPECT_EQ(pressure().backlog_bytes, 0u);
}

TEST_F(EngineWritePressure, WritesThatWaitAreCountedAndHowLong) {
  EXPECT_EQ(pressure().delayed_writes, 0u);
  disk_->Hang(true);
  FillLog(100);
  EXPECT_EQ(pressure().refused.log_full, 1u);
  EXPECT_EQ(pressure().delayed_writes, 0u) << "it has not waited";
  std::thread writer([&] { Set("waits", "v"); });
  while (pressure().waiting_writes == 0) std::this_thread::yield();
  disk_->Hang(false);
  writer.join();
  EXPECT_EQ(pressure().waiting_writes, 0u);
  EXPECT_EQ(pressure().delayed_writes, 1u);
  EXPECT_GT(pressure().delayed, absl::ZeroDuration());
  EXPECT_EQ(pressure().refused.memory, 0u);
}

TEST_F(EngineWritePressure, WritesRefusedForMemoryAreCounted) {
  options_.max_memory = 1 << 20;
  OpenMasterInMemory();
  EXPECT_FALSE(SetKey(*engine_, "k", std::string(1 << 21, 'v'), {}, kForever).ok());
  while (
      SetKey(*engine_, std::to_string(engine_->last_index()), std::string(1000, 'v'), {}, kForever)
          .ok()) {
  }
  EXPECT_EQ(pressure().refused.memory, 2u);
}

}  // namespace
}  // namespace vigil::engine
