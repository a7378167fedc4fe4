// The `struct` library: packs and unpacks binary records according to a format string, as Redis
// does on a 64-bit machine. The default for n is in parentheses.
//
//   > <       big, little endian      b h l i[n]     signed: 1, 2, 8, n (4) bytes
//   ![n]      align to n (8) at most  B H L I[n] T   unsigned; T is L
//   x         a zero byte             f d            float, double
//   s         a string and a zero     c[n]           a string of n (1) bytes
//
// c0 packs a whole string, and unpacks as many bytes as the previous value says.

#include <algorithm>
#include <bit>
#include <climits>
#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/strings/ascii.h"
#include "vigil/redis/lua/sandbox/binary.h"
#include "vigil/redis/lua/sandbox/budget.h"
#include "vigil/redis/lua/sandbox/libraries.h"
#include "vigil/redis/lua/sandbox/stack.h"

namespace vigil::redis::lua {
namespace {

struct StructField {
  char letter;
  size_t size;     // In bytes. Zero for a string of variable length.
  size_t padding;  // The number of alignment bytes before the field.
  std::endian order;

  bool is_string() const { return letter == 'c' || letter == 's'; }
  bool is_float() const { return letter == 'f' || letter == 'd'; }
};

// Reads the format in argument 1.
class StructFormat {
 public:
  explicit StructFormat(lua_State* L) : L_(L), next_(luaL_checkstring(L, 1)) {}

  // Returns the next field, aligned for a record that already has `offset` bytes. Returns nullopt
  // at the end of the format.
  std::optional<StructField> Next(size_t offset) {
    while (*next_ != '\0') {
      Budget::Of(L_).Check(L_);
      const char letter = *next_++;
      if (letter == '>' || letter == '<') {
        order_ = letter == '>' ? std::endian::big : std::endian::little;
      } else if (letter == '!') {
        alignment_ = NumberOr(8);
        if (!std::has_single_bit(alignment_))
          luaL_error(L_, "alignment %d is not a power of 2", static_cast<int>(alignment_));
      } else if (letter != ' ') {
        const size_t size = SizeOf(letter);
        const size_t unit = letter == 'c' ? 1 : std::clamp<size_t>(size, 1, alignment_);
        const size_t padding = (unit - (offset & (unit - 1))) & (unit - 1);
        return StructField{letter, size, padding, order_};
      }
    }
    return std::nullopt;
  }

 private:
  static constexpr int kIntegerBytesMax = 32;

  size_t SizeOf(char letter) {
    const auto among = [letter](std::string_view letters) {
      return letters.find(letter) != std::string_view::npos;
    };
    if (among("s")) return 0;
    if (among("bBx")) return 1;
    if (among("hH")) return 2;
    if (among("f")) return 4;
    if (among("lLTd")) return 8;
    if (among("c")) return NumberOr(1);
    if (!among("iI"))
      luaL_argerror(L_, 1, lua_pushfstring(L_, "invalid format option '%c'", letter));
    const int size = NumberOr(4);
    if (size > kIntegerBytesMax)
      luaL_error(L_, "integral size %d is larger than limit of %d", size, kIntegerBytesMax);
    return size;
  }

  int NumberOr(int otherwise) {
    if (!absl::ascii_isdigit(*next_)) return otherwise;
    int64_t number = 0;
    while (absl::ascii_isdigit(*next_)) {
      number = number * 10 + (*next_++ - '0');
      if (number > INT_MAX) luaL_error(L_, "integral size overflow");
    }
    return static_cast<int>(number);
  }

  lua_State* const L_;
  const char* next_;
  std::endian order_ = std::endian::native;
  size_t alignment_ = 1;
};

// Converts `number` to two's complement. A number that is out of range gives the same result as in
// Redis on x86-64.
uint64_t IntegerBits(double number) {
  if (number >= 0) return number < 0x1p64 ? static_cast<uint64_t>(number) : 0;
  return number > -0x1p63 ? static_cast<int64_t>(number) : INT64_MIN;
}

int PackStruct(lua_State* L) {
  StructFormat format(L);
  BinaryWriter out(L);
  lua_pushnil(L);  // Makes errors describe a missing argument as nil, as in Redis.
  int next = 2;
  while (const auto field = format.Next(out.bytes().size())) {
    out.AppendNumber(0, field->padding, field->order);
    if (field->is_string()) {
      const std::string_view text = CheckString(L, next++);
      luaL_argcheck(L, text.size() >= field->size, next, "string too short");
      out.Append(field->size == 0 ? text : text.substr(0, field->size));
      if (field->letter == 's') out.AppendNumber(0, 1, field->order);
      continue;
    }
    const double number = field->letter == 'x' ? 0 : luaL_checknumber(L, next++);
    out.AppendNumber(field->is_float() ? FloatBits(number, field->size) : IntegerBits(number),
                     field->size, field->order);
  }
  Push(L, out.bytes());
  return 1;
}

void PushStructField(lua_State* L, const StructField& field, std::string_view bytes) {
  if (field.letter == 'x') return;
  if (field.letter == 's') bytes.remove_suffix(1);
  if (field.is_string()) return Push(L, bytes);
  if (field.is_float()) return lua_pushnumber(L, ReadFloat(bytes, field.order));
  lua_pushnumber(L, absl::ascii_islower(field.letter)
                        ? static_cast<double>(ReadSigned(bytes, field.order))
                        : static_cast<double>(ReadUnsigned(bytes, field.order)));
}

// Returns the values to Lua, followed by the 1-based offset of the first unread byte.
int UnpackStruct(lua_State* L) {
  StructFormat format(L);
  const std::string_view data = CheckString(L, 2);
  const auto start = static_cast<size_t>(luaL_optinteger(L, 3, 1));
  luaL_argcheck(L, start != 0, 3, "offset must be 1 or greater");
  const int arguments = lua_gettop(L);
  size_t offset = start - 1;
  const auto require = [&](size_t size) {
    luaL_argcheck(L, offset <= data.size() && size <= data.size() - offset, 2,
                  "data string too short");
  };
  while (const auto field = format.Next(offset)) {
    require(field->padding);
    offset += field->padding;
    size_t size = field->size;
    if (field->letter == 's') {
      const size_t end = data.find('\0', offset);
      if (end == data.npos) luaL_error(L, "unfinished string in data");
      size = end + 1 - offset;
    } else if (field->letter == 'c' && size == 0) {
      if (lua_gettop(L) == arguments || !lua_isnumber(L, -1))
        luaL_error(L, "format 'c0' needs a previous size");
      size = IntegerBits(lua_tonumber(L, -1));
      lua_pop(L, 1);
    }
    require(size);
    luaL_checkstack(L, 2, "too many results");
    PushStructField(L, *field, data.substr(offset, size));
    offset += size;
  }
  lua_pushinteger(L, static_cast<lua_Integer>(offset + 1));
  return lua_gettop(L) - arguments;
}

int StructSize(lua_State* L) {
  StructFormat format(L);
  size_t size = 0;
  while (const auto field = format.Next(size)) {
    luaL_argcheck(L, field->letter != 's', 1, "option 's' has no fixed size");
    luaL_argcheck(L, field->letter != 'c' || field->size > 0, 1, "option 'c0' has no fixed size");
    size += field->padding + field->size;
  }
  lua_pushinteger(L, static_cast<lua_Integer>(size));
  return 1;
}

}  // namespace

void OpenStruct(lua_State* L) {
  lua_newtable(L);
  Define(L, "pack", PackStruct);
  Define(L, "unpack", UnpackStruct);
  Define(L, "size", StructSize);
}

}  // namespace vigil::redis::lua
