// The blobs of the log in the database. Each flush writes one, with many
// records.
#ifndef VIGIL_ENGINE_ROCKSDB_BLOBS_H_
#define VIGIL_ENGINE_ROCKSDB_BLOBS_H_

#include <cstdint>
#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/rocksdb/open.h"
#include "engine/rocksdb/rows.h"
#include "rocksdb/iterator.h"
#include "rocksdb/write_batch.h"

namespace vigil::engine {

void PutBlob(const RocksDb& db, const Blob& blob, rocksdb::WriteBatch& batch);

// Iterates over the blobs that the log has when the cursor is made: those of the
// generations `oldest` to `newest`, from where the log was trimmed.
class BlobCursor {
 public:
  BlobCursor(const RocksDb& db, uint64_t oldest, uint64_t newest);

  // They move to: the oldest blob; the newest; the newest that begins at or
  // before `index`; the one that holds `index` or, if none does, the next one.
  void SeekToFirst();
  void SeekToLast() { SeekBefore(UINT64_MAX); }
  void SeekBefore(uint64_t index);
  void SeekToHolder(uint64_t index);

  // Calls visit(blob) from where SeekToHolder(index) leads, until it returns
  // false or the log ends. What it saw may be believed only if the result is OK.
  absl::Status VisitFrom(uint64_t index,
                         absl::FunctionRef<bool(const Blob&)> visit);

  // False at the end, and after an error.
  bool Valid() const { return valid_; }
  // REQUIRES: Valid(). Good until the next move.
  const Blob& blob() const { return blob_; }
  // kDataLoss: damaged, or not a blob.
  const absl::Status& status() const { return status_; }

 private:
  void Next();
  void Settle();

  const uint64_t newest_;
  std::string begin_;  // of the rows of these blobs
  const std::string end_;
  const std::unique_ptr<rocksdb::Iterator> it_;
  absl::Status begin_status_;  // of reading where the log was trimmed
  Blob blob_;
  bool valid_ = false;
  absl::Status status_;
};

// Returns the first index of the oldest blob that must be kept, and moves the
// cursor to it; 0: all blobs must. The newest `bytes_kept` of the log's `bytes`
// are kept, and every record after `checkpoint`.
absl::StatusOr<uint64_t> OldestToKeep(BlobCursor& cursor, uint64_t checkpoint,
                                      uint64_t bytes, uint64_t bytes_kept);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_BLOBS_H_
