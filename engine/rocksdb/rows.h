// Encodes and decodes the rows of the log and of the state. Whatever the
// database holds, decoding returns a row that was written, or an error.
#ifndef VIGIL_ENGINE_ROCKSDB_ROWS_H_
#define VIGIL_ENGINE_ROCKSDB_ROWS_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "engine/record/record.h"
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
std::string EncodeBlobHead(const Blob& blob);
// Does not check the records. kDataLoss: not a blob.
absl::StatusOr<Blob> DecodeBlob(rocksdb::Slice key, rocksdb::Slice value);

// Returns the entry in a row of the state. kDataLoss: it is damaged, or
// another key's.
absl::StatusOr<RecordView> DecodeStateRow(const rocksdb::Slice& key,
                                          const rocksdb::Slice& value);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_ROWS_H_
