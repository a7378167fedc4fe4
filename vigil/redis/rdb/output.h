// Output: encodes the numbers and strings of the RDB format into a buffer, without compression.
#ifndef VIGIL_REDIS_RDB_OUTPUT_H_
#define VIGIL_REDIS_RDB_OUTPUT_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "vigil/redis/rdb.h"
#include "vigil/redis/rdb/format.h"
#include "vigil/redis/rdb/packed.h"
#include "vigil/types/stream_values.h"

namespace vigil::redis::rdb {

struct Output {
  Output& Byte(auto byte) { return LittleEndian(static_cast<uint8_t>(byte), 1); }
  Output& LittleEndian(uint64_t number, size_t size) {
    AppendLittleEndian(number, size, bytes);
    return *this;
  }
  Output& BigEndian(uint64_t number, size_t size) {
    while (size > 0) Byte(number >> 8 * --size);
    return *this;
  }
  Output& Length(uint64_t length) {
    if (length < kLength14) return Byte(length);
    if (length < 1 << 14) return BigEndian(kLength14 << 8 | length, 2);
    return length <= UINT32_MAX ? Byte(kLength32).BigEndian(length, 4)
                                : Byte(kLength64).BigEndian(length, 8);
  }
  Output& String(std::string_view text) {
    Length(text.size()).bytes.append(text);
    return *this;
  }
  Output& Time(absl::Time time) { return LittleEndian(absl::ToUnixMillis(time), 8); }
  Output& Id(StreamId id) { return Length(id.ms).Length(id.sequence); }
  Output& FixedId(StreamId id) { return BigEndian(id.ms, 8).BigEndian(id.sequence, 8); }

  // Appends the version and the checksum, which turns the buffer into a DUMP payload.
  Output& EndPayload(RdbVersion version) {
    LittleEndian(static_cast<int>(version), 2);
    return LittleEndian(Crc64(bytes), 8);
  }

  // Calls `write`, which returns a count, and inserts that count before the output of `write`.
  uint64_t Counted(const auto& write) {
    const size_t begin = bytes.size();
    const uint64_t count = write();
    bytes.insert(begin, Output().Length(count).bytes);
    return count;
  }

  std::string bytes;
};

}  // namespace vigil::redis::rdb

#endif  // VIGIL_REDIS_RDB_OUTPUT_H_
