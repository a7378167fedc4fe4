// The rows of the database and the file SYNCED, in the bytes of version 0.6.
// If a test fails, two versions would misread each other: change the code, not the bytes.
#include <gtest/gtest.h>

#include <string>

#include "absl/strings/escaping.h"
#include "engine/rocksdb/rows.h"
#include "engine/rocksdb/wal/synced_mark.h"
#include "tests/engine/rocksdb/file_bytes.h"
#include "tests/support/temp_dir.h"

namespace vigil::engine::golden_bytes_test {
namespace {

// The key and the value. Also expects that the decoder loses nothing.
std::string HexOfRow(const Blob& blob) {
  const std::string key = EncodeBlobKey(blob), head = EncodeBlobHead(blob);
  const Blob read = DecodeBlob(key, head).value();
  EXPECT_EQ(EncodeBlobKey(read), key);
  EXPECT_EQ(EncodeBlobHead(read), head);
  return absl::BytesToHexString(key) + " " + absl::BytesToHexString(head);
}

TEST(GoldenBytes, OfTheRowsOfTheLogAndOfASnapshot) {
  Blob blob{.generation = 1, .first = 2, .last = 3, .offset = 4};
  EXPECT_EQ(HexOfRow(blob),
            "00000000000000010000000000000002 "
            "00000000000000030000000000000004");
  blob.size_in_parts = 5;
  EXPECT_EQ(HexOfRow(blob),
            "00000000000000010000000000000002ffffffffffffffff "
            "000000000000000300000000000000040000000000000005");
  EXPECT_EQ(absl::BytesToHexString(schema::SnapshotKey(6, 7)), "00000000000000060000000000000007");
}

TEST(GoldenBytes, OfTheSyncedMark) {
  const TempDir dir;
  const SyncedMark::Value value{1, {.serial = 2, .last_index = 4}};
  ASSERT_TRUE(SyncedMark::Create(dir.path()).ok());
  SyncedMark(dir.path()).Advance(value);
  EXPECT_EQ(absl::BytesToHexString(ReadFile(dir.path() + "/SYNCED")),
            "0100000000000000feffffffffffffff02000000000000000400000000000000"
            "f9ffffffffffffff");
  EXPECT_EQ(SyncedMark::Read(dir.path()), value);
}

}  // namespace
}  // namespace vigil::engine::golden_bytes_test
