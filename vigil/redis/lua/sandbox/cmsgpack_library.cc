// The `cmsgpack` library, which implements MessagePack (https://msgpack.org). As in Redis, the
// types bin and ext are not supported.

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>
#include <string_view>

#include "vigil/redis/lua/sandbox/binary.h"
#include "vigil/redis/lua/sandbox/budget.h"
#include "vigil/redis/lua/sandbox/libraries.h"
#include "vigil/redis/lua/sandbox/stack.h"

namespace vigil::redis::lua {
namespace {
namespace msgpack {

// The first byte of an encoded value. A "fix" tag has a small length or value added to it. Adding 1
// to a tag with a width doubles the width: kUint8 + 1 is the tag for uint16.
enum Tag : uint8_t {
  kFixMap = 0x80,
  kFixArray = 0x90,
  kFixString = 0xa0,
  kNil = 0xc0,
  kFalse = 0xc2,
  kTrue = 0xc3,
  kFloat32 = 0xca,
  kFloat64 = 0xcb,
  kUint8 = 0xcc,
  kInt8 = 0xd0,
  kInt64 = 0xd3,
  kString8 = 0xd9,
  kArray16 = 0xdc,
  kMap16 = 0xde,
  kNegativeFixInt = 0xe0,
};

constexpr std::endian kOrder = std::endian::big;
// As in Redis, a table that is nested more deeply is packed as nil. The limit also breaks cycles.
constexpr int kPackDepthMax = 16;
constexpr int kUnpackDepthMax = 1000;  // The same limit as in cjson.

class Encoder {
 public:
  explicit Encoder(lua_State* L) : L_(L), out_(L) {}

  void Value(int index, int depth) {
    const int type = lua_type(L_, index);
    if (type == LUA_TNUMBER) return Number(lua_tonumber(L_, index));
    if (type == LUA_TSTRING) return String(ToString(L_, index));
    if (type == LUA_TBOOLEAN) return Byte(lua_toboolean(L_, index) ? kTrue : kFalse);
    if (type == LUA_TTABLE && depth < kPackDepthMax) return Table(index, depth + 1);
    Byte(kNil);
  }
  std::string_view bytes() const { return out_.bytes(); }

 private:
  void Byte(uint64_t byte) { out_.AppendNumber(byte, 1, kOrder); }

  // Writes `bits` in the narrowest encoding that fits. `tag` and `size` describe the type's
  // smallest encoding.
  void Narrowest(uint8_t tag, size_t size, uint64_t bits) {
    // A negative number needs one bit for its sign.
    const uint64_t significant = tag == kInt8 ? ~bits << 1 : bits;
    for (; size < 8 && significant >> 8 * size != 0; size *= 2) ++tag;
    Byte(tag);
    out_.AppendNumber(bits, size, kOrder);
  }

  void Number(double number) {
    if (number >= -0x1p63 && number < 0x1p63 && number == std::trunc(number)) {
      const auto bits = static_cast<uint64_t>(static_cast<int64_t>(number));
      if (number >= -32 && number < 128) return Byte(bits);
      return Narrowest(number < 0 ? kInt8 : kUint8, 1, bits);
    }
    const size_t size = static_cast<float>(number) == number ? 4 : 8;
    Byte(size == 4 ? kFloat32 : kFloat64);
    out_.AppendNumber(FloatBits(number, size), size, kOrder);
  }

  void String(std::string_view text) {
    if (text.size() < 32) {
      Byte(kFixString + text.size());
    } else {
      Narrowest(kString8, 1, text.size());
    }
    out_.Append(text);
  }

  // Writes the table as an array if its keys are exactly 1 to n, and as a map otherwise.
  void Table(int table, int depth) {
    luaL_checkstack(L_, 3, "too many arguments");
    const int top = lua_gettop(L_);
    int count = 0;
    double last = 0;
    for (lua_pushnil(L_); lua_next(L_, table) != 0; lua_pop(L_, 1), ++count) {
      Budget::Of(L_).Check(L_);
      const double key = lua_type(L_, -2) == LUA_TNUMBER ? lua_tonumber(L_, -2) : 0;
      last = key >= 1 && key == std::trunc(key) ? std::max(last, key) : HUGE_VAL;
    }
    if (last == count) {
      if (count < 16) {
        Byte(kFixArray + count);
      } else {
        Narrowest(kArray16, 2, count);
      }
      for (int i = 1; i <= count; ++i, lua_pop(L_, 1)) {
        lua_rawgeti(L_, table, i);
        Value(top + 1, depth);
      }
      return;
    }
    if (count < 16) {
      Byte(kFixMap + count);
    } else {
      Narrowest(kMap16, 2, count);
    }
    for (lua_pushnil(L_); lua_next(L_, table) != 0; lua_pop(L_, 1)) {
      Value(top + 1, depth);
      Value(top + 2, depth);
    }
  }

