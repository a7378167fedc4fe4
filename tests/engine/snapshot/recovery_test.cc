#include "engine/snapshot/recovery.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/engine/engine_fixture.h"

namespace vigil::engine {
namespace {

class RecoveryOfADamagedDisk : public EngineTest {
 protected:
  // A snapshot up to 10, and a log up to 30 in blobs of five.
  void SetUp() override {
    OpenOnDisk();
    for (uint64_t first = 1; first < 30; first += 5) {
      ASSERT_TRUE(engine_->Apply(SetRecords(first, first + 4)).ok());
      if (first == 6) {
        ASSERT_TRUE(engine_->Checkpoint().ok());
      }
    }
    engine_.reset();
    image_ = disk_->Read();
  }
  absl::StatusCode Open() {
    auto storage = std::make_unique<MemoryStorage>(std::make_shared<MemoryDisk>(image_));
    return Engine::Open(options_, std::move(storage), clock_, nullptr).status().code();
  }

  MemoryImage image_;
};

TEST_F(RecoveryOfADamagedDisk, RefusesASnapshotWithOtherEntries) {
  ASSERT_EQ(Open(), absl::StatusCode::kOk);
  image_.present.blobs.at(0) = SetRecords(1, 9);
  EXPECT_EQ(Open(), absl::StatusCode::kDataLoss);
}

TEST_F(RecoveryOfADamagedDisk, RefusesALogWithAGap) {
  for (const uint64_t first : {16, 11}) {
    image_ = disk_->Read();
    image_.present.log.erase(first);
    EXPECT_EQ(Open(), absl::StatusCode::kDataLoss) << first;
  }
}

TEST_F(RecoveryOfADamagedDisk, RefusesALogThatEndsBeforeTheSnapshotDoes) {
  image_.present.snapshot.end_index = 31;
  EXPECT_EQ(Open(), absl::StatusCode::kDataLoss);
}

TEST(RecoveryHint, IsGivenOnceWhateverTheDirectoryIsCalled) {
  const absl::Status hinted = WithRecoveryHint(absl::DataLossError("/srv/backup-node is damaged"));
  EXPECT_TRUE(absl::IsDataLoss(hinted));
  EXPECT_THAT(std::string(hinted.message()), ::testing::HasSubstr("Restore a backup"));
  EXPECT_EQ(WithRecoveryHint(hinted), hinted);
  EXPECT_EQ(WithRecoveryHint(absl::InternalError("x")), absl::InternalError("x"));
}

}  // namespace
}  // namespace vigil::engine
