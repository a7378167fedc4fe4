// SuspendedTransactions: keeps clients' transactions between two steps (dry_run.h), so that a step
// need not repeat the earlier ones. It is only a cache. If a transaction is gone, the client sends
// its reads and writes again.
//
// Time: a transaction is kept for kIdleMax, on `clock`.
// Thread-safety: thread-safe. Lifetime: `executor` and `clock` must outlive this object.
#ifndef VIGIL_INTERNAL_RPC_SUSPENDED_TRANSACTIONS_H_
#define VIGIL_INTERNAL_RPC_SUSPENDED_TRANSACTIONS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>

#include "absl/time/time.h"
#include "engine/base/random.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/executor.h"
#include "engine/concurrency/mutex.h"
#include "engine/draft/read_set.h"
#include "engine/draft/suspended_draft.h"
#include "vigil/internal/tasks/deadline_timer.h"

namespace vigil::admin {

struct SuspendedTransaction {
  explicit SuspendedTransaction(uint64_t epoch) : epoch_id(epoch) {}
  size_t bytes() const { return reads.bytes() + changes.bytes(); }

  const uint64_t epoch_id;
  engine::ReadSet reads;
  engine::SuspendedDraft changes;
};

class SuspendedTransactions {
 public:
  using Owned = std::unique_ptr<SuspendedTransaction>;
  // Far longer than a round trip. No message says that a transaction has ended, so it stays for this
  // long after its last step.
  static constexpr absl::Duration kIdleMax = absl::Seconds(2);
  // For this long after a step, a transaction counts as running, and is not dropped for another. If
  // running transactions displaced each other, each would be gone before its next step. A client
  // whose steps are further apart makes too few of them for their replays to matter.
  static constexpr absl::Duration kRunningFor = absl::Milliseconds(100);

  // `executor` frees the transactions that have become too old. It must have one thread.
  SuspendedTransactions(Executor& executor, const Clock& clock)
      : clock_(clock), timer_(executor, clock, [this](MonoTime now) { return Expire(now); }) {}

  // Keeps `transaction`, and returns its id. Drops the oldest others until all except the largest
  // fit into `bytes_max`. If only running ones are left to drop, drops `transaction` instead, and
  // returns 0. The largest does not count, because each of its steps would otherwise build it again.
  uint64_t Put(Owned transaction, size_t bytes_max);
  // Removes and returns the transaction `id`. Returns null if it is gone.
  Owned Take(uint64_t id);
  // Drops the transactions that are too old at `now`. Returns when the next one will be.
  MonoTime Expire(MonoTime now);

 private:
  struct Entry {
    Owned transaction;
    MonoTime kept_at;
  };
  using Entries = std::map<uint64_t, Entry>;

  bool Fit(size_t bytes_max) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    return bytes_ - *sizes_.rbegin() <= bytes_max;
  }
  Entries::node_type Extract(Entries::iterator entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const Clock& clock_;
  Mutex mu_;
  // Ids ascend, so the first entry is the oldest. They begin at random, so that an id from another
  // node, or from before a restart, names nothing.
  uint64_t last_id_ ABSL_GUARDED_BY(mu_) = RandomFromSystem() / 2;
  Entries entries_ ABSL_GUARDED_BY(mu_);
  std::multiset<size_t> sizes_ ABSL_GUARDED_BY(mu_);  // The bytes() of each entry.
  size_t bytes_ ABSL_GUARDED_BY(mu_) = 0;             // Their sum.
  DeadlineTimer timer_;  // Declared last, because its callback uses the other members.
};

}  // namespace vigil::admin

#endif  // VIGIL_INTERNAL_RPC_SUSPENDED_TRANSACTIONS_H_
