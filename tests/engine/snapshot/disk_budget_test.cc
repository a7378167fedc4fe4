// Tests of what holds writers back for the sake of the disk: the limit of its log, and a shortage.
#include "engine/snapshot/disk_budget.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"
#include "engine/storage/shortage.h"
#include "tests/engine/engine_fixture.h"

namespace vigil::engine {
namespace {

constexpr int64_t kM = 1 << 20;

TEST(DiskPlan, TheLogIsAsLongAsTheOptionOrTheDataAskUnlessTheVolumeIsSmall) {
  const struct {
    uint64_t option;
    int64_t data;
    StorageRoom room;
    int64_t kept, snapshot_at, limit;
  } cases[] = {
      {1024 * kM, 1 * kM, {}, 780 * kM, 64 * kM, 1040 * kM},
      {1024 * kM, 2000 * kM, {}, 780 * kM, 2000 * kM, 3000 * kM},
      {2 * kM, 1 * kM, {}, 2 * kM, 9 * kM, 18 * kM},
      {UINT64_MAX, 0, {.free_bytes = 208 * kM, .unit_bytes = 8 * kM}, 84 * kM, 56 * kM, 112 * kM},
      // The next snapshot needs its room.
      {1024 * kM,
       120 * kM,
       {.free_bytes = 228 * kM, .unit_bytes = 8 * kM, .log_bytes = 100 * kM},
       84 * kM,
       104 * kM,
       156 * kM},
      {1024 * kM, 0, {.free_bytes = -40 * kM, .unit_bytes = 8 * kM}, 0, 8 * kM, 16 * kM},
      // Files that are twice as large as the records in them.
      {1024 * kM,
       600 * kM,
       {.log_bytes = 100 * kM, .log_file_bytes = 200 * kM},
       396 * kM,
       300 * kM,
       528 * kM},
  };
  for (const auto& each : cases) {
    SCOPED_TRACE(&each - cases);
    const DiskPlan plan = DiskPlan::Of(each.option, each.data, each.room);
    EXPECT_EQ(plan.kept, each.kept);
    EXPECT_EQ(plan.snapshot_at, each.snapshot_at);
    EXPECT_EQ(plan.limit, each.limit);
  }
}

TEST(DiskPlan, ASnapshotIsDueWhenItReplacesAsMuchLogAsThereAreDataOrFreesThatMuch) {
  const auto due = [](int64_t data, int64_t snapshot, int64_t log) {
    return DiskPlan::Of(
               1024 * kM, data * kM,
               {.snapshot_bytes = snapshot * kM, .log_bytes = log * kM, .replay_bytes = log * kM})
        .due;
  };
  EXPECT_FALSE(due(1000, 1000, 999));
  EXPECT_TRUE(due(1000, 1000, 1000));
  EXPECT_FALSE(due(1000, 0, 990)) << "new keys: the log is as good as a snapshot";
  EXPECT_TRUE(due(500, 1000, 1)) << "half of the keys were flushed";
  EXPECT_FALSE(due(1, 1, 63));
}

TEST(DiskPlan, TheVolumeIsLowWithoutRoomForTwoSnapshotsAndAQuarter) {
  const auto plan = [](int64_t data, int64_t snapshot, int64_t log, int64_t free) {
    return DiskPlan::Of(
        1024 * kM, data * kM,
        {.free_bytes = free * kM, .snapshot_bytes = snapshot * kM, .log_bytes = log * kM});
  };
  EXPECT_EQ(plan(1000, 1000, 0, 1250).missing, 0);
  EXPECT_EQ(plan(1000, 1000, 0, 1200).missing, 50 * kM);
  EXPECT_EQ(plan(1000, 0, 1000, 1200).missing, 50 * kM) << "the snapshot after the next";
  EXPECT_TRUE(plan(1000, 1000, 0, 1200).fits);
  // Somebody else has taken the room.
  EXPECT_FALSE(plan(1000, 1000, 500, 900).fits);
  EXPECT_EQ(plan(1000, 1000, 500, 900).missing, 116 * kM);
  EXPECT_EQ(plan(1000, 1000, 500, 900).kept, 0);
}

TEST(DiskPlan, ARecentFlushPostponesTheSnapshotUnlessSpaceIsShortOrMuchIsWritten) {
  const auto plan = [](int64_t log, int64_t free, bool is_recent) {
    return DiskPlan::Of(1024 * kM, /*data_bytes=*/0,
                        {.free_bytes = free * kM,
                         .snapshot_bytes = 5000 * kM,
                         .log_bytes = log * kM,
                         .replay_bytes = log * kM},
                        DiskPlan::Flushed{5000 * kM, is_recent});
  };
  EXPECT_FALSE(plan(6000, 99'000, true).due);
  EXPECT_GT(plan(6000, 99'000, true).limit, 6000 * kM) << "writers would wait for an hour";
  EXPECT_TRUE(plan(6100, 99'000, true).due);
  EXPECT_TRUE(plan(1, 99'000, false).due);
  EXPECT_TRUE(plan(4000, 3000, true).due);
  EXPECT_TRUE(plan(1, 20, true).due);
}

// A storage whose volume the test makes low or full, and whose checkpoints it can hold up.
class TightStorage final : public MemoryStorage {
 public:
  static constexpr int64_t kUnitBytes = 10'000;
  using MemoryStorage::MemoryStorage;

  absl::Status AppendLog(uint64_t first, uint64_t last, std::string_view records,
                         bool sync) override {
    bool lacks = false;
    shortage_.BeginWaits();
    shortage_.Retry([&] { return (lacks = full) ? "no space" : ""; });
    if (lacks) return absl::InternalError("no space");
    return MemoryStorage::AppendLog(first, last, records, sync);
  }
  absl::Status StageEntries(std::string_view blob) override {
    held_up = slow.load();
    slow.wait(true);
    if (before_blob) before_blob();
    return MemoryStorage::StageEntries(blob);
  }
  absl::Status CommitCheckpoint(uint64_t end_index) override {
    ++snapshots;
    return MemoryStorage::CommitCheckpoint(end_index);
  }
  StorageRoom MeasureRoom() override {
    StorageRoom room = MemoryStorage::MeasureRoom();
    room.unit_bytes = kUnitBytes;
    if (low) room.free_bytes = -room.log_bytes;
    return room;
  }
  bool RemoveDamaged() override {
    if (!has_damaged.exchange(false)) return false;
    low = false;
    return true;
  }
  bool IsLow() const override { return low || full; }
  Shortage* shortage() override { return &shortage_; }

  std::atomic<bool> low{false};
  std::atomic<bool> has_damaged{false};
  std::atomic<bool> full{false};
  std::atomic<bool> slow{false};
  std::atomic<bool> held_up{false};
  std::atomic<int> snapshots{0};
  std::function<void()> before_blob;

 private:
  Shortage shortage_;
};

class EngineDiskBudget : public EngineTest {
 protected:
  static constexpr uint64_t kLogBytes = 20'000;
  static constexpr uint64_t kLimit = kLogBytes + TightStorage::kUnitBytes;
  // A snapshot that begins only when the log is at its limit still grants DiskPlan::room_min.
  // Either grant may be exceeded by a record of 1,000 bytes.
  static constexpr uint64_t kLimitInALateSnapshot = kLimit + TightStorage::kUnitBytes / 2 + 2200;

  void OpenTight(uint64_t log_bytes = kLogBytes) {
    options_.log_disk_bytes = log_bytes;
    auto storage = std::make_unique<TightStorage>(disk_);
    storage_ = storage.get();
    engine_ = *Engine::Open(options_, std::move(storage), clock_, nullptr);
    engine_->OpenGate({});
  }
  absl::Status TrySet() { return SetKey(*engine_, "k", "v", {}, kAtOnce).status(); }
  void FillDisk() {
    storage_->full = true;
    Set("first", "v");
    ASSERT_TRUE(Soon([&] { return !engine_->shortage().ok(); }));
  }

  TightStorage* storage_ = nullptr;
};

TEST_F(EngineDiskBudget, PersistSucceedsOnALowVolumeAndDoesNotWaitForAFullOne) {
  OpenTight();
  storage_->low = true;
  ASSERT_TRUE(engine_->AppendEmpty(kForever).ok());
  EXPECT_TRUE(engine_->Persist().ok());
  EXPECT_EQ(engine_->persisted_index(), 1u);
  storage_->full = true;
  ASSERT_TRUE(engine_->AppendEmpty(kForever).ok());
  EXPECT_TRUE(absl::IsResourceExhausted(engine_->Persist()));
  storage_->full = false;
  AwaitPersisted(2);
  EXPECT_TRUE(engine_->Persist().ok());
}

TEST_F(EngineDiskBudget, TheLogStaysWithinItsLimitWithoutAPeriodicCheckpoint) {
  OpenTight();
  for (int i = 0; i < 500; ++i) {
    AwaitPersisted(Set("k", std::string(1000, 'v')));
    // A trim may be left out for a quarter of a unit, or keep a record too many.
    ASSERT_LE(storage_->size().log_bytes, kLimitInALateSnapshot + TightStorage::kUnitBytes / 4);
  }
  EXPECT_GE(storage_->size().log_bytes, kLogBytes);
}

TEST_F(EngineDiskBudget, WritersWaitForACheckpointThatIsBehind) {
  OpenTight();
  storage_->slow = true;
  // Until the checkpoint is held up, a trim may still grant more.
  ASSERT_TRUE(Soon([&] {
    const bool held_up = storage_->held_up;
    FillLog(1000);
    return held_up;
  }));
  EXPECT_LE(engine_->appended_bytes(), kLimitInALateSnapshot);
  const absl::Status refused = TrySet();
  EXPECT_TRUE(IsBackPressure(refused));
  EXPECT_THAT(refused.message(), ::testing::HasSubstr("log_disk_bytes"));
  storage_->slow = false;
  storage_->slow.notify_all();
  Set("k", "goes on");
}

TEST_F(EngineDiskBudget, DuringASnapshotWritersGetRoomInStepWithIt) {
  constexpr int kBlobs = 10;
  constexpr uint64_t kBlobBytes = 100'000;  // a large value has a blob of its own
  OpenTight(/*log_bytes=*/4 * kBlobs * kBlobBytes);
  for (int i = 0; i < kBlobs; ++i) Set(absl::StrCat(i), std::string(kBlobBytes, 'v'));
  std::set<uint64_t> stops;
  storage_->before_blob = [&] {
    if (storage_->snapshots > 0) return;
    FillLog(1000);
    stops.insert(engine_->appended_bytes());
  };
  ASSERT_TRUE(engine_->Checkpoint().ok());
  engine_.reset();
  EXPECT_GE(std::ssize(stops), kBlobs);
  EXPECT_LE(*stops.rbegin(), (1 + 2.1) * kBlobs * kBlobBytes) << "the data, and half of the log";
}

TEST_F(EngineDiskBudget, SnapshotsWriteAboutAsManyBytesAsTheLog) {
  constexpr int kKeys = 200, kRounds = 10;
  OpenTight();
  // Each record gets a blob of its own. A blob that spans the start of a snapshot is replayed whole,
  // and with so little data a large blob would make the next snapshot due much sooner.
  for (int i = 0; i < kKeys * (1 + kRounds); ++i)
    AwaitPersisted(Set(absl::StrCat(i % kKeys), std::string(1000, 'v')));
  EXPECT_LE(storage_->snapshots, kRounds + 1);
  EXPECT_GE(storage_->snapshots, kRounds / 2);
}

TEST_F(EngineDiskBudget, RecordsThatAreLargerThanTheLimitGetThrough) {
  OpenTight();
  for (int i = 0; i < 5; ++i) Set("k", std::string(3 * kLimit, 'v'));
}

TEST_F(EngineDiskBudget, AReplicaMakesCheckpointsToKeepItsLimit) {
  OpenTight();
  engine_->CloseGate();
  for (uint64_t index = 1; index <= 100; ++index)
    ASSERT_TRUE(engine_->Apply(SetRecord(index, "k", std::string(1000, 'v'))).ok());
  EXPECT_TRUE(Soon([&] { return storage_->size().log_bytes <= kLimit; }));
}

TEST_F(EngineDiskBudget, ALowVolumeAdmitsOnlyDeletionsUntilItHasRoom) {
  OpenTight();
  Set("old", "v");
  storage_->low = true;
  EXPECT_TRUE(absl::IsResourceExhausted(engine_->Checkpoint()));
  EXPECT_TRUE(IsBackPressure(TrySet()));
  EXPECT_TRUE(absl::IsResourceExhausted(engine_->status().health));
  EXPECT_TRUE(DeleteKey(*engine_, "old", kAtOnce).ok());
  EXPECT_TRUE(Flush(*engine_, {0}, kAtOnce).ok());
  storage_->low = false;
  Set("k", "goes on");
  EXPECT_TRUE(engine_->status().health.ok());
}

TEST_F(EngineDiskBudget, DeletionsGoBeyondTheLimitOfTheLogIfNoSnapshotFits) {
  OpenTight();
  const auto key = [](int i) { return absl::StrCat(i, std::string(1000, 'k')); };
  for (int i = 0; i < 100; ++i) Set(key(i), "v");
  storage_->low = true;
  engine_->Checkpoint().IgnoreError();
  for (int i = 1; i < 100; ++i) ASSERT_TRUE(DeleteKey(*engine_, key(i), kForever).ok());
}

TEST_F(EngineDiskBudget, AFullDiskAdmitsNothingUntilItHasRoom) {
  OpenTight();
  FillDisk();
  EXPECT_THAT(TrySet().message(), ::testing::HasSubstr("no space"));
  EXPECT_TRUE(IsBackPressure(DeleteKey(*engine_, "first", kAtOnce).status()));
  EXPECT_TRUE(engine_->health().ok());
  storage_->full = false;
  Set("k", "goes on");
  ExpectSameAfterReopening();
}

TEST_F(EngineDiskBudget, DamagedFilesAreDeletedOnlyOnALowVolume) {
  OpenTight();
  storage_->has_damaged = true;
  Set("k", "v");
  ASSERT_TRUE(engine_->Checkpoint().ok());
  EXPECT_TRUE(storage_->has_damaged);
  storage_->low = true;
  EXPECT_TRUE(engine_->Checkpoint().ok());
  EXPECT_FALSE(storage_->has_damaged);
  EXPECT_TRUE(TrySet().ok());
}

class EngineFlushHold : public EngineDiskBudget {
 protected:
  // Without the hold, both the lost data and the age of the snapshot would make a snapshot due.
  void SetUp() override {
    OpenTight();
    Set("precious", std::string(1'000'000, 'v'));
    ASSERT_TRUE(engine_->Checkpoint().ok());
    ASSERT_TRUE(Flush(*engine_, {0}, kForever).ok());
  }
  void RestartAfter(absl::Duration pause) {
    engine_.reset();
    MemoryImage image = disk_->Read();
    FlushHold hold = FlushHold::Decode(image.meta[FlushHold::kMetaName]);
    hold.noticed_ms -= absl::ToInt64Milliseconds(pause);
    image.meta[FlushHold::kMetaName] = hold.Encode();
    image.present.snapshot.stored_at -= absl::Hours(25);
    options_.checkpoint_period = absl::Hours(24);
    disk_ = std::make_shared<MemoryDisk>(image);
    OpenTight();
  }
  // These writes exceed the largest grant, so they cannot end before the checkpointer has run.
  bool KeepsHistoryDuringWrites() {
    for (int i = 0; i < 450; ++i) Set("k", std::string(1000, 'v'));
    return storage_->checkpoint() == 1;
  }
};

TEST_F(EngineFlushHold, LastsAnHourAcrossRestarts) {
  EXPECT_TRUE(KeepsHistoryDuringWrites());
  RestartAfter(absl::Minutes(50));
  EXPECT_TRUE(KeepsHistoryDuringWrites());
  RestartAfter(absl::Minutes(11));
  KeepsHistoryDuringWrites();
  EXPECT_TRUE(Soon([&] { return storage_->checkpoint() > 1; }));
}

TEST_F(EngineFlushHold, SurvivesARestartRightAfterTheFlushButNotACheckpoint) {
  EXPECT_EQ(engine_->TakeUnreportedFlush(), 2u);
  EXPECT_EQ(engine_->TakeUnreportedFlush(), 0u);
  RestartAfter(absl::ZeroDuration());
  EXPECT_EQ(engine_->TakeUnreportedFlush(), 0u);
  EXPECT_TRUE(KeepsHistoryDuringWrites());
  ASSERT_TRUE(engine_->Checkpoint().ok());
  EXPECT_EQ(storage_->checkpoint(), engine_->last_index());
}

TEST_F(EngineDiskBudget, ASnapshotThatAFlushInterruptsIsGivenUp) {
  OpenTight(/*log_bytes=*/1'000'000);
  storage_->slow = true;
  Set("precious", std::string(400'000, 'v'));
  Set("precious", std::string(400'000, 'w'));
  EXPECT_TRUE(Soon([&] { return storage_->held_up.load(); }));
  EXPECT_TRUE(Flush(*engine_, {0}, kAtOnce).ok());
  storage_->slow = false;
  storage_->slow.notify_all();
  // This is more than writers are granted during the snapshot.
  for (int i = 0; i < 500; ++i) Set("k", std::string(1000, 'v'));
  EXPECT_EQ(storage_->snapshots, 0);
}

TEST_F(EngineDiskBudget, AnEngineOnAFullDiskCanBeClosed) {
  OpenTight();
  FillDisk();
  engine_.reset();
}

TEST_F(EngineDiskBudget, OptionallyWritesContinueInMemoryWhenTheLogIsFull) {
  options_.on_storage_failure = OnStorageFailure::kContinueInMemory;
  OpenTight();
  FillDisk();
  EXPECT_TRUE(TrySet().ok());
  EXPECT_TRUE(engine_->storage_health().ok());
  for (int i = 0; i < 100; ++i) Set("k", std::string(1000, 'v'));
  EXPECT_TRUE(absl::IsInternal(engine_->storage_health()));
}

}  // namespace
}  // namespace vigil::engine
