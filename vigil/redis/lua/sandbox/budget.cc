#include "vigil/redis/lua/sandbox/budget.h"

#include <time.h>

#include <algorithm>
#include <cstdlib>
#include <new>

#include "absl/cleanup/cleanup.h"

namespace vigil::redis::lua {
namespace {

// Hook() checks the limits every kHookInterval Lua instructions. It switches to kShortHookInterval
// once an object above kLargeBytes has been allocated, because one instruction, such as a string
// comparison, can take time proportional to its operands. Coroutines always use the short interval,
// because the allocator cannot change their hooks.
constexpr size_t kLargeBytes = 256 << 10;
constexpr int kHookInterval = 100;
constexpr int kShortHookInterval = 8;
constexpr int kHookEvents = LUA_MASKCALL | LUA_MASKCOUNT;

// A Lua state may be reused for the next script only while its heap is below this size. The size
// allows for thousands of compiled scripts.
constexpr size_t kLeanBytes = 16 << 20;

// This clock is precise to a few milliseconds, and cheap enough to read at every Lua function call.
absl::Duration CoarseNow() {
  timespec now{};
  clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
  return absl::DurationFromTimespec(now);
}

}  // namespace

lua_State* Budget::NewState() {
  main_ = lua_newstate(Allocate, this);
  if (main_ == nullptr) return nullptr;
  // Turn a Lua panic into std::bad_alloc, because by default it would call exit(). Lua panics only
  // if malloc fails while a coroutine is being resumed.
  lua_atpanic(main_, [](lua_State*) -> int { throw std::bad_alloc(); });
  lua_sethook(main_, Hook, kHookEvents, kHookInterval);
  return main_;
}

Budget& Budget::Of(lua_State* L) {
  void* budget = nullptr;
  lua_getallocf(L, &budget);
  return *static_cast<Budget*>(budget);
}

void Budget::Begin(const Limits& limits) {
  deadline_ = CoarseNow() + limits.time;
  limit_bytes_ = limits.memory_bytes;
  collect_at_bytes_ = limit_bytes_ / 4;
}

bool Budget::lean() const {
  return !had_large_ && used_bytes_ < std::min(kLeanBytes, limit_bytes_ / 4);
}

void Budget::Update(size_t more_bytes) {
  if (overrun_ != Overrun::kNone) return;
  if (more_bytes > limit_bytes_ || used_bytes_ > limit_bytes_ - more_bytes) {
    overrun_ = Overrun::kMemory;
  } else if (kill_switch_.killed()) {
    overrun_ = Overrun::kKilled;
  } else if (CoarseNow() > deadline_) {
    overrun_ = Overrun::kTime;
  }
}

void Budget::Check(lua_State* L, size_t more_bytes) {
  Update(more_bytes);
  if (overrun_ != Overrun::kNone) RaiseOutOfMemory(L);
}

void Budget::RaiseOutOfMemory(lua_State* L) {
  if (overrun_ == Overrun::kNone) overrun_ = Overrun::kMemory;
  // Make Lua raise its memory error, by requesting a block that Grant() now refuses.
  lua_newuserdata(L, 2 * kLargeBytes);
  throw std::bad_alloc();
}

int Budget::Uninterrupted(lua_State* L, lua_CFunction function) {
  uninterrupted_ = true;
  const absl::Cleanup end = [this] { uninterrupted_ = false; };
  return function(L);
}

bool Budget::IsResultDiscarded(lua_State* L) {
  if (lua_getallocf(L, nullptr) != Allocate) return false;
  Budget& self = Of(L);
  if (!self.uninterrupted_) return false;
  self.Update(0);
  return self.overrun_ != Overrun::kNone;
}

bool Budget::Grant(size_t size, size_t new_size) {
  if (new_size <= size || main_ == nullptr) return true;
  const bool large = new_size > kLargeBytes;
  if (large || used_bytes_ > collect_at_bytes_) {
    lua_sethook(main_, Hook, kHookEvents, 1);
  }
  if (!large) return true;
  had_large_ = true;
  Update(new_size - size);
  // Once a limit is exceeded, refuse the allocation, which makes Lua raise an error. There are two
  // exceptions, because Lua cannot always handle an error while it creates a short string or
  // doubles a coroutine's stack. A small block is always granted (above), and so is a block that
  // grows to at most about twice its size. In those cases, Hook() ends the script at its next
  // check.
  return overrun_ == Overrun::kNone || uninterrupted_ || new_size <= 2 * size + kLargeBytes;
}

void* Budget::Allocate(void* budget, void* block, size_t size, size_t new_size) {
  Budget& self = *static_cast<Budget*>(budget);
  if (new_size == 0) {
    std::free(block);
    self.used_bytes_ -= size;
    return nullptr;
  }
  void* moved = self.Grant(size, new_size) ? std::realloc(block, new_size) : nullptr;
  if (moved != nullptr) {
    self.used_bytes_ += new_size - size;
  } else if (self.overrun_ == Overrun::kNone) {
    self.overrun_ = Overrun::kMemory;
  }
  return moved;
}

void Budget::Hook(lua_State* L, lua_Debug*) {
  Budget& self = Of(L);
  const int interval = self.had_large_ || L != self.main_ ? kShortHookInterval : kHookInterval;
  if (lua_gethookcount(L) != interval) {
    lua_sethook(L, Hook, kHookEvents, interval);
  }
  // Force a full garbage collection as memory use approaches the limit. Lua 5.1 does not collect
  // when memory is short, and its incremental collector falls far behind a script that makes large
  // strings.
  if (self.used_bytes_ > self.collect_at_bytes_ && self.overrun_ == Overrun::kNone) {
    lua_gc(L, LUA_GCCOLLECT, 0);
    self.collect_at_bytes_ = (self.used_bytes_ + self.limit_bytes_) / 2;
  }
  self.Check(L);
}

}  // namespace vigil::redis::lua
