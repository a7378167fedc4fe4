#include "engine/rocksdb/storage.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <string>

#include "engine/rocksdb/blobs.h"
#include "engine/rocksdb/open.h"
#include "tests/engine/storage/storage_contract.h"
#include "tests/support/temp_dir.h"

namespace vigil::engine {
namespace {

class RocksDbBench final : public StorageDisk {
 public:
  std::unique_ptr<Storage> Open() override {
    auto storage = OpenRocksDbStorage(dir_.path());
    EXPECT_TRUE(storage.ok()) << storage.status();
    return *std::move(storage);
  }

 private:
  TempDir dir_;
};

INSTANTIATE_TEST_SUITE_P(RocksDb, StorageContract,
                         ::testing::Values([] { return std::make_unique<RocksDbBench>(); }));

TEST(RocksDbStorage, EachStorageHasItsOwnHashSeed) {
  RocksDbBench one;
  RocksDbBench other;
  EXPECT_NE(one.Open()->snapshot().hash_seed, other.Open()->snapshot().hash_seed);
}

// Two records of three parts together, and a small one.
class RocksDbLargeBlob : public ::testing::Test {
 protected:
  void Reopen() {
    storage_.reset();
    storage_ = *OpenRocksDbStorage(dir_.path());
  }
  std::string Log() {
    std::string log;
    EXPECT_TRUE(storage_
                    ->LoadLog([&](const LogSlice& slice) {
                      log += slice.records;
                      return absl::OkStatus();
                    })
                    .ok());
    EXPECT_EQ(storage_->size().log_bytes, log.size());
    return log;
  }
  // While the storage is closed.
  void DeleteRow(uint64_t first, uint64_t part) {
    storage_.reset();
    const auto db = *OpenRocksDb(dir_.path(), {});
    rocksdb::WriteBatch batch;
    batch.Delete(db->log(), schema::PartKey(ReadSuperblock(*db)->log_generation, first, part));
    ASSERT_TRUE(db->WriteDurably(batch).ok());
  }

  const std::string first_ = SetRecord(1, "a", std::string(kPartBytes, 'a'));
  const std::string second_ = SetRecord(2, "b", std::string(kPartBytes, 'b'));
  const TempDir dir_{TempDir::FastParent()};
  std::unique_ptr<Storage> storage_ = *OpenRocksDbStorage(dir_.path());
};

TEST_F(RocksDbLargeBlob, IsReadWholeAndCanBeCut) {
  ASSERT_TRUE(storage_->AppendLog(1, 2, first_ + second_, false).ok());
  ASSERT_TRUE(storage_->AppendLog(3, 3, SetRecords(3, 3), false).ok());
  Reopen();
  EXPECT_TRUE(Log() == first_ + second_ + SetRecords(3, 3));
  EXPECT_TRUE(std::string_view(storage_->ReadLog(2, 1)->records) == second_);
  ASSERT_TRUE(storage_->BeginTail(1).ok());
  ASSERT_TRUE(storage_->StageLog(2, 2, SetRecords(2, 2)).ok());
  ASSERT_TRUE(storage_->CommitTail({}).ok());
  Reopen();
  EXPECT_TRUE(Log() == first_ + SetRecords(2, 2));
}

TEST_F(RocksDbLargeBlob, PartsLeftByACrashAreIgnored) {
  for (const std::string& next : {SetRecords(1, 1), first_}) {
    storage_.reset();
    std::filesystem::remove_all(dir_.path());
    Reopen();
    ASSERT_TRUE(storage_->AppendLog(1, 2, first_ + second_, false).ok());
    DeleteRow(1, schema::kLastPart);
    Reopen();
    EXPECT_EQ(Log(), "");
    ASSERT_TRUE(storage_->AppendLog(1, 1, next, false).ok());
    ASSERT_TRUE(storage_->AppendLog(2, 2, SetRecords(2, 2), false).ok());
    Reopen();
    EXPECT_TRUE(Log() == next + SetRecords(2, 2));
  }
}

TEST_F(RocksDbLargeBlob, AMissingPartIsDamage) {
  ASSERT_TRUE(storage_->AppendLog(1, 2, first_ + second_, false).ok());
  DeleteRow(1, 1);
  Reopen();
  EXPECT_TRUE(absl::IsDataLoss(storage_->ReadLog(1, 1).status()));
}

// Regression test: the space was free only after the next full sync that succeeded.
TEST(RocksDbStorage, AnUnfinishedFullSyncLeavesNothingOnTheDisk) {
  const TempDir dir;
  const RocksDbOptions options{.write_buffer_bytes = 64 << 10};
  const auto table_bytes = [&] {
    uintmax_t bytes = 0;
    for (const auto& file : std::filesystem::directory_iterator(dir.path())) {
      if (file.path().extension() == ".sst") bytes += file.file_size();
    }
    return bytes;
  };
  const auto stage = [](Storage& storage) {
    constexpr uint64_t kHashSeed = 1;
    ASSERT_TRUE(storage.BeginStaging(1, kHashSeed).ok());
    const std::string value(10'000, 'v');
    for (int i = 0; i < 100; ++i)
      ASSERT_TRUE(storage.StageEntries(SetRecord(1, std::to_string(i), value)).ok());
  };
  auto storage = *OpenRocksDbStorage(dir.path(), options);
  stage(*storage);
  EXPECT_GT(table_bytes(), 500'000u);
  ASSERT_TRUE(storage->DropStaging().ok());
  EXPECT_LT(table_bytes(), 100'000u);
  stage(*storage);
  storage.reset();
  storage = *OpenRocksDbStorage(dir.path(), options);
  EXPECT_LT(table_bytes(), 100'000u);
}

}  // namespace
}  // namespace vigil::engine
