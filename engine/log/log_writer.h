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

#include "engine/concurrency/worker.h"
#include "engine/log/blob_writer.h"
#include "engine/log/log.h"
#include "engine/log/syncer.h"

namespace vigil::engine {

class LogWriter {
 public:
  // `sync_each`: every blob is synced at once (Fsync::kAlways).
  LogWriter(Log& log, BlobWriter& blobs, Syncer& syncer, bool sync_each);

  ~LogWriter() { Stop(); }

  // To be called regularly. Wakes the thread for records that have waited since the last
  // call, and does its work while the system refuses it.
  void Tick();

  // Writes what is in the log now, and ends the thread.
  void Stop();

 private:
  // How long a record waits for others to share its blob, unless a thread waits
  // for the record.
  static constexpr absl::Duration kPollInterval = absl::Milliseconds(1);
  // Polls without a new record before the log writer sleeps until there is one. To wake it
  // costs about as much as one poll, but it is the writer who pays: 10 microseconds.
  static constexpr int kIdlePolls = 4;

  MonoTime Run();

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
