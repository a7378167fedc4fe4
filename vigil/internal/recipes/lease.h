// Lease: the timing of a lock or a job, for its holder. Contender has the waiter's side. Pure.
//
//   holder   sends heartbeat 7 ├── 4/5 of the ttl ──┤ lost
//   master                       applies it
//   waiter                         reads 7 ├────── the ttl ──────┤ takes over, if still 7
//
// The holder counts from before the write and the waiter from after it, each on its own
// monotonic clock. So no delay of a message makes them overlap, nor do clocks whose rates
// differ by less than a fifth. (Gray and Cheriton, "Leases", 1989.)
#ifndef VIGIL_INTERNAL_RECIPES_LEASE_H_
#define VIGIL_INTERNAL_RECIPES_LEASE_H_

#include <cstdint>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"

namespace vigil::recipes {

class Lease {
 public:
  // Between two heartbeats.
  static absl::Duration Period(absl::Duration ttl) { return ttl / 5; }

  // The write that began it was sent at `sent`.
  Lease(absl::Duration ttl, MonoTime sent) : ttl_(ttl) { CountFrom(sent); }

  // From the sending of a heartbeat.
  absl::Duration length() const { return ttl_ - Period(ttl_); }
  bool ValidAt(MonoTime now) const { return now < ends_at_; }
  MonoTime ends_at() const { return ends_at_; }
  MonoTime renew_at() const { return renew_at_; }
  // From when it may join the renewal of another lease.
  MonoTime early_at() const { return renew_at_ + -Period(ttl_) / 2; }

  // A late answer revives nothing: the application may have seen the loss.
  void OnRenewed(MonoTime sent, MonoTime now) {
    if (ValidAt(now)) CountFrom(sent);
  }
  // The heartbeat was refused for the moment, or its outcome is unknown.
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
