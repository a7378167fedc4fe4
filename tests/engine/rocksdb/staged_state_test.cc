#include "engine/rocksdb/staged_state.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <string>
#include <vector>

#include "engine/record/hash.h"
#include "engine/rocksdb/files/directory.h"
#include "engine/rocksdb/files/schema.h"
#include "engine/rocksdb/rows.h"
#include "tests/engine/records.h"
#include "tests/support/temp_dir.h"

namespace vigil::engine {
namespace {

constexpr uint64_t kGeneration = 5;
constexpr uint64_t kMastersSeed = 7;

class StagedStateTest : public ::testing::Test {
 protected:
  StagedStateTest()
      : db_(*OpenRocksDb(dir_.path(), {.write_buffer_bytes = 64 << 10})),
        writer_(dir_.path(), *db_),
        staged_(dir_.path(), *db_, writer_, kGeneration, kMastersSeed) {}

  // Adds the keys from the `begin`-th to before the `end`-th, ten at a time. All
  // get `version`.
  void StageRange(size_t begin, size_t end, uint64_t version) {
    std::string some;
    for (size_t nth = begin; nth < end; ++nth) {
      some += SetRecord(version, keys_[nth], std::string(500, 'v'));
      if (nth % 10 != 9 && nth + 1 < end) continue;
      ASSERT_TRUE(staged_.Add(std::exchange(some, {})).ok());
    }
  }
  // The version of each key. All of them must be there.
  std::vector<uint64_t> Versions() const {
    std::vector<uint64_t> versions;
    const std::unique_ptr<rocksdb::Iterator> it(
        (*db_)->NewIterator({}, db_->state()));
    for (it->SeekToFirst(); it->Valid(); it->Next()) {
      rocksdb::Slice key = it->key();
      EXPECT_EQ(schema::TakeU64(key), kGeneration);
      const auto record = DecodeStateRow(it->key(), it->value());
      EXPECT_EQ(schema::TakeU64(key),
                SortKeyOf(HashKey(0, record->key, kMastersSeed)));
      EXPECT_EQ(record->key, keys_[versions.size()]);
      versions.push_back(record->index);
    }
    EXPECT_EQ(versions.size(), keys_.size());
    return versions;
  }
  int Tables(const std::string& level) const {
    std::string count;
    (*db_)->GetProperty(db_->state(), "rocksdb.num-files-at-level" + level,
                        &count);
    return std::stoi(count);
  }

  const std::vector<std::string> keys_ = KeysInOrder(1000, kMastersSeed);
  TempDir dir_;
  const std::unique_ptr<RocksDb> db_;
  RocksDbWriter writer_;
  StagedState staged_;
};

TEST_F(StagedStateTest, ASnapshotBecomesTablesThatNeedNoMerging) {
  const uint64_t before = (*db_)->GetLatestSequenceNumber();
  StageRange(0, 1000, 1);
  ASSERT_TRUE(staged_.Flush().ok());
  EXPECT_EQ(Versions(), std::vector<uint64_t>(1000, 1));
  EXPECT_GT(Tables("6"), 5);
  EXPECT_EQ(Tables("0"), 0);
  EXPECT_EQ((*db_)->GetLatestSequenceNumber(), before)
      << "a number that the write-ahead log lacks would end recovery";
}

// A snapshot that begins in the middle, and is resumed twice a little earlier.
TEST_F(StagedStateTest, OfAnEntryThatComesTwiceTheLaterOneCounts) {
  StageRange(500, 800, 1);
  StageRange(750, 1000, 2);
  StageRange(0, 300, 3);
  ASSERT_TRUE(staged_.Flush().ok());
  StageRange(290, 510, 4);
  ASSERT_TRUE(staged_.Flush().ok());
  std::vector<uint64_t> want(1000, 1);
  std::fill(want.begin(), want.begin() + 290, 3);
  std::fill(want.begin() + 290, want.begin() + 510, 4);
  std::fill(want.begin() + 750, want.end(), 2);
  EXPECT_EQ(Versions(), want);
}

TEST_F(StagedStateTest, AFailureIsFinal) {
  std::filesystem::remove_all(dir_.path());
  StageRange(0, 100, 1);
  EXPECT_FALSE(staged_.Flush().ok());
  EXPECT_FALSE(writer_.failure().ok());
}

TEST_F(StagedStateTest, FilesOfAKilledProcessAreRemoved) {
  std::ofstream(dir_.path() + "/staged-5-1.sst") << "half a table";
  const size_t files = ListDirectory(dir_.path())->size();
  ASSERT_TRUE(StagedState::RemoveLeftovers(dir_.path()).ok());
  EXPECT_EQ(ListDirectory(dir_.path())->size(), files - 1);
}

}  // namespace
}  // namespace vigil::engine
