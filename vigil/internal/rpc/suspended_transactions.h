// SuspendedTransactions: keeps clients' transactions between two steps (dry_run.h), so that a step
// need not repeat the earlier ones. It is only a cache. If a transaction is gone, the client sends
// its reads and writes again. It adds a mutex and a timer to a TransactionTable, which decides.
//
// Thread-safety: thread-safe. Lifetime: `executor` and `clock` must outlive this object.
#ifndef VIGIL_INTERNAL_RPC_SUSPENDED_TRANSACTIONS_H_
#define VIGIL_INTERNAL_RPC_SUSPENDED_TRANSACTIONS_H_

#include <cstddef>
#include <cstdint>

#include "engine/base/random.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/executor.h"
#include "engine/concurrency/mutex.h"
#include "vigil/internal/rpc/transaction_table.h"
#include "vigil/internal/tasks/deadline_timer.h"

namespace vigil::admin {

class SuspendedTransactions {
 public:
  using Owned = TransactionTable::Owned;

  // `executor` frees the transactions that have become too old. It must have one thread.
  SuspendedTransactions(Executor& executor, const Clock& clock)
      : clock_(clock), timer_(executor, clock, [this](MonoTime now) { return Expire(now); }) {}

  // See the methods of the same names in TransactionTable.
  uint64_t Put(Owned transaction, size_t bytes_max);
  Owned Take(uint64_t id);
  MonoTime Expire(MonoTime now);

 private:
  // Returns use(table_). Frees what the table has dropped, after the lock is released.
  template <typename Use>
  auto WithTable(Use use) {
    TransactionTable::Entries dropped;
    const MutexLock lock(mu_);
    auto result = use(table_);
    dropped = table_.TakeDropped();
    return result;
  }

  const Clock& clock_;
  Mutex mu_;
  // The ids begin at random, so that an id from another node, or from before a restart, names
  // nothing.
  TransactionTable table_ ABSL_GUARDED_BY(mu_){RandomFromSystem() / 2};
  DeadlineTimer timer_;  // Declared last, because its callback uses the other members.
};

}  // namespace vigil::admin

#endif  // VIGIL_INTERNAL_RPC_SUSPENDED_TRANSACTIONS_H_
