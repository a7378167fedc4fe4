// Tests of an engine as a replica: it applies a master's records, and stages the second data set of
// a full sync.
#include <gtest/gtest.h>

#include <atomic>
#include <stop_token>
#include <thread>

#include "tests/engine/engine_fixture.h"

namespace vigil::engine {
namespace {

using EngineReplica = EngineTest;

TEST_F(EngineReplica, OkMeansAppliedAndPersisted) {
  OpenOnDisk();
  ASSERT_TRUE(engine_->Apply(SetRecords(1, 10)).ok());
  EXPECT_EQ(engine_->last_index(), 10u);
  EXPECT_EQ(engine_->persisted_index(), 10u);
  EXPECT_EQ(disk_->Read().present.last_index(), 10u);
  EXPECT_EQ(Get("k10"), "v10");
  EXPECT_TRUE(engine_->Apply("").ok()) << "nothing is not an error";
}

TEST_F(EngineReplica, AppliesWholeBatchesOrNothing) {
  OpenOnDisk();
  ASSERT_TRUE(engine_->Apply(SetRecords(1, 2)).ok());
  std::string damaged = SetRecords(3, 5);
  damaged.back() ^= 1;
  const std::string torn = SetRecords(3, 5).substr(0, 40);
  EXPECT_EQ(engine_->Apply(damaged).code(), absl::StatusCode::kDataLoss);
  EXPECT_EQ(engine_->Apply(torn).code(), absl::StatusCode::kDataLoss);
  EXPECT_EQ(engine_->Apply(SetRecords(4, 5)).code(), absl::StatusCode::kOutOfRange);
  EXPECT_EQ(engine_->Apply(SetRecords(2, 5)).code(), absl::StatusCode::kOutOfRange);
  EXPECT_EQ(engine_->Apply(SetRecords(3, 3) + SetRecords(5, 5)).code(),
            absl::StatusCode::kOutOfRange);
  EXPECT_EQ(engine_->last_index(), 2u);
  EXPECT_EQ(disk_->Read().present.last_index(), 2u);
  EXPECT_FALSE(engine_->Exists("k3"));
  EXPECT_TRUE(engine_->health().ok()) << "a bad sender is not a bad disk";
  EXPECT_TRUE(engine_->Apply(SetRecords(3, 5)).ok());
}

TEST_F(EngineReplica, HidesButKeepsWhatIsExpiredUntilToldToDeleteIt) {
  OpenInMemory();
  const WallTime soon{clock_.Wall().ms + 10};
  ASSERT_TRUE(engine_->Apply(SetRecord(1, "k", "v", soon)).ok());
  EXPECT_TRUE(engine_->Exists("k"));
  clock_.Advance(absl::Milliseconds(10));
  EXPECT_FALSE(engine_->Exists("k"));
  EXPECT_EQ(engine_->DeleteExpired(), 0u) << "only the master deletes";
  EXPECT_EQ(engine_->status().keys, 1u);
  ASSERT_TRUE(engine_->Apply(DeleteRecord(2, "k")).ok());
  EXPECT_EQ(engine_->status().keys, 0u);
}

TEST_F(EngineReplica, WithFsyncAlwaysOkMeansDurable) {
  options_.fsync = Fsync::kAlways;
  OpenOnDisk();
  ASSERT_TRUE(engine_->Apply(SetRecords(1, 10)).ok());
  EXPECT_EQ(engine_->durable_index(), 10u);
  PowerCut();
  EXPECT_EQ(engine_->last_index(), 10u);
}

// Its member state says that a power cut loses nothing.
TEST_F(EngineReplica, FsyncAlwaysOutlastsAChangeOnlyIfItWasOpenedWithIt) {
  uint64_t index = 0;
  for (const Fsync opened : {Fsync::kNever, Fsync::kAlways}) {
    engine_.reset();
    options_.fsync = opened;
    OpenOnDisk();
    for (const Fsync fsync : {Fsync::kAlways, Fsync::kNever}) {
      options_.fsync = fsync;
      engine_->SetOptions(options_);
      ++index;
      ASSERT_TRUE(engine_->Apply(SetRecords(index, index)).ok());
      EXPECT_EQ(engine_->durable_index() == index,
                fsync == Fsync::kAlways || opened == Fsync::kAlways);
    }
  }
}

TEST_F(EngineReplica, AFormerMasterAppliesAfterItsOwnRecordsAreOnDisk) {
  OpenMasterOnDisk();
  for (int i = 0; i < 500; ++i) Set("k" + std::to_string(i), "v");
  const uint64_t last = engine_->CloseGate();
  ASSERT_TRUE(engine_->Apply(SetRecords(last + 1, last + 10)).ok());
  ExpectSameAfterReopening();
  EXPECT_EQ(engine_->last_index(), last + 10);
}

TEST_F(EngineReplica, CheckpointsAsAMasterDoes) {
  OpenOnDisk();
  std::atomic<bool> stop{false};
  std::thread checkpoints([&] {
    while (!stop) ASSERT_TRUE(engine_->Checkpoint().ok());
  });
  for (uint64_t i = 0; i < 300; ++i) {
    ASSERT_TRUE(engine_->Apply(SetRecords(10 * i + 1, 10 * i + 10)).ok());
  }
  stop = true;
  checkpoints.join();
  ExpectSameAfterReopening();
}

// --- Staging

TEST_F(EngineReplica, AStagedDataSetShowsAtItsCommit) {
  OpenOnDisk();
  ASSERT_TRUE(engine_->Apply(SetRecords(1, 50)).ok());
  ASSERT_TRUE(engine_->BeginStaging(20).ok());
  ASSERT_TRUE(engine_->StageEntries(SetRecord(7, "a", "1") + SetRecord(22, "b", "2")).ok());
  ASSERT_TRUE(
      engine_->StageLog(SetRecord(21, "b", "1") + SetRecord(22, "b", "2") + SetRecord(23, "c", "3"))
          .ok());
  EXPECT_EQ(Get("k50"), "v50") << "the old one until the commit";
  EXPECT_EQ(Get("a"), "(none)");
  EXPECT_EQ(engine_->last_index(), 50u);
  ASSERT_TRUE(engine_->CommitStaging({{"lineage", "new"}}).ok());

  const Content expected = {{"a", "1@7"}, {"b", "2@22"}, {"c", "3@23"}};
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(ContentOf(*engine_), expected);
    EXPECT_EQ(engine_->last_index(), 23u);
    EXPECT_EQ(engine_->persisted_index(), 23u);
    EXPECT_EQ(engine_->durable_index(), 23u);
    EXPECT_EQ(engine_->ReadMeta("lineage"), "new");
    EXPECT_EQ(engine_->ReadLog(21, 1000)->last, 23u);
    EXPECT_EQ(engine_->ReadLog(20, 1000).status().code(), absl::StatusCode::kOutOfRange);
    PowerCut();
  }
  ASSERT_TRUE(engine_->Apply(SetRecords(24, 30)).ok());
}

TEST_F(EngineReplica, StagingInMemory) {
  OpenInMemory();
  ASSERT_TRUE(engine_->Apply(SetRecords(1, 50)).ok());
  ASSERT_TRUE(engine_->BeginStaging(20).ok());
  ASSERT_TRUE(engine_->StageEntries(SetRecord(7, "a", "1")).ok());
  ASSERT_TRUE(engine_->CommitStaging({{"lineage", "new"}}).ok());
  EXPECT_EQ(ContentOf(*engine_), (Content{{"a", "1@7"}}));
  EXPECT_EQ(engine_->last_index(), 20u);
  EXPECT_EQ(engine_->ReadMeta("lineage"), "new");
}

TEST_F(EngineReplica, DroppedStagingIsGone) {
  OpenOnDisk();
  ASSERT_TRUE(engine_->BeginStaging(20).ok());
  ASSERT_TRUE(engine_->StageEntries(SetRecord(7, "a", "1")).ok());
  engine_->DropStaging();
  engine_->DropStaging();
  EXPECT_EQ(engine_->StageEntries(SetRecord(7, "a", "1")).code(),
            absl::StatusCode::kFailedPrecondition);
  EXPECT_TRUE(absl::IsFailedPrecondition(engine_->CommitStaging({})));
  EXPECT_TRUE(disk_->Read().staged == std::nullopt);
}

TEST_F(EngineReplica, StagingRefusesWhatIsNotRecords) {
  OpenOnDisk();
  ASSERT_TRUE(engine_->BeginStaging(20).ok());
  EXPECT_EQ(engine_->StageEntries("garbage that is no record").code(), absl::StatusCode::kDataLoss);
  EXPECT_EQ(engine_->StageEntries(DeleteRecord(7, "a")).code(), absl::StatusCode::kDataLoss);
  EXPECT_EQ(engine_->StageLog(SetRecords(22, 23)).code(), absl::StatusCode::kOutOfRange);
  EXPECT_TRUE(engine_->health().ok());
  EXPECT_TRUE(engine_->StageLog(SetRecords(21, 23)).ok());
}

// The snapshot read the key before the record that deletes it, but its entry arrives after that
// record.
TEST_F(EngineReplica, AnEntryDoesNotComeBackAfterTheRecordThatDeletesIt) {
  OpenOnDisk();
  ASSERT_TRUE(engine_->BeginStaging(20).ok());
  ASSERT_TRUE(engine_->StageLog(DeleteRecord(21, "gone") + SetRecord(22, "new", "2")).ok());
  ASSERT_TRUE(engine_->StageEntries(SetRecord(5, "gone", "old") + SetRecord(6, "new", "1")).ok());
  ASSERT_TRUE(engine_->CommitStaging({}).ok());
  EXPECT_EQ(ContentOf(*engine_), (Content{{"new", "2@22"}}));
  ASSERT_TRUE(engine_->Checkpoint().ok());
  EXPECT_EQ(disk_->Read().present.blobs, std::vector{SetRecord(22, "new", "2")});
  OpenOnDisk();
  EXPECT_EQ(ContentOf(*engine_), (Content{{"new", "2@22"}}));
}

// --- Staging without memory for two data sets

TEST_F(EngineReplica, WithoutADiskKeepsItsOldDataAboveTheLimit) {
  const std::string tenth(100'000, 'v');
  const auto key = [](uint64_t i) { return "k" + std::to_string(i); };
  options_.max_memory = 10 * tenth.size();
  OpenInMemory();
  for (uint64_t i = 1; i <= 9; ++i) ASSERT_TRUE(engine_->Apply(SetRecord(i, key(i), tenth)).ok());
  const Content before = ContentOf(*engine_);
  ASSERT_TRUE(engine_->BeginStaging(1000).ok());
  for (uint64_t i = 11; i <= 19; ++i)
    ASSERT_TRUE(engine_->StageEntries(SetRecord(i, key(i), tenth)).ok());
  EXPECT_FALSE(engine_->loading());
  EXPECT_TRUE(ContentOf(*engine_) == before);
}

TEST_F(EngineReplica, WithoutADiskHidesDamagedDataUntilTheSyncIsDropped) {
  OpenInMemory();
  ASSERT_TRUE(engine_->Apply(SetRecord(1, "old", "1")).ok());
  ASSERT_TRUE(engine_->BeginStaging(1000).ok());
  ASSERT_TRUE(engine_->QuarantineDamagedData().ok());
  EXPECT_TRUE(engine_->loading());
  EXPECT_FALSE(engine_->Exists("old"));
  ASSERT_TRUE(engine_->BeginStaging(2000).ok());
  engine_->DropStaging();
  EXPECT_FALSE(engine_->loading());
  ASSERT_TRUE(engine_->Apply(SetRecord(2, "new", "2")).ok());
  EXPECT_EQ(ContentOf(*engine_), (Content{{"old", "1@1"}, {"new", "2@2"}}));
}

class EngineReplicaOfLittleMemory : public EngineTest {
 protected:
  void SetUp() override {
    OpenMasterOnDisk();
    ASSERT_TRUE(SwapDatabases(*engine_, 0, 1, kForever).ok());
    // Some of the keys are in the state on disk, and some only in the log.
    for (int i = 0; i < 100; ++i) Set("k" + std::to_string(i), "v");
    ASSERT_TRUE(engine_->Checkpoint().ok());
    for (int i = 50; i < 150; ++i) Set("k" + std::to_string(i), "w");
    ASSERT_TRUE(DeleteKey(*engine_, "k3", kForever).ok());
    last_ = engine_->CloseGate();
    ASSERT_TRUE(engine_->Sync().ok());
    before_ = ContentOf(*engine_);
    ASSERT_EQ(before_.size(), 149u);
    options_.max_memory = 1;
    engine_->SetOptions(options_);
  }

  void AwaitLoaded() {
    while (engine_->loading()) std::this_thread::yield();
  }
  void ExpectOldData() {
    EXPECT_EQ(ContentOf(*engine_), before_);
    EXPECT_EQ(engine_->last_index(), last_);
    EXPECT_TRUE(engine_->health().ok()) << engine_->health();
  }

  uint64_t last_ = 0;
  Content before_;
};

TEST_F(EngineReplicaOfLittleMemory, FreesTheOldDataFirst) {
  ASSERT_TRUE(engine_->BeginStaging(1000).ok());
  EXPECT_TRUE(engine_->loading());
  EXPECT_EQ(engine_->KeyCount(), 0u);
  EXPECT_EQ(engine_->last_index(), last_) << "the old log counts";
  ASSERT_TRUE(engine_->StageEntries(SetRecord(7, "a", "1")).ok());
  ASSERT_TRUE(engine_->CommitStaging({}).ok());
  EXPECT_FALSE(engine_->loading());
  EXPECT_EQ(ContentOf(*engine_), (Content{{"a", "1@7"}}));
  ASSERT_TRUE(engine_->Apply(SetRecords(1001, 1010)).ok());
}

TEST_F(EngineReplicaOfLittleMemory, ReloadsTheOldDataIfTheSyncIsAborted) {
  for (int round = 0; round < 3; ++round) {
    ASSERT_TRUE(engine_->BeginStaging(1000).ok());
    ASSERT_TRUE(engine_->StageEntries(SetRecord(7, "a", "1")).ok());
    engine_->DropStaging();
    AwaitLoaded();
    ExpectOldData();
  }
  // The next sync does not wait for that.
  for (int round = 0; round < 20; ++round) {
    ASSERT_TRUE(engine_->BeginStaging(1000).ok());
    EXPECT_TRUE(engine_->loading());
    engine_->DropStaging();
  }
  AwaitLoaded();
  ExpectOldData();
  ASSERT_TRUE(engine_->Apply(SetRecords(last_ + 1, last_ + 10)).ok());
}

// What is missing in memory must not count as deleted.
TEST_F(EngineReplicaOfLittleMemory, WritesNoCheckpointWhileTheDataAreUnloaded) {
  const uint64_t checkpoint = engine_->status().checkpoint_index;
  ASSERT_LT(checkpoint, last_);
  ASSERT_TRUE(engine_->BeginStaging(1000).ok());
  EXPECT_TRUE(absl::IsUnavailable(engine_->Checkpoint()));
  EXPECT_EQ(engine_->status().checkpoint_index, checkpoint);
  PowerCut();
  ExpectOldData();
  ASSERT_TRUE(engine_->BeginStaging(1000).ok());
  engine_->DropStaging();
  AwaitLoaded();
  ASSERT_TRUE(engine_->Checkpoint().ok());
  EXPECT_EQ(engine_->status().checkpoint_index, last_);
  PowerCut();
  ExpectOldData();
}

TEST_F(EngineReplicaOfLittleMemory, DoesNotExtendTheOldLogWhileTheDataAreUnloaded) {
  const std::string map = engine_->database_map();
  ASSERT_TRUE(engine_->BeginStaging(1000).ok());
  EXPECT_TRUE(absl::IsFailedPrecondition(engine_->Apply(SetRecords(last_ + 1, last_ + 1))));
  EXPECT_EQ(engine_->database_map(), map);
}

TEST_F(EngineReplicaOfLittleMemory, EndsInTheMiddleOfLoading) {
  ASSERT_TRUE(engine_->BeginStaging(1000).ok());
  engine_->DropStaging();
  OpenOnDisk();
  ExpectOldData();
}

TEST_F(EngineReplicaOfLittleMemory, WithoutADiskTheOldDataStay) {
  OpenInMemory();
  ASSERT_TRUE(engine_->Apply(SetRecords(1, 5)).ok());
  ASSERT_TRUE(engine_->BeginStaging(1000).ok());
  EXPECT_FALSE(engine_->loading());
  EXPECT_EQ(engine_->KeyCount(), 5u);
}

TEST_F(EngineReplica, ReadersSeeTheOldOrTheNewDataSetNeverNeither) {
  OpenInMemory();
  ASSERT_TRUE(engine_->Apply(SetRecords(1, 100)).ok());
  const std::jthread reader([&](std::stop_token stop) {
    for (uint64_t i = 0; !stop.stop_requested(); ++i) {
      ASSERT_TRUE(engine_->Exists("k" + std::to_string(i % 100 + 1)));
    }
  });
  for (int round = 0; round < 200; ++round) {
    ASSERT_TRUE(engine_->BeginStaging(100).ok());
    ASSERT_TRUE(engine_->StageEntries(SetRecords(1, 100)).ok());
    ASSERT_TRUE(engine_->CommitStaging({}).ok());
  }
}

}  // namespace
}  // namespace vigil::engine
