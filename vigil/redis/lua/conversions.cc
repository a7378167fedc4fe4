#include "vigil/redis/lua/conversions.h"

#include <cmath>
#include <cstdint>
#include <string>

#include "absl/strings/charconv.h"
#include "vigil/redis/lua/sandbox/budget.h"
#include "vigil/redis/lua/sandbox/stack.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis::lua {
namespace {

// Nesting is limited, because each level uses C stack and a table may contain itself.
constexpr int kMaxReplyDepth = 1000;
constexpr int kSlotsPerLevel = 6;

std::string_view UpToZero(std::string_view text) { return text.substr(0, text.find('\0')); }

// Consumes and returns `size` bytes of `input`, and skips the CR LF that follows them.
std::string_view TakeBytes(std::string_view& input, size_t size) {
  const std::string_view bytes = input.substr(0, size);
  input = input.substr(size + 2);
  return bytes;
}

void PushNext(lua_State* L, std::string_view& input);

void PushAggregate(lua_State* L, char type, int64_t size, std::string_view& input) {
  lua_newtable(L);
  for (int64_t i = 1; i <= size; ++i) {
    if (type == '*') {
      lua_pushinteger(L, i);
    } else {
      PushNext(L, input);
    }
    if (type == '~') {
      lua_pushboolean(L, true);
    } else {
      PushNext(L, input);
    }
    lua_rawset(L, -3);
  }
  if (type != '*') PushTagged(L, type == '%' ? "map" : "set");
}

void PushNext(lua_State* L, std::string_view& input) {
  Budget::Of(L).Check(L);
  luaL_checkstack(L, kSlotsPerLevel, "reply is too deep");
  const char type = input.front();
  const std::string_view line = TakeBytes(input, input.find('\r')).substr(1);
  const int64_t number = ParseInteger(line).value_or(0);
  switch (type) {
    case ':':
      return lua_pushnumber(L, static_cast<lua_Number>(number));
    case '$':
      if (number < 0) return lua_pushboolean(L, false);
      return Push(L, TakeBytes(input, number));
    case '*':
    case '%':
    case '~':
      if (number < 0) return lua_pushboolean(L, false);
      return PushAggregate(L, type, number, input);
    case '+':
      Push(L, line);
      return PushTagged(L, "ok");
    case '-':
      return PushError(L, line);
    case '#':
      return lua_pushboolean(L, line == "t");
    case ',': {
      double value = 0;
      absl::from_chars(line.data(), line.data() + line.size(), value);
      lua_pushnumber(L, value);
      return PushTagged(L, "double");
    }
    case '(':
      Push(L, line);
      return PushTagged(L, "big_number");
    case '=': {
      const std::string_view text = TakeBytes(input, number);  // The format is "txt:...".
      Push(L, text.substr(4));
      PushTagged(L, "string");
      Push(L, text.substr(0, 3));
      lua_setfield(L, -2, "format");
      return PushTagged(L, "verbatim_string");
    }
    default:
      return lua_pushnil(L);
  }
}

class ValueWriter {
 public:
  ValueWriter(lua_State* L, int script_protocol, Reply& reply)
      : L_(L), script_protocol_(script_protocol), reply_(reply) {}

  // Writes the value on top of the stack, and pops it.
  void Write(int depth) {
    const int value = lua_gettop(L_);
    Budget::Of(L_).Check(L_, reply_.size() - begin_);
    if (depth > kMaxReplyDepth || !lua_checkstack(L_, kSlotsPerLevel)) {
      reply_.Error("ERR reached lua stack limit");
    } else if (lua_istable(L_, value)) {
      if (!WriteScalar(value)) WriteAggregate(value, depth + 1);
    } else if (lua_type(L_, value) == LUA_TSTRING) {
      reply_.Bulk(ToString(L_, value));
    } else if (lua_type(L_, value) == LUA_TNUMBER) {
      // A number that is out of range becomes INT64_MIN, as in Redis on x86-64.
      const double number = lua_tonumber(L_, value);
      reply_.Integer(std::fabs(number) < 0x1p63 ? static_cast<int64_t>(number) : INT64_MIN);
    } else if (lua_isboolean(L_, value) && script_protocol_ == 3) {
      reply_.Bool(lua_toboolean(L_, value));
    } else if (lua_isboolean(L_, value) && lua_toboolean(L_, value)) {
      reply_.Integer(1);
    } else {
      reply_.Null();
    }
    lua_settop(L_, value - 1);
  }

