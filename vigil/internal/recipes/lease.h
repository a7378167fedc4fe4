// Lease: tracks how long the holder of a lock or a job may rely on holding it. Contender implements
// the waiter's side. The caller passes in all times.
//
//   holder   sends heartbeat 7 ├── 4/5 of the ttl ──┤ lost
//   master                       applies it
//   waiter                         reads 7 ├────── the ttl ──────┤ acquires, if still 7
//
// The holder starts counting before the heartbeat is written, and the waiter starts afterwards.
// Each uses its own monotonic clock. The two therefore never hold the lease at once, regardless of
// message delays, if their clock rates differ by less than a fifth. (Gray and Cheriton, "Leases",
// 1989.)
#ifndef VIGIL_INTERNAL_RECIPES_LEASE_H_
#define VIGIL_INTERNAL_RECIPES_LEASE_H_

#include <cstdint>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"

namespace vigil::recipes {

class Lease {
 public:
  // Returns the interval between two heartbeats.
  static absl::Duration Period(absl::Duration ttl) { return ttl / 5; }

  // `sent` is the time at which the write that acquired the lease was sent.
  Lease(absl::Duration ttl, MonoTime sent) : ttl_(ttl) { CountFrom(sent); }

  // Returns how long the lease is valid after a successful heartbeat was sent.
  absl::Duration length() const { return ttl_ - Period(ttl_); }
  bool ValidAt(MonoTime now) const { return now < ends_at_; }
  MonoTime ends_at() const { return ends_at_; }
  MonoTime renew_at() const { return renew_at_; }
  // Returns the earliest time at which this lease may be renewed in a batch with another lease.
  MonoTime early_at() const { return renew_at_ + -Period(ttl_) / 2; }

  // Extends the lease. An expired lease stays expired, because the application may already have
  // seen the loss.
  void OnRenewed(MonoTime sent, MonoTime now) {
    if (ValidAt(now)) CountFrom(sent);
  }
  // Schedules an early retry after a heartbeat that failed transiently or has an unknown outcome.
  void OnFailed(MonoTime sent) { renew_at_ = sent + Period(ttl_) / 4; }
  void End() { ends_at_ = {INT64_MIN}; }

 private:
  void CountFrom(MonoTime sent) {
    renew_at_ = sent + Period(ttl_);
    ends_at_ = sent + length();
  }

  absl::Duration ttl_;
  MonoTime renew_at_;
  MonoTime ends_at_;
};

}  // namespace vigil::recipes

#endif  // VIGIL_INTERNAL_RECIPES_LEASE_H_
