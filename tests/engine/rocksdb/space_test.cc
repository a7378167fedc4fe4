// Tests of what a storage leaves in its directory, and to whom.
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <filesystem>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/concurrency/limit.h"
#include "engine/rocksdb/open.h"
#include "engine/rocksdb/storage.h"
#include "engine/stats/task_registry.h"
#include "tests/engine/records.h"
#include "tests/engine/rocksdb/storage_model.h"
#include "tests/support/temp_dir.h"

namespace vigil::engine {
namespace {

class RocksDbSpace : public ::testing::Test {
 protected:
  static constexpr size_t kBufferBytes = 256 << 10;

  void Open() {
    storage_.reset();
    auto opened =
        OpenRocksDbStorage(dir_.path(), RocksDbOptions{.write_buffer_bytes = kBufferBytes});
    ASSERT_TRUE(opened.ok()) << opened.status();
    storage_ = *std::move(opened);
  }
  void Append(size_t value_bytes) {
    ++last_;
    const std::string record = SetRecord(last_, "k", std::string(value_bytes, 'v'));
    ASSERT_TRUE(storage_->AppendLog(last_, last_, record, false).ok());
  }
  // Replaces the snapshot by one of so many blobs of 4 kB.
  void Checkpoint(int blobs) {
    ASSERT_TRUE(storage_->BeginStaging(last_, /*hash_seed=*/1).ok());
    for (int i = 0; i < blobs; ++i)
      ASSERT_TRUE(
          storage_->StageEntries(SetRecord(1, absl::StrCat(i), std::string(4000, 'v'))).ok());
    ASSERT_TRUE(storage_->CommitCheckpoint(last_).ok());
  }

  struct Tables {
    size_t count = 0;
    uintmax_t bytes = 0;
  };
  // Closes the storage: RocksDB deletes files in the background.
  Tables CloseAndCountTables() {
    storage_.reset();
    Tables tables;
    for (const auto& file : std::filesystem::directory_iterator(dir_.path())) {
      if (file.path().extension() != ".sst") continue;
      ++tables.count;
      tables.bytes += file.file_size();
    }
    return tables;
  }

  static void ExpectPrivate(const std::string& dir) {
    using std::filesystem::perms;
    for (const auto& file : std::filesystem::directory_iterator(dir)) {
      std::error_code deleted;
      const perms mode = file.status(deleted).permissions();
      if (deleted) continue;
      EXPECT_EQ(mode & ~perms::owner_all, perms::none) << file.path();
    }
  }

  const TempDir dir_{TempDir::FastParent()};
  std::unique_ptr<Storage> storage_;
  uint64_t last_ = 0;
};

TEST_F(RocksDbSpace, AFreshVolumeIsAnEmptyDirectory) {
  ASSERT_EQ(mkdir((dir_.path() + "/lost+found").c_str(), 0700), 0);
  ASSERT_NO_FATAL_FAILURE(Open());
  ASSERT_NO_FATAL_FAILURE(Open());
  EXPECT_TRUE(std::filesystem::exists(dir_.path() + "/lost+found"));
}

TEST_F(RocksDbSpace, OnlyTheOwnerCanReadItsFilesAndThoseOfABackup) {
  const mode_t before = umask(0);
  ASSERT_EQ(chmod(dir_.path().c_str(), 0755), 0);
  Open();
  for (int i = 0; i < 10; ++i) Append(kBufferBytes / 4);
  const TempDir backups(TempDir::FastParent());
  const std::string backup = backups.path() + "/backup";
  const SystemClock clock;
  TaskRegistry tasks(clock, nullptr);
  EXPECT_TRUE(storage_->Backup(backup, {}, tasks, Limit()).ok());
  ExpectPrivate(dir_.path());
  ExpectPrivate(backup);
  EXPECT_EQ(umask(before), 0u);

  storage_.reset();
  for (const auto& file : std::filesystem::directory_iterator(dir_.path()))
    chmod(file.path().c_str(), 0644);
  Open();
  ExpectPrivate(dir_.path());
}

TEST_F(RocksDbSpace, ATrimmedLogLeavesTheDiskAndDoesNotComeBack) {
  Open();
  for (int i = 0; i < 400; ++i) Append(10'000);
  Checkpoint(0);
  ASSERT_TRUE(storage_->TrimLog(15'000).ok());
  // Up to eight write buffers of the log become one table.
  EXPECT_LT(CloseAndCountTables().bytes, 3 * kBufferBytes);
  Open();
  EXPECT_TRUE(absl::IsOutOfRange(storage_->ReadLog(last_ - 2, 1).status()));
  EXPECT_TRUE(storage_->ReadLog(last_ - 1, 1).ok());
}

TEST_F(RocksDbSpace, ASnapshotTakesItsBytesAndLeavesWithTheNext) {
  Open();
  Append(1);
  for (int round = 0; round < 3; ++round) Checkpoint(1000);
  const uint64_t bytes = storage_->snapshot().sums.bytes;
  EXPECT_LT(CloseAndCountTables().bytes, bytes + bytes / 50);
  Open();
  Checkpoint(0);
  EXPECT_LT(CloseAndCountTables().bytes, 10'000u);
}

TEST_F(RocksDbSpace, AReaderGetsUpToAHoleInTheOldLogAndThenFindsNothing) {
  Open();
  Append(10);
  ++last_;
  Append(10);
  EXPECT_EQ(storage_->ReadLog(1, 1 << 20)->last, 1u);
  EXPECT_TRUE(absl::IsOutOfRange(storage_->ReadLog(2, 1 << 20).status()));
}

TEST_F(RocksDbSpace, ASnapshotNeedsNoHardLinks) {
  struct WithoutLinks final : rocksdb::FileSystemWrapper {
    WithoutLinks() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}
    const char* Name() const override { return "WithoutLinks"; }
    rocksdb::IOStatus LinkFile(const std::string&, const std::string&, const rocksdb::IOOptions&,
                               rocksdb::IODebugContext*) override {
      return rocksdb::IOStatus::IOError("Operation not permitted");
    }
  };
  storage_ = *OpenRocksDbStorage(dir_.path(),
                                 RocksDbOptions{.file_system = std::make_shared<WithoutLinks>()});
  Append(1);
  Checkpoint(10);
  Open();
  EXPECT_EQ(ReadBack(*storage_)->content.size(), 10u);
}

TEST_F(RocksDbSpace, TablesDoNotPileUpOverManyShortLives) {
  for (int life = 0; life < 60; ++life) {
    Open();
    Append(10);
  }
  EXPECT_LT(CloseAndCountTables().count, 25u);
  Open();
  const auto found = ReadBack(*storage_);
  ASSERT_TRUE(found.ok()) << found.status();
  EXPECT_EQ(found->last, last_);
}

}  // namespace
}  // namespace vigil::engine