  bool stopped_collector() const { return stopped_collector_; }

 private:
  // Writes a table that represents a single value, such as {ok = ...}. Returns false for any other
  // table.
  bool WriteScalar(int table) {
    if (PushField(L_, table, "err", LUA_TSTRING)) {
      reply_.Error(ErrorText(ToString(L_, -1)));
    } else if (PushField(L_, table, "ok", LUA_TSTRING)) {
      reply_.Status(UpToZero(ToString(L_, -1)));
    } else if (PushField(L_, table, "double", LUA_TNUMBER)) {
      reply_.Double(lua_tonumber(L_, -1));
    } else if (PushField(L_, table, "big_number", LUA_TSTRING)) {
      std::string digits(ToString(L_, -1));
      for (char& c : digits) c = c == '\r' || c == '\n' ? ' ' : c;
      reply_.BigNumber(digits);
    } else if (PushField(L_, table, "verbatim_string", LUA_TTABLE) &&
               PushField(L_, table + 1, "format", LUA_TSTRING) &&
               PushField(L_, table + 1, "string", LUA_TSTRING)) {
      reply_.Verbatim(ToString(L_, -1), UpToZero(ToString(L_, -2)));
    } else {
      lua_settop(L_, table);
      return false;
    }
    return true;
  }

  void WriteAggregate(int table, int depth) {
    const bool map = PushField(L_, table, "map", LUA_TTABLE);
    if (!map && !PushField(L_, table, "set", LUA_TTABLE)) {
      return WriteArray(table, depth);
    }
    const int entries = table + 1;
    // Stop the garbage collector, which could remove an entry of a weak table after the entry has
    // been counted.
    lua_gc(L_, LUA_GCSTOP, 0);
    stopped_collector_ = true;
    size_t size = 0;
    for (lua_pushnil(L_); lua_next(L_, entries) != 0; lua_pop(L_, 1)) {
      Budget::Of(L_).Check(L_);
      ++size;
    }
    if (map) {
      reply_.Map(size);
    } else {
      reply_.Set(size);
    }
    for (lua_pushnil(L_); lua_next(L_, entries) != 0;) {
      lua_pushvalue(L_, -2);
      Write(depth);
      if (map) {
        Write(depth);
      } else {
        lua_pop(L_, 1);
      }
    }
  }

  // Writes the table's elements from index 1 up to the first nil as an array.
  void WriteArray(int table, int depth) {
    int size = 0;
    for (;; ++size) {
      lua_rawgeti(L_, table, size + 1);
      const bool end = lua_isnil(L_, -1);
      lua_pop(L_, 1);
      if (end) break;
    }
    reply_.Array(size);
    for (int i = 1; i <= size; ++i) {
      lua_rawgeti(L_, table, i);
      Write(depth);
    }
  }

  lua_State* const L_;
  const int script_protocol_;
  Reply& reply_;
  const size_t begin_ = reply_.size();
  bool stopped_collector_ = false;
};

}  // namespace

void PushReply(lua_State* L, std::string_view encoded) { PushNext(L, encoded); }

void PushError(lua_State* L, std::string_view text) {
  Push(L, text.find(' ') == text.npos ? "ERR " : "");
  Push(L, ErrorText(text));
  lua_concat(L, 2);
  PushTagged(L, "err");
}

void Expect(lua_State* L, bool holds, std::string_view error) {
  if (holds) return;
  PushError(L, Concat({"ERR ", error}));
  lua_error(L);
}

void PushTagged(lua_State* L, const char* name) {
  lua_createtable(L, 0, 1);
  lua_insert(L, -2);
  lua_setfield(L, -2, name);
}

std::string_view ErrorText(std::string_view text) {
  text = UpToZero(text);
  const size_t first = text.find_first_not_of("\r\n");
  if (first == text.npos) return "";
  return text.substr(first, text.find_last_not_of("\r\n") + 1 - first);
}

void WriteValue(lua_State* L, int script_protocol, Reply& reply) {
  ValueWriter writer(L, script_protocol, reply);
  writer.Write(0);
  if (writer.stopped_collector()) lua_gc(L, LUA_GCRESTART, 0);
}

}  // namespace vigil::redis::lua
