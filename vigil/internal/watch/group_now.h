// GroupNow: finds the place in the log that is "now" for the group, where a
// subscription begins. The end of this node's log will not do: after a restart or
// a partition, all that the node has missed is still to come.
//
//   on the master   the end of its log
//   on a replica    the end of its log, once it has caught up with a ReadIndex
//                   that was asked for after the call
//                   or the beginning of an epoch whose election came after the
//                   call, if that is earlier: so nothing of a new group is missed
//
// Time: from `clock`. Thread-safety: thread-safe.
// Lifetime: the arguments of the constructor must outlive it. It must live until
// the replicator has stopped, and while a Now is called.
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

// The last position that is older than a subscription; nullopt: not known yet.
// Does not block.
using Now = std::function<std::optional<Position>()>;
using AskNow = std::function<Now(absl::Duration patience)>;

class GroupNow {
 public:
  // `on_answer` is called when a Now has become known, and must not block.
  GroupNow(const engine::Engine& engine, replication::Replicator& replicator, const Clock& clock,
           std::function<void()> on_answer)
      : engine_(engine), replicator_(replicator), clock_(clock), on_answer_(std::move(on_answer)) {}

  // Waits for the answer, so that nothing that is written after the return comes
  // before it. But not once the master has been silent for `patience`: of many
  // calls without a master, only the first waits.
  Now Ask(absl::Duration patience);

 private:
  // Further calls share the newest question: the replicator takes only so many, and
  // reads need them, too.
  static constexpr size_t kOpenQuestionsMax = 64;

  using Answer = std::optional<Position>;  // guarded by mu_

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
  size_t open_ ABSL_GUARDED_BY(mu_) = 0;  // questions without an answer
  MonoTime silent_since_ ABSL_GUARDED_BY(mu_);
  std::shared_ptr<Answer> newest_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WATCH_GROUP_NOW_H_
