// Budget: holds a Lua state to its limits of time and memory.
//
// It is the state's allocator, and a hook that runs at each call and every few
// instructions. A C function that can run for long calls Check() itself.
//
// An overrun is raised as Lua's memory error, because no handler of xpcall runs
// for that, and a handler would run with the hook switched off. A script can
// catch the error, but it is raised again until no frame is left.
//
// Thread-safety: thread-compatible. Lifetime: it outlives the state.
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

  // The one state of this budget, for the caller to close; or null.
  lua_State* NewState();
  static Budget& Of(lua_State* L);

  // Starts the clock. An overrun stays: the state is then good for nothing.
  void Begin(const Limits& limits);

  // Raises if there is an overrun, or if `more_bytes` do not fit.
  void Check(lua_State* L, size_t more_bytes = 0);
  [[noreturn]] void RaiseOutOfMemory(lua_State* L);

  // Calls `function` and refuses it no memory. For foreign code that would leak
  // if it were interrupted; the caller has checked how much it can need.
  int Uninterrupted(lua_State* L, lua_CFunction function);
  // Whether such a function is running, and there is an overrun. `L` may be a
  // state of the application.
  static bool WorksInVain(lua_State* L);

  size_t limit_bytes() const { return limit_bytes_; }
  Overrun overrun() const { return overrun_; }
  // Whether the state is small, and has never held a large object.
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
