// Tests of what a migration refuses. tests/cluster/node/formats_test.cc migrates real directories.
#include "engine/rocksdb/old_format.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/record/databases.h"
#include "engine/record/head.h"
#include "engine/rocksdb/log_history.h"
#include "engine/rocksdb/rows.h"
#include "tests/support/temp_dir.h"

namespace vigil::engine {
namespace {

class OldFormatObstacles : public ::testing::Test {
 protected:
  void Add(RecordType type, uint8_t database, const std::string& key, const std::string& value = {},
           ValueType value_type = ValueType::kString) {
    std::string bytes;
    EncodeRecord({.type = type,
                  .index = ++index_,
                  .expires_at = {},
                  .key = key,
                  .value = value,
                  .database = database,
                  .value_type = value_type},
                 bytes);
    ASSERT_EQ(obstacles_.Add(bytes), absl::OkStatus());
  }
  void SetStream(const std::string& key, uint64_t entries) {
    Head head;
    head.roots[0].count = entries;
    SmallBuffer<64> bytes;
    head.EncodeTo(bytes);
    Add(RecordType::kSet, kProtectedDatabase, key, std::string(bytes.view()), ValueType::kStream);
  }
  std::string Refusal() const { return std::string(obstacles_.Check("old").message()); }

  uint64_t index_ = 0;
  old_format::Obstacles obstacles_;
};

TEST_F(OldFormatObstacles, AKeyOfDatabase127IsNamedUntilItIsDeletedOrFlushed) {
  Add(RecordType::kSet, 125, "low");
  Add(RecordType::kSet, 126, "queue:ready:a string", "v");
  EXPECT_EQ(Refusal(), "");
  Add(RecordType::kSet, 127, "high");
  EXPECT_THAT(Refusal(), ::testing::HasSubstr("the key 'high' in database 127"));
  Add(RecordType::kDelete, 127, "high");
  EXPECT_EQ(Refusal(), "");
  Add(RecordType::kSet, 127, "flushed");
  Add(RecordType::kSet, kOwnDatabase, FlushKey(127));
  EXPECT_EQ(Refusal(), "");
  Add(RecordType::kSet, 127, "later");
  EXPECT_THAT(Refusal(), ::testing::HasSubstr("'later'"));
}

TEST_F(OldFormatObstacles, ASwapOfDatabase126IsNamedUntilItIsUndone) {
  std::string map;
  for (int database = 0; database < 128; ++database) map += static_cast<char>(database);
  std::swap(map[0], map[126]);
  Add(RecordType::kSet, kOwnDatabase, std::string(kMapKey), map);
  EXPECT_THAT(Refusal(), ::testing::HasSubstr("a swap of database 126"));
  std::swap(map[0], map[126]);
  std::swap(map[0], map[125]);
  Add(RecordType::kSet, kOwnDatabase, std::string(kMapKey), map);
  EXPECT_EQ(Refusal(), "");
}

TEST_F(OldFormatObstacles, AQueueOfStreamsIsNamedWhileItHasJobs) {
  SetStream("events", 1);
  EXPECT_EQ(Refusal(), "");
  for (const std::string key : {"queue:ready:q", "queue:ready:q:dead", "queue:delayed:q"}) {
    SetStream(key, 1);
    EXPECT_THAT(Refusal(), ::testing::HasSubstr("a queue of version 0.2 in '" + key + "'"));
    SetStream(key, 0);
    EXPECT_EQ(Refusal(), "");
  }
}

// Appends a record that sets a key of database 127 to the log of the old database in `dir`.
void AppendKeyOfDatabase127(const std::string& dir) {
  Blob blob;
  {
    const auto db = OpenRocksDbReadOnly(dir).value();
    const Superblock superblock = old_format::ReadAsSuperblock(*db).value();
    blob.generation = superblock.log_generation;
    blob.first = blob.last = superblock.snapshot.end_index + 1;
  }
  std::string row = EncodeBlobHead(blob);
  EncodeRecord(
      {.index = blob.first, .expires_at = {}, .key = "high", .value = "v", .database = 127}, row);
  const rocksdb::Options options;
  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  for (const char* name : {"default", "log", "state"}) families.emplace_back(name, options);
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  DbPointer opened = nullptr;
  ASSERT_TRUE(rocksdb::DB::Open(options, dir, families, &handles, &opened).ok());
  const std::unique_ptr<rocksdb::DB> db(std::move(opened));
  EXPECT_TRUE(db->Put({}, handles[1], EncodeBlobKey(blob), row).ok());
  for (auto* handle : handles) EXPECT_TRUE(db->DestroyColumnFamilyHandle(handle).ok());
}

TEST(OldFormatDirectory, WithAnObstacleIsNeitherVerifiedNorCopied) {
  const TempDir temp;
  const std::string old = temp.path() + "/old", copy = temp.path() + "/copy";
  std::filesystem::copy(VIGIL_SOURCE_DIR "/tests/cluster/testdata/formats/0.1/b", old);
  ASSERT_NO_FATAL_FAILURE(AppendKeyOfDatabase127(old));
  const auto history = LogHistory::Open(old);
  ASSERT_EQ(history.status(), absl::OkStatus());
  const absl::Status refused = (*history)->Verify({});
  EXPECT_TRUE(absl::IsFailedPrecondition(refused)) << refused;
  EXPECT_THAT(refused.ToString(), ::testing::HasSubstr("the key 'high' in database 127"));
  EXPECT_EQ((*history)->CopyUpTo((*history)->last_index(), copy, {}, {}), refused);
  EXPECT_FALSE(std::filesystem::exists(copy));
}

}  // namespace
}  // namespace vigil::engine
