// Storage: the port to the disk, and so to everything that outlives the
// process.
//
// A storage holds one *generation* of a data set, and perhaps a second one that
// a full sync is building beside it:
//
//   meta         a few named values (identity, promise, vote): always synced
//   log          blobs of encoded records, first index ascending, no gap
//   state        entries, each as of some index >= checkpoint ("fuzzy").
//                Loading them and replaying the log after the checkpoint is
//                exact, because entries carry versions
//
// The state is sorted by the hashes of the keys (SortKeyOf), which the caller
// computes with hash_seed(). A data set with the same seed can be loaded by
// several threads, each of which fills a part that no other one touches. And a
// snapshot of it visits the keys in the order of the state, also on another
// node: so a full sync brings the seed with it.
//
// Thread-safety: ReadLog, SyncLog, WriteMeta, LoadState, LoadLog and const
// methods may be called from any thread. Each of these groups has one caller at
// a time: AppendLog; WriteState, FinishCheckpoint, CompactState and MeasureRoom;
// the staging methods and ReplaceTail. While CommitStaging or ReplaceTail runs, no method of the first
// two groups does, nor a load.
// Errors: after a write or sync has failed, every later write fails, too (a
// failed fsync cannot be retried: the kernel may have dropped the pages). A lack
// of space or descriptors is no failure: the call waits (shortage.h).
#ifndef VIGIL_ENGINE_STORAGE_STORAGE_H_
#define VIGIL_ENGINE_STORAGE_STORAGE_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/base/shared_bytes.h"
#include "engine/record/hash.h"
#include "engine/record/record.h"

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

// Slices are numbered from 0 to kStateSlices - 1.
inline constexpr int kStateSlices = 1 << kSliceBits;

// A change of one key in the state. `hash` is that of the key. `record` is the
// encoded kSet of its present entry, which names the same database; it is empty
// if the key is deleted.
struct StateChange {
  uint64_t hash = 0;
  uint8_t database = 0;
  std::string key;
  std::string record;
};

// Estimated sizes, for people and progress bars.
struct StorageSize {
  uint64_t state_keys = 0;
  uint64_t state_bytes = 0;
  uint64_t log_bytes = 0;
  uint64_t memory_bytes = 0;  // that the storage itself takes
};

// How much a storage may still grow.
struct StorageRoom {
  static constexpr int64_t kUnlimited = int64_t{1} << 60;
  static constexpr int64_t kUnitBytesMax = 16 << 20;

  // On its volume, beyond its reserve. Negative: so much of that is missing.
  int64_t free_bytes = kUnlimited;
  int64_t log_bytes = 0;
  // Space is freed in steps of about this size. Less on a small volume.
  int64_t unit_bytes = kUnitBytesMax;
  // What the log's files take, with their keys and indexes, and with records
  // that are dropped but not yet deleted.
  int64_t log_file_bytes = 0;
  // All that is still free is needed to open the storage again.
  bool at_floor = false;
};

using MetaMap = std::map<std::string, std::string>;

class Storage {
 public:
  virtual ~Storage() = default;

  // Returns all named values. They can be read without loading the data.
  virtual absl::StatusOr<MetaMap> ReadMeta() = 0;

  // Sets one value, and makes it and everything written before it durable.
  virtual absl::Status WriteMeta(std::string_view name,
                                 std::string_view value) = 0;

  // A random number, drawn when the storage was created, or that of the last
  // generation staged.
  virtual uint64_t hash_seed() const = 0;

  virtual StorageSize size() const = 0;

  // Calls `on_entry` for each record of the state in the slices [slice_begin,
  // slice_end), in any order. The record's views are good during the call. An
  // error of the callback ends the load and is returned. kDataLoss says what is
  // damaged, and where.
  virtual absl::Status LoadState(
      int slice_begin, int slice_end,
      absl::FunctionRef<absl::Status(const RecordView&)> on_entry) = 0;
  // Calls `on_log` for each blob of the log in order, beginning with the one
  // that holds the record after the checkpoint. Older records in it do no harm,
  // because entries carry versions. Errors as above.
  virtual absl::Status LoadLog(
      absl::FunctionRef<absl::Status(const LogSlice&)> on_log) = 0;

