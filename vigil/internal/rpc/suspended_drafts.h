// SuspendedDrafts: keeps the changes of clients' transactions between two steps (dry_run.h), so that
// a step need not repeat the earlier ones. It is only a cache. If a draft is gone, the client sends
// its writes again.
//
// Time: a draft is kept for kIdleMax, on `clock`.
// Thread-safety: thread-safe. Lifetime: `executor` and `clock` must outlive this object.
#ifndef VIGIL_INTERNAL_RPC_SUSPENDED_DRAFTS_H_
#define VIGIL_INTERNAL_RPC_SUSPENDED_DRAFTS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>

#include "absl/time/time.h"
#include "engine/base/random.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/executor.h"
#include "engine/concurrency/mutex.h"
#include "engine/draft/suspended_draft.h"
#include "vigil/internal/tasks/deadline_timer.h"

namespace vigil::admin {

class SuspendedDrafts {
 public:
  using Draft = std::unique_ptr<engine::SuspendedDraft>;
  // Far longer than a round trip. No message says that a transaction has ended, so its last drafts
  // stay for this long.
  static constexpr absl::Duration kIdleMax = absl::Seconds(2);

  // `executor` frees the drafts that have become too old. It must have one thread.
  SuspendedDrafts(Executor& executor, const Clock& clock)
      : clock_(clock), timer_(executor, clock, [this](MonoTime now) { return Expire(now); }) {}

  // Keeps `draft`, which is based on the log of `epoch_id`, and returns its id. Drops the oldest
  // drafts until all fit into `bytes_max`. Returns 0 if `draft` alone does not fit.
  uint64_t Put(Draft draft, uint64_t epoch_id, size_t bytes_max);
  // Removes and returns the draft `id`. Returns null if it is gone, or belongs to another epoch.
  Draft Take(uint64_t id, uint64_t epoch_id);
  // Drops the drafts that are too old at `now`. Returns when the next one will be.
  MonoTime Expire(MonoTime now);

 private:
  struct Entry {
    Draft draft;
    uint64_t epoch_id = 0;
    MonoTime expires_at;
  };
  using Entries = std::map<uint64_t, Entry>;

  Entries::node_type Extract(Entries::iterator entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const Clock& clock_;
  Mutex mu_;
  // Ids ascend, so the first entry is the oldest. They begin at random, so that an id from another
  // node, or from before a restart, names nothing.
  uint64_t last_id_ ABSL_GUARDED_BY(mu_) = RandomFromSystem() / 2;
  Entries entries_ ABSL_GUARDED_BY(mu_);
  size_t bytes_ ABSL_GUARDED_BY(mu_) = 0;
  DeadlineTimer timer_;  // Declared last, because its callback uses the other members.
};

}  // namespace vigil::admin

#endif  // VIGIL_INTERNAL_RPC_SUSPENDED_DRAFTS_H_
