// RocksDbWriter: writes and syncs the batches of a storage, and keeps its superblock.
//
// After the first failure nothing more is written, because RocksDB's answer to a write after a
// failed write cannot be trusted. The writer records how far the database was certainly synced,
// both in the file SYNCED (synced_mark.h) and in each batch (wal_stamps.h).
//
// Thread-safety: thread-safe. Lifetime: `db` outlives it.
// Errors: kInternal: this write or an earlier one failed.
#ifndef VIGIL_ENGINE_ROCKSDB_WRITER_H_
#define VIGIL_ENGINE_ROCKSDB_WRITER_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "engine/concurrency/mutex.h"
#include "engine/rocksdb/files/ballast.h"
#include "engine/rocksdb/open.h"
#include "engine/rocksdb/superblock.h"
#include "engine/rocksdb/wal/synced_mark.h"
#include "engine/rocksdb/wal/wal_stamps.h"
#include "rocksdb/write_batch.h"

namespace vigil::engine {

class RocksDbWriter {
 public:
  // `superblock` and `last_index` must be the present superblock and last log index of `db`.
  RocksDbWriter(const std::string& dir, RocksDb& db, Superblock superblock, uint64_t last_index);

  // Returns the last superblock written. Never waits for the disk.
  std::shared_ptr<const Superblock> superblock() const;

  // Writes `batch` without syncing. If the batch moves the end of the log, `last_index` must be the
  // new last index. Such calls must not overlap.
  absl::Status Write(rocksdb::WriteBatch& batch, std::optional<uint64_t> last_index = {});
  // Writes a changed superblock in one step with `batch`, and syncs.
  absl::Status Commit(absl::FunctionRef<void(Superblock&)> change,
                      rocksdb::WriteBatch batch = rocksdb::WriteBatch(),
                      std::optional<uint64_t> last_index = {});
  // Makes everything durable that was written before the call.
  absl::Status Sync();
  // Records the result of a write that bypassed this class. If that write failed, returns the first
  // failure so far, and all later writes fail.
  absl::Status Keep(const rocksdb::Status& s);
  // OK, or the first failure.
  absl::Status failure() const;

 private:
  RocksDb& db_;
  Ballast ballast_;
  SyncedMark synced_;
  const WalStamps stamps_;
  const absl::Status out_of_memory_ =
      absl::InternalError("RocksDB ran out of memory during a write");
  // Held while a superblock is written, so that superblocks reach the disk in order.
  Mutex commit_mu_ ABSL_ACQUIRED_BEFORE(mu_);
  mutable Mutex mu_;
  // The superblock and the last index that were last written. They may not be synced yet.
  std::shared_ptr<const Superblock> superblock_ ABSL_GUARDED_BY(mu_);
  uint64_t last_index_ ABSL_GUARDED_BY(mu_);
  absl::Status failure_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_WRITER_H_
