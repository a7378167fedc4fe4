// Storage is the interface to the disk, and so to all state that outlives the process.
//
// A storage holds one data set. It may also hold part of a replacement that is being *staged*. A
// data set consists of:
//
//   meta         a few named values (identity, promise, vote): always synced
//   snapshot     blobs of entries, each as of some index >= checkpoint ("fuzzy")
//   log          blobs of encoded records, first index ascending, no gap
//
// Loading the snapshot and replaying the log after the checkpoint is exact, because entries carry
// versions.
//
// Thread-safety: calls of AppendLog must not overlap. Calls of TrimLog and the staging methods must
// not overlap with each other. Neither AppendLog nor a load may run during CommitStaging or
// CommitTail. Any thread may call the other methods.
// Errors: after a write or sync has failed, every later write fails, too. A failed fsync cannot be
// retried, because the kernel may have dropped the pages. A lack of space or descriptors is not a
// failure, and only makes the call wait (shortage.h).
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

// The approximate size of a snapshot's blobs. It is large enough that the overhead per blob is
// small, and small enough that a blob fits into a core's cache.
inline constexpr size_t kSnapshotBlobBytes = 256 << 10;

struct StorageSize {
  uint64_t log_bytes = 0;
  uint64_t memory_bytes = 0;  // The memory that the storage itself uses.
};

// The disk space that a storage uses, and how much it may still grow.
struct StorageRoom {
  static constexpr int64_t kUnlimited = int64_t{1} << 60;
  static constexpr int64_t kUnitBytesMax = 16 << 20;

  // The free space on the volume, minus a reserve that the storage keeps free. A staged snapshot
  // counts as free space. The value is negative if part of the reserve is used up.
  int64_t free_bytes = kUnlimited;
  // The part of the reserve that a snapshot may use if `free_bytes` is not enough.
  int64_t reserve_bytes = 0;
  // Space is freed in steps of about this size. The steps are smaller on a small volume.
  int64_t unit_bytes = kUnitBytesMax;
  int64_t snapshot_bytes = 0;
  int64_t log_bytes = 0;
  int64_t replay_bytes = 0;  // The part of log_bytes that follows the checkpoint.
  // The size of the log's files, including their keys and indexes, and records that are trimmed but
  // not yet deleted.
  int64_t log_file_bytes = 0;
};

using MetaMap = std::map<std::string, std::string>;

// Returns true if `meta` shows that the stored data completely replace an earlier, damaged data
// set. This is a callback because only replication understands the values in `meta`.
using RepairJudge = bool (*)(const MetaMap& meta);

// Returns an error if `meta` shows that this build must not open the data.
using MetaCheck = absl::Status (*)(const MetaMap& meta);

class Storage {
 public:
  virtual ~Storage() = default;

  // Returns all named values. They can be read without loading the data.
  virtual absl::StatusOr<MetaMap> ReadMeta() = 0;

  // Sets one value, and makes it and everything written before it durable.
  virtual absl::Status WriteMeta(std::string_view name, std::string_view value) = 0;

  // Describes the current snapshot. A new storage has an empty snapshot with a random hash seed.
  virtual StoredSnapshot snapshot() const = 0;
  // The index up to which the snapshot alone is complete.
  uint64_t checkpoint() const { return snapshot().begin_index; }

  virtual StorageSize size() const = 0;

  // Calls `on_blob` for the snapshot's blobs with numbers in [begin, end). If the callback fails,
  // stops and returns its error. Damage is reported as kDataLoss, with the location in the message.
  virtual absl::Status LoadSnapshot(uint64_t begin, uint64_t end,
                                    absl::FunctionRef<absl::Status(std::string_view)> on_blob) = 0;
  // Calls `on_log` for each blob of the log in order, starting with the blob that holds the record
  // after the checkpoint. Replaying older records of that blob is harmless, because entries carry
  // versions. Returns the same errors as LoadSnapshot().
  virtual absl::Status LoadLog(absl::FunctionRef<absl::Status(const LogSlice&)> on_log) = 0;

