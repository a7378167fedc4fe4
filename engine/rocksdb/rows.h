// Encodes and decodes the rows of the log and of the state. Whatever the
// database holds, decoding returns a row that was written, or an error.
#ifndef VIGIL_ENGINE_ROCKSDB_ROWS_H_
#define VIGIL_ENGINE_ROCKSDB_ROWS_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "engine/record/record.h"
#include "engine/rocksdb/files/schema.h"
#include "rocksdb/slice.h"

namespace vigil::engine {

// A row of the log: what one flush wrote.
struct Blob {
  uint64_t generation = 0;
  uint64_t first = 0;
  uint64_t last = 0;
  uint64_t offset = 0;  // bytes of the log's blobs before this one
  std::string_view records;
};

// The part of a blob's value that precedes the records. The key of its
// row is LogKey().
inline std::string EncodeBlobHead(const Blob& blob) {
  return schema::EncodeU64(blob.last) + schema::EncodeU64(blob.offset);
}

// Does not check the records. kDataLoss: not a blob.
inline absl::StatusOr<Blob> DecodeBlob(rocksdb::Slice key,
                                       rocksdb::Slice value) {
  const auto generation = schema::TakeU64(key);
  const auto first = schema::TakeU64(key);
  const auto last = schema::TakeU64(value);
  const auto offset = schema::TakeU64(value);
  if (!generation || !first || !last || !offset || !key.empty() ||
      *last < *first) {
    return absl::DataLossError("the log holds a row that is not a blob");
  }
  return Blob{*generation, *first, *last, *offset, value.ToStringView()};
}

// Returns the entry in a row of the state. kDataLoss: it is damaged, or
// another key's.
inline absl::StatusOr<RecordView> DecodeStateRow(const rocksdb::Slice& key,
                                                 const rocksdb::Slice& value) {
  std::string_view bytes = value.ToStringView();
  const auto record = DecodeRecord(bytes);
  if (!record.ok() || !bytes.empty() || record->type != RecordType::kSet ||
      key.size() != schema::kStateKeyHeadBytes + record->key.size() ||
      static_cast<uint8_t>(key[schema::kStateKeyHeadBytes - 1]) !=
          record->database ||
      key.ToStringView().substr(schema::kStateKeyHeadBytes) != record->key) {
    return absl::DataLossError(absl::StrCat("the state's row ",
                                            key.ToString(/*hex=*/true),
                                            " is not what was written"));
  }
  return *record;
}

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_ROWS_H_
