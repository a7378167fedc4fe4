// Code shared by the `cmsgpack` and `struct` libraries: conversions between numbers and bytes, and
// an output buffer that counts against the script's Budget as it grows.
#ifndef VIGIL_REDIS_LUA_SANDBOX_BINARY_H_
#define VIGIL_REDIS_LUA_SANDBOX_BINARY_H_

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "vigil/redis/lua/sandbox/budget.h"

namespace vigil::redis::lua {

// The low 64 bits of the number in `bytes`.
inline uint64_t ReadUnsigned(std::string_view bytes, std::endian order) {
  uint64_t bits = 0;
  for (size_t i = 0; i < bytes.size(); ++i) {
    const size_t at = order == std::endian::big ? i : bytes.size() - 1 - i;
    bits = bits << 8 | static_cast<uint8_t>(bytes[at]);
  }
  return bits;
}

inline int64_t ReadSigned(std::string_view bytes, std::endian order) {
  const size_t unused = 64 - 8 * std::clamp<size_t>(bytes.size(), 1, 8);
  return static_cast<int64_t>(ReadUnsigned(bytes, order) << unused) >> unused;
}

// REQUIRES: bytes.size() is 4 or 8.
inline double ReadFloat(std::string_view bytes, std::endian order) {
  const uint64_t bits = ReadUnsigned(bytes, order);
  if (bytes.size() == sizeof(double)) return std::bit_cast<double>(bits);
  return std::bit_cast<float>(static_cast<uint32_t>(bits));
}

// REQUIRES: `size` is 4 or 8.
inline uint64_t FloatBits(double number, size_t size) {
  if (size == sizeof(double)) return std::bit_cast<uint64_t>(number);
  return std::bit_cast<uint32_t>(static_cast<float>(number));
}

class BinaryWriter {
 public:
  explicit BinaryWriter(lua_State* L) : L_(L) {}

  void Append(std::string_view more) {
    Budget::Of(L_).Check(L_, bytes_.size() + more.size());
    bytes_.append(more);
  }
  // Appends `bits`, truncated or zero-extended to `size` bytes.
  void AppendNumber(uint64_t bits, size_t size, std::endian order) {
    std::string number;
    for (; number.size() < size; bits >>= 8) number += static_cast<char>(bits);
    if (order == std::endian::big) std::reverse(number.begin(), number.end());
    Append(number);
  }
  std::string_view bytes() const { return bytes_; }

 private:
  lua_State* const L_;
  std::string bytes_;
};

}  // namespace vigil::redis::lua

#endif  // VIGIL_REDIS_LUA_SANDBOX_BINARY_H_
