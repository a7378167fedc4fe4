// Tests of what holds writers back for the sake of the disk: the limit of its
// log, and a shortage.
#include "engine/snapshot/disk_budget.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"
#include "engine/storage/shortage.h"
#include "tests/engine/engine_fixture.h"

namespace vigil::engine {
namespace {

TEST(LogBudget, IsTheOptionUnlessTheLogWouldLeaveLessFreeThanItTakes) {
  constexpr int64_t kM = 1 << 20;
  const struct {
    uint64_t option;
    StorageRoom room;
    int64_t limit;
    int64_t kept;
  } cases[] = {
      {1 * kM, {}, 17 * kM, 1 * kM},
      {1024 * kM, {}, 1040 * kM, 780 * kM},
      {UINT64_MAX, {208 * kM, 0, 8 * kM}, 112 * kM, 84 * kM},
      {1024 * kM, {108 * kM, 100 * kM, 8 * kM}, 112 * kM, 84 * kM},
      {1024 * kM, {-40 * kM, 10 * kM, 8 * kM}, 16 * kM, 8 * kM},
      // Files that are twice as large as the records in them.
      {1024 * kM, {9000 * kM, 100 * kM, 16 * kM, 200 * kM}, 528 * kM, 396 * kM},
  };
  for (const auto& each : cases) {
    const LogBudget budget = LogBudget::Of(each.option, each.room);
    EXPECT_EQ(budget.limit, each.limit);
    EXPECT_EQ(budget.kept(), each.kept);
  }
}

// A storage whose volume the test makes low or full, and whose checkpoints it
// can hold up.
class TightStorage final : public MemoryStorage {
 public:
  static constexpr int64_t kUnitBytes = 10'000;
  using MemoryStorage::MemoryStorage;

  absl::Status AppendLog(uint64_t first, uint64_t last,
                         std::string_view records, bool sync) override {
    bool lacks = false;
    shortage_.BeginWaits();
    shortage_.Retry([&] { return (lacks = full) ? "no space" : ""; });
    if (lacks) return absl::InternalError("no space");
    return MemoryStorage::AppendLog(first, last, records, sync);
  }
  absl::Status WriteState(const std::vector<StateChange>& changes) override {
    held_up = slow.load();
    slow.wait(true);
    if (before_write) before_write();
    return MemoryStorage::WriteState(changes);
  }
  StorageRoom MeasureRoom() override {
    const bool is_low = low;
    shortage_.SetLow(is_low ? "low" : "");
    return {.free_bytes = is_low ? -1 : StorageRoom::kUnlimited,
            .log_bytes = static_cast<int64_t>(size().log_bytes),
            .unit_bytes = kUnitBytes};
  }
  bool IsLow() const override { return low || full; }
  Shortage* shortage() override { return &shortage_; }

  std::atomic<bool> low{false};
  std::atomic<bool> full{false};
  std::atomic<bool> slow{false};
  std::atomic<bool> held_up{false};
  std::function<void()> before_write;

 private:
  Shortage shortage_;
};

class EngineDiskBudget : public EngineTest {
 protected:
  static constexpr uint64_t kLogBytes = 20'000;
  static constexpr uint64_t kLimit = kLogBytes + TightStorage::kUnitBytes;

  void OpenTight(uint64_t log_bytes = kLogBytes) {
    options_.log_disk_bytes = log_bytes;
    auto storage = std::make_unique<TightStorage>(disk_);
    storage_ = storage.get();
    engine_ = *Engine::Open(options_, std::move(storage), clock_, nullptr);
    engine_->OpenGate({});
  }
  absl::Status TrySet() {
    return SetKey(*engine_, "k", "v", {}, kAtOnce).status();
  }
  void FillDisk() {
    storage_->full = true;
    Set("first", "v");
    ASSERT_TRUE(Soon([&] { return !engine_->shortage().ok(); }));
  }

