// Rows of the database: what decodes as a blob of the log or as a superblock is encoded to the very
// same bytes.
#include "engine/record/record.h"
#include "engine/rocksdb/files/schema.h"
#include "engine/rocksdb/rows.h"
#include "engine/rocksdb/superblock.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/fuzz/input.h"

namespace vigil::fuzz::rocksdb_rows_fuzz {
namespace {

namespace schema = engine::schema;

rocksdb::Slice ToSlice(std::string_view bytes) { return {bytes.data(), bytes.size()}; }

void TryBlob(std::string_view key, std::string_view value) {
  const auto blob = engine::DecodeBlob(ToSlice(key), ToSlice(value));
  if (!blob.ok()) return;
  Require(blob->first <= blob->last, "its records are in order");
  Require(engine::EncodeBlobKey(*blob) == key, "its key");
  Require(engine::EncodeBlobHead(*blob).append(blob->records) == value, "its value");
}

void TrySuperblock(std::string_view value) {
  const auto superblock = engine::DecodeSuperblock(value);
  Require(!superblock.ok() || engine::EncodeSuperblock(*superblock) == value, "one encoding");
}

// | key size u8 | key | value |
std::string Row(std::string_view key, std::string_view value) {
  return std::string(1, static_cast<char>(key.size())).append(key).append(value);
}

}  // namespace

void TryOne(std::string_view bytes) {
  Input input(bytes);
  const std::string_view key = input.String();
  const std::string_view value = input.Rest();
  TryBlob(key, value);
  TrySuperblock(value);
}

std::vector<std::string> Seeds() {
  std::string record;
  engine::EncodeRecord({.index = 7, .key = "k", .value = "v", .database = 2}, record);
  const engine::Blob in_parts{1, 7, 9, 0, {}, 5 << 20};
  return {Row(schema::LogKey(1, 7), engine::EncodeBlobHead({.last = 7, .offset = 0}) + record),
          Row(engine::EncodeBlobKey(in_parts), engine::EncodeBlobHead(in_parts)),
          Row("", engine::EncodeSuperblock({.rewinds = {{2, 9}}, .meta = {{"vote", "1"}}}))};
}

const bool kAdded = Add({"rocksdb_rows", TryOne, Seeds});

}  // namespace vigil::fuzz::rocksdb_rows_fuzz
