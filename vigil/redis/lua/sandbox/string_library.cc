// Budget-checked replacements for the `string` functions whose running time is not bounded by the
// size of their arguments.

#include <algorithm>
#include <cstring>
#include <memory>
#include <string>
#include <string_view>

#include "absl/strings/ascii.h"
#include "vigil/redis/lua/sandbox/budget.h"
#include "vigil/redis/lua/sandbox/libraries.h"
#include "vigil/redis/lua/sandbox/matcher.h"
#include "vigil/redis/lua/sandbox/stack.h"

namespace vigil::redis::lua {
namespace {

// The cost that is charged for creating a string, in matcher steps.
constexpr size_t kStepsPerString = 500;

int PushNil(lua_State* L) {
  lua_pushnil(L);
  return 1;
}

int PushRange(lua_State* L, size_t offset, size_t size) {
  lua_pushinteger(L, offset + 1);
  lua_pushinteger(L, offset + size);
  return 2;
}

int Search(lua_State* L, bool find) {
  const std::string_view subject = CheckString(L, 1);
  const std::string_view pattern = CheckString(L, 2);
  const auto size = static_cast<lua_Integer>(subject.size());
  const lua_Integer first = luaL_optinteger(L, 3, 1);
  size_t offset = std::clamp<lua_Integer>(first < 0 ? size + first : first - 1, 0, size);
  if (find && (lua_toboolean(L, 4) || std::strpbrk(pattern.data(), "^$*+?.([%-") == nullptr)) {
    // Search for plain text with memmem, which takes linear time, unlike string_view::find.
    const void* found =
        memmem(subject.data() + offset, subject.size() - offset, pattern.data(), pattern.size());
    if (found == nullptr) return PushNil(L);
    return PushRange(L, static_cast<const char*>(found) - subject.data(), pattern.size());
  }
  const bool anchored = pattern.starts_with('^');
  Matcher matcher(L, subject, pattern.data() + anchored);
  while (!matcher.MatchAt(offset)) {
    if (anchored || ++offset > subject.size()) return PushNil(L);
  }
  if (!find) return matcher.PushCaptures(std::max(matcher.captures(), 1));
  PushRange(L, offset, matcher.match().size());
  return 2 + matcher.PushCaptures(matcher.captures());
}

// The iterator of string.gmatch. Its upvalues are the subject, the pattern and the next offset.
int NextMatch(lua_State* L) {
  const std::string_view subject = ToString(L, lua_upvalueindex(1));
  Matcher matcher(L, subject, lua_tostring(L, lua_upvalueindex(2)));
  for (size_t offset = lua_tointeger(L, lua_upvalueindex(3)); offset <= subject.size(); ++offset) {
    if (!matcher.MatchAt(offset)) continue;
    lua_pushinteger(L, std::max(matcher.match_end(), offset + 1));
    lua_replace(L, lua_upvalueindex(3));
    return matcher.PushCaptures(std::max(matcher.captures(), 1));
  }
  return 0;
}

int Gmatch(lua_State* L) {
  CheckString(L, 1);
  CheckString(L, 2);
  lua_settop(L, 2);
  lua_pushinteger(L, 0);
  lua_pushcclosure(L, NextMatch, 3);
  return 1;
}

void AddTemplate(lua_State* L, Matcher& matcher, luaL_Buffer* out) {
  const std::string_view text = ToString(L, 3);
  for (size_t i = 0; i < text.size(); ++i) {
    matcher.Charge(1);
    const bool escaped = text[i] == '%';
    // After a trailing '%' this reads the Lua string's terminating zero, which is safe.
    const char c = text.data()[escaped ? ++i : i];
    if (!escaped || !absl::ascii_isdigit(c)) {
      luaL_addchar(out, c);
      continue;
    }
    if (c == '0') {
      Push(L, matcher.match());
    } else {
      matcher.PushCapture(c - '1');
    }
    matcher.Charge(kStepsPerString + lua_objlen(L, -1));
    luaL_addvalue(out);
  }
}

void AddReplacement(lua_State* L, Matcher& matcher, luaL_Buffer* out) {
  if (lua_isstring(L, 3)) return AddTemplate(L, matcher, out);
  matcher.Charge(kStepsPerString);
  if (lua_istable(L, 3)) {
    matcher.PushCapture(0);
    lua_gettable(L, 3);
  } else {
    lua_pushvalue(L, 3);
    lua_call(L, matcher.PushCaptures(std::max(matcher.captures(), 1)), 1);
  }
  if (!lua_toboolean(L, -1)) {
    lua_pop(L, 1);
    Push(L, matcher.match());
  } else if (!lua_isstring(L, -1)) {
    luaL_error(L, "invalid replacement value (a %s)", luaL_typename(L, -1));
  }
  luaL_addvalue(out);
}

int Gsub(lua_State* L) {
  const std::string_view subject = CheckString(L, 1);
  const std::string_view pattern = CheckString(L, 2);
  const int most = luaL_optint(L, 4, subject.size() + 1);
  luaL_argcheck(L, lua_isstring(L, 3) || lua_istable(L, 3) || lua_isfunction(L, 3), 3,
                "string/function/table expected");
  const bool anchored = pattern.starts_with('^');
  Matcher matcher(L, subject, pattern.data() + anchored);
  // The buffer is on the heap, because it takes 8 KiB and calls can nest 200 deep.
  const auto out = std::make_unique_for_overwrite<luaL_Buffer>();
  luaL_buffinit(L, out.get());
  int count = 0;
  size_t offset = 0;
  while (count < most) {
    const bool matched = matcher.MatchAt(offset);
    if (matched) {
      ++count;
      AddReplacement(L, matcher, out.get());
    }
    if (matched && !matcher.match().empty()) {
      offset = matcher.match_end();
    } else if (offset < subject.size()) {
      luaL_addchar(out.get(), subject[offset++]);
    } else {
      break;
    }
    if (anchored) break;
  }
  luaL_addlstring(out.get(), subject.data() + offset, subject.size() - offset);
  luaL_pushresult(out.get());
  lua_pushinteger(L, count);
  return 2;
}

int Rep(lua_State* L) {
  const std::string_view piece = CheckString(L, 1);
  const size_t size = piece.size() * std::max(luaL_checkint(L, 2), 0);
  Budget::Of(L).Check(L, size);
  std::string result(piece.substr(0, size));
  result.reserve(size);
  while (result.size() < size) result.append(result, 0, size - result.size());
  Push(L, result);
  return 1;
}

}  // namespace

void OpenString(lua_State* L) {
  OpenOriginal(L, luaopen_string);
  Define(L, "find", [](lua_State* state) { return Search(state, true); });
  Define(L, "match", [](lua_State* state) { return Search(state, false); });
  Define(L, "gmatch", Gmatch);
  Define(L, "gfind", Gmatch);
  Define(L, "gsub", Gsub);
  Define(L, "rep", Rep);
}

}  // namespace vigil::redis::lua
