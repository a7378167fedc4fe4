// Persistence: owns the threads that write the log and the data set to the storage.
//
//   LogWriter ─▶ persisted     Syncer ─▶ durable     Checkpointer ─▶ snapshot
//
// Without a storage there are no threads, and every call succeeds at once. Before Start(), the work
// is done only by the calls below, on the caller's thread.
//
// Thread-safety: thread-safe, except for Start(), Tick() and Stop().
// Lifetime: the constructor's arguments must outlive this object.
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

  // Changes the fsync policy. Has no effect if the object was constructed with Fsync::kAlways. The
  // node has then recorded on disk that it syncs every record, and relies on that after a crash.
  void SetFsync(Fsync policy);

  void Start();
  // Starts the threads that have work due. One thread must call it about ten times a second after
  // Start(). It waits for the disk only if the system refuses to create a thread.
  void Tick();
  // Persists and syncs the rest of the log, and ends the threads.
  // REQUIRES: nothing appends to the log any more.
  void Stop();

  // Returns when everything in the log is persisted, or `limit` is reached.
  absl::Status Persist(const Limit& limit = {});
  // Like Persist(), but returns kResourceExhausted instead of waiting for space or descriptors.
  absl::Status PersistUnlessFull(const Limit& limit);
  // Like Persist(), but writes on the caller's thread, which saves two wake-ups. On a full volume
  // it returns kResourceExhausted, and the log writer keeps waiting for space.
  absl::Status PersistHere();
  // Returns when everything in the log is durable.
  absl::Status Sync();
  // Requests a sync of the log up to `index`, as soon as possible. Does not wait.
  void RequestSync(uint64_t index);
  // These two methods forward to Syncer. The failure mark is a file that records a disk failure.
  bool owes_failure_mark() const { return syncer_ && syncer_->owes_failure_mark(); }
  void TryFailureMark() {
    if (syncer_) syncer_->TryFailureMark();
  }
  // These two methods forward to Checkpointer::RunOnce() and Checkpointer::Suspend().
  absl::Status Checkpoint();
  [[nodiscard]] Checkpointer::Suspension SuspendCheckpoints() {
    return checkpointer_ ? checkpointer_->Suspend() : nullptr;
  }

  // Returns about `bytes_max` of records from index `from` on, from memory or else from disk.
  // Returns an empty slice if `from` is not written yet, and kOutOfRange if the log no longer holds
  // it. Once a record is found damaged on disk, it and all earlier records count as out of range.
  // The damage is logged, and a checkpoint is requested if a restart would need the record.
  absl::StatusOr<LogSlice> ReadLog(uint64_t from, size_t bytes_max);
  void OnLogReplaced() { unreadable_ = 0; }

  Storage* storage() const { return storage_; }  // Null if the data are in memory only.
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
  std::atomic<uint64_t> unreadable_{0};  // Index of the newest record found damaged on disk.
  std::atomic<bool> warned_of_log_{false};
  // These exist only with a storage, and the log writer only after Start().
  std::optional<BlobWriter> blobs_;
  std::optional<Syncer> syncer_;
  std::optional<LogWriter> log_writer_;
  std::optional<Checkpointer> checkpointer_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_PERSISTENCE_H_