  lua_State* const L_;
  BinaryWriter out_;
};

class Decoder {
 public:
  Decoder(lua_State* L, std::string_view bytes) : L_(L), rest_(bytes) {}

  // Pushes the next value.
  void Value(int depth) {
    Budget::Of(L_).Check(L_);
    if (depth > kUnpackDepthMax) luaL_error(L_, "Excessive nesting in input.");
    luaL_checkstack(L_, 2,
                    "too many return values at once; use unpack_one or unpack_limit instead.");
    const auto tag = static_cast<uint8_t>(Unsigned(1));
    if (tag < kFixMap || tag >= kNegativeFixInt) return Integer(static_cast<int8_t>(tag));
    if (tag < kFixArray) return Map(tag - kFixMap, depth);
    if (tag < kFixString) return Array(tag - kFixArray, depth);
    if (tag < kNil) return Push(L_, Take(tag - kFixString));
    if (tag == kNil) return lua_pushnil(L_);
    if (tag == kFalse || tag == kTrue) return lua_pushboolean(L_, tag == kTrue);
    if (tag >= kMap16) return Map(Unsigned(2 << (tag - kMap16)), depth);
    if (tag >= kArray16) return Array(Unsigned(2 << (tag - kArray16)), depth);
    if (tag >= kString8) return Push(L_, Take(Unsigned(1 << (tag - kString8))));
    if (tag < kFloat32 || tag > kInt64) luaL_error(L_, "Bad data format in input.");
    if (tag >= kInt8) return Integer(ReadSigned(Take(1 << (tag - kInt8)), kOrder));
    // As in Redis, an unsigned value of 2^63 or more becomes negative.
    if (tag >= kUint8) return Integer(static_cast<int64_t>(Unsigned(1 << (tag - kUint8))));
    lua_pushnumber(L_, ReadFloat(Take(tag == kFloat32 ? 4 : 8), kOrder));
  }
  size_t left() const { return rest_.size(); }

 private:
  std::string_view Take(size_t size) {
    if (size > rest_.size()) luaL_error(L_, "Missing bytes in input.");
    const std::string_view taken = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return taken;
  }
  uint64_t Unsigned(size_t size) { return ReadUnsigned(Take(size), kOrder); }
  void Integer(int64_t number) { lua_pushnumber(L_, static_cast<double>(number)); }

  // `count` is untrusted input, so the table is not preallocated.
  void Array(uint64_t count, int depth) {
    lua_newtable(L_);
    for (uint64_t i = 1; i <= count; ++i) {
      Value(depth + 1);
      lua_rawseti(L_, -2, static_cast<int>(i));
    }
  }
  void Map(uint64_t count, int depth) {
    lua_newtable(L_);
    for (; count > 0; --count) {
      Value(depth + 1);
      Value(depth + 1);
      lua_rawset(L_, -3);
    }
  }

  lua_State* const L_;
  std::string_view rest_;
};

int Pack(lua_State* L) {
  const int count = lua_gettop(L);
  luaL_argcheck(L, count > 0, 0, "MessagePack pack needs input.");
  Encoder encoder(L);
  for (int i = 1; i <= count; ++i) encoder.Value(i, 0);
  Push(L, encoder.bytes());
  return 1;
}

// Returns to Lua the offset of the remaining input (-1 if none remains), followed by up to `limit`
// values. If `limit` and `offset` are both 0, returns all values and no offset.
int Unpack(lua_State* L, int limit, int offset) {
  const std::string_view bytes = CheckString(L, 1);
  const int size = static_cast<int>(bytes.size());
  if (offset < 0 || limit < 0) {
    luaL_error(L, "Invalid request to unpack with offset of %d and limit of %d.", offset, limit);
  }
  if (offset > size) luaL_error(L, "Start offset %d greater than input length %d.", offset, size);
  const bool all = limit == 0 && offset == 0;
  Decoder decoder(L, bytes.substr(offset));
  int count = 0;
  for (; decoder.left() > 0 && (all || count < limit); ++count) decoder.Value(0);
  if (all) return count;
  lua_pushinteger(L, decoder.left() == 0 ? -1 : size - static_cast<int>(decoder.left()));
  lua_insert(L, -1 - count);
  return count + 1;
}

int UnpackAll(lua_State* L) { return Unpack(L, 0, 0); }

int UnpackOne(lua_State* L) { return Unpack(L, 1, luaL_optint(L, 2, 0)); }

int UnpackLimit(lua_State* L) {
  const int limit = luaL_checkint(L, 2);
  return Unpack(L, limit, luaL_optint(L, 3, 0));
}

}  // namespace msgpack
}  // namespace

void OpenCmsgpack(lua_State* L) {
  lua_newtable(L);
  Define(L, "pack", msgpack::Pack);
  Define(L, "unpack", msgpack::UnpackAll);
  Define(L, "unpack_one", msgpack::UnpackOne);
  Define(L, "unpack_limit", msgpack::UnpackLimit);
}

}  // namespace vigil::redis::lua
