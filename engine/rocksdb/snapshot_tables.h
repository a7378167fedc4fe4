// The tables of a snapshot: writing, reading and deleting them.
//
//   blobs ─▶ files of their own ─▶ Ingest(): tables of the database ─▶ later: deleted whole
//
// The rows of a snapshot come in order, and no other table overlaps them. So RocksDB only links the
// files into its last level: it neither logs the rows, nor ever merges them.
//
// Invariant: the range of a new table has no row, deleted or not. Otherwise RocksDB would give the
// table a sequence number. This number would be missing in the write-ahead log, and recovery ends
// at such a gap.
#ifndef VIGIL_ENGINE_ROCKSDB_SNAPSHOT_TABLES_H_
#define VIGIL_ENGINE_ROCKSDB_SNAPSHOT_TABLES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "engine/rocksdb/open.h"
#include "engine/rocksdb/superblock.h"
#include "engine/storage/stored_snapshot.h"
#include "rocksdb/options.h"
#include "rocksdb/sst_file_writer.h"

namespace vigil::engine {

// Writes the blobs of one snapshot to table files.
//
// Thread-safety: thread-compatible. Lifetime: `db` must outlive the writer.
class SnapshotWriter {
 public:
  // REQUIRES: no snapshot has ever had `generation`.
  SnapshotWriter(const std::string& dir, const RocksDb& db, uint64_t generation);
  // Deletes the files that were not ingested.
  ~SnapshotWriter();
  SnapshotWriter(const SnapshotWriter&) = delete;
  SnapshotWriter& operator=(const SnapshotWriter&) = delete;

  rocksdb::Status Add(std::string_view blob);
  // Makes all blobs a durable part of the database. All files are ingested in one step, because
  // RocksDB stops all writes while it records new tables.
  rocksdb::Status Ingest();
  const SnapshotSums& sums() const { return sums_; }

 private:
  rocksdb::Status FinishTable();

  const std::string dir_;
  const RocksDb& db_;
  const uint64_t generation_;
  const rocksdb::Options options_;
  SnapshotSums sums_;
  std::vector<std::string> paths_;
  // Writes the last file of paths_, until that file is finished.
  std::optional<rocksdb::SstFileWriter> table_;
};

// Calls visit(blob) for the blobs numbered [begin, end), and stops at its first error. Returns
// kDataLoss if a blob is damaged or missing.
absl::Status ReadSnapshot(const RocksDb& db, uint64_t generation, uint64_t begin, uint64_t end,
                          absl::FunctionRef<absl::Status(std::string_view)> visit);

// Frees the space of all snapshots but the one that `superblock` names, also of unfinished ones.
// REQUIRES: `superblock` is durable, and no SnapshotWriter exists.
rocksdb::Status DeleteOtherSnapshots(const std::string& dir, RocksDb& db,
                                     const Superblock& superblock);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_SNAPSHOT_TABLES_H_
