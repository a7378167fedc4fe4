// `cjson`. The library cannot be interrupted, takes buffers from malloc, and
// ends the process if it gets none. So what a call can need is checked first.

#include <algorithm>
#include <cstddef>
#include <string_view>

#include "vigil/redis/lua/sandbox/budget.h"
#include "vigil/redis/lua/sandbox/libraries.h"
#include "vigil/redis/lua/sandbox/sandbox.h"
#include "vigil/redis/lua/sandbox/stack.h"

extern "C" int luaopen_cjson(lua_State* L);

namespace vigil::redis::lua {
namespace {

// The library counts in int, and reserves six bytes for each of a string.
constexpr double kMaxJsonBytes = 128 << 20;
constexpr int kMaxJsonDepth = 1000;  // its default
// It keeps its buffer for the next call.
constexpr double kKeptBufferBytes = 1 << 20;
constexpr char kSparseSettings[] = "cjson.encode_sparse_array";

// An upper bound for the JSON of a value. Tables that share their parts can be
// exponentially smaller than their text.
class JsonSize {
 public:
  explicit JsonSize(lua_State* L) : L_(L) {
    lua_getfield(L, LUA_REGISTRYINDEX, kSparseSettings);
    lua_call(L, 0, 3);
    sparse_ratio_ = lua_tonumber(L, -2);
    sparse_safe_ = lua_tonumber(L, -1);
    lua_pop(L, 3);
  }

  void Add(int index, int depth) {
    if (lua_type(L_, index) == LUA_TSTRING) {
      size_t size = 3;  // the quotes, and a separator
      for (const unsigned char c : ToString(L_, index)) {
        const bool escaped = c == '"' || c == '\\' || c == '/';
        size += c < 32 || c == 127 ? 6 : 1 + escaped;
      }
      bytes_ += static_cast<double>(size);
    } else if (lua_istable(L_, index)) {
      AddTable(index, depth + 1);
    } else {
      bytes_ += 24;  // the longest number, and a separator
    }
    if (bytes_ > kMaxJsonBytes) Budget::Of(L_).RaiseOutOfMemory(L_);
    Budget::Of(L_).Check(L_, static_cast<size_t>(bytes_));
  }

  double bytes() const { return bytes_; }

 private:
  void AddTable(int table, int depth) {
    if (depth > kMaxJsonDepth || !lua_checkstack(L_, 4)) {
      luaL_error(L_, "Cannot serialise, excessive nesting (%d)", depth);
    }
    double items = 0;
    double last = 0;
    const int key = lua_gettop(L_) + 1;
    for (lua_pushnil(L_); lua_next(L_, table) != 0; lua_pop(L_, 1)) {
      ++items;
      const bool numeric = lua_type(L_, key) == LUA_TNUMBER;
      if (numeric) last = std::max(last, lua_tonumber(L_, key));
      if (!lua_istable(L_, key)) Add(key, depth);
      Add(key + 1, depth);
    }
    // The gaps of an array become "null,", unless it is too sparse to be one.
    if (sparse_ratio_ > 0) {
      last = std::min(last, std::max(items * sparse_ratio_, sparse_safe_));
    }
    bytes_ += 3 + 5 * std::max(last - items, 0.0);
    if (last <= items || bytes_ > kMaxJsonBytes) return;
    // The search for a missing index may pass all keys of the table. If these
    // searches end in time, the library's will, too.
    for (int i = 1; i <= last; ++i) {
      if (i % 16 == 0) Budget::Of(L_).Check(L_, static_cast<size_t>(bytes_));
      lua_rawgeti(L_, table, i);
      lua_pop(L_, 1);
    }
  }

  lua_State* const L_;
  double sparse_ratio_ = 0;
  double sparse_safe_ = 0;
  double bytes_ = 0;
};

int EncodeJson(lua_State* L) {
  if (lua_gettop(L) == 1) {
    JsonSize size(L);
    size.Add(1, 0);
    if (size.bytes() > kKeptBufferBytes) Sandbox::Of(L).Retire();
  }
  return Budget::Of(L).Uninterrupted(L, CallWrapped);
}

int DecodeJson(lua_State* L) {
  // Each of these begins a value, which takes about this much in a table.
  constexpr size_t kValueBytes = 64;
  const std::string_view text = ToString(L, 1);
  const size_t values = std::ranges::count_if(
      text, [](char c) { return c == '[' || c == '{' || c == ',' || c == ':'; });
  Budget::Of(L).Check(L, text.size() + values * kValueBytes);
  return Budget::Of(L).Uninterrupted(L, CallWrapped);
}

// A setting holds only for the script that makes it.
int ConfigureJson(lua_State* L) {
  if (lua_gettop(L) > 0) Sandbox::Of(L).Retire();
  return CallWrapped(L);
}

}  // namespace

void OpenCjson(lua_State* L) {
  OpenOriginal(L, luaopen_cjson);
  lua_getfield(L, -1, "encode_sparse_array");
  lua_setfield(L, LUA_REGISTRYINDEX, kSparseSettings);
  Wrap(L, "encode", EncodeJson);
  Wrap(L, "decode", DecodeJson);
  for (const char* name : {"decode_invalid_numbers", "decode_max_depth", "encode_invalid_numbers",
                           "encode_keep_buffer", "encode_max_depth", "encode_number_precision",
                           "encode_sparse_array"}) {
    Wrap(L, name, ConfigureJson);
  }
  lua_pushnil(L);
  lua_setfield(L, -2, "new");  // a copy would have none of these checks
}

}  // namespace vigil::redis::lua
