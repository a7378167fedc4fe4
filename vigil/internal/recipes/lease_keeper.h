// LeaseKeeper: renews the leases of all locks and jobs of this process, and reports their loss.
//
// Renewals that are due at about the same time are sent as one asynchronous batch. The timer thread
// never calls a store, so a hung store cannot delay the report of a loss. Each store has its own
// sending thread, so that stores do not delay each other.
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
    SharedCommand renewal;  // The command returns true if the lease is still held.
    std::stop_source lost;
    MonoTime limit = MonoTime::InfiniteFuture();  // The lease ends at this time despite renewals.
    bool in_flight = false;
  };
  using Id = uint64_t;

  // Returns the singleton. It is never destroyed, because a lock may be a static object.
  static LeaseKeeper& OfThisProcess();

  // Starts renewing a lease. Returns kResourceExhausted if the timer thread cannot be started.
  absl::StatusOr<Id> Add(Entry entry);
  bool IsValid(Id id);
  // Ends the lease, triggers Entry::lost, and waits until no renewal is being sent to the lease's
  // store. Returns false if the lease was already removed, or was inherited through fork().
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
  // Validity checks and renewals both read the clock under this mutex. Otherwise a renewal could use an
  // older clock reading, and extend a lease that IsValid() has already reported as expired.
  Mutex mu_;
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
