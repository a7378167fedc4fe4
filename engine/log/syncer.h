// Syncer: the thread that makes the log durable, when the fsync policy says so and when a write
// asks for it. One sync serves all writes that asked before it began. The syncer does not wait
// until the log writer has persisted their records, but persists them itself.
//
// It is a thread of its own because an fsync may take any time, and only writes that asked for one
// shall wait for it (Redis syncs in the background for the same reason).
//
// Time: the machine's monotonic clock.
// Thread-safety: any thread may call Request().
// Lifetime: `log`, `blobs` and `storage` must outlive this object.
// Errors: the first error is reported to Log::Fail(), and no sync runs afterwards. After any
// failure of the storage, the thread keeps trying to write the failure mark (storage.h) until it
// succeeds.
#ifndef VIGIL_ENGINE_LOG_SYNCER_H_
#define VIGIL_ENGINE_LOG_SYNCER_H_

#include <atomic>
#include <cstdint>

#include "absl/status/status.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/worker.h"
#include "engine/log/blob_writer.h"
#include "engine/log/log.h"
#include "engine/storage/storage.h"
#include "vigil/policies.h"

namespace vigil::engine {

class Syncer {
 public:
  Syncer(Log& log, BlobWriter& blobs, Storage& storage, Fsync policy)
      : log_(log), blobs_(blobs), storage_(storage), every_second_(policy == Fsync::kEverySecond) {}

  ~Syncer() { Stop(); }

  void SetPolicy(Fsync policy) { every_second_ = policy != Fsync::kNever; }

  // Requests that `index` becomes durable as soon as possible. Does not wait.
  void Request(uint64_t index);

  // Syncs on the caller's thread. On success, all records appended before the call are durable.
  absl::Status SyncNow();

  // Returns true if the storage has failed, but the flag that records this on disk (the failure
  // mark) is not written yet.
  bool owes_failure_mark() const { return log_.storage_failed() && !marked_; }
  // If owes_failure_mark(), tries once to write the mark on the caller's thread.
  void TryFailureMark();

  // Between Start() and Stop(), a thread runs whenever there is something to sync.
  void Start();
  void Stop();
  // One thread must call this regularly between Start() and Stop(). It requests the once-a-second
  // sync. If the sync thread cannot be started, it syncs on the caller's thread.
  void Tick();

 private:
  MonoTime Run();
  absl::Status SyncForWaiters();

  Log& log_;
  BlobWriter& blobs_;
  Storage& storage_;
  std::atomic<bool> every_second_;
  std::atomic<uint64_t> requested_{0};
  MonoTime second_;                      // when Tick() asks for the next sync
  std::atomic<bool> background_{false};  // True between Start() and Stop().
  std::atomic<bool> marked_{false};
  // Declared last, because the thread uses all members above.
  Worker worker_{"vigil-sync", [this] { return Run(); }};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_LOG_SYNCER_H_
