#include "engine/log/log_writer.h"

namespace vigil::engine {
namespace {

// How long a record waits for others to share its blob, unless a thread waits
// for the record.
constexpr absl::Duration kPollInterval = absl::Milliseconds(1);
// Polls without a new record before the log writer sleeps until there is one:
// to wake it costs the writer 10 microseconds.
constexpr int kIdlePolls = 64;

}  // namespace

LogWriter::LogWriter(Log& log, BlobWriter& blobs, Syncer& syncer,
                     bool sync_each)
    : log_(log), blobs_(blobs), syncer_(syncer), sync_each_(sync_each) {
  thread_ = Thread("vigil-flush", [this] { Run(); });
}

void LogWriter::Stop() {
  stopping_ = true;
  log_.unpersisted().Notify();
  log_.PersistNow();
  thread_.Join();
}

void LogWriter::Run() {
  const SystemClock clock;
  int polls = 0;  // left before it sleeps until the next record
  for (;;) {
    const uint64_t unpersisted = log_.unpersisted().Seen();
    const uint64_t requested = log_.persist_requested().Seen();
    // Read before the log: what was appended before Stop() is written.
    const bool last_round = stopping_;
    const absl::StatusOr<size_t> written = blobs_.WriteNext();
    if (!written.ok()) return;
    if (*written == 0 && last_round) return;
    if (*written == 0 && polls == 0) {
      log_.unpersisted().WaitPast(unpersisted, MonoTime::InfiniteFuture());
      polls = kIdlePolls;
      continue;
    }
    if (*written != 0) {
      if (sync_each_) syncer_.Request(log_.persisted_index());
      polls = kIdlePolls;
    } else {
      --polls;
    }
    // After a large blob the next one is probably waiting already.
    if (*written < BlobWriter::kBlobBytesMax / 2 && !stopping_)
      log_.persist_requested().WaitPast(requested,
                                        clock.Mono() + kPollInterval);
  }
}

}  // namespace vigil::engine
