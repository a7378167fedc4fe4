// GroupNow: finds the log position that is "now" for the group, at which a subscription begins. The
// end of this node's log is not good enough. After a restart or a partition, the node has yet to
// receive old records, which would look new to the subscriber.
//
// - On the master, "now" is the end of its log.
// - On a replica, "now" is the end of its log once the replica has caught up with a ReadIndex that
//   was requested when the subscription was made.
// - If a master is elected after the subscription was made, all of its writes are newer than the
//   subscription. "Now" is then no later than the beginning of that master's epoch. A subscriber
//   therefore misses nothing in a group that is just starting.
//
// Time: from `clock`. Thread-safety: thread-safe.
// Lifetime: the arguments of the constructor must outlive the GroupNow. The GroupNow must live
// until the replicator has stopped, and during every call of a function that Ask() has returned.
#ifndef VIGIL_INTERNAL_WATCH_GROUP_NOW_H_
#define VIGIL_INTERNAL_WATCH_GROUP_NOW_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/engine.h"
#include "replication/replicator.h"

namespace vigil {

// A Now is a function that returns where one subscription begins: the last log position that is
// older than the subscription. It returns nullopt if that position is not known yet, and does not
// block.
using Now = std::function<std::optional<Position>()>;
using AskNow = std::function<Now(absl::Duration patience)>;

class GroupNow {
 public:
  // `on_answer` is called when the position that a Now returns has become known. It must not block.
  GroupNow(const engine::Engine& engine, replication::Replicator& replicator, const Clock& clock,
           std::function<void()> on_answer)
      : engine_(engine), replicator_(replicator), clock_(clock), on_answer_(std::move(on_answer)) {}

  // Returns the Now for a subscription that begins with this call. Waits for the master's answer,
  // so that every write made after Ask() returns is later than the Now. Stops waiting once the
  // master has not answered for `patience`. If many calls are made without a master, only the first
  // waits.
  Now Ask(absl::Duration patience);
  // Returns the Now of a node that has just caught up with its master.
  Now Here() const {
    return [end = End()] { return end; };
  }

 private:
  // The maximum number of ReadIndex requests in flight. Further calls share the newest request. The
  // replicator accepts only a limited number of such requests, and fresh reads need them too.
  static constexpr size_t kPendingReadIndexMax = 64;

  using Answer = std::optional<Position>;  // Every Answer is guarded by mu_.

  Position End() const;

  std::shared_ptr<Answer> AskMaster();

  void OnAnswer(Answer& answer);

  std::optional<Position> Find(const Answer& answer, uint64_t fence_before);

  const engine::Engine& engine_;
  replication::Replicator& replicator_;
  const Clock& clock_;
  const std::function<void()> on_answer_;

  Mutex mu_;
  CondVar answered_;
  size_t open_ ABSL_GUARDED_BY(mu_) = 0;  // The number of unanswered ReadIndex requests.
  MonoTime silent_since_ ABSL_GUARDED_BY(mu_);
  std::shared_ptr<Answer> newest_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WATCH_GROUP_NOW_H_
