// Encodes and decodes the rows of the log. Decoding is safe on any bytes: a row that is not in the
// expected format yields an error.
#ifndef VIGIL_ENGINE_ROCKSDB_ROWS_H_
#define VIGIL_ENGINE_ROCKSDB_ROWS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/rocksdb/files/schema.h"
#include "rocksdb/slice.h"

namespace vigil::engine {

// A row of the log: a run of consecutive records that were appended together.
struct Blob {
  uint64_t size() const { return size_in_parts.value_or(records.size()); }
  uint64_t end() const { return offset + size(); }

  uint64_t generation = 0;
  uint64_t first = 0;
  uint64_t last = 0;
  uint64_t offset = 0;  // Total size of all earlier blobs of the log.
  std::string_view records;
  // If set, the records are not in this row, but in the parts before it.
  std::optional<uint64_t> size_in_parts = std::nullopt;
};

inline std::string EncodeBlobKey(const Blob& blob) {
  return blob.size_in_parts ? schema::PartKey(blob.generation, blob.first, schema::kLastPart)
                            : schema::LogKey(blob.generation, blob.first);
}

// The part of a blob's value that precedes the records.
inline std::string EncodeBlobHead(const Blob& blob) {
  return schema::EncodeU64(blob.last) + schema::EncodeU64(blob.offset) +
         (blob.size_in_parts ? schema::EncodeU64(*blob.size_in_parts) : "");
}

inline bool IsPart(rocksdb::Slice key) {
  return schema::TakeU64(key) && schema::TakeU64(key) &&
         schema::TakeU64(key).value_or(schema::kLastPart) != schema::kLastPart;
}

// Decodes a row without checking its records. Returns kDataLoss if the row is not a blob.
inline absl::StatusOr<Blob> DecodeBlob(rocksdb::Slice key, rocksdb::Slice value) {
  const auto generation = schema::TakeU64(key);
  const auto first = schema::TakeU64(key);
  const auto part = schema::TakeU64(key);
  const auto last = schema::TakeU64(value);
  const auto offset = schema::TakeU64(value);
  const auto size = part ? schema::TakeU64(value) : std::nullopt;
  if (!generation || !first || !last || !offset || !key.empty() || *last < *first ||
      (part && (part != schema::kLastPart || !size || !value.empty()))) {
    return absl::DataLossError("the log holds a row that is not a blob");
  }
  return Blob{*generation, *first, *last, *offset, value.ToStringView(), size};
}

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_ROWS_H_
