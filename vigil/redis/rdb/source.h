// Source: where a reader gets its bytes. It is asked for a few at a time, and never for one
// beyond the checksum, so something else may follow the RDB data.
#ifndef VIGIL_REDIS_RDB_SOURCE_H_
#define VIGIL_REDIS_RDB_SOURCE_H_

#include <cstdio>
#include <string_view>

#include "absl/status/status.h"

namespace vigil::redis::rdb {

class Source {
 public:
  virtual ~Source() = default;
  // Reads exactly `size` bytes. kOutOfRange: there are fewer. A reader passes any other
  // error on to its caller.
  virtual absl::Status Read(char* out, size_t size) = 0;
};

class StringSource final : public Source {
 public:
  explicit StringSource(std::string_view bytes) : rest_(bytes) {}

  absl::Status Read(char* out, size_t size) override {
    if (size > rest_.size()) return absl::OutOfRangeError("");
    rest_.remove_prefix(rest_.copy(out, size));
    return absl::OkStatus();
  }
  std::string_view rest() const { return rest_; }

 private:
  std::string_view rest_;
};

// Lifetime: the file outlives it.
class FileSource final : public Source {
 public:
  explicit FileSource(std::FILE* file) : file_(file) {}

  absl::Status Read(char* out, size_t size) override {
    if (std::fread(out, 1, size, file_) == size) return absl::OkStatus();
    return std::ferror(file_) ? absl::InternalError("the file cannot be read")
                              : absl::OutOfRangeError("");
  }

 private:
  std::FILE* const file_;
};

}  // namespace vigil::redis::rdb

#endif  // VIGIL_REDIS_RDB_SOURCE_H_
