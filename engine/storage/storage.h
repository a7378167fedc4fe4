// Storage: the port to the disk, and so to everything that outlives the
// process.
//
// A storage holds one data set, and perhaps a part of another one that is being *staged*:
//
//   meta         a few named values (identity, promise, vote): always synced
//   snapshot     blobs of entries, each as of some index >= checkpoint ("fuzzy")
//   log          blobs of encoded records, first index ascending, no gap
//
// Loading the snapshot and replaying the log after the checkpoint is exact, because entries carry
// versions.
//
// Thread-safety: AppendLog has one caller at a time. So have TrimLog and the staging
// methods together. The rest may be called from any thread. While CommitStaging or CommitTail
// runs, AppendLog does not, nor a load.
// Errors: after a write or sync has failed, every later write fails, too (a
// failed fsync cannot be retried: the kernel may have dropped the pages). A lack
// of space or descriptors is no failure: the call waits (shortage.h).
#ifndef VIGIL_ENGINE_STORAGE_STORAGE_H_
#define VIGIL_ENGINE_STORAGE_STORAGE_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/base/shared_bytes.h"
#include "engine/record/record.h"
#include "engine/storage/stored_snapshot.h"

namespace vigil {
struct Limit;  // engine/concurrency/limit.h
}

namespace vigil::engine {

class Shortage;      // engine/storage/shortage.h
class TaskRegistry;  // engine/stats/task_registry.h

// A run of whole records, encoded. Empty when first == 0.
struct LogSlice {
  uint64_t first = 0;
  uint64_t last = 0;
  SharedBytes records;
};

// About the size of a snapshot's blobs: the storage's cost for each is small against that of its
// entries, and it fits into a core's cache.
inline constexpr size_t kSnapshotBlobBytes = 256 << 10;

struct StorageSize {
  uint64_t log_bytes = 0;
  uint64_t memory_bytes = 0;  // that the storage itself takes
};

// What a storage takes, and how much it may still grow.
struct StorageRoom {
  static constexpr int64_t kUnlimited = int64_t{1} << 60;
  static constexpr int64_t kUnitBytesMax = 16 << 20;

  // On its volume, beyond its reserve; a staged snapshot counts as free. Negative: so much of the
  // reserve is missing.
  int64_t free_bytes = kUnlimited;
  int64_t reserve_bytes = 0;  // the part of the reserve that a snapshot may take
  // Space is freed in steps of about this size. Less on a small volume.
  int64_t unit_bytes = kUnitBytesMax;
  int64_t snapshot_bytes = 0;
  int64_t log_bytes = 0;
  int64_t replay_bytes = 0;  // the part of them after the checkpoint
  // What the log's files take, with their keys and indexes, and with records
  // that are dropped but not yet deleted.
  int64_t log_file_bytes = 0;
};

using MetaMap = std::map<std::string, std::string>;

// Returns whether the data with these named values are a complete replacement of damaged ones.
// Only replication understands the values.
using RepairJudge = bool (*)(const MetaMap& meta);

// Returns an error if this build must not open the data with these named values.
using MetaCheck = absl::Status (*)(const MetaMap& meta);

class Storage {
 public:
  virtual ~Storage() = default;

  // Returns all named values. They can be read without loading the data.
  virtual absl::StatusOr<MetaMap> ReadMeta() = 0;

  // Sets one value, and makes it and everything written before it durable.
  virtual absl::Status WriteMeta(std::string_view name, std::string_view value) = 0;

  // A new storage has an empty one, with a random hash seed.
  virtual StoredSnapshot snapshot() const = 0;
  // The index up to which the snapshot alone is complete.
  uint64_t checkpoint() const { return snapshot().begin_index; }

  virtual StorageSize size() const = 0;

  // Calls `on_blob` for the snapshot's blobs from number `begin` to before `end`. An error of the
  // callback ends the load and is returned. kDataLoss says what is damaged, and where.
  virtual absl::Status LoadSnapshot(uint64_t begin, uint64_t end,
                                    absl::FunctionRef<absl::Status(std::string_view)> on_blob) = 0;
  // Calls `on_log` for each blob of the log in order, beginning with the one
  // that holds the record after the checkpoint. Older records in it do no harm,
  // because entries carry versions. Errors as above.
  virtual absl::Status LoadLog(absl::FunctionRef<absl::Status(const LogSlice&)> on_log) = 0;

