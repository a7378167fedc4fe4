#include "engine/rocksdb/storage.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <string>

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

INSTANTIATE_TEST_SUITE_P(RocksDb, StorageContract, ::testing::Values([] {
                           return std::make_unique<RocksDbBench>();
                         }));

TEST(RocksDbStorage, EachHasAHashSeedOfItsOwn) {
  RocksDbBench one;
  RocksDbBench other;
  EXPECT_NE(one.Open()->snapshot().hash_seed,
            other.Open()->snapshot().hash_seed);
}

// Regression test: the space was free only after the next full sync that
// succeeded.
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
      ASSERT_TRUE(
          storage.StageEntries(SetRecord(1, std::to_string(i), value)).ok());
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
