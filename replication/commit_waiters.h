// CommitWaiters: when a replica's acknowledgement changes the CommitPoint, wakes only the waiting
// writers that the change affects. About half of all acknowledgements do not advance the commit
// index. These wake writers only if Want() has named the watermark that they advance.
//
// Thread-safe.
#ifndef VIGIL_REPLICATION_COMMIT_WAITERS_H_
#define VIGIL_REPLICATION_COMMIT_WAITERS_H_

#include <atomic>
#include <cstddef>
#include <cstdint>

#include "engine/concurrency/index_signal.h"
#include "replication/protocol/commit_point.h"
#include "replication/stream/feed_source.h"

namespace vigil::replication {

class CommitWaiters {
 public:
  // `marks` must outlive this object.
  explicit CommitWaiters(FeedMarks& marks) : durable_wanted_(marks.sync) {}

  // A writer calls this before it waits.
  void Want(const Awaited& awaited) {
    if (awaited.held) Raise(held_wanted_, awaited.index);
    if (awaited.durable) Raise(durable_wanted_, awaited.index);
    if (awaited.in_sync) Raise(in_sync_wanted_, awaited.index);
  }
  uint64_t in_sync_wanted() const { return in_sync_wanted_; }
  void ForgetWanted() { held_wanted_ = durable_wanted_ = in_sync_wanted_ = 0; }
  IndexSignal& moved() const { return moved_; }

  // Wakes the writers that are affected by the change from `before` to `now`. Returns false if the
  // change cannot affect any writer.
  bool Notify(const CommitPoint& before, const CommitPoint& now) {
    if (now.epoch != before.epoch || IsWanted(before, now)) {
      moved_.Notify();
      return true;
    }
    if (now.in_sync != before.in_sync) moved_.Notify(before.in_sync, now.in_sync);
    if (now.index == before.index) return now.in_sync != before.in_sync;
    moved_.Notify(before.index, now.index);
    return true;
  }

 private:
  static void Raise(std::atomic<uint64_t>& mark, uint64_t to) {
    uint64_t at = mark;
    while (at < to && !mark.compare_exchange_weak(at, to)) {
    }
  }

  bool IsWanted(const CommitPoint& before, const CommitPoint& now) const {
    if (now.durable != before.durable && durable_wanted_ > before.durable) return true;
    if (now.stored != before.stored && durable_wanted_ > before.stored) return true;
    const uint64_t wanted = held_wanted_;
    for (size_t i = 0; i < now.held_by.size(); ++i) {
      if (now.held_by[i] != before.held_by[i] && wanted > before.held_by[i]) return true;
    }
    return false;
  }

  std::atomic<uint64_t> held_wanted_{0};
  std::atomic<uint64_t> in_sync_wanted_{0};
  std::atomic<uint64_t>& durable_wanted_;  // FeedMarks::sync, which is sent to the replicas.
  mutable IndexSignal moved_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_COMMIT_WAITERS_H_
