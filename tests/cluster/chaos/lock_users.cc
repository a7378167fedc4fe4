#include "tests/cluster/chaos/lock_users.h"

#include "absl/time/clock.h"
#include "engine/base/clock.h"
#include "tests/cluster/chaos/lock_checker.h"
#include "tests/support/process/line_codec.h"
#include "tests/support/process/parent.h"
#include "vigil/recipes/leader.h"
#include "vigil/recipes/lock.h"

namespace vigil::chaos {
namespace {

// So that holders outlast some faults, and lose the lock in others.
constexpr absl::Duration kLockTtl = absl::Seconds(1);
constexpr absl::Duration kLockStep = absl::Milliseconds(20);
constexpr int kLockDatabase = 2;  // the Checker accounts for all keys of 0

uint64_t MachineNanos() {
  return static_cast<uint64_t>(SystemClock().Mono().ns);
}

// One holder in eight stays for three times the ttl.
int StepsOfHolder(uint64_t token) { return token % 8 == 0 ? 150 : 2; }

}  // namespace

void CompeteForLock(const std::stop_token& stop, Store* store) {
  for (; !stop.stop_requested(); absl::SleepFor(kLockStep)) {
    const auto lock = Lock::Acquire(*store, "lock",
                                    {.ttl = kLockTtl,
                                     .wait = absl::InfiniteDuration(),
                                     .cancel = stop,
                                     .database = kLockDatabase});
    if (!lock.ok()) continue;
    Held held{"lock", lock->token(), MachineNanos()};
    for (int step = 0; step < StepsOfHolder(held.token); ++step) {
      held.until = MachineNanos();
      if (!lock->held() || stop.stop_requested()) break;
      process::SendReport(held);
      absl::SleepFor(kLockStep);
    }
  }
}

void CompeteForLead(const std::stop_token& stop, Store* store) {
  // After a pause a job can run before it is stopped. So all that it knows for certain is
  // that its lead began, and so ended, after this time.
  uint64_t campaign = MachineNanos();
  const auto job = [&](const std::stop_token& lost, uint64_t token) {
    process::SendReport(Held{"leader", token, MachineNanos(), campaign});
    for (int step = 0; step < StepsOfHolder(token) && !lost.stop_requested();
         ++step)
      absl::SleepFor(kLockStep);
    campaign = MachineNanos();
  };
  for (; !stop.stop_requested(); absl::SleepFor(kLockStep)) {
    WhileLeader(*store, "leader", job,
                {.ttl = kLockTtl, .cancel = stop, .database = kLockDatabase})
        .IgnoreError();
  }
}

}  // namespace vigil::chaos
