// Checkpointer: writes changed entries to the state on disk, so that older
// parts of the log can be dropped and a restart replays little.
//
//   C = last index ─▶ shard by shard: collect the changed keys, write their
//   entries once the log has persisted them ─▶ the state is complete up to C
//
// A pass first deletes the rows of deleted keys, whose names take memory until
// then. (If there are many, their rows are deleted between passes, too.) Then
// it visits the segments with changes. A shard is locked while the changes of
// one segment, a few hundred, are encoded. Large values are only pinned under
// the lock.
//
// The state is exact although writers go on. Every record up to C was applied
// under the lock of its shard before the pass looks at that shard. An entry
// newer than C carries its version, and replay skips it. A key that is deleted
// after C, but before the pass gets to it, may leave a row older than C; replay
// deletes that row. So a pass ends when the log has persisted everything that
// was written until its end, not only up to C.
//
// The same holds for each shard by itself, with the last index at its visit as C.
// So the checkpoint also moves on within a pass (disk_budget.h).
//
// A pass runs once in a period, and sooner if the log on disk grows too long.
// Between passes and within them, the thread frees space (disk_budget.h).
//
// Time: the machine's monotonic clock.
// Thread-safety: RunOnce() and Pause from any thread; only one pass runs at a
// time.
// Lifetime: what the constructor gets outlives it.
// Errors: the first one goes to Log::Fail(); no pass runs after it.
#ifndef VIGIL_ENGINE_SNAPSHOT_CHECKPOINTER_H_
#define VIGIL_ENGINE_SNAPSHOT_CHECKPOINTER_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/worker.h"
#include "engine/keyspace/data_set.h"
#include "engine/log/log.h"
#include "engine/snapshot/disk_budget.h"
#include "engine/storage/storage.h"

namespace vigil::engine {

class Checkpointer {
 public:
  // `tombstone_bytes_max`: if the names of deleted keys take more memory than
  // this, their rows are deleted without waiting for the next pass.
  Checkpointer(DataSet& data, Log& log, Storage& storage, absl::Duration period,
               uint64_t log_disk_bytes, size_t tombstone_bytes_max = SIZE_MAX)
      : data_(data),
        log_(log),
        storage_(storage),
        period_(period),
        tombstone_bytes_max_(tombstone_bytes_max),
        budget_(data, log, storage, log_disk_bytes) {}

  ~Checkpointer() { Stop(); }

  // One pass, on the caller's thread. kCancelled when stopped in the middle.
  absl::Status RunOnce();

  // No pass runs while the result exists, so its owner may replace data and log.
  std::unique_ptr<MutexLock> Pause() {
    auto turn = std::make_unique<MutexLock>(turn_);
    budget_.ForgetVisits();
    return turn;
  }

  // Between Start() and Stop(), Tick() is to be called regularly. It starts the
  // thread when there is something to do, and does not wait for the disk.
  void Start();
  void Tick();
  void Stop();

 private:
  bool IsDue() const;
  bool HasTooManyTombstones() const;
  MonoTime Run();
  // The work between two passes. True: there is more of it.
  absl::StatusOr<bool> Tidy();
  absl::Duration Period() const;
  absl::Status BoundTombstones();
  absl::Status WriteShard(size_t shard_id);
  absl::Status ApplyTombstones(size_t shard_id);
  absl::Status WriteDirty(size_t shard_id);
  // Writes what pending_ holds.
  absl::Status WritePending();
  // Likewise, but only if there is enough for one write.
  absl::Status WriteIfFull();

  DataSet& data_;
  Log& log_;
  Storage& storage_;
  const absl::Duration period_;
  const size_t tombstone_bytes_max_;
  DiskBudget budget_;

  // The changes of the current pass that are not written yet; none is newer
  // than log index pending_newest_.
  std::vector<StateChange> pending_;
  size_t pending_bytes_ = 0;
  uint64_t pending_newest_ = 0;

  Mutex
      turn_;  // held during a pass, Tidy() or a pause, although they use the disk
  std::atomic<bool> stopping_{false};
  std::atomic<MonoTime> next_{};    // of the next pass
  std::atomic<bool> ended_{false};  // by an error
  // Last: it uses all of the above.
  Worker worker_{"vigil-ckpt", [this] { return Run(); }};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_CHECKPOINTER_H_
