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

// Watchdog: tells whether a thread that should beat regularly hangs, for example in
// a disk that does not answer.
//
// Thread-safety: thread-safe.
class Watchdog {
 public:
  // Called by the thread. Before long work it names the time by which that should be done.
  void Beat(MonoTime now) { beat_ns_ = now.ns; }

  // Time since the last beat. It is also long after the whole process stood
  // still.
  absl::Duration Silence(MonoTime now) const { return now - MonoTime{beat_ns_}; }

  // Called by others, at intervals well below `patience`. Returns true if there
  // was no beat for `patience`. A longer interval means that the whole process
  // stood still; then the thread gets its full time again.
  bool Missing(MonoTime now, absl::Duration patience);

 private:
  std::atomic<int64_t> beat_ns_{0};  // the last beat
  Mutex mu_;
  int64_t seen_ns_ ABSL_GUARDED_BY(mu_) = 0;
  MonoTime looked_at_ ABSL_GUARDED_BY(mu_);
  MonoTime since_ ABSL_GUARDED_BY(mu_);  // the first look without a new beat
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

  // Call this regularly. `held`: the last record that the disk has. `awaited`: it should have more
  // by now. Returns whether the bucket holds more than `patience`.
  bool Hangs(MonoTime now, uint64_t held, bool awaited, absl::Duration patience);

 private:
  uint64_t held_ = 0;
  MonoTime moved_at_;
  MonoTime looked_at_;
  absl::Duration overdue_;  // the content of the bucket
};

// LockWatchdog: notices a transaction that does not end. Its node goes on answering
// pings and sending heartbeats, but no longer serves the keys that are locked.
//
//   first seen ── its busy_after ──▶ busy ── patience ──▶ hangs
//
// That is Redis' rule: a server answers BUSY after busy-reply-threshold, and is down
// when it has done so for down-after-milliseconds. Each run of a body has its own
// time, so a node that is locked all the time by transactions that end is not down.
//
// Pure. Thread-safety: thread-compatible.
class LockWatchdog {
 public:
  // Call this at intervals of at most half of `patience`. A longer one counts as
  // no more than that: the whole process has stood still, and the holders with it.
  // Returns the ids of those that hang, each once.
  std::vector<uint64_t> Look(MonoTime now, const std::vector<LockHolder>& holders,
                             absl::Duration patience);

  // Whether one that hangs was still there at the last look.
  bool hangs() const;
  MonoTime looked_at() const { return looked_at_; }

 private:
  struct Seen {
    absl::Duration time;
    bool hangs = false;
  };

  std::map<uint64_t, Seen> seen_;  // by id
  MonoTime looked_at_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_WATCHDOG_H_
