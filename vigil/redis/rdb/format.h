// The constants and the checksum of the RDB format. A "payload" is the output of DUMP. Sizes below
// are in bytes.
//
//   file     | magic and version: 9 | item | item | ... | kEnd | checksum: 8 |
//   item     | Opcode | its arguments |   or   | Encoding | key | value |
//   payload  | Encoding | value | version: 2 | checksum: 8 |
#ifndef VIGIL_REDIS_RDB_FORMAT_H_
#define VIGIL_REDIS_RDB_FORMAT_H_

#include <array>
#include <cstdint>
#include <string_view>

namespace vigil::redis::rdb {

inline constexpr int kRedisVersionMax = 15;
inline constexpr int kValkeyVersion = 80;

enum class Opcode : uint8_t {
  kSlotSizes = 0xF4,
  kFunctions,
  kModuleState = 0xF7,
  kIdleTime,
  kFrequency,
  kAuxiliary,
  kTableSizes,
  kExpiryMs,
  kExpirySeconds,
  kDatabase,
  kEnd,
};

enum class Encoding : uint8_t {
  kString = 0,
  kList = 1,
  kSet = 2,
  kSortedSetOfText = 3,
  kHash = 4,
  kSortedSet = 5,
  kModule = 7,
  kHashZipmap = 9,
  kListZiplist = 10,
  kSetIntset = 11,
  kSortedSetZiplist = 12,
  kHashZiplist = 13,
  kListOfZiplists = 14,
  kStream = 15,
  kHashListpack = 16,
  kSortedSetListpack = 17,
  kListOfListpacks = 18,
  kStreamWithCounters = 19,  // Each later stream encoding extends the earlier ones.
  kSetListpack = 20,
  kStreamWithActiveTimes = 21,
  // From here on, Valkey and Redis assign the numbers differently.
  kValkeyExpiringHash = 22,
  kExpiringHash = 24,
  kExpiringHashListpack = 25,
  kStreamWithProducers = 26,
  kStreamWithReleased = 27,
  kArray = 28,
};

// The first byte of an encoded length of 14, 32 or 64 bits. A first byte below kLength14 is the
// length itself.
inline constexpr uint8_t kLength14 = 0x40, kLength32 = 0x80, kLength64 = 0x81;

// The flags of a stream's entry.
inline constexpr int kEntryDeleted = 1, kEntryHasSharedNames = 2;

inline constexpr uint64_t kCrc64Polynomial = 0x95AC9329AC4BC9B5u;
inline constexpr auto kCrc64Table = [] {
  std::array<uint64_t, 256> table{};
  for (uint64_t byte = 0; byte < table.size(); ++byte) {
    uint64_t& crc = table[byte] = byte;
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ (crc & 1) * kCrc64Polynomial;
  }
  return table;
}();

// Computes CRC-64 with Jones' polynomial. `crc` is the CRC of the preceding bytes, if any.
inline uint64_t Crc64(std::string_view bytes, uint64_t crc = 0) {
  for (const char byte : bytes)
    crc = kCrc64Table[(crc ^ static_cast<uint8_t>(byte)) & 0xFF] ^ (crc >> 8);
  return crc;
}

// The inverse of Crc64(): given the CRC of prefix + `bytes`, returns the CRC of the prefix.
inline uint64_t Crc64Before(std::string_view bytes, uint64_t crc) {
  for (auto byte = bytes.rbegin(); byte != bytes.rend(); ++byte) {
    // Undo the CRC one bit at a time. The polynomial's highest bit is set, so the CRC's highest bit
    // shows whether the polynomial was XORed in.
    for (int bit = 0; bit < 8; ++bit)
      crc = crc >> 63 ? (crc ^ kCrc64Polynomial) << 1 | 1 : crc << 1;
    crc ^= static_cast<uint8_t>(*byte);
  }
  return crc;
}

}  // namespace vigil::redis::rdb

#endif  // VIGIL_REDIS_RDB_FORMAT_H_