  // Appends the records [first, last] in one atomic write. On return the operating system has the
  // records. If `sync` is true, they are also durable.
  // REQUIRES: `first` is one above the last index appended.
  virtual absl::Status AppendLog(uint64_t first, uint64_t last, std::string_view records,
                                 bool sync) = 0;
  // Makes everything durable that AppendLog() had written before this call.
  virtual absl::Status SyncLog() = 0;

  // Returns about `bytes_max` of whole records, but at least one, starting at index `from`. Returns
  // kOutOfRange if the log no longer holds `from`, or does not hold it yet.
  virtual absl::StatusOr<LogSlice> ReadLog(uint64_t from, size_t bytes_max) = 0;

  // Drops records of the log that are neither above the checkpoint nor among the newest
  // `bytes_kept` bytes.
  virtual absl::Status TrimLog(uint64_t bytes_kept) = 0;

  virtual StorageRoom MeasureRoom() = 0;
  // A storage whose space can run out overrides the next two methods. IsLow() asks the system
  // whether space or descriptors are low now.
  virtual bool IsLow() const { return false; }
  virtual Shortage* shortage() { return nullptr; }

  // Copies everything that was written before this call to a new directory on the same machine,
  // while reads and writes continue (backup.h). `labels` identify the data, and `tasks` receives
  // the progress. Any thread may call it, but only one at a time for each `dir`. Errors:
  //   kFailedPrecondition  `dir` is not empty; or this storage has no files
  //   kDeadlineExceeded, kCancelled  `limit` was reached; nothing is left in `dir`
  virtual absl::Status Backup(const std::string& dir, const MetaMap& labels, TaskRegistry& tasks,
                              const Limit& limit) = 0;

  // Returns by how many bytes backups would reduce the space that this storage can use or free, if
  // one more were made in `dir`. Returns 0 if `dir` is on another volume.
  virtual int64_t BackupBytes(const std::string& /*dir*/) { return 0; }

  // Preserves the current, damaged files for an operator, replacing any files that were preserved
  // earlier. Call it after BeginStaging. Errors:
  //   kResourceExhausted   keeping the files would leave no room for the new data
  //   kFailedPrecondition  the files that were kept before have no complete replacement yet
  virtual absl::Status KeepAsDamaged() { return absl::OkStatus(); }
  // Removes the files that KeepAsDamaged() preserved, if their replacement is complete and synced.
  // Returns true if it removed any. Call it when space is short. For thread-safety, it counts as a
  // staging method.
  virtual bool RemoveDamaged() { return false; }
  // Sets the callback that decides whether damaged data have been completely replaced. Call it
  // before the storage is used. Without a callback, every repair counts as incomplete.
  virtual void JudgeRepairsBy(RepairJudge /*judge*/) {}

  // The failure mark is a durable flag. It shows the next process that opens the storage that the
  // storage has failed, and may have lost unsynced writes. Unlike other writes, setting the mark
  // can be retried after a failure. Any thread may call these two methods.
  virtual absl::Status SetFailureMark(bool /*set*/) { return absl::OkStatus(); }
  virtual bool HasFailureMark() const { return false; }

  // Stops all background work for good, and waits until it has ended. Only reads are allowed
  // afterwards. Meant for a process that exits without destroying the storage.
  virtual void Halt() {}

  // The staging methods. The current data stay intact until one atomic write commits the staged
  // data. BeginStaging and BeginTail discard anything that was staged before. The methods return
  // kResourceExhausted if the staged data do not fit on the volume.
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
  // Replaces the snapshot and the log by the staged data, stores `meta`, and syncs. The new log
  // begins right after `begin_index`.
  virtual absl::Status CommitStaging(const MetaMap& meta) = 0;
  // Begins to stage a replacement for the records above `common`.
  // REQUIRES: the snapshot ends at or before `common`, and the log ends after `common`.
  virtual absl::Status BeginTail(uint64_t common) = 0;
  // Replaces the records above `common` by the staged records, stores `meta`, and syncs.
  virtual absl::Status CommitTail(const MetaMap& meta) = 0;
  virtual absl::Status DropStaging() = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_STORAGE_STORAGE_H_
