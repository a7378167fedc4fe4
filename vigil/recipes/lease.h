// The timing of a lock, for its holder (Lease) and for a waiter (LockWaiter). Pure.
//
//   holder   sends heartbeat 7 ├── 4/5 of the ttl ──┤ lost
//   master                       applies it
//   waiter                         reads 7 ├────── the ttl ──────┤ takes over, if still 7
//
// The holder counts from before the write and the waiter from after it, each on its own
// monotonic clock. So no delay of a message makes them overlap, nor do clocks whose rates
// differ by less than a fifth. (Gray and Cheriton, "Leases", 1989.)
#ifndef VIGIL_RECIPES_LEASE_H_
#define VIGIL_RECIPES_LEASE_H_

#include <algorithm>
#include <cstdint>

#include "absl/time/time.h"
#include "engine/base/clock.h"

namespace vigil::recipes {

class Lease {
 public:
  // Between two heartbeats.
  static absl::Duration Period(absl::Duration ttl) { return ttl / 5; }

  // The write that took the lock was sent at `sent`.
  Lease(absl::Duration ttl, MonoTime sent) : ttl_(ttl) { CountFrom(sent); }

  bool ValidAt(MonoTime now) const { return now < ends_at_; }
  MonoTime ends_at() const { return ends_at_; }
  MonoTime renew_at() const { return renew_at_; }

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
    ends_at_ = sent + (ttl_ - Period(ttl_));
  }

  absl::Duration ttl_;
  MonoTime renew_at_;
  MonoTime ends_at_;
};

class LockWaiter {
 public:
  struct Heartbeat {
    uint64_t version = 0;     // 0: the lock is free
    absl::Duration ttl = {};  // for how long its holder may rely on it
    absl::Duration age = {};  // by two wall clocks, so only a hint
  };
  enum class Action { kTake, kWait, kGiveUp };

  explicit LockWaiter(MonoTime deadline) : deadline_(deadline) {}

  // `now` is after the read.
  Action OnRead(const Heartbeat& heartbeat, MonoTime now) {
    if (heartbeat.version == 0) return Action::kTake;
    if (heartbeat.version != version_) {
      free_at_ = now + heartbeat.ttl;
      // Or else callers that do not wait would never get the lock of a dead holder.
      const bool seems_dead =
          version_ == 0 && absl::AbsDuration(heartbeat.age) >= heartbeat.ttl;
      wake_at_ = seems_dead ? free_at_ : std::min(free_at_, deadline_);
      version_ = heartbeat.version;
    }
    if (now >= free_at_) return Action::kTake;
    return now < wake_at_ ? Action::kWait : Action::kGiveUp;
  }
  // After kWait: when to read again, unless the heartbeat changes before.
  MonoTime wake_at() const { return wake_at_; }

 private:
  MonoTime deadline_;
  uint64_t version_ = 0;
  MonoTime free_at_;
  MonoTime wake_at_;
};

}  // namespace vigil::recipes

#endif  // VIGIL_RECIPES_LEASE_H_
