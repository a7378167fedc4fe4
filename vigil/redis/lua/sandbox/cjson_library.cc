// Wraps the `cjson` library. The library cannot be interrupted, allocates with malloc, and ends the
// process if malloc fails. The wrappers therefore check each call's worst-case cost first.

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

// The largest JSON text that may be encoded. The limit prevents an overflow in cjson, which stores
// sizes in an int and reserves six output bytes for each byte of a string.
constexpr double kMaxJsonBytes = 128 << 20;
constexpr int kMaxJsonDepth = 1000;  // This is cjson's default.
// After an output above this size the sandbox is discarded, to free the output buffer that cjson
// keeps between calls.
constexpr double kKeptBufferBytes = 1 << 20;
constexpr char kSparseSettings[] = "cjson.encode_sparse_array";

// Computes an upper bound on the size of a value's JSON. The JSON can be exponentially larger than
// the value if tables share subtables.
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
    // Add five bytes for each gap in an array, which is encoded as "null,". The number of gaps is
    // capped, because cjson does not encode a very sparse table as an array.
    if (sparse_ratio_ > 0) {
      last = std::min(last, std::max(items * sparse_ratio_, sparse_safe_));
    }
    bytes_ += 3 + 5 * std::max(last - items, 0.0);
    if (last <= items || bytes_ > kMaxJsonBytes) return;
    // cjson looks up every index of an array with gaps, and looking up a missing index may visit
    // every key of the table. That can take very long, and cjson cannot be interrupted. So do the
    // same lookups here first, under the time limit. If they finish in time, cjson's lookups will
    // take no longer.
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
  // Check that the decoded values will fit in the memory limit. Each character counted below starts
  // a value, which takes about kValueBytes in a table.
  constexpr size_t kValueBytes = 64;
  const std::string_view text = ToString(L, 1);
  const size_t values = std::ranges::count_if(
      text, [](char c) { return c == '[' || c == '{' || c == ',' || c == ':'; });
  Budget::Of(L).Check(L, text.size() + values * kValueBytes);
  return Budget::Of(L).Uninterrupted(L, CallWrapped);
}

// Wraps cjson's configuration functions. If the call changes a setting, the sandbox is not reused,
// so that later scripts are not affected.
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
  lua_setfield(L, -2, "new");  // Remove cjson.new, whose instances would bypass the wrappers.
}

}  // namespace vigil::redis::lua
