// LogWriter: the thread that persists a master's log: hands it to the operating
// system.
//
// Group commit: while one blob is written, the next one gathers in the ring. A
// thread that waits for `persisted` calls Log::PersistNow(), and the log writer
// writes at once. Otherwise it polls once a millisecond. So blobs are larger,
// and writers do not have to wake the log writer, which would cost them more
// than the write itself. After a few polls without a new record it sleeps until
// the next one, and soon ends (worker.h). Records that their writers persist themselves
// (Log::Announce) neither wake it nor keep it polling.
//
// Thread-safety: the constructor and Stop() from one thread.
// Lifetime: `log`, `blobs` and `syncer` outlive it, with all that they use.
// Errors: they go to Log::Fail().
#ifndef VIGIL_ENGINE_LOG_LOG_WRITER_H_
#define VIGIL_ENGINE_LOG_LOG_WRITER_H_

#include <atomic>
#include <cstdint>
#include <utility>

#include "engine/concurrency/worker.h"
#include "engine/log/blob_writer.h"
#include "engine/log/log.h"
#include "engine/log/syncer.h"

namespace vigil::engine {

class LogWriter {
 public:
  // `sync_each`: every blob is synced at once (Fsync::kAlways).
  LogWriter(Log& log, BlobWriter& blobs, Syncer& syncer, bool sync_each)
      : log_(log), blobs_(blobs), syncer_(syncer), sync_each_(sync_each) {
    log_.set_writer(&worker_);
    log_.RearmWriter();
  }

  ~LogWriter() { Stop(); }

  // To be called regularly. Wakes the thread for records that have waited since the last
  // call, and does its work while the system refuses it.
  void Tick() {
    if (std::exchange(ticked_index_, log_.last_index()) >
        log_.persisted_index())
      log_.PersistNow();
    if (worker_.Retry() || !blobs_.WriteAll().ok()) return;
    if (sync_each_) syncer_.Request(log_.persisted_index());
  }

  // Writes what is in the log now, and ends the thread.
  void Stop() {
    if (stopping_.exchange(true)) return;
    log_.PersistNow();
    worker_.Stop();
    log_.set_writer(nullptr);
    blobs_.WriteAll().IgnoreError();  // the log reports a failure
  }

 private:
  // How long a record waits for others to share its blob, unless a thread waits
  // for the record.
  static constexpr absl::Duration kPollInterval = absl::Milliseconds(1);
  // Polls without a new record before the log writer sleeps until there is one. To wake it
  // costs about as much as one poll, but it is the writer who pays: 10 microseconds.
  static constexpr int kIdlePolls = 4;

  MonoTime Run() {
    const SystemClock clock;
    int polls = 0;  // left before it sleeps until the next record
    for (;;) {
      const uint64_t requested = log_.persist_requested().Seen();
      if (stopping_) return Worker::kIdle;
      log_.RearmWriter();
      const absl::StatusOr<size_t> written = blobs_.WriteNext();
      if (!written.ok()) return Worker::kIdle;
      if (*written != 0 && sync_each_) syncer_.Request(log_.persisted_index());
      if (const uint64_t wakeups = worker_.wakeups();
          std::exchange(polled_wakeups_, wakeups) != wakeups) {
        polls = kIdlePolls;
      } else if (polls > 0) {
        --polls;
      } else if (*written == 0) {
        return Worker::kIdle;
      }
      // After a large blob the next one is probably waiting already.
      if (*written < BlobWriter::kBlobBytesMax / 2)
        log_.persist_requested().WaitPast(requested,
                                          clock.Mono() + kPollInterval);
    }
  }

  Log& log_;
  BlobWriter& blobs_;
  Syncer& syncer_;
  const bool sync_each_;
  uint64_t ticked_index_ = 0;    // the end of the log at the last Tick()
  uint64_t polled_wakeups_ = 0;  // of the worker, at the last poll
  std::atomic<bool> stopping_{false};
  // Last: it uses all of the above.
  Worker worker_{"vigil-flush", [this] { return Run(); }};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_LOG_LOG_WRITER_H_
