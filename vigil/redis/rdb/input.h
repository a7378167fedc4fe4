// Input: the numbers and strings of the RDB format, read from a file or from memory.
// It reads no byte ahead, so something else may follow the RDB data.
//
// Errors: the first one stays in status(), and from then on all reads yield zeros.
// Memory: a string grows as its bytes arrive, whatever length it claims.
// Lifetime: the file, or the bytes, outlive it.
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
  // No store takes a longer value.
  static constexpr size_t kStringBytesMax = 128 << 20;

  explicit Input(std::FILE* file) : file_(file) {}
  explicit Input(std::string_view bytes) : rest_(bytes) {}

  std::string Bytes(uint64_t size);
  uint8_t Byte() { return static_cast<uint8_t>(LittleEndian(1)); }
  uint64_t LittleEndian(size_t size);
  uint64_t BigEndian(size_t size);
  uint64_t Length() { return LengthAfter(Byte()); }
  // One above kStringBytesMax is skipped, and returned as empty.
  std::string String();
  // Whether that has happened since the last call.
  bool TakeSkipped() { return std::exchange(skipped_, false); }
  void SkipLengths(int count);
  // Skips what a module has written, and returns the name of its type.
  std::string SkipModule();

  // Reads a length, and calls `read` so many times, or until an error.
  void Repeat(const auto& read) {
    for (uint64_t count = Length(); count > 0 && ok(); --count) read();
  }

  void Fail(const absl::Status& status) { status_.Update(status); }
  // Fails with kDataLoss, the offset and `damage`, unless `holds`.
  void Require(bool holds, const char* damage);
  bool ok() const { return status_.ok(); }
  const absl::Status& status() const { return status_; }
  uint64_t offset() const { return offset_; }
  uint64_t checksum() const { return checksum_; }
  // Of bytes in memory: those that were not read.
  std::string_view rest() const { return rest_; }

 private:
  // Returns how many bytes there were.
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