  // Changes keys in every shard, and makes a pass that calls `act` at each shard.
  void Pass(const std::string& value, std::function<void()> act) {
    for (int i = 0; i < 100; ++i) Set(absl::StrCat("key", i), value);
    storage_->before_write = std::move(act);
    engine_->Checkpoint().IgnoreError();  // `act` may kill the process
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
    // A trim may be left out for a quarter of a unit, and each end of the log
    // may have a record too many.
    ASSERT_LE(storage_->size().log_bytes,
              kLimit + TightStorage::kUnitBytes / 4 + 2200);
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
  EXPECT_LE(engine_->appended_bytes(), kLimit + 1100);
  const absl::Status refused = TrySet();
  EXPECT_TRUE(IsBackPressure(refused));
  EXPECT_THAT(refused.message(), ::testing::HasSubstr("log_disk_bytes"));
  storage_->slow = false;
  storage_->slow.notify_all();
  Set("k", "goes on");
}

TEST_F(EngineDiskBudget, DuringAPassWritersGetRoomInStepWithIt) {
  constexpr uint64_t kLargeLog = 1'000'000;
  OpenTight(kLargeLog);
  std::vector<uint64_t> granted;
  Pass("v", [&] {
    if (std::ssize(granted) == options_.shards) return;  // a later pass
    const uint64_t before = engine_->appended_bytes();
    FillLog(1000);
    granted.push_back(engine_->appended_bytes() - before);
  });
  engine_.reset();
  ASSERT_EQ(std::ssize(granted), options_.shards);
  EXPECT_THAT(granted, ::testing::Each(::testing::Gt(kLargeLog / 20)));
}

TEST_F(EngineDiskBudget, TheCheckpointMovesOnWithinAPassAndSurvivesACrash) {
  OpenTight(1'000'000);
  const std::string trim_step(70'000, 'v');
  int writes = 0;
  const auto write = [&] {
    AwaitPersisted(Set(absl::StrCat(++writes), trim_step));
  };
  Pass("first", write);
  const uint64_t after_first = storage_->checkpoint();
  writes = 10;
  Pass("second", [&] {
    if (writes < 13) return write();
    EXPECT_GT(storage_->checkpoint(), after_first);
    disk_->Kill();
  });
  EXPECT_EQ(writes, 13);
  ExpectSameAfterReopening();
}

TEST_F(EngineDiskBudget, RecordsThatAreLargerThanTheLimitGetThrough) {
  OpenTight();
  for (int i = 0; i < 5; ++i) Set("k", std::string(3 * kLimit, 'v'));
}

TEST_F(EngineDiskBudget, AReplicaMakesCheckpointsToKeepItsLimit) {
  OpenTight();
  engine_->CloseGate();
  for (uint64_t index = 1; index <= 100; ++index)
    ASSERT_TRUE(
        engine_->Apply(SetRecord(index, "k", std::string(1000, 'v'))).ok());
  EXPECT_TRUE(Soon([&] { return storage_->size().log_bytes <= kLimit; }));
}

TEST_F(EngineDiskBudget, ALowVolumeAdmitsOnlyDeletionsUntilItHasRoom) {
  OpenTight();
  Set("old", "v");
  storage_->low = true;
  ASSERT_TRUE(engine_->Checkpoint().ok());
  EXPECT_TRUE(IsBackPressure(TrySet()));
  EXPECT_TRUE(absl::IsResourceExhausted(engine_->status().health));
  EXPECT_TRUE(DeleteKey(*engine_, "old", kAtOnce).ok());
  EXPECT_TRUE(Flush(*engine_, {0}, kAtOnce).ok());
  storage_->low = false;
  Set("k", "goes on");
  EXPECT_TRUE(engine_->status().health.ok());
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

TEST_F(EngineDiskBudget, AnEngineOnAFullDiskCanBeClosed) {
  OpenTight();
  FillDisk();
  engine_.reset();
}

TEST_F(EngineDiskBudget, ByOptionWritesGoOnInMemoryWhenTheLogIsFull) {
  options_.on_storage_failure = OnStorageFailure::kGoOnInMemory;
  OpenTight();
  FillDisk();
  EXPECT_TRUE(TrySet().ok());
  EXPECT_TRUE(engine_->storage_health().ok());
  for (int i = 0; i < 100; ++i) Set("k", std::string(1000, 'v'));
  EXPECT_TRUE(absl::IsInternal(engine_->storage_health()));
}

}  // namespace
}  // namespace vigil::engine
