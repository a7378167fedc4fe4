// Coding: integers as bytes, the same on every machine.
//
//   varint         7 bits a byte, the lowest first, as in protobuf
//   little-endian  fixed width: records, and RocksDB's write-ahead log
//   big-endian     fixed width: keys that must sort by number
//
// Pure.
#ifndef VIGIL_ENGINE_BASE_CODING_H_
#define VIGIL_ENGINE_BASE_CODING_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace vigil::engine {

// Byte by byte; compilers turn these into one instruction where they can.
template <size_t kBytes>
void StoreLittleEndian(uint64_t value, char* out) {
  for (size_t i = 0; i < kBytes; ++i)
    out[i] = static_cast<char>(value >> (8 * i));
}

template <size_t kBytes>
uint64_t LoadLittleEndian(const char* in) {
  uint64_t value = 0;
  for (size_t i = 0; i < kBytes; ++i)
    value |= uint64_t{static_cast<uint8_t>(in[i])} << (8 * i);
  return value;
}

inline void StoreBigEndian64(uint64_t value, char* out) {
  for (size_t i = 0; i < 8; ++i)
    out[7 - i] = static_cast<char>(value >> (8 * i));
}

inline uint64_t LoadBigEndian64(const char* in) {
  uint64_t value = 0;
  for (size_t i = 0; i < 8; ++i)
    value = value << 8 | static_cast<uint8_t>(in[i]);
  return value;
}

inline void AppendFixed64(uint64_t value, std::string& out) {
  char bytes[8];
  StoreLittleEndian<8>(value, bytes);
  out.append(bytes, sizeof bytes);
}

// Makes negative numbers short varints, too, not ten bytes.
inline uint64_t ZigZag(int64_t value) {
  return (static_cast<uint64_t>(value) << 1) ^
         static_cast<uint64_t>(value >> 63);
}
inline int64_t UnZigZag(uint64_t value) {
  return static_cast<int64_t>((value >> 1) ^ (~(value & 1) + 1));
}

inline constexpr size_t kVarintBytesMax = 10;

// Returns the end of what it has written.
inline char* StoreVarint(uint64_t value, char* out) {
  while (value >= 0x80) {
    *out++ = static_cast<char>(value | 0x80);
    value >>= 7;
  }
  *out++ = static_cast<char>(value);
  return out;
}

inline void AppendVarint(uint64_t value, std::string& out) {
  for (; value >= 0x80; value >>= 7)
    out.push_back(static_cast<char>(value | 0x80));
  out.push_back(static_cast<char>(value));
}

// Removes a varint from the front of `in`; false if it has no end or
// more than 64 bits.
inline bool TakeVarint(std::string_view& in, uint64_t& value) {
  if (!in.empty() && static_cast<uint8_t>(in[0]) < 0x80) {
    value = static_cast<uint8_t>(in[0]);
    in.remove_prefix(1);
    return true;
  }
  value = 0;
  for (size_t i = 0; i < in.size() && i < kVarintBytesMax; ++i) {
    const uint64_t bits = static_cast<uint8_t>(in[i]) & 0x7f;
    if (i == kVarintBytesMax - 1 && bits > 1) return false;
    value |= bits << (7 * i);
    if ((static_cast<uint8_t>(in[i]) & 0x80) == 0) {
      in.remove_prefix(i + 1);
      return true;
    }
  }
  return false;
}

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_BASE_CODING_H_
