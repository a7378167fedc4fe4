// DiskBudget: bounds what a node has on its disk, at any rate of writes. It says when a snapshot is
// due, trims the log, and grants writers as much log as there is room for (LogQuota).
//
//     | snapshot | log before it, for replicas | log since it ........ | next snapshot |
//                                                          due ──┘     └── limit
//
// A snapshot is due when the log since the last snapshot is as large as the data, or when a
// snapshot would free that much. So the cost of snapshots per byte written does not grow with the
// data. (Redis rewrites its append-only file by the same rule.) Room for the next snapshot is
// always kept, because otherwise no space could ever be freed. A volume without that room is called
// *low* (shortage.h).
//
// During a snapshot, writers are granted log space in proportion to the snapshot's progress. So
// fast writers see many short waits instead of one long stall. They never wait for ever: a snapshot
// frees space, and if no snapshot fits, deletions are still admitted.
//
// Thread-safety: one caller at a time.
// Lifetime: the constructor's arguments must outlive the DiskBudget.
#ifndef VIGIL_ENGINE_SNAPSHOT_DISK_BUDGET_H_
#define VIGIL_ENGINE_SNAPSHOT_DISK_BUDGET_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "engine/keyspace/data_set.h"
#include "engine/log/log.h"
#include "engine/snapshot/flush_hold.h"
#include "engine/storage/storage.h"

namespace vigil::engine {

// The limits that follow from one measurement of the disk. Sizes are in bytes of records.
struct DiskPlan {
  // Describes a flush (FLUSHDB or FLUSHALL) since the present snapshot. The next snapshot is then
  // postponed, so that an operator can still recover the deleted keys (flush_hold.h).
  struct Flushed {
    int64_t peak_bytes;
    bool is_recent;
  };

  // Computes the plan. `data_bytes` is the expected size of the next snapshot.
  static DiskPlan Of(uint64_t log_disk_bytes, int64_t data_bytes, const StorageRoom& room,
                     std::optional<Flushed> flushed = std::nullopt);

  int64_t kept = 0;  // How much log a trim keeps.
  // A snapshot is due when the log since the last snapshot reaches `snapshot_at`. Writers wait when
  // it reaches `limit`.
  int64_t snapshot_at = 0;
  int64_t limit = 0;
  int64_t trim_step = 0;  // The plan is renewed after this many bytes are written.
  // Writers wait if they have written this many bytes and the plan has not been renewed yet.
  int64_t headroom = 0;
  // Writers may log at least this many bytes during a snapshot, even if the log is at `limit`.
  int64_t room_min = 0;
  bool due = false;     // True if a snapshot is due.
  bool fits = true;     // True if a snapshot fits on the volume.
  int64_t missing = 0;  // The space that the volume lacks. If positive, the volume is low.
  bool held = false;    // A recent flush postpones snapshots that nobody has asked for.
};

// Returns kResourceExhausted if a backup in `dir` would make the storage's volume low, at once or
// when the backup no longer shares files with the storage. Thread-safe.
absl::Status CheckBackupFits(const DataSet& data, Storage& storage, const std::string& dir);

class DiskBudget {
 public:
  DiskBudget(const DataSet& data, Log& log, Storage& storage, uint64_t log_disk_bytes,
             absl::Duration hold_duration)
      : data_(data),
        log_(log),
        storage_(storage),
        log_disk_bytes_(log_disk_bytes),
        hold_duration_(hold_duration) {}

  // Starts enforcing the budget on writers.
  // REQUIRES: a thread calls Renew() whenever the callback of LogQuota::OnWanted() fires.
  void Enforce();

  // Measures the data and the disk, trims the log, and grants more quota. On a low volume, it first
  // removes any damaged files that were kept for the operator (Storage::KeepAsDamaged). Returns any
  // error of the storage.
  absl::Status Renew();
  const DiskPlan& plan() const { return plan_; }

  // These three methods report the progress of a snapshot. Call Renew() before BeginSnapshot() and
  // after EndSnapshot().
  void BeginSnapshot();
  absl::Status OnSnapshotGrew(size_t bytes);
  void EndSnapshot() { snapshot_.reset(); }

 private:
  // The offsets in this class are values of LogQuota::taken().
  struct RunningSnapshot {
    int64_t begun_at = 0;  // The offset at which the snapshot began.
    int64_t room = 0;      // The bytes that writers may log while the snapshot runs.
    int64_t expected_bytes = 0;
    int64_t bytes = 0;
  };

  StorageRoom Measure();
  std::optional<DiskPlan::Flushed> UpdateHold(const StorageRoom& room);
  absl::Status StoreHold();
  void Grant();

  const DataSet& data_;
  Log& log_;
  Storage& storage_;
  const uint64_t log_disk_bytes_;
  const absl::Duration hold_duration_;
  std::optional<FlushHold> hold_;
  FlushHold stored_hold_;
  bool enforced_ = false;
  uint64_t checkpoint_ = storage_.checkpoint();  // The checkpoint at the last Renew().
  // The results of the last Measure().
  DiskPlan plan_;
  int64_t data_bytes_ = 0;
  int64_t measured_at_ = 0;    // The offset at the time of the measurement.
  int64_t checkpoint_at_ = 0;  // The offset of the last checkpoint.
  std::optional<RunningSnapshot> snapshot_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_DISK_BUDGET_H_
