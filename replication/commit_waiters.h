// CommitWaiters: wakes the writers who wait for the commit point, and only
// those whom a change concerns. Half of all acknowledgements complete no
// quorum; they wake only writers who asked for them.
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

  // A writer is about to wait for single replicas to hold `index`, or for a
  // quorum to sync it.
  void WantHeld(uint64_t index) { Raise(held_wanted_, index); }
  void WantDurable(uint64_t index) { Raise(durable_wanted_, index); }
  void ForgetWanted() { held_wanted_ = durable_wanted_ = 0; }
  IndexSignal& moved() const { return moved_; }

  // False: the change concerns no writer.
  bool Notify(const CommitPoint& before, const CommitPoint& now) {
    if (now.epoch != before.epoch || IsWanted(before, now)) {
      moved_.Notify();
      return true;
    }
    if (now.index == before.index) return false;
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
    const uint64_t wanted = held_wanted_;
    for (size_t i = 0; i < now.held_by.size(); ++i) {
      if (now.held_by[i] != before.held_by[i] && wanted > before.held_by[i]) return true;
    }
    return false;
  }

  std::atomic<uint64_t> held_wanted_{0};
  std::atomic<uint64_t>& durable_wanted_;  // the feeds send it to the replicas
  mutable IndexSignal moved_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_COMMIT_WAITERS_H_
