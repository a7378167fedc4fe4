#include "engine/engine.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <stop_token>
#include <thread>

#include "tests/engine/engine_fixture.h"
#include "tests/engine/records.h"

namespace vigil::engine {
namespace {

using ::testing::HasSubstr;

TEST_F(EngineTest, ANewEngineIsEmptyAndItsWriteGateIsClosed) {
  OpenInMemory();
  EXPECT_TRUE(engine_->memory_only());
  EXPECT_EQ(engine_->last_index(), 0u);
  EXPECT_EQ(SetKey(*engine_, "k", "v", {}, kForever).status().code(),
            absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(DeleteKey(*engine_, "k", kForever).status().code(),
            absl::StatusCode::kFailedPrecondition);
  EXPECT_FALSE(engine_->Get("k").has_value());
}

TEST_F(EngineTest, SetsGetsAndDeletes) {
  OpenMasterInMemory();
  EXPECT_EQ(Set("a", "1"), 1u);
  EXPECT_EQ(Set("a", "2"), 2u);
  EXPECT_EQ(engine_->Get("a")->value, "2");
  EXPECT_EQ(engine_->Get("a")->version, 2u);
  EXPECT_TRUE(engine_->Exists("a"));
  EXPECT_EQ(*DeleteKey(*engine_, "a", kForever), 3u);
  EXPECT_FALSE(engine_->Exists("a"));
  EXPECT_EQ(*DeleteKey(*engine_, "a", kForever), 0u) << "nothing to delete";
  EXPECT_EQ(engine_->last_index(), 3u);
}

TEST_F(EngineTest, NamesTheLimitThatAKeyOrValueBreaks) {
  options_.max_key_bytes = 10;
  options_.max_value_bytes = 20;
  OpenMasterInMemory();
  const std::string long_key(11, 'k');
  for (const absl::Status& s : {SetKey(*engine_, long_key, "v", {}, kForever).status(),
                                SetKey(*engine_, "k", std::string(21, 'v'), {}, kForever).status(),
                                DeleteKey(*engine_, long_key, kForever).status()}) {
    EXPECT_EQ(s.code(), absl::StatusCode::kInvalidArgument);
  }
  EXPECT_THAT(SetKey(*engine_, long_key, "v", {}, kForever).status().message(),
              HasSubstr("11 bytes; max_key_bytes is 10"));
  EXPECT_THAT(SetKey(*engine_, "k", std::string(21, 'v'), {}, kForever).status().message(),
              HasSubstr("21 bytes; max_value_bytes is 20"));
  EXPECT_EQ(engine_->last_index(), 0u);
  EXPECT_EQ(Set(std::string(10, 'k'), std::string(20, 'v')), 1u);
}

TEST_F(EngineTest, KeysAndValuesAreAnyBytes) {
  OpenMasterInMemory();
  const std::string key("\0\xff k", 4);
  Set(key, std::string("\0", 1));
  EXPECT_EQ(engine_->Get(key)->value, std::string("\0", 1));
  EXPECT_FALSE(engine_->Get(std::string("\0\xff", 2)).has_value());
}

TEST_F(EngineTest, InMemoryEverythingIsPersistedAndDurableAtOnce) {
  OpenMasterInMemory();
  Set("a", "1");
  EXPECT_EQ(engine_->persisted_index(), 1u);
  EXPECT_EQ(engine_->durable_index(), 1u);
}

TEST_F(EngineTest, InMemoryAWriteCausesNoUnrequestedWakeUp) {
  OpenMasterInMemory();
  uint64_t seen = engine_->progress().Seen();
  Set("a", "1");
  EXPECT_FALSE(engine_->progress().WaitPast(seen, kAtOnce));
  engine_->ArmFollower();
  Set("a", "2");
  EXPECT_TRUE(engine_->progress().WaitPast(seen, kAtOnce));
  seen = engine_->progress().Seen();
  Set("a", "3");
  EXPECT_FALSE(engine_->progress().WaitPast(seen, kAtOnce)) << "only once";
  engine_->WakeOnPersisted(3);
  EXPECT_TRUE(engine_->progress().WaitPast(seen, kAtOnce));
}

TEST_F(EngineTest, ReadsItsLogAndSaysWhereItEnds) {
  OpenInMemory();
  engine_->OpenGate({{RecordType::kEpoch, "e"}});
  Set("a", "1");
  const auto slice = engine_->ReadLog(1, 1 << 20);
  ASSERT_TRUE(slice.ok());
  EXPECT_EQ(slice->last, 2u);
  const auto run = DecodeRun(slice->records, 1);
  ASSERT_EQ(run->size(), 2u);
  EXPECT_EQ((*run)[0].record.type, RecordType::kEpoch);
  EXPECT_EQ((*run)[0].record.value, "e");
  EXPECT_EQ((*run)[1].record.key, "a");
  EXPECT_EQ(engine_->ReadLog(3, 100)->first, 0u) << "not written yet";
  EXPECT_EQ(engine_->ReadLog(0, 100).status().code(), absl::StatusCode::kOutOfRange);
}

TEST_F(EngineTest, InMemoryTheLogIsBoundedAndItsBeginningGoes) {
  options_.log_memory_bytes = 1 << 20;
  OpenMasterInMemory();
  for (int i = 0; i < 3000; ++i) Set("k", std::string(1000, 'v'));
  const EngineStatus status = engine_->status();
  EXPECT_LE(status.memory.log_bytes, options_.log_memory_bytes);
  EXPECT_GT(status.log_first_index, 1u);
  EXPECT_EQ(engine_->ReadLog(1, 100).status().code(), absl::StatusCode::kOutOfRange);
  EXPECT_TRUE(engine_->ReadLog(status.log_first_index, 100).ok());
}

TEST_F(EngineTest, OnDiskTheLogReachesFurtherBackThanMemory) {
  options_.log_memory_bytes = 1 << 20;
  OpenMasterOnDisk();
  for (int i = 0; i < 3000; ++i) Set("k", std::string(1000, 'v'));
  AwaitPersisted(3000);
  EXPECT_GT(engine_->status().log_first_index, 1u);
  uint64_t next = 1;
  while (next <= 3000) {
    const auto slice = engine_->ReadLog(next, 100'000);
    ASSERT_TRUE(slice.ok()) << slice.status();
    ASSERT_EQ(slice->first, next);
    next = slice->last + 1;
  }
}

TEST_F(EngineTest, ComesBackWithItsDataLogAndMeta) {
  OpenOnDisk();
  engine_->OpenGate({{RecordType::kEpoch, "e"}});
  Set("a", "1");
  Set("b", "2", {clock_.Wall().ms + 1000});
  ASSERT_TRUE(engine_->Checkpoint().ok());
  Set("c", "3");
  DeleteKey(*engine_, "a", kForever).IgnoreError();
  ASSERT_TRUE(engine_->WriteMeta("identity", "me").ok());
  ExpectSameAfterReopening();
  EXPECT_EQ(engine_->last_index(), 5u);
  EXPECT_EQ(engine_->persisted_index(), 5u);
  EXPECT_EQ(engine_->durable_index(), 5u);
  EXPECT_EQ(engine_->status().checkpoint_index, 3u);
  EXPECT_EQ(engine_->ReadMeta("identity"), "me");
  EXPECT_EQ(engine_->ReadMeta("other"), "");
  EXPECT_EQ(engine_->status().log_first_index, 4u) << "what was replayed is in memory";
  EXPECT_TRUE(engine_->ReadLog(1, 100).ok()) << "and the rest on disk";
  clock_.Advance(absl::Seconds(1));
  EXPECT_FALSE(engine_->Exists("b")) << "its expiry came back, too";
  EXPECT_EQ(SetKey(*engine_, "x", "x", {}, kForever).status().code(),
            absl::StatusCode::kFailedPrecondition)
      << "and its gate is closed";
}

TEST_F(EngineTest, ReplayedKeysAreInTheNextCheckpoint) {
  OpenMasterOnDisk();
  Set("a", "1");
  OpenOnDisk();
  ASSERT_TRUE(engine_->Checkpoint().ok());
  EXPECT_EQ(disk_->Read().present.blobs, std::vector{SetRecord(1, "a", "1")});
  EXPECT_EQ(engine_->status().checkpoint_index, 1u);
}

TEST_F(EngineTest, ACheckpointWritesAHotKeyOnce) {
  OpenMasterOnDisk();
  for (int i = 0; i < 1000; ++i) Set("hot", std::to_string(i));
  Set("deleted", "v");
  ASSERT_TRUE(engine_->Checkpoint().ok());
  DeleteKey(*engine_, "deleted", kForever).IgnoreError();
  ASSERT_TRUE(engine_->Checkpoint().ok());
  EXPECT_EQ(disk_->Read().present.blobs, std::vector{SetRecord(1000, "hot", "999")});
}

TEST_F(EngineTest, SyncMakesEverythingDurable) {
  OpenMasterOnDisk();
  Set("a", "1");
  ASSERT_TRUE(engine_->Sync().ok());
  EXPECT_EQ(engine_->durable_index(), 1u);
  Set("b", "2");
  PowerCut();
  EXPECT_EQ(Get("a"), "1");
}

TEST_F(EngineTest, ARequestedSyncMovesDurable) {
  OpenMasterOnDisk();
  const uint64_t index = Set("a", "1");
  engine_->RequestSync(index);
  Await(engine_->persisted(), [&] { return engine_->durable_index() >= index; });
  PowerCut();
  EXPECT_EQ(Get("a"), "1");
}

TEST_F(EngineTest, WithFsyncAlwaysEveryWriteBecomesDurableAutomatically) {
  options_.fsync = Fsync::kAlways;
  OpenMasterOnDisk();
  for (int i = 0; i < 100; ++i) Set("a", std::to_string(i));
  Await(engine_->persisted(), [&] { return engine_->durable_index() >= 100; });
  PowerCut();
  EXPECT_EQ(Get("a"), "99");
}

TEST_F(EngineTest, WithFsyncNeverAWriteThatDidNotAskForASyncIsNotDurable) {
  options_.fsync = Fsync::kNever;
  OpenMasterOnDisk();
  AwaitPersisted(Set("a", "1"));
  PowerCut();
  EXPECT_EQ(Get("a"), "(none)");
}

TEST_F(EngineTest, ACleanCloseLosesNothing) {
  OpenMasterOnDisk();
  for (int i = 0; i < 1000; ++i) Set("k" + std::to_string(i), "v");
  engine_.reset();
  disk_->PowerCut(0);
  OpenOnDisk();
  EXPECT_EQ(engine_->last_index(), 1000u);
  EXPECT_EQ(engine_->status().keys, 1000u);
}

TEST_F(EngineTest, MetaIsDurableAndTakesTheLogAlong) {
  OpenMasterOnDisk();
  Set("a", "1");
  AwaitPersisted(1);
  ASSERT_TRUE(engine_->WriteMeta("vote", "7").ok());
  EXPECT_EQ(engine_->durable_index(), 1u);
  PowerCut();
  EXPECT_EQ(engine_->ReadMeta("vote"), "7");
  EXPECT_EQ(Get("a"), "1");
}

TEST_F(EngineTest, MetaInMemory) {
  OpenInMemory();
  ASSERT_TRUE(engine_->WriteMeta("vote", "7").ok());
  EXPECT_EQ(engine_->ReadMeta("vote"), "7");
}

// Sets `keys` keys in turn, and deletes every `nth` instead, until the thread is stopped.
std::jthread Churn(Engine& engine, int keys, int nth) {
  return std::jthread([&engine, keys, nth](std::stop_token stop) {
    for (int i = 0; !stop.stop_requested(); ++i) {
      const std::string key = "k" + std::to_string(i % keys);
      if (i % nth == 0) {
        DeleteKey(engine, key, kForever).IgnoreError();
      } else {
        SetKey(engine, key, std::to_string(i), {}, kForever).IgnoreError();
      }
    }
  });
}

// The guarantee that full syncs rely on: a snapshot includes every key that exists during all of
// it, and the snapshot plus the log since its begin is the data set.
TEST_F(EngineTest, ASnapshotUnderWritesPlusTheLogIsExact) {
  options_.log_memory_bytes = 256 << 20;
  OpenMasterInMemory();
  for (int i = 0; i < 2000; ++i) Set("k" + std::to_string(i), "v");
  std::jthread writer = Churn(*engine_, /*keys=*/3000, /*nth=*/7);
  const auto iterator = engine_->NewSnapshotIterator();
  Content content;
  while (!iterator->done()) {
    const std::string part = iterator->Next(1000);
    EXPECT_LT(part.size(), 20'000u) << "of 60,000 in all: a segment more";
    Replay(part, content);
  }
  writer.request_stop();
  writer.join();
  ExpectExact(std::move(content), iterator->begin_index());
}

TEST_F(EngineTest, CheckpointsUnderWritesAreExact) {
  OpenMasterOnDisk();
  std::jthread writer = Churn(*engine_, /*keys=*/500, /*nth=*/5);
  for (int i = 0; i < 50; ++i) ASSERT_TRUE(engine_->Checkpoint().ok());
  writer.request_stop();
  writer.join();
  ExpectSameAfterReopening();
}

TEST_F(EngineTest, WithoutBackgroundEverythingIsDoneByTheCaller) {
  options_.background = false;
  options_.fsync = Fsync::kAlways;
  OpenMasterOnDisk();
  Set("k", "1");
  EXPECT_EQ(engine_->persisted_index(), 0u);
  ASSERT_TRUE(engine_->Persist().ok());
  EXPECT_EQ(engine_->persisted_index(), 1u);
  EXPECT_EQ(engine_->durable_index(), 0u);
  ASSERT_TRUE(engine_->Sync().ok());
  EXPECT_EQ(engine_->durable_index(), 1u);
  // These calls would hang if they waited for a thread.
  Set("k", "2");
  ASSERT_TRUE(engine_->Checkpoint().ok());
  EXPECT_EQ(engine_->persisted_index(), 2u);
  Set("k", "3");
  engine_->CloseGate();
  ASSERT_TRUE(engine_->Apply(SetRecords(4, 4)).ok());
  EXPECT_EQ(engine_->persisted_index(), 4u);
}

}  // namespace
}  // namespace vigil::engine
