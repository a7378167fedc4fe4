// Encodes and decodes the rows of the log. Whatever the
// database holds, decoding returns a row that was written, or an error.
#ifndef VIGIL_ENGINE_ROCKSDB_ROWS_H_
#define VIGIL_ENGINE_ROCKSDB_ROWS_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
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

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_ROWS_H_