  // Appends records [first, last] in one atomic write. On return the operating
  // system has them and, if `sync`, the disk.
  // REQUIRES: `first` is one above the last index appended.
  virtual absl::Status AppendLog(uint64_t first, uint64_t last, std::string_view records,
                                 bool sync) = 0;
  // Makes everything durable that AppendLog() had written before this call.
  virtual absl::Status SyncLog() = 0;

  // Returns whole records from `from` on: about `bytes_max`, but at least one.
  // kOutOfRange: the log does not hold `from` any more, or not yet.
  virtual absl::StatusOr<LogSlice> ReadLog(uint64_t from, size_t bytes_max) = 0;

  // Drops records of the log that are neither above the checkpoint nor among the newest
  // `bytes_kept` bytes.
  virtual absl::Status TrimLog(uint64_t bytes_kept) = 0;

  virtual StorageRoom MeasureRoom() = 0;
  // These two are for a storage whose space can run out.
  // Asks the system whether space or descriptors are low now.
  virtual bool IsLow() const { return false; }
  virtual Shortage* shortage() { return nullptr; }

  // Copies everything that was written before this call to a new directory on
  // the same machine, while others read and write (backup.h).
  // `labels` say whose data these are; `tasks` gets the progress. May be called
  // from any thread, one at a time for each `dir`.
  //   kFailedPrecondition  `dir` is not empty; or this storage has no files
  //   kDeadlineExceeded, kCancelled  as `limit` says; nothing is left in `dir`
  virtual absl::Status Backup(const std::string& dir, const MetaMap& labels, TaskRegistry& tasks,
                              const Limit& limit) = 0;

  // Keeps the files as they are now for an operator, in place of any that were kept before.
  // Call it after BeginStaging.
  //   kResourceExhausted   they would take the room of their replacement
  //   kFailedPrecondition  the files that were kept before have no complete replacement yet
  virtual absl::Status KeepAsDamaged() { return absl::OkStatus(); }
  // Call it when space is short. Removes the files that were kept as damaged, if their
  // replacement is complete and synced. Returns whether it has removed any.
  // It counts as a staging method.
  virtual bool RemoveDamaged() { return false; }
  // Call it before the storage is used. Without a judge every repair is incomplete.
  virtual void JudgeRepairsBy(RepairJudge /*judge*/) {}

  // The failure mark tells the next opening that this storage has failed, and so may have lost
  // whatever was not synced. Unlike other writes, setting the mark can be repeated after a
  // failure. Setting it is durable. These may be called from any thread.
  virtual absl::Status SetFailureMark(bool /*set*/) { return absl::OkStatus(); }
  virtual bool HasFailureMark() const { return false; }

  // Ends the work in the background for good, and waits for it. Only reads may
  // follow. For a process that exits, and does not destroy the storage.
  virtual void Halt() {}

  // The staging methods. What is present stays whole until one atomic write commits what is staged.
  // A Begin drops what was staged before. kResourceExhausted: it does not fit on the volume.
  //
  //   a checkpoint   BeginStaging   StageEntries             CommitCheckpoint
  //   a full sync    BeginStaging   StageEntries, StageLog   CommitStaging
  //   a rewind       BeginTail      StageLog                 CommitTail
  //
  // `begin_index` and `hash_seed` are as in StoredSnapshot.
  virtual absl::Status BeginStaging(uint64_t begin_index, uint64_t hash_seed) = 0;
  // Adds a blob of encoded kSet records, unless it is empty.
  virtual absl::Status StageEntries(std::string_view blob) = 0;
  virtual absl::Status StageLog(uint64_t first, uint64_t last, std::string_view records) = 0;
  // Replaces the snapshot. REQUIRES: the log reaches `end_index`.
  virtual absl::Status CommitCheckpoint(uint64_t end_index) = 0;
  // Replaces the snapshot and the log, which begins right after `begin_index`; sets `meta`; syncs.
  virtual absl::Status CommitStaging(const MetaMap& meta) = 0;
  // REQUIRES: the snapshot ends at or before `common`, and the log after it.
  virtual absl::Status BeginTail(uint64_t common) = 0;
  // Replaces the records above `common` by the staged ones; sets `meta`; syncs.
  virtual absl::Status CommitTail(const MetaMap& meta) = 0;
  virtual absl::Status DropStaging() = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_STORAGE_STORAGE_H_
