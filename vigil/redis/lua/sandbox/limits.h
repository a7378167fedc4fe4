// The resource limits for one run of a script, and the switch that kills a running script.
#ifndef VIGIL_REDIS_LUA_SANDBOX_LIMITS_H_
#define VIGIL_REDIS_LUA_SANDBOX_LIMITS_H_

#include <atomic>
#include <cstddef>

#include "absl/time/time.h"

namespace vigil::redis::lua {

struct Limits {
  absl::Duration time = absl::Seconds(5);
  // Limits Lua's heap plus the reply. The default has room for a few values of the maximum size.
  size_t memory_bytes = size_t{256} << 20;
};

// The flag with which SCRIPT KILL stops a running script. Thread-safe.
class KillSwitch {
 public:
  void Arm() { state_ = State::kArmed; }
  void Disarm() { state_ = State::kIdle; }
  // Returns whether a script was running.
  bool Kill() {
    State found = State::kArmed;
    return state_.compare_exchange_strong(found, State::kKilled) || found == State::kKilled;
  }
  bool killed() const { return state_ == State::kKilled; }

 private:
  enum class State { kIdle, kArmed, kKilled };
  std::atomic<State> state_{State::kIdle};
};

}  // namespace vigil::redis::lua

#endif  // VIGIL_REDIS_LUA_SANDBOX_LIMITS_H_
