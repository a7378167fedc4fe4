// The watchdogs of a member: for its thread, for its disk, and for its transactions.
#ifndef VIGIL_REPLICATION_WATCHDOG_H_
#define VIGIL_REPLICATION_WATCHDOG_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <vector>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/lock_holder.h"
#include "engine/concurrency/mutex.h"

namespace vigil::replication {

// Watchdog: detects that a thread has stopped sending heartbeats, for example because it is blocked
// on an unresponsive disk.
//
// Thread-safety: thread-safe.
class Watchdog {
 public:
  // Called by the watched thread. Before long work, the thread passes the expected completion time
  // instead of the current time.
  void Beat(MonoTime now) { beat_ns_ = now.ns; }

  // Returns the time since the last heartbeat. The result is also large after the whole process was
  // paused.
  absl::Duration HeartbeatAge(MonoTime now) const { return now - MonoTime{beat_ns_}; }

  // Returns true if there has been no heartbeat for `patience`. Other threads must call this at
  // intervals well below `patience`. A longer interval is taken to mean that the whole process was
  // paused, and restarts the timeout.
  bool Missing(MonoTime now, absl::Duration patience);

 private:
  std::atomic<int64_t> beat_ns_{0};  // The time of the last heartbeat.
  Mutex mu_;
  int64_t seen_ns_ ABSL_GUARDED_BY(mu_) = 0;
  MonoTime checked_at_ ABSL_GUARDED_BY(mu_);
  MonoTime since_ ABSL_GUARDED_BY(mu_);  // When the current timeout started.
};

// DiskWatchdog: notices a disk that hangs, or is so slow that writers mostly wait for it. Such a
// disk reports no error.
//
// The watchdog is a leaky bucket of time. The bucket fills while a write is overdue, and drains
// otherwise. So one write that never ends fills it, and so does a series of slow writes.
//
// Pure. Thread-safety: thread-compatible.
class DiskWatchdog {
 public:
  // A write is overdue after this time. Writes that take less than twice as long never fill the
  // bucket.
  static constexpr absl::Duration kOverdueAfter = absl::Milliseconds(250);

  // Returns true if the bucket holds more than `patience`. Call this regularly. `held` is the last
  // index written to the disk. `awaited` is true if the disk should have written more by now.
  bool Hangs(MonoTime now, uint64_t held, bool awaited, absl::Duration patience);

 private:
  uint64_t held_ = 0;
  MonoTime moved_at_;
  MonoTime checked_at_;
  absl::Duration overdue_;  // the content of the bucket
};

// LockWatchdog: detects a transaction that does not end. Its node keeps answering pings and sending
// heartbeats, but no longer serves the locked keys.
//
//   first seen ── LockHolder::busy_after passes ──▶ busy ── `patience` passes ──▶ hangs
//
// This follows Redis: a server answers BUSY after busy-reply-threshold, and is down when it has
// done so for down-after-milliseconds. Each run of a transaction is timed separately, so a
// continuous series of short transactions does not make a node count as down.
//
// Pure. Thread-safety: thread-compatible.
class LockWatchdog {
 public:
  // Returns the IDs of the holders that are newly found to hang. Call this at intervals of at most
  // half of `patience`. A longer interval counts as only half of `patience`, because the whole
  // process, including the holders, must have been paused.
  std::vector<uint64_t> FindHanging(MonoTime now, const std::vector<LockHolder>& holders,
                                    absl::Duration patience);

  // True if a hanging transaction was still running at the last check.
  bool hangs() const;
  MonoTime checked_at() const { return checked_at_; }

 private:
  struct Seen {
    absl::Duration time;
    bool hangs = false;
  };

  std::map<uint64_t, Seen> seen_;  // Keyed by LockHolder::id.
  MonoTime checked_at_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_WATCHDOG_H_
