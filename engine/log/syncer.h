// Syncer: the thread that makes the log durable, when the fsync policy says so
// and when a write asks for it. One sync serves all writes that asked before it
// began. The syncer does not wait until the log writer has persisted their
// records, but persists them itself.
//
// It is a thread of its own because an fsync may take any time, and only
// writes that asked for one shall wait for it (Redis syncs in the background
// for the same reason).
//
// Time: the machine's monotonic clock.
// Thread-safety: Request() from any thread.
// Lifetime: `log`, `blobs` and `storage` outlive it.
// Errors: the first one goes to Log::Fail(); no sync runs after it. After any failure of the
// storage, the thread tries to set its failure mark until the disk works again.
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

  // Asks for `index` to become durable as soon as the disk can. Does not wait.
  void Request(uint64_t index);

  // Syncs on the caller's thread. OK: everything that was in the log
  // before is durable.
  absl::Status SyncNow();

  // Whether the storage has failed, and its failure mark is not on the disk yet.
  bool owes_failure_mark() const { return log_.storage_failed() && !marked_; }
  // If so, tries once to set the mark, on the caller's thread.
  void TryFailureMark();

  // Between these, there is a thread while there is something to sync.
  void Start();
  void Stop();
  // To be called regularly in between, by one thread. Asks for the sync of each
  // second, and does the thread's work while the system refuses it.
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
  std::atomic<bool> background_{false};  // started, and not stopped
  std::atomic<bool> marked_{false};
  // Last: it uses all of the above.
  Worker worker_{"vigil-sync", [this] { return Run(); }};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_LOG_SYNCER_H_
