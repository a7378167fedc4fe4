// Functions that encode integers as bytes, in the same way on every machine.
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
#include <cstring>
#include <string>
#include <string_view>

#include "engine/base/bytes.h"
#include "engine/base/tuple.h"

namespace vigil::engine {

using internal::Added;
using internal::AppendPrefixed;
using internal::AppendVarint;
using internal::ByteBuffer;
using internal::CopyBytes;
using internal::kVarintBytesMax;
using internal::SmallBuffer;
using internal::StoreVarint;
using internal::TakeVarint;
using internal::TupleReader;
using internal::TupleWriter;

// Writes the low kBytes bytes of `value` to `out`. A plain copy suffices, because tuple.h asserts
// that the machine is little-endian.
template <size_t kBytes>
void StoreLittleEndian(uint64_t value, char* out) {
  std::memcpy(out, &value, kBytes);
}

template <size_t kBytes>
uint64_t LoadLittleEndian(const char* in) {
  uint64_t value = 0;
  std::memcpy(&value, in, kBytes);
  return value;
}

inline void StoreBigEndian64(uint64_t value, char* out) {
  StoreLittleEndian<8>(__builtin_bswap64(value), out);
}

inline uint64_t LoadBigEndian64(const char* in) {
  return __builtin_bswap64(LoadLittleEndian<8>(in));
}

inline void AppendFixed64(uint64_t value, std::string& out) {
  char bytes[8];
  StoreLittleEndian<8>(value, bytes);
  out.append(bytes, sizeof bytes);
}

// Returns a == b. Strings of 8 to 16 bytes, a common key size, are compared without calling memcmp.
inline bool BytesEqual(std::string_view a, std::string_view b) {
  const size_t size = a.size();
  if (size != b.size()) return false;
  if (size < 8 || size > 16) return size == 0 || std::memcmp(a.data(), b.data(), size) == 0;
  return LoadLittleEndian<8>(&a[0]) == LoadLittleEndian<8>(&b[0]) &&
         LoadLittleEndian<8>(&a[size - 8]) == LoadLittleEndian<8>(&b[size - 8]);
}

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_BASE_CODING_H_
