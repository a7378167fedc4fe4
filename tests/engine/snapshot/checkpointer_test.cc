// Tests of when a snapshot is written, and of what may happen in the middle of one.
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "tests/engine/engine_fixture.h"

namespace vigil::engine {
namespace {

// A storage that calls the test after the first blob of a snapshot, and may kill the process at the
// end of the next complete one.
class WatchedStorage final : public MemoryStorage {
 public:
  explicit WatchedStorage(std::shared_ptr<MemoryDisk> disk)
      : MemoryStorage(disk), disk_(std::move(disk)) {}

  absl::Status StageEntries(std::string_view blob) override {
    absl::Status s = MemoryStorage::StageEntries(blob);
    if (auto act = std::exchange(after_blob, nullptr)) act();
    return s;
  }
  absl::Status CommitCheckpoint(uint64_t end_index) override {
    absl::Status s = MemoryStorage::CommitCheckpoint(end_index);
    if (kill) disk_->Kill();
    return s;
  }

  std::function<void()> after_blob;
  bool kill = false;

 private:
  const std::shared_ptr<MemoryDisk> disk_;
};

class CheckpointBesideWriters : public EngineTest {
 protected:
  static constexpr int kKeys = 600;  // of 1 kB: several blobs

  void SetUp() override {
    auto storage = std::make_unique<WatchedStorage>(disk_);
    storage_ = storage.get();
    engine_ = *Engine::Open(options_, std::move(storage), clock_, nullptr);
    engine_->OpenGate({});
    SetAll('1');
  }
  void SetAll(char letter) {
    for (int i = 0; i < kKeys; ++i) Set(absl::StrCat(i), std::string(1000, letter));
  }

  // Calls write() in the middle of a checkpoint, at the end of which the process dies.
  // All that it wrote must be there.
  void CheckpointAndDie(std::function<void()> write) {
    storage_->after_blob = std::move(write);
    storage_->kill = true;
    engine_->Checkpoint().IgnoreError();  // of the trim after it
    EXPECT_EQ(storage_->after_blob, nullptr);
    ExpectSameAfterReopening();
    EXPECT_EQ(engine_->status().checkpoint_index, uint64_t{kKeys});
  }

  WatchedStorage* storage_ = nullptr;
};

TEST_F(CheckpointBesideWriters, KeysThatAreDeletedMeanwhileAreGone) {
  CheckpointAndDie([this] {
    for (int i = 0; i < kKeys; ++i)
      EXPECT_TRUE(DeleteKey(*engine_, absl::StrCat(i), kForever).ok());
  });
}

TEST_F(CheckpointBesideWriters, KeysFlushedDuringTheCheckpointAreGone) {
  CheckpointAndDie([this] { EXPECT_TRUE(Flush(*engine_, {0}, kForever).ok()); });
}

TEST_F(CheckpointBesideWriters, KeysWrittenDuringTheCheckpointAreKept) {
  CheckpointAndDie([this] { SetAll('2'); });
}

TEST_F(CheckpointBesideWriters, ATailThatIsWrittenMeanwhileCannotBeRewound) {
  CheckpointAndDie([this] { Set("0", "tail"); });
  EXPECT_TRUE(absl::IsOutOfRange(engine_->BeginRewind(kKeys, 100).status()));
}

TEST_F(CheckpointBesideWriters, AFailedCheckpointKeepsThePreviousCheckpoint) {
  storage_->after_blob = [this] { disk_->FailWrites(absl::InternalError("EIO")); };
  EXPECT_FALSE(engine_->Checkpoint().ok());
  EXPECT_FALSE(engine_->health().ok());
  disk_->FailWrites(absl::OkStatus());
  ExpectSameAfterReopening();
  EXPECT_EQ(engine_->status().checkpoint_index, 0u);
}

using CheckpointPeriod = EngineTest;

TEST_F(CheckpointPeriod, CountsFromTheLastSnapshotAlsoAcrossARestart) {
  OpenMasterOnDisk();
  Set("k", "v");
  engine_.reset();
  MemoryImage image = disk_->Read();
  image.present.snapshot.stored_at -= absl::Hours(25);
  disk_ = std::make_shared<MemoryDisk>(image);
  options_.checkpoint_period = absl::Hours(24);
  OpenOnDisk();
  // A sync that is given up makes the checkpointer look at once.
  ASSERT_TRUE(engine_->BeginStaging(100).ok());
  engine_->DropStaging();
  EXPECT_TRUE(Soon([&] { return engine_->status().checkpoint_index == 1; }));
}

TEST_F(CheckpointPeriod, NothingIsWrittenIfNothingHasChanged) {
  OpenMasterOnDisk();
  Set("k", "v");
  ASSERT_TRUE(engine_->Checkpoint().ok());
  disk_->FailWrites(absl::InternalError("it has written"));
  EXPECT_TRUE(engine_->Checkpoint().ok());
}

}  // namespace
}  // namespace vigil::engine
