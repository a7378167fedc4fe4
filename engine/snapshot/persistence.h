// Persistence: the threads that take the log and the data set to the storage.
//
//   LogWriter ─▶ persisted     Syncer ─▶ durable     Checkpointer ─▶ snapshot
//
// Without a storage there are none, and every call succeeds at once. Before
// Start(), their work is done only by the calls below, on the caller's thread.
//
// Thread-safety: thread-safe, except for Start(), Tick() and Stop().
// Lifetime: what the constructor gets outlives it.
// Errors: a failure of the storage is final; see Log::Fail().
#ifndef VIGIL_ENGINE_SNAPSHOT_PERSISTENCE_H_
#define VIGIL_ENGINE_SNAPSHOT_PERSISTENCE_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/base/logger.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/limit.h"
#include "engine/keyspace/data_set.h"
#include "engine/log/blob_writer.h"
#include "engine/log/log.h"
#include "engine/log/log_writer.h"
#include "engine/log/syncer.h"
#include "engine/options.h"
#include "engine/snapshot/checkpointer.h"
#include "engine/storage/storage.h"

namespace vigil::engine {

class Persistence {
 public:
  // `storage` may be null.
  Persistence(const EngineOptions& options, DataSet& data, Log& log, Storage* storage,
              Logger logger);

  // If it was made with Fsync::kAlways, it goes on syncing each record: the member state
  // on disk promises that.
  void SetFsync(Fsync policy);

  void Start();
  // To be called about ten times a second after Start(), by one thread: starts
  // the threads whose time has come. Waits for the disk only if the system
  // refuses them.
  void Tick();
  // Persists and syncs the rest of the log, and ends the threads.
  // REQUIRES: nothing appends to the log any more.
  void Stop();

  // Returns when everything in the log is persisted, or `limit` is reached.
  absl::Status Persist(const Limit& limit = {});
  // Likewise, but does not wait for space or descriptors: kResourceExhausted.
  absl::Status PersistUnlessFull(const Limit& limit);
  // Likewise, but writes on this thread, which saves two wake-ups. It does not wait for
  // space on a full volume (kResourceExhausted); the log writer does.
  absl::Status PersistHere();
  // Returns when everything in the log is durable.
  absl::Status Sync();
  // Has the log up to `index` synced as soon as the disk can. Does not wait.
  void RequestSync(uint64_t index);
  // These two as in Syncer.
  bool owes_failure_mark() const { return syncer_ && syncer_->owes_failure_mark(); }
  void TryFailureMark() {
    if (syncer_) syncer_->TryFailureMark();
  }
  // These two as RunOnce() and Suspend() of Checkpointer.
  absl::Status Checkpoint();
  [[nodiscard]] Checkpointer::Suspension SuspendCheckpoints() {
    return checkpointer_ ? checkpointer_->Suspend() : nullptr;
  }

  // Returns about `bytes_max` of records from `from` on, from memory or else
  // from disk. An empty slice: `from` is not written yet. kOutOfRange: the log
  // no longer holds it. A record that cannot be read from the disk counts as that, and so do all
  // before it from then on. That is logged, and a checkpoint soon makes them needless.
  absl::StatusOr<LogSlice> ReadLog(uint64_t from, size_t bytes_max);
  void OnLogReplaced() { unreadable_ = 0; }

  Storage* storage() const { return storage_; }  // null: memory only
  bool syncs_each_write() const { return syncs_each_write_; }

 private:
  bool MayRunShort();
  absl::Status AwaitLogWriter(uint64_t index, const Limit& limit);
  absl::StatusOr<LogSlice> ReadStoredLog(uint64_t from, size_t bytes_max);

  Log& log_;
  Storage* const storage_;
  const Logger logger_;
  const bool opened_syncing_each_;
  std::atomic<bool> syncs_each_write_;
  std::atomic<MonoTime> had_room_at_{};
  std::atomic<uint64_t> unreadable_{0};  // the newest such record
  std::atomic<bool> warned_of_log_{false};
  // These exist only with a storage, and the log writer only after Start().
  std::optional<BlobWriter> blobs_;
  std::optional<Syncer> syncer_;
  std::optional<LogWriter> log_writer_;
  std::optional<Checkpointer> checkpointer_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_PERSISTENCE_H_