  // The index up to which the state alone is complete.
  virtual uint64_t checkpoint() const = 0;

  // Appends records [first, last] in one atomic write. On return the operating
  // system has them and, if `sync`, the disk.
  // REQUIRES: `first` is one above the last index appended.
  virtual absl::Status AppendLog(uint64_t first, uint64_t last,
                                 std::string_view records, bool sync) = 0;
  // Makes everything durable that AppendLog() had written before this call.
  virtual absl::Status SyncLog() = 0;

  // Returns whole records from `from` on: about `bytes_max`, but at least one.
  // kOutOfRange: the log does not hold `from` any more, or not yet.
  virtual absl::StatusOr<LogSlice> ReadLog(uint64_t from, size_t bytes_max) = 0;

  // REQUIRES: the log holds every record that these changes reflect.
  virtual absl::Status WriteState(const std::vector<StateChange>& changes) = 0;
  // Declares the state complete up to `index`. Drops records of the log that
  // are neither above `index` nor among the newest `log_bytes_kept` bytes.
  virtual absl::Status FinishCheckpoint(uint64_t index,
                                        uint64_t log_bytes_kept) = 0;

  // The next four are for a storage whose space can run out.
  // Frees a part of the space of deleted and overwritten rows, if that is much
  // for live rows of about `data_bytes`. True: call it again.
  virtual absl::StatusOr<bool> CompactState(uint64_t /*data_bytes*/) {
    return false;
  }
  // Also tells shortage() whether the volume is low.
  virtual StorageRoom MeasureRoom() { return {}; }
  // Asks the system whether space or descriptors are low now.
  virtual bool IsLow() const { return false; }
  virtual Shortage* shortage() { return nullptr; }

  // Copies everything that was written before this call to a new directory on
  // the same machine, while others read and write (backup.h).
  // `labels` say whose data these are; `tasks` gets the progress. May be called
  // from any thread, one at a time for each `dir`.
  //   kFailedPrecondition  `dir` is not empty; or this storage has no files
  //   kDeadlineExceeded, kCancelled  as `limit` says; nothing is left in `dir`
  virtual absl::Status Backup(const std::string& dir, const MetaMap& labels,
                              TaskRegistry& tasks, const Limit& limit) = 0;

  // Ends the work in the background for good, and waits for it. Only reads may
  // follow. For a process that exits, and does not destroy the storage.
  virtual void Halt() {}

  // The staging methods build a second generation. The present one stays whole
  // until CommitStaging replaces it in one atomic, synced write. BeginStaging
  // drops an unfinished one. `begin_index` is where the log ended when the
  // snapshot of the state began: it is the checkpoint of the new generation,
  // whose log starts right after it. `hash_seed` is that of its state.
  virtual absl::Status BeginStaging(uint64_t begin_index,
                                    uint64_t hash_seed) = 0;
  // Adds encoded kSet records, whose hashes the storage computes. Cheapest in
  // the order of a snapshot.
  virtual absl::Status StageState(std::string entries) = 0;
  virtual absl::Status StageLog(uint64_t first, uint64_t last,
                                std::string_view records) = 0;
  virtual absl::Status CommitStaging(const MetaMap& meta) = 0;
  virtual absl::Status DropStaging() = 0;

  // Begins to stage only another end of the log: the records that follow
  // `common`. The present log stays whole until ReplaceTail. Add the records
  // with StageLog, and no state. Drops an unfinished staging.
  // REQUIRES: the log holds the record after `common`.
  virtual absl::Status BeginTail(uint64_t common) = 0;
  // Replaces the records above `common` by the staged ones, and lowers the
  // checkpoint to `common` if it is above. The same atomic, synced write also
  // makes `changes` to the state and sets `meta`. Its size does not depend on
  // the staged log.
  // REQUIRES: `changes` name every key that the replaced records have touched,
  // each as it is at an index that the staged log reaches.
  virtual absl::Status ReplaceTail(const std::vector<StateChange>& changes,
                                   const MetaMap& meta) = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_STORAGE_STORAGE_H_
