// LeaseKeeper: renews the leases of all locks and jobs of this process, and reports their loss.
//
// Renewals that are due at about the same time share a batch, and nobody waits for its answer.
// The timer never calls a store, so a store that hangs delays no report. Each store has its own
// thread for sending, so that stores do not delay each other.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_INTERNAL_RECIPES_LEASE_KEEPER_H_
#define VIGIL_INTERNAL_RECIPES_LEASE_KEEPER_H_

#include <cstdint>
#include <map>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/concurrency/executor.h"
#include "engine/concurrency/fork.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/worker.h"
#include "vigil/internal/recipes/lease.h"
#include "vigil/internal/steps.h"

namespace vigil::recipes {

class LeaseKeeper {
 public:
  struct Entry {
    Lease lease;
    HookedAsync* store;
    SharedCommand renewal;  // its result is whether the lease still holds
    std::stop_source lost;
    MonoTime limit = MonoTime::InfiniteFuture();  // it ends then, however renewed
    bool under_way = false;
  };
  using Id = uint64_t;

  // It is never destroyed, since a lock may be a static object.
  static LeaseKeeper& OfThisProcess();
  // The clock of leases. Unlike SystemClock, it goes on while the machine is suspended.
  static MonoTime Now();

  // kResourceExhausted: no thread can be started.
  absl::StatusOr<Id> Add(Entry entry);
  bool IsValid(Id id);
  // Ends the lease, reports that, and returns when its store is no longer used for it. False:
  // it was removed before, or belongs to the parent of this process.
  bool Remove(Id id);

 private:
  struct Renewals {
    std::vector<Id> ids;
    std::string commands;
    Ack ack = Ack::kMemory;
    absl::Duration timeout;
  };

  void RemoveAll();
  MonoTime OnTimer();
  void Renew(HookedAsync* store);
  std::vector<Renewals> TakeDue(HookedAsync* store, MonoTime now);
  void OnRenewed(const std::vector<Id>& ids, MonoTime sent,
                 const absl::StatusOr<internal::Outcome>& outcome);

  const ForkDetector fork_;
  Mutex mu_;  // Now() is read under it, so that a loss is final
  CondVar sent_;
  Id last_id_ ABSL_GUARDED_BY(mu_) = 0;
  std::map<Id, Entry> entries_ ABSL_GUARDED_BY(mu_);
  std::set<HookedAsync*> sending_ ABSL_GUARDED_BY(mu_);
  MonoTime timer_at_ ABSL_GUARDED_BY(mu_) = Worker::kIdle;
  Worker timer_{"vigil-lease", [this] { return OnTimer(); }};
  Executor senders_{{.thread = "vigil-renew", .threads_max = SIZE_MAX, .queues = false}};
};

}  // namespace vigil::recipes

#endif  // VIGIL_INTERNAL_RECIPES_LEASE_KEEPER_H_
