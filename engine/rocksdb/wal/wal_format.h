// The format of RocksDB's write-ahead logs and manifests (LevelDB's doc/log_format.md). A file is a
// series of blocks. A record is cut into parts, so that none crosses the end of a block:
//
//   | checksum u32 | length u16 | type u8 | content |
//
// If less than a header is left at the end of a block, that stays empty.
#ifndef VIGIL_ENGINE_ROCKSDB_WAL_WAL_FORMAT_H_
#define VIGIL_ENGINE_ROCKSDB_WAL_WAL_FORMAT_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/base/coding.h"

namespace vigil::engine {

inline constexpr size_t kWalBlockBytes = 32 << 10;
inline constexpr size_t kWalHeaderBytes = 7;

// Types of parts: a whole record; the first and the last part of a longer one.
inline constexpr uint8_t kWalFull = 1;
inline constexpr uint8_t kWalFirst = 2;
inline constexpr uint8_t kWalLast = 4;

// Returns true for the four valid types. RocksDB would mistake some other types for the remains of
// a recycled file, and stop reading there without looking at the checksum.
constexpr bool IsWalType(uint8_t type) { return type >= kWalFull && type <= kWalLast; }

inline bool IsZeros(std::string_view bytes) {
  return bytes.find_first_not_of('\0') == std::string_view::npos;
}

struct WalHeader {
  // REQUIRES: `bytes` has kWalHeaderBytes or more.
  static WalHeader Of(std::string_view bytes) {
    return {.checksum = static_cast<uint32_t>(LoadLittleEndian<4>(&bytes[0])),
            .length = LoadLittleEndian<2>(&bytes[4]),
            .type = static_cast<uint8_t>(bytes[6])};
  }

  uint32_t checksum;
  size_t length;  // The size of the content, in bytes.
  uint8_t type;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_WAL_WAL_FORMAT_H_
