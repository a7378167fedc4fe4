// LogWriter is the thread that persists a master's log, which means handing it to the operating
// system.
//
// It uses group commit: while one blob of records is written, the next accumulates in memory. A
// thread that waits for its record calls Log::PersistNow(), and the LogWriter then writes at once.
// Otherwise the LogWriter polls once a millisecond. Polling makes blobs larger, and saves appending
// threads a wake-up that would cost more than their write. After a few polls without a new record,
// the thread sleeps until the next record, and soon exits (worker.h). Records with `manual_flush`
// (Log::Announce) neither wake the thread nor keep it polling.
//
// Thread-safety: the same thread must call the constructor and Stop().
// Lifetime: `log`, `blobs`, `syncer` and everything that they use must outlive this object.
// Errors: storage errors are reported to Log::Fail().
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
  // If `sync_each` is true, every blob is synced at once (Fsync::kAlways).
  LogWriter(Log& log, BlobWriter& blobs, Syncer& syncer, bool sync_each);

  ~LogWriter() { Stop(); }

  // Must be called regularly. Wakes the thread if records have been waiting since the last call. If
  // the thread cannot be started, writes the records on the caller's thread.
  void Tick();

  // Writes what is in the log now, and ends the thread.
  void Stop();

 private:
  // How long a record waits for others to share its blob, unless a thread waits for the record.
  static constexpr absl::Duration kPollInterval = absl::Milliseconds(1);
  // The number of empty polls before the thread sleeps. A wake-up costs about as much as one poll
  // (10 microseconds), but the appending thread pays for it.
  static constexpr int kIdlePolls = 4;

  MonoTime Run();

  Log& log_;
  BlobWriter& blobs_;
  Syncer& syncer_;
  const bool sync_each_;
  uint64_t ticked_index_ = 0;    // the end of the log at the last Tick()
  uint64_t polled_wakeups_ = 0;  // The value of worker_.wakeups() at the last poll.
  std::atomic<bool> stopping_{false};
  // Declared last, because the thread uses all members above.
  Worker worker_{"vigil-flush", [this] { return Run(); }};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_LOG_LOG_WRITER_H_
