// Sandbox: a Lua state in which a script can use only the provided libraries, and cannot affect
// later scripts.
//
// Redis patches Lua to support read-only tables. Here, the globals and each library are instead an
// empty proxy table, whose metatable forwards reads to the real table and rejects writes.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_REDIS_LUA_SANDBOX_SANDBOX_H_
#define VIGIL_REDIS_LUA_SANDBOX_SANDBOX_H_

#include <cstdint>
#include <functional>
#include <lua.hpp>
#include <memory>
#include <string_view>

#include "vigil/redis/lua/sandbox/budget.h"
#include "vigil/redis/lua/sandbox/limits.h"

namespace vigil::redis::lua {

// The standard globals that are removed, because they expose the operating system or the internals
// of functions and the garbage collector.
inline constexpr const char* kWithheldGlobals[] = {"debug",    "dofile",  "getfenv",  "io",
                                                   "loadfile", "module",  "newproxy", "package",
                                                   "print",    "require", "setfenv"};

class Sandbox {
 public:
  // `open_redis` must push the `redis` table. Returns null if memory runs out.
  static std::unique_ptr<Sandbox> Create(const KillSwitch& kill_switch,
                                         const std::function<void(lua_State*)>& open_redis);
  static Sandbox& Of(lua_State* L);
  ~Sandbox();

  lua_State* state() const { return state_; }
  Overrun overrun() const { return budget_.overrun(); }

  // Resets the limits and the random seed. Call this before each script.
  void Begin(const Limits& limits, uint32_t seed);
  // Pops a value into a global.
  void SetGlobal(const char* name);

  // Records that the script has attempted something that the sandbox forbids.
  void ReportViolation() { violated_ = true; }
  bool violated() const { return violated_; }

  // Prevents reuse of the sandbox. Call this when a script has changed state that later scripts
  // must not see.
  void Retire() { retired_ = true; }
  bool reusable() const { return !retired_ && overrun() == Overrun::kNone && budget_.lean(); }

  // Seed() and Random() implement POSIX's srand48 and lrand48.
  void Seed(uint32_t seed) { random_ = uint64_t{seed} << 16 | 0x330E; }
  uint32_t Random() {
    random_ = random_ * 0x5DEECE66D + 11;
    return random_ >> 17 & 0x7FFFFFFF;
  }

 private:
  explicit Sandbox(const KillSwitch& kill_switch) : budget_(kill_switch) {}

  Budget budget_;
  lua_State* const state_ = budget_.NewState();
  uint64_t random_ = 0;
  bool violated_ = false;
  bool retired_ = false;
};

// Compiles `source` and pushes the function. On failure, pushes the error and returns false.
// Bytecode is rejected, because Lua does not verify it and it can access arbitrary memory.
bool Compile(lua_State* L, std::string_view source, const char* name);

// Replaces the table on top of the stack with a read-only proxy. As with the globals, reading an
// unknown name from the proxy raises an error.
void MakeStrict(lua_State* L);
// If the value at `index` is a read-only proxy, pushes the underlying table and returns true. The
// underlying table must never be exposed to a script.
bool PushReadOnlyContents(lua_State* L, int index);
// Raises the error for a write to a read-only table. The message begins with the source location of
// the function at stack `level`.
int RaiseReadOnly(lua_State* L, int level);

}  // namespace vigil::redis::lua

#endif  // VIGIL_REDIS_LUA_SANDBOX_SANDBOX_H_
