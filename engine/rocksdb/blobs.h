// Reads and writes the blobs of the replication log in the database. A blob is a run of consecutive
// log records that were appended together.
//
// RocksDB copies each value twice, into a batch and into a memtable. So the records of a large blob
// are written as several rows (parts), followed by the blob's own row. Parts without that final row
// are ignored.
#ifndef VIGIL_ENGINE_ROCKSDB_BLOBS_H_
#define VIGIL_ENGINE_ROCKSDB_BLOBS_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/rocksdb/open.h"
#include "engine/rocksdb/rows.h"
#include "engine/rocksdb/superblock.h"
#include "rocksdb/iterator.h"
#include "rocksdb/write_batch.h"

namespace vigil::engine {

// A blob larger than this is stored in parts, because RocksDB copies a row several times, in
// several threads, and malloc keeps those buffers. The value is twice the size of an ordinary blob.
// Readers accept parts of any size.
inline constexpr size_t kPartBytes = 512 << 10;

void PutBlob(const RocksDb& db, const Blob& blob, rocksdb::WriteBatch& batch);

// Iterates over the blobs that the log had when `rows` was made, from the key `begin` up to the
// generation `newest`. A generation is a key prefix, which grows when the log or its tail is
// replaced.
class BlobCursor {
 public:
  BlobCursor(std::unique_ptr<rocksdb::Iterator> rows, std::string begin, uint64_t newest);
  // REQUIRES: nobody writes to `db` while the cursor is in use.
  BlobCursor(const RocksDb& db, const Superblock& superblock)
      : BlobCursor(db.Iterate(db.log()), superblock.log_begin, superblock.log_generation) {}

  // SeekToFirst() moves to the oldest blob, and SeekToLast() to the newest. SeekBefore() moves to
  // the newest blob that begins at or before `index`. SeekToHolder() moves to the blob that holds
  // `index` or, if none does, to the next blob.
  void SeekToFirst();
  void SeekToLast() { SeekBefore(UINT64_MAX); }
  void SeekBefore(uint64_t index);
  void SeekToHolder(uint64_t index);

  // Calls visit(blob) for each blob from SeekToHolder(index) on, with its records loaded, until
  // `visit` returns false or the log ends. The visited blobs can be trusted only if the result is
  // OK.
  absl::Status VisitFrom(uint64_t index, absl::FunctionRef<bool(const Blob&)> visit);

  // False at the end, and after an error.
  bool Valid() const { return valid_; }
  // Returns the current blob, which is valid until the cursor moves. REQUIRES: Valid().
  const Blob& blob() const { return blob_; }
  // Loads the records of blob(), if they are stored in parts. Returns Valid().
  bool ReadParts();
  // Returns kDataLoss if a row is damaged or is not a blob.
  const absl::Status& status() const { return status_; }

 private:
  void Next();
  // Skips parts, and decodes the row.
  void Settle(bool forward);

  const uint64_t newest_;
  const std::string begin_;  // Lower bound of the row keys that the cursor visits.
  const std::string end_;
  const std::unique_ptr<rocksdb::Iterator> it_;
  Blob blob_;
  std::string parts_;
  bool valid_ = false;
  absl::Status status_;
};

// Returns the last index of the log. REQUIRES: nobody writes to `db`.
absl::StatusOr<uint64_t> LastIndexOf(const RocksDb& db, const Superblock& superblock);

// Returns the key of the oldest row that a recovery reads. Earlier rows serve only replicas.
absl::StatusOr<std::string> ReplayBeginOf(BlobCursor cursor, const Superblock& superblock);

// Returns the first index of the oldest blob that must be kept, and moves the cursor to that blob.
// Returns 0 if all blobs must be kept. The log ends at the offset `bytes`. Its newest `bytes_kept`
// bytes are kept, and so is every record after `checkpoint`.
absl::StatusOr<uint64_t> OldestToKeep(BlobCursor& cursor, uint64_t checkpoint, uint64_t bytes,
                                      uint64_t bytes_kept);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_BLOBS_H_
