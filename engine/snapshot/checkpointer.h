// Checkpointer: writes a snapshot of all keys to the storage, so that the log before it can be
// dropped and a restart does not replay it.
//
//   log ──────────────────────────────────────────────────────────────▶
//         └ snapshot n ┘      as much log as data      └ snapshot n + 1 ┘ ─▶ n is deleted
//
// A checkpoint uses the same iterator as a full sync (snapshot_iterator.h), so writes continue
// meanwhile. It is written when DiskBudget says that one is due. It is also written after `period`
// if anything has changed, because deleted values stay on the disk until the next checkpoint. The
// thread renews the disk budget between snapshots and during them.
//
// Time: uses the system clocks.
// Thread-safety: RunOnce() and Suspend() from any thread; one snapshot is written at a time.
// Lifetime: the constructor's arguments must outlive the Checkpointer.
// Errors: a storage error is passed to Log::Fail(), and nothing is written afterwards.
#ifndef VIGIL_ENGINE_SNAPSHOT_CHECKPOINTER_H_
#define VIGIL_ENGINE_SNAPSHOT_CHECKPOINTER_H_

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>

#include "absl/status/status.h"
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
  struct Resume {
    void operator()(Checkpointer* suspended) const { --suspended->suspensions_; }
  };
  using Suspension = std::unique_ptr<Checkpointer, Resume>;

  Checkpointer(const DataSet& data, Log& log, Storage& storage, absl::Duration period,
               uint64_t log_disk_bytes)
      : data_(data),
        log_(log),
        storage_(storage),
        period_(period),
        budget_(data, log, storage, log_disk_bytes, std::min(period, FlushHold::kDuration)) {}

  ~Checkpointer() { Stop(); }

  // Writes a snapshot on the caller's thread, unless the last snapshot covers all records.
  //   kUnavailable        checkpoints are suspended, or the data set is unloaded
  //   kResourceExhausted  the snapshot does not fit on the volume
  //   kCancelled          Stop() was called
  absl::Status RunOnce();
  // Asks the background thread to write a snapshot soon.
  void Request() {
    requested_ = true;
    next_check_ = MonoTime{};
  }

  // Aborts any running snapshot, and starts no new one while the returned Suspension exists.
  // Meanwhile the caller may stage other data in the storage, and replace the data set and the log.
  [[nodiscard]] Suspension Suspend();

  // Between Start() and Stop(), Tick() is to be called regularly. It starts the thread when there
  // is something to do, and does not wait for the disk.
  void Start();
  void Tick();
  void Stop();

 private:
  MonoTime Run();
  void ScheduleBudgetCheck() ABSL_EXCLUSIVE_LOCKS_REQUIRED(turn_);
  absl::Status CheckMayWrite() const;
  // Renews the budget, and then writes a snapshot if one is due or `demanded`.
  absl::Status CheckAndSnapshot(bool demanded);
  absl::Status WriteSnapshot(bool demanded) ABSL_EXCLUSIVE_LOCKS_REQUIRED(turn_);
  // Passes a failure of the storage on to the log.
  absl::Status Stored(const absl::Status& result);

  const DataSet& data_;
  Log& log_;
  Storage& storage_;
  const absl::Duration period_;

  Mutex turn_;  // Held throughout CheckAndSnapshot(), including its disk I/O.
  DiskBudget budget_ ABSL_GUARDED_BY(turn_);
  std::atomic<int> suspensions_{0};
  std::atomic<bool> requested_{false};
  std::atomic<bool> stopping_{false};
  std::atomic<MonoTime> next_check_{};
  // Declared last, because its thread uses all other members.
  Worker worker_{"vigil-ckpt", [this] { return Run(); }};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_CHECKPOINTER_H_
