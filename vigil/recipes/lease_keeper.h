// LeaseKeeper: renews the leases of all locks of this process, and reports their loss.
//
// Its timer never calls a store, so a store that hangs delays no report. Renewals block; they
// take a thread for each store that has some due, so that stores do not delay each other.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_RECIPES_LEASE_KEEPER_H_
#define VIGIL_RECIPES_LEASE_KEEPER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <stop_token>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/base/executor.h"
#include "engine/base/fork.h"
#include "engine/base/mutex.h"
#include "engine/base/worker.h"
#include "vigil/recipes/lease.h"

namespace vigil::recipes {

class LeaseKeeper {
 public:
  struct Entry {
    Lease lease;
    const void* store;
    std::function<absl::Status()> renew;  // kAborted: the lock is gone
    std::stop_source lost;
    bool renewing = false;
  };
  using Id = uint64_t;

  ~LeaseKeeper() { timer_.Stop(); }  // it uses the pool

  // This one is never destroyed, since a lock may be a static object.
  static LeaseKeeper& OfThisProcess();
  // The clock of leases. Unlike SystemClock, it goes on while the machine is suspended.
  static MonoTime Now();

  // kResourceExhausted: no thread can be started.
  absl::StatusOr<Id> Add(Entry entry);
  bool IsValid(Id id);
  // Ends the lease, reports that, and waits for its last renewal. False: it was removed
  // before, or belongs to the parent of this process.
  bool Remove(Id id);

 private:
  void RemoveAll();
  MonoTime OnTimer();
  void Renew(Id id);
  void StartRenewals(const void* store, const std::vector<Id>& ids)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const ForkDetector fork_;
  Mutex mu_;  // Now() is read under it, so that a loss is final
  CondVar renewed_;
  Id last_id_ ABSL_GUARDED_BY(mu_) = 0;
  std::map<Id, Entry> entries_ ABSL_GUARDED_BY(mu_);
  std::set<const void*> busy_stores_ ABSL_GUARDED_BY(mu_);
  Worker timer_{"vigil-lease", [this] { return OnTimer(); }};
  Executor renewals_{
      {.thread = "vigil-renew", .threads_max = SIZE_MAX, .queues = false}};
};

}  // namespace vigil::recipes

#endif  // VIGIL_RECIPES_LEASE_KEEPER_H_
