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
    auto opened = OpenRocksDbStorage(
        dir_.path(), RocksDbOptions{.write_buffer_bytes = kBufferBytes});
    ASSERT_TRUE(opened.ok()) << opened.status();
    storage_ = *std::move(opened);
  }
  void Append(size_t value_bytes) {
    ++last_;
    const std::string record =
        SetRecord(last_, "k", std::string(value_bytes, 'v'));
    ASSERT_TRUE(storage_->AppendLog(last_, last_, record, false).ok());
  }
  // Sets the rows of 1000 keys; deletes them if `value` is empty.
  void WriteRows(const std::string& value) {
    for (int i = 0; i < 1000; ++i) {
      const std::string key = absl::StrCat("key", i);
      const StateChange change{
          .hash = HashKey(0, key, storage_->hash_seed()),
          .key = key,
          .record = value.empty() ? "" : SetRecord(1, key, value)};
      ASSERT_TRUE(storage_->WriteState({change}).ok());
    }
  }
  // Returns the number of steps.
  int Compact(uint64_t data_bytes) {
    int steps = 0;
    while (steps < 100 && *storage_->CompactState(data_bytes)) ++steps;
    return steps;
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
  ASSERT_TRUE(storage_->FinishCheckpoint(last_, 15'000).ok());
  // Up to eight write buffers of the log become one table.
  EXPECT_LT(CloseAndCountTables().bytes, 3 * kBufferBytes);
  Open();
  EXPECT_TRUE(absl::IsOutOfRange(storage_->ReadLog(last_ - 2, 1).status()));
  EXPECT_TRUE(storage_->ReadLog(last_ - 1, 1).ok());
}

TEST_F(RocksDbSpace, ComesBackAfterRowsAreDeleted) {
  Open();
  WriteRows(std::string(4000, 'v'));
  EXPECT_EQ(Compact(/*data_bytes=*/4'050'000), 0);
  WriteRows("");
  Compact(/*data_bytes=*/0);
  EXPECT_LT(CloseAndCountTables().bytes, kBufferBytes);
}

TEST_F(RocksDbSpace, RowsThatAreLargerThanExpectedAreCompactedOnlyOnce) {
  Open();
  WriteRows(std::string(4000, 'v'));
  const int steps = Compact(/*data_bytes=*/2'100'000);
  EXPECT_GT(steps, 1);
  EXPECT_LT(steps, 10);
  Append(1);
  ASSERT_TRUE(storage_->FinishCheckpoint(last_, 1 << 20).ok());
  EXPECT_EQ(Compact(/*data_bytes=*/2'100'000), 0);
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
