// Contender: the state machine of one call of Lock::Acquire.
//
//   request ─┬─ acquired ─▶ wait until this node has the record ─▶ return the grant
//      ▲     └─ queued; the holder is at heartbeat 7 ─▶ wait for our turn, or a fifth of the ttl
//      └──────────────────────────────────────────────────┘
//
// The *heartbeat* is a number that changes whenever the holder renews the lock. Each request
// refreshes the contender's place in the wait queue, and returns the heartbeat. If the heartbeat
// stays the same for the holder's whole ttl, the contender sends that heartbeat with its next
// request. The master then frees the lock, unless the heartbeat has changed meanwhile (see
// lease.h).
//
// Pure. Thread-safety: thread-compatible.
#ifndef VIGIL_INTERNAL_RECIPES_CONTENDER_H_
#define VIGIL_INTERNAL_RECIPES_CONTENDER_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "vigil/internal/recipes/calls.h"
#include "vigil/internal/recipes/lease.h"
#include "vigil/recipes/lock.h"

namespace vigil::recipes {

// Builds the commands that engine/types/recipes/lock.cc executes.
// REQUIRES: options.ack has been resolved by WithDefaultsOf().
struct LockCommands {
  absl::Duration timeout() const {
    return internal::Resolve(options.timeout, internal::kFallbackTimeout);
  }
  SharedCommand Renew(uint64_t grant) const { return Make({.rule = "lock.renew"}, grant); }
  SharedCommand Release(uint64_t caller, uint64_t grant, absl::Duration within) const {
    return Make({.rule = "lock.release", .timeout = within}, caller, grant);
  }
  // Fills in the keys and the Ack, and the time-out unless `command` has one.
  SharedCommand Make(Command command, const auto&... arguments) const {
    const std::string key = internal::kLockPrefix + name;
    command.key = {key, {kProtectedDatabase}};
    command.ack = options.ack;
    if (command.timeout == absl::ZeroDuration()) command.timeout = timeout();
    internal::Request request(command, arguments...);
    request.AddKey({internal::kOwnerPrefix + name, {kProtectedDatabase}});
    return CopyCommand(request.command());
  }

  std::string name;
  LockOptions options;
};

struct LockGrant {
  uint64_t caller;
  uint64_t grant;
  uint64_t token;
  Lease lease;
};

class Contender final : public StepMachine {
 public:
  // REQUIRES: `random` never returns the same number twice, even across processes.
  Contender(LockCommands commands, absl::Duration wait, std::function<uint64_t()> random,
            std::function<MonoTime()> lease_clock)
      : commands_(std::move(commands)),
        wait_(wait),
        random_(std::move(random)),
        lease_clock_(std::move(lease_clock)) {}

  CallStep Start(MonoTime now) override;
  CallStep OnOutcome(absl::StatusOr<Outcome> outcome, MonoTime now) override;
  CallStep OnWaited(bool, MonoTime now) override { return Ask(now); }
  CallStep Abort(absl::Status why) override;

  const LockCommands& commands() const { return commands_; }
  absl::StatusOr<LockGrant> result;

 private:
  struct Heartbeat {
    uint64_t beat;
    absl::Duration ttl;
    absl::Duration age;
  };

  CallStep Ask(MonoTime now);
  CallStep OnHeartbeat(const Heartbeat& holder, MonoTime now);
  // Returns `granted_` to the caller once this node has caught up, or else gives the lock back.
  CallStep HandOut(const absl::StatusOr<Outcome>& outcome, MonoTime now);
  CallStep GiveBack(const absl::Status& why, MonoTime now);
  CallStep TryAgain(const absl::Status& error, MonoTime now);

  const LockCommands commands_;
  const absl::Duration wait_;
  const std::function<uint64_t()> random_;
  const std::function<MonoTime()> lease_clock_;
  MonoTime since_;
  MonoTime deadline_;
  uint64_t caller_ = random_() | 1;
  struct {
    uint64_t grant = 0;
    MonoTime asked;
    MonoTime lease_start;  // The same moment as `asked`, by lease_clock_.
    bool waits = false;
  } request_;  // The latest request.
  // Set while the master has granted the lock, and this node has yet to catch up.
  std::optional<std::pair<LockGrant, CatchUpWait>> granted_;
  // The holder's last heartbeat, and the time at which that heartbeat will have been unchanged for
  // the holder's ttl.
  uint64_t beat_ = 0;
  MonoTime free_at_ = MonoTime::InfiniteFuture();
};

}  // namespace vigil::recipes

#endif  // VIGIL_INTERNAL_RECIPES_CONTENDER_H_
