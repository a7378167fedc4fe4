#include "tests/cluster/chaos/lock_users.h"

#include <string>

#include "absl/time/clock.h"
#include "engine/concurrency/clock.h"
#include "tests/cluster/chaos/lock_checker.h"
#include "tests/support/process/line_codec.h"
#include "tests/support/process/parent.h"
#include "vigil/recipes/leader.h"
#include "vigil/recipes/lock.h"

namespace vigil::chaos {
namespace {

constexpr absl::Duration kLeaderTtl = absl::Seconds(1);
constexpr absl::Duration kLockStep = absl::Milliseconds(20);

uint64_t MachineNanos() { return static_cast<uint64_t>(SystemClock().Mono().ns); }

// One holder in four stays for three times the ttl.
int64_t StepsOfHolder(uint64_t token, absl::Duration ttl) {
  return token % 4 == 0 ? 3 * ttl / kLockStep : 2;
}

}  // namespace

void CompeteForLock(const std::stop_token& stop, Store* store, absl::Duration ttl) {
  const std::string name = "lock-" + absl::FormatDuration(ttl);
  for (; !stop.stop_requested(); absl::SleepFor(kLockStep)) {
    const auto lock = Lock(*store, name, {.ttl = ttl}).Acquire(absl::InfiniteDuration(), stop);
    if (!lock.ok()) continue;
    Held held{name, lock->token(), MachineNanos()};
    for (int step = 0; step < StepsOfHolder(held.token, ttl); ++step) {
      held.until = MachineNanos();
      if (!lock->held() || stop.stop_requested()) break;
      process::SendReport(held);
      absl::SleepFor(kLockStep);
    }
  }
}

void CompeteForLead(const std::stop_token& stop, Store* store) {
  // After a pause a job can run before it is stopped. So all that it knows for certain is that its
  // lead began, and so ended, after this time.
  uint64_t campaign = MachineNanos();
  const auto job = [&](const std::stop_token& lost, uint64_t token) {
    process::SendReport(Held{"leader", token, MachineNanos(), campaign});
    for (int step = 0; step < StepsOfHolder(token, kLeaderTtl) && !lost.stop_requested(); ++step)
      absl::SleepFor(kLockStep);
    campaign = MachineNanos();
  };
  for (; !stop.stop_requested(); absl::SleepFor(kLockStep)) {
    LeaderElection(*store, "leader", {.ttl = kLeaderTtl}).WhileLeader(job, stop).IgnoreError();
  }
}

}  // namespace vigil::chaos
