// DiskBudget: bounds what a node has on its disk, at any rate of writes. It says
// when a checkpoint is due, trims the log, has the state compacted, and grants
// writers as much log as it has dropped (LogQuota).
//
//     | the log on disk .............................. | headroom |
//       kept for replicas, or not yet in a checkpoint              limit
//
// The limit is log_disk_bytes and one unit of the storage; on a small volume it
// is less, so that the log leaves as much free as it takes. The log is trimmed
// when half of the headroom is used, and a checkpoint is due when half of the
// limit is newer than the last one. So writers wait only if they outrun both.
// They never wait for good: a checkpoint and a trim grant the whole headroom,
// whatever is on the disk.
//
// Thread-safety: checkpoint_due() and low() from any thread; the rest has one
// caller at a time.
// Lifetime: what the constructor gets outlives it.
// Errors: those of the storage go to Log::Fail().
#ifndef VIGIL_ENGINE_SNAPSHOT_DISK_BUDGET_H_
#define VIGIL_ENGINE_SNAPSHOT_DISK_BUDGET_H_

#include <atomic>
#include <cstdint>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/keyspace/data_set.h"
#include "engine/log/log.h"
#include "engine/storage/storage.h"

namespace vigil::engine {

struct LogBudget {
  static LogBudget Of(uint64_t log_disk_bytes, const StorageRoom& room);

  int64_t kept() const { return limit - headroom; }

  int64_t limit = 0;
  int64_t headroom = 0;
};

class DiskBudget {
 public:
  DiskBudget(DataSet& data, Log& log, Storage& storage, uint64_t log_disk_bytes)
      : data_(data),
        log_(log),
        storage_(storage),
        log_disk_bytes_(log_disk_bytes) {}

  // From now on writers are held to the budget. REQUIRES: a thread follows
  // LogQuota::OnWanted(), and makes the calls below.
  void Enforce();

  bool checkpoint_due() const {
    return log_.quota().taken() >= checkpoint_due_at_;
  }
  // Whether the volume had no room at the last look.
  bool low() const { return low_; }

  // Returns the index up to which the checkpoint will be complete.
  uint64_t BeginCheckpoint();
  // REQUIRES: the state is complete up to `index`, from BeginCheckpoint().
  absl::Status FinishCheckpoint(uint64_t index);
  // Trims the log if that is due, and compacts a part of the state if it is too
  // large. Call it after each write to the state. True: call it again.
  absl::StatusOr<bool> Reclaim();

 private:
  absl::Status Trim(uint64_t checkpoint);
  StorageRoom Measure();
  void Grant();
  uint64_t DataBytes() const;

  DataSet& data_;
  Log& log_;
  Storage& storage_;
  const uint64_t log_disk_bytes_;
  bool enforced_ = false;
  LogBudget budget_;
  std::atomic<bool> low_{false};

  // Positions of the LogQuota: where the log ended when the running checkpoint
  // began, when the last complete one began, and at the last trim.
  int64_t begun_ = 0;
  int64_t checkpointed_ = 0;
  int64_t trimmed_ = 0;
  std::atomic<int64_t> checkpoint_due_at_{INT64_MAX};

  // The most data since the running checkpoint began, and since the last
  // complete one did. The state may have live rows for the latter.
  uint64_t data_bytes_begun_ = 0;
  uint64_t data_bytes_ = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_DISK_BUDGET_H_
