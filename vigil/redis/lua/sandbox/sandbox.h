// Sandbox: a Lua state in which a script can reach nothing but its libraries,
// and leave nothing behind for the next one.
//
// Redis patches Lua to have read-only tables. Here the globals and each library
// are an empty proxy, whose metatable leads to the contents and refuses writes.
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

// What leads to the system, or to the insides of functions and the collector.
inline constexpr const char* kWithheldGlobals[] = {"debug",    "dofile",  "getfenv",  "io",
                                                   "loadfile", "module",  "newproxy", "package",
                                                   "print",    "require", "setfenv"};

class Sandbox {
 public:
  // `open_redis` pushes the table `redis`. Null if there is no memory.
  static std::unique_ptr<Sandbox> Create(const KillSwitch& kill_switch,
                                         const std::function<void(lua_State*)>& open_redis);
  static Sandbox& Of(lua_State* L);
  ~Sandbox();

  lua_State* state() const { return state_; }
  Overrun overrun() const { return budget_.overrun(); }

  // Before each script.
  void Begin(const Limits& limits, uint32_t seed);
  // Pops a value into a global.
  void SetGlobal(const char* name);

  // The script has tried something that the sandbox forbids.
  void ReportViolation() { violated_ = true; }
  bool violated() const { return violated_; }

  // The script has changed something that the next one must not find.
  void Retire() { retired_ = true; }
  bool reusable() const { return !retired_ && overrun() == Overrun::kNone && budget_.lean(); }

  // POSIX's srand48 and lrand48.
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

// Pushes the function, or else the error and returns false. Takes only source
// text: Lua does not verify bytecode, which can read and write any memory.
bool Compile(lua_State* L, std::string_view source, const char* name);

// Replaces the table on top of the stack by a read-only one in which, as in the
// globals, an unknown name is an error.
void MakeStrict(lua_State* L);
// If the value at `index` is a read-only table, pushes the table behind it,
// which no script may get hold of.
bool PushReadOnlyContents(lua_State* L, int index);
// The error begins with the position of the function at `level`.
int RaiseReadOnly(lua_State* L, int level);

}  // namespace vigil::redis::lua

#endif  // VIGIL_REDIS_LUA_SANDBOX_SANDBOX_H_
