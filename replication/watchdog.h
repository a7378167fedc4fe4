// Watchdog: tells whether a thread that should beat regularly hangs, for example in
// a disk that does not answer.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_REPLICATION_WATCHDOG_H_
#define VIGIL_REPLICATION_WATCHDOG_H_

#include <atomic>
#include <cstdint>

#include "absl/time/time.h"
#include "engine/base/clock.h"
#include "engine/base/mutex.h"

namespace vigil::replication {

class Watchdog {
 public:
  // Called by the thread.
  void Beat(MonoTime now) { beat_ns_ = now.ns; }

  // Time since the last beat. It is also long after the whole process stood
  // still.
  absl::Duration Silence(MonoTime now) const {
    return now - MonoTime{beat_ns_};
  }

  // Called by others, at intervals well below `patience`. Returns true if there
  // was no beat for `patience`. A longer interval means that the whole process
  // stood still; then the thread gets its full time again.
  bool Missing(MonoTime now, absl::Duration patience) {
    MutexLock lock(mu_);
    const int64_t beat_ns = beat_ns_;
    if (beat_ns != seen_ns_ || now - looked_at_ > patience / 2) since_ = now;
    seen_ns_ = beat_ns;
    looked_at_ = now;
    return now - since_ > patience;
  }

 private:
  std::atomic<int64_t> beat_ns_{0};  // the last beat
  Mutex mu_;
  int64_t seen_ns_ ABSL_GUARDED_BY(mu_) = 0;
  MonoTime looked_at_ ABSL_GUARDED_BY(mu_);
  MonoTime since_ ABSL_GUARDED_BY(mu_);  // the first look without a new beat
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_WATCHDOG_H_
