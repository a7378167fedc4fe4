// The blobs of the log in the database. Each flush writes one, with many
// records.
//
// RocksDB copies what it is given twice, into a batch and into a memtable. So the records of a
// large blob are written in parts, and its row follows them. Parts without that row mean nothing.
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

// A larger blob is stored in parts. RocksDB copies a row several times, in several threads, and
// malloc keeps those buffers. Twice an ordinary blob. Parts of any other size can be read, too.
inline constexpr size_t kPartBytes = 512 << 10;

void PutBlob(const RocksDb& db, const Blob& blob, rocksdb::WriteBatch& batch);

// Iterates over the blobs that the log had when `rows` was made: from the key `begin` up to the
// generation `newest`.
class BlobCursor {
 public:
  BlobCursor(std::unique_ptr<rocksdb::Iterator> rows, std::string begin, uint64_t newest);
  // For a database that nobody writes to.
  BlobCursor(const RocksDb& db, const Superblock& superblock)
      : BlobCursor(db.Iterate(db.log()), superblock.log_begin, superblock.log_generation) {}

  // They move to: the oldest blob; the newest; the newest that begins at or
  // before `index`; the one that holds `index` or, if none does, the next one.
  void SeekToFirst();
  void SeekToLast() { SeekBefore(UINT64_MAX); }
  void SeekBefore(uint64_t index);
  void SeekToHolder(uint64_t index);

  // Calls visit(blob), with its records, from where SeekToHolder(index) leads, until it returns
  // false or the log ends. What it saw may be believed only if the result is OK.
  absl::Status VisitFrom(uint64_t index, absl::FunctionRef<bool(const Blob&)> visit);

  // False at the end, and after an error.
  bool Valid() const { return valid_; }
  // REQUIRES: Valid(). Good until the next move.
  const Blob& blob() const { return blob_; }
  // Gives blob() its records, if they are in parts. Returns Valid().
  bool ReadParts();
  // kDataLoss: damaged, or not a blob.
  const absl::Status& status() const { return status_; }

 private:
  void Next();
  // Skips parts, and decodes the row.
  void Settle(bool forward);

  const uint64_t newest_;
  const std::string begin_;  // of the rows of these blobs
  const std::string end_;
  const std::unique_ptr<rocksdb::Iterator> it_;
  Blob blob_;
  std::string parts_;
  bool valid_ = false;
  absl::Status status_;
};

// Where the log ends. For a database that nobody writes to.
absl::StatusOr<uint64_t> LastIndexOf(const RocksDb& db, const Superblock& superblock);

// Returns the first index of the oldest blob that must be kept, and moves the
// cursor to it; 0: all blobs must. The newest `bytes_kept` of the log's `bytes`
// are kept, and every record after `checkpoint`.
absl::StatusOr<uint64_t> OldestToKeep(BlobCursor& cursor, uint64_t checkpoint, uint64_t bytes,
                                      uint64_t bytes_kept);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_BLOBS_H_
