// Tests of the folders in which a storage keeps its files from before a repair.
#include "engine/rocksdb/own_files.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <memory>
#include <string>

#include "engine/rocksdb/storage.h"
#include "tests/engine/rocksdb/file_bytes.h"
#include "tests/support/temp_dir.h"

namespace vigil::engine {
namespace {

class RocksDbRepair : public ::testing::Test {
 protected:
  void SetUp() override { Reopen(); }
  void Reopen() {
    storage_.reset();
    storage_ = OpenRocksDbStorage(dir_.path(), [this](auto, auto line) { log_ += line; }).value();
    storage_->JudgeRepairsBy([](const MetaMap& meta) { return meta.contains("complete"); });
  }
  void SetAside() {
    storage_.reset();
    ASSERT_TRUE(SetDamagedFilesAside(dir_.path()).ok());
    Reopen();
  }
  std::string PathOf(const std::string& name) const { return dir_.path() + "/" + name; }
  bool Has(const std::string& name) const { return std::filesystem::exists(PathOf(name)); }

  const TempDir dir_{TempDir::FastParent()};
  std::string log_;
  std::unique_ptr<Storage> storage_;
};

TEST_F(RocksDbRepair, OldFilesGiveWayOnlyToACompleteReplacement) {
  ASSERT_TRUE(storage_->WriteMeta("complete", "yes").ok());
  SetAside();
  std::filesystem::create_directory(PathOf("damaged.mine"));
  EXPECT_FALSE(storage_->RemoveDamaged());
  ASSERT_TRUE(storage_->WriteMeta("complete", "yes").ok());
  Reopen();
  EXPECT_TRUE(Has("damaged/CURRENT")) << "space is not short";
  EXPECT_TRUE(storage_->RemoveDamaged());
  EXPECT_FALSE(Has("damaged"));
  EXPECT_TRUE(Has("damaged.mine"));
  EXPECT_THAT(log_, ::testing::HasSubstr("removed, because space is short"));
  EXPECT_FALSE(storage_->RemoveDamaged());
}

TEST_F(RocksDbRepair, AMissingCurrentFileIsDamageWhateverElseTheDirectoryHolds) {
  storage_.reset();
  for (const char* name : {"dropped", "invalidations", "OWNER", "redis.sock", "host-log.txt.1",
                           "SYNCED.tmp", "DISK_FAILED", "notes.txt"})
    Overwrite(PathOf(name), "");
  for (const char* name : {"CURRENT", "notes.txt", "SYNCED"}) {
    std::filesystem::remove(PathOf(name));
    const absl::Status opened = OpenRocksDbStorage(dir_.path()).status();
    EXPECT_TRUE(absl::IsDataLoss(opened)) << opened;
  }
  SetAside();
  EXPECT_TRUE(Has("dropped"));
}

TEST_F(RocksDbRepair, ACopyOfDamagedDataStaysWhileTheFullSyncRuns) {
  ASSERT_TRUE(storage_->WriteMeta("complete", "yes").ok());
  ASSERT_TRUE(storage_->BeginStaging(0, /*hash_seed=*/1).ok());
  ASSERT_TRUE(storage_->KeepAsDamaged().ok());
  EXPECT_FALSE(storage_->RemoveDamaged());
  ASSERT_TRUE(storage_->CommitStaging({}).ok());
  EXPECT_TRUE(storage_->RemoveDamaged());
}

TEST_F(RocksDbRepair, ASecondRepairKeepsTheFilesOfAnUnfinishedOne) {
  SetAside();
  Overwrite(PathOf("damaged/first"), "");
  ASSERT_TRUE(storage_->BeginStaging(0, /*hash_seed=*/1).ok());
  EXPECT_TRUE(absl::IsFailedPrecondition(storage_->KeepAsDamaged()));
  SetAside();
  EXPECT_TRUE(Has("damaged.1/first"));

  // As after a crash before the last rename.
  Overwrite(PathOf("damaged/second"), "");
  std::filesystem::rename(PathOf("damaged"), PathOf("damaged.tmp"));
  SetAside();
  EXPECT_TRUE(Has("damaged.2/second"));

  ASSERT_TRUE(storage_->WriteMeta("complete", "yes").ok());
  EXPECT_TRUE(storage_->RemoveDamaged());
  EXPECT_FALSE(Has("damaged") || Has("damaged.1") || Has("damaged.2"));
}

}  // namespace
}  // namespace vigil::engine
