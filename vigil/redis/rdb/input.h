// Input: reads the numbers and strings of the RDB format from a file or from memory. It never reads
// ahead, so other data may follow the RDB data.
//
// Errors: status() keeps the first error. After an error, all reads return zero or an empty string.
// Memory: a string's buffer grows as bytes are read, so a corrupt length cannot cause a huge
// allocation.
// Lifetime: the file or the bytes must outlive the Input.
#ifndef VIGIL_REDIS_RDB_INPUT_H_
#define VIGIL_REDIS_RDB_INPUT_H_

#include <cstdint>
#include <cstdio>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"

namespace vigil::redis::rdb {

class Input {
 public:
  // No store accepts a value that is longer than this.
  static constexpr size_t kStringBytesMax = 128 << 20;

  explicit Input(std::FILE* file) : file_(file) {}
  explicit Input(std::string_view bytes) : rest_(bytes) {}

  std::string Bytes(uint64_t size);
  uint8_t Byte() { return static_cast<uint8_t>(LittleEndian(1)); }
  uint64_t LittleEndian(size_t size);
  uint64_t BigEndian(size_t size);
  uint64_t Length() { return LengthAfter(Byte()); }
  // Reads a string. A string longer than kStringBytesMax is skipped and returned as empty.
  std::string String();
  // Returns true if String() has skipped a string since the last call of TakeSkipped().
  bool TakeSkipped() { return std::exchange(skipped_, false); }
  void SkipLengths(int count);
  // Skips the data of a Redis module, and returns the name of the module's type.
  std::string SkipModule();

  // Reads a count, and calls `read` that many times. Stops early after an error.
  void Repeat(const auto& read) {
    for (uint64_t count = Length(); count > 0 && ok(); --count) read();
  }

  void Fail(const absl::Status& status) { status_.Update(status); }
  // If `holds` is false, fails with kDataLoss. The message includes the offset and `damage`.
  void Require(bool holds, const char* damage);
  bool ok() const { return status_.ok(); }
  const absl::Status& status() const { return status_; }
  uint64_t offset() const { return offset_; }
  uint64_t checksum() const { return checksum_; }
  // Returns the unread bytes of an Input that reads from memory.
  std::string_view rest() const { return rest_; }

 private:
  // Returns the number of bytes that were read.
  size_t Read(char* out, size_t size);
  uint64_t LengthAfter(uint8_t head);

  std::FILE* const file_ = nullptr;
  std::string_view rest_;
  absl::Status status_;
  uint64_t offset_ = 0;
  uint64_t checksum_ = 0;
  bool skipped_ = false;
};

}  // namespace vigil::redis::rdb

#endif  // VIGIL_REDIS_RDB_INPUT_H_
