#include "engine/log/log_writer.h"

#include <utility>

namespace vigil::engine {

LogWriter::LogWriter(Log& log, BlobWriter& blobs, Syncer& syncer, bool sync_each)
    : log_(log), blobs_(blobs), syncer_(syncer), sync_each_(sync_each) {
  log_.set_writer(&worker_);
  log_.RearmWriter();
}

void LogWriter::Tick() {
  if (std::exchange(ticked_index_, log_.last_index()) > log_.persisted_index()) log_.PersistNow();
  if (worker_.Retry() || !blobs_.WriteAll().ok()) return;
  if (sync_each_) syncer_.Request(log_.persisted_index());
}

void LogWriter::Stop() {
  if (stopping_.exchange(true)) return;
  log_.PersistNow();
  worker_.Stop();
  log_.set_writer(nullptr);
  blobs_.WriteAll().IgnoreError();  // Log::health() reports any failure.
}

MonoTime LogWriter::Run() {
  const SystemClock clock;
  int polls = 0;  // The number of polls left before the thread sleeps until the next record.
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
    // Pause to let records accumulate, except after a large write, when more are probably waiting.
    if (*written < BlobWriter::kBlobBytesMax / 2)
      log_.persist_requested().WaitPast(requested, clock.Mono() + kPollInterval);
  }
}

}  // namespace vigil::engine
