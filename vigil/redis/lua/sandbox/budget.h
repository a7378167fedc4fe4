// Budget: enforces the time and memory limits of a Lua state. An "overrun" means that the script
// has exceeded a limit or has been killed.
//
// The budget acts as the state's allocator, and as a hook that runs at each call and every few
// instructions. A long-running C function must call Check() itself.
//
// An overrun is raised as Lua's memory error, because that error bypasses xpcall handlers. A
// handler would run with the hook disabled. A script can catch the error, but the error is raised
// again until the stack has fully unwound.
//
// Thread-safety: thread-compatible. Lifetime: the budget must outlive the Lua state.
#ifndef VIGIL_REDIS_LUA_SANDBOX_BUDGET_H_
#define VIGIL_REDIS_LUA_SANDBOX_BUDGET_H_

#include <cstddef>
#include <lua.hpp>

#include "absl/time/time.h"
#include "vigil/redis/lua/sandbox/limits.h"

namespace vigil::redis::lua {

enum class Overrun { kNone, kTime, kMemory, kKilled };

class Budget {
 public:
  explicit Budget(const KillSwitch& kill_switch) : kill_switch_(kill_switch) {}

  // Creates this budget's only Lua state, which the caller must close. Returns null if memory runs
  // out.
  lua_State* NewState();
  static Budget& Of(lua_State* L);

  // Starts the time limit for a script. Does not clear an earlier overrun, which makes the state
  // unusable.
  void Begin(const Limits& limits);

  // Raises a Lua error if there is an overrun, or if `more_bytes` would exceed the memory limit.
  void Check(lua_State* L, size_t more_bytes = 0);
  [[noreturn]] void RaiseOutOfMemory(lua_State* L);

  // Calls `function` and grants all its allocations. This is for third-party code that would leak
  // if it were interrupted. The caller must first check how much memory the function can need.
  int Uninterrupted(lua_State* L, lua_CFunction function);
  // Returns true if an Uninterrupted() call is running after an overrun, so that its result will be
  // discarded. `L` may be a state that the application created without a Budget.
  static bool IsResultDiscarded(lua_State* L);

  size_t limit_bytes() const { return limit_bytes_; }
  Overrun overrun() const { return overrun_; }
  // Returns true if the state is small and has never held a large object.
  bool lean() const;

 private:
  static void* Allocate(void* budget, void* block, size_t size, size_t new_size);
  static void Hook(lua_State* L, lua_Debug* event);
  bool Grant(size_t size, size_t new_size);
  void Update(size_t more_bytes);

  const KillSwitch& kill_switch_;
  lua_State* main_ = nullptr;
  absl::Duration deadline_ = absl::InfiniteDuration();
  size_t limit_bytes_ = Limits().memory_bytes;
  size_t used_bytes_ = 0;
  size_t collect_at_bytes_ = 0;
  Overrun overrun_ = Overrun::kNone;
  bool had_large_ = false;
  bool uninterrupted_ = false;
};

}  // namespace vigil::redis::lua

#endif  // VIGIL_REDIS_LUA_SANDBOX_BUDGET_H_
