// DiskBudget: bounds what a node has on its disk, at any rate of writes. It says when a snapshot is
// due, trims the log, and grants writers as much log as there is room for (LogQuota).
//
//     | snapshot | log before it, for replicas | log since it ........ | next snapshot |
//                                                          due ──┘     └── limit
//
// A snapshot is due when the log since the last one is as large as the data, or when it would free
// that much. So its cost for each byte that is written does not grow with the data. (Redis rewrites
// its append-only file by the same rule.) Room for the next snapshot is always kept: without it
// no space could ever be freed. If the volume has not that room, it is *low* (shortage.h).
//
// During a snapshot the log is granted in step with its progress. Writers that would outrun it are
// slowed to its pace by many short waits, and not stopped until it ends. They never wait for good:
// a snapshot makes room, and if none fits, deletions are granted all the same.
//
// Thread-safety: one caller at a time.
// Lifetime: what the constructor gets outlives it.
#ifndef VIGIL_ENGINE_SNAPSHOT_DISK_BUDGET_H_
#define VIGIL_ENGINE_SNAPSHOT_DISK_BUDGET_H_

#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/status/status.h"
#include "engine/keyspace/data_set.h"
#include "engine/log/log.h"
#include "engine/snapshot/flush_hold.h"
#include "engine/storage/storage.h"

namespace vigil::engine {

// In bytes of records. Pure.
struct DiskPlan {
  // Describes a flush since the present snapshot (flush_hold.h).
  struct Flushed {
    int64_t peak_bytes;
    bool is_recent;
  };

  // `data_bytes`: what the next snapshot will take.
  static DiskPlan Of(uint64_t log_disk_bytes, int64_t data_bytes, const StorageRoom& room,
                     std::optional<Flushed> flushed = std::nullopt);

  int64_t kept = 0;         // of the log, after a trim
  int64_t snapshot_at = 0;  // these two of the log since the snapshot
  int64_t limit = 0;
  int64_t trim_step = 0;  // the plan is renewed when so much has been written
  int64_t headroom = 0;   // and writers wait for that after so much
  int64_t room_min = 0;   // for writers during a snapshot, even at the limit
  bool due = false;       // a snapshot
  bool fits = true;       // likewise
  int64_t missing = 0;    // on the volume; more than 0: it is low
  bool held = false;      // A recent flush postpones snapshots that nobody has asked for.
};

class DiskBudget {
 public:
  DiskBudget(const DataSet& data, Log& log, Storage& storage, uint64_t log_disk_bytes,
             absl::Duration hold_duration)
      : data_(data),
        log_(log),
        storage_(storage),
        log_disk_bytes_(log_disk_bytes),
        hold_duration_(hold_duration) {}

  // From now on writers are held to the budget. REQUIRES: a thread follows
  // LogQuota::OnWanted(), and calls Renew().
  void Enforce();

  // Measures the data and the disk, trims the log, and grants more. On a low volume the files
  // from before a repair give way first. Errors are the storage's.
  absl::Status Renew();
  const DiskPlan& plan() const { return plan_; }

  // Call Renew() before the first, and after the last.
  void BeginSnapshot();
  absl::Status OnSnapshotGrew(size_t bytes);
  void EndSnapshot() { snapshot_.reset(); }

 private:
  // Positions are those of the LogQuota.
  struct RunningSnapshot {
    int64_t begun_at = 0;  // a position
    int64_t room = 0;      // what writers get while it runs
    int64_t expected_bytes = 0;
    int64_t bytes = 0;
  };

  StorageRoom Measure();
  std::optional<DiskPlan::Flushed> UpdateHold(const StorageRoom& room);
  absl::Status StoreHold();
  void Grant();
  int64_t DataBytes() const;

  const DataSet& data_;
  Log& log_;
  Storage& storage_;
  const uint64_t log_disk_bytes_;
  const absl::Duration hold_duration_;
  std::optional<FlushHold> hold_;
  FlushHold stored_hold_;
  bool enforced_ = false;
  uint64_t checkpoint_ = storage_.checkpoint();  // at the last Renew()
  // As of the last Measure().
  DiskPlan plan_;
  int64_t data_bytes_ = 0;
  int64_t measured_at_ = 0;    // a position
  int64_t checkpoint_at_ = 0;  // likewise
  std::optional<RunningSnapshot> snapshot_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_DISK_BUDGET_H_
