// DiskBudget: bounds what a node has on its disk, at any rate of writes. It says
// when a checkpoint is due, trims the log, has the state compacted, and grants
// writers as much log as it has dropped (LogQuota).
//
//     | the log on disk .............................. | headroom |
//       kept for replicas, or not yet in a checkpoint              limit
//
// The limit is log_disk_bytes and one unit of the storage; on a small volume it
// is less, so that the log leaves as much free as it takes. The log is trimmed
// whenever a part of the headroom is used.
//
// The checkpoint is fuzzy: the state is complete up to the oldest of the last
// visits of the shards. So it moves on during a pass, and the log has to reach
// back over one period of the passes, not over two.
//
// During a pass the log is granted in step with its progress. Writers that would
// outrun it are slowed to its pace by many short waits, and not stopped until it
// ends. They never wait for good: a pass and a trim grant the whole headroom,
// whatever is on the disk.
//
// Thread-safety: checkpoint_due() and low() from any thread; the rest has one
// caller at a time.
// Lifetime: what the constructor gets outlives it.
// Errors: those of the storage go to Log::Fail().
#ifndef VIGIL_ENGINE_SNAPSHOT_DISK_BUDGET_H_
#define VIGIL_ENGINE_SNAPSHOT_DISK_BUDGET_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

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
  int64_t trim_step = 0;  // a trim is due when so much has been written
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

  // The end of the log at some moment, as an index and as a position of the
  // LogQuota.
  struct Mark {
    uint64_t index = 0;
    int64_t position = 0;
  };
  Mark Now() const;

  void BeginPass();
  // The pass has written this share of the keys, from 0 to 1.
  void OnProgress(double share);
  // REQUIRES: the state has what changed in this shard up to `begun`.
  void OnShardWritten(size_t shard_id, const Mark& begun);
  // REQUIRES: all shards were written since BeginPass().
  absl::Status FinishPass();
  // Call it when the data or the log may be replaced: earlier visits of the
  // shards then say nothing about the state.
  void ForgetVisits();

  // Trims the log if that is due, and compacts a part of the state if it is too
  // large. Call it after each write to the state. True: call it again.
  absl::StatusOr<bool> Reclaim();

 private:
  // nullopt: some shard has not been written.
  std::optional<Mark> OldestVisit() const;
  bool IsTrimDue() const;
  absl::Status Trim();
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

  std::vector<std::optional<Mark>> visits_{data_.shards()};  // by shard
  struct {
    int64_t begun = 0;  // a position
    int64_t room = 0;   // what writers get while it runs
    double progress = 1;
  } pass_;

  // Positions of the LogQuota: of the checkpoint that the storage has, of the end
  // of the last pass, and of the last trim.
  int64_t checkpointed_ = 0;
  int64_t passed_ = 0;
  int64_t trimmed_ = 0;
  std::atomic<int64_t> checkpoint_due_at_{INT64_MAX};

  // The most data since the running pass began, and since the last
  // complete one did. The state may have live rows for the latter.
  uint64_t data_bytes_begun_ = 0;
  uint64_t data_bytes_ = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_DISK_BUDGET_H_
