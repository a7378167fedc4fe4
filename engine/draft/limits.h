// WriteLimits: how large a write may be, and the errors of one that is not valid.
#ifndef VIGIL_ENGINE_DRAFT_LIMITS_H_
#define VIGIL_ENGINE_DRAFT_LIMITS_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "engine/base/reason.h"
#include "engine/record/databases.h"

namespace vigil::engine {

// The members are those of EngineOptions. All errors are kInvalidArgument.
struct WriteLimits {
  size_t key_bytes_max = SIZE_MAX;
  size_t value_bytes_max = SIZE_MAX;
  size_t patch_above_bytes = SIZE_MAX;
  size_t page_bytes_max = 0;
  int databases = kDatabasesMax;

  // The largest size of a record's effects. Every key and value that is accepted
  // can also be renamed: that takes both names, the value, and their encoding.
  size_t batch_bytes_max() const {
    return 2 * key_bytes_max + value_bytes_max + 64;
  }

  absl::Status CheckKey(std::string_view key) const {
    if (key.size() <= key_bytes_max) return absl::OkStatus();
    return TooLarge("key", key.size(), key_bytes_max, "key_bytes_max is");
  }
  absl::Status CheckValue(uint64_t bytes) const {
    if (bytes <= value_bytes_max) return absl::OkStatus();
    return TooLarge("value", bytes, value_bytes_max, "value_bytes_max is");
  }
  // Every link and buffer is made for batches up to this size.
  absl::Status CheckBatch(size_t bytes) const {
    if (bytes <= batch_bytes_max()) return absl::OkStatus();
    return TooLarge("batch", bytes, batch_bytes_max(), "allowed:");
  }

 private:
  [[gnu::cold, gnu::noinline]] static absl::Status TooLarge(const char* what,
                                                            uint64_t bytes,
                                                            size_t bytes_max,
                                                            const char* limit) {
    return TooLargeError(absl::StrCat("the ", what, " has ", bytes, " bytes; ",
                                      limit, " ", bytes_max));
  }
};

[[gnu::cold, gnu::noinline]] inline absl::Status NoSuchDatabase(
    int64_t database, int databases) {
  return absl::InvalidArgumentError(absl::StrCat(
      "database is ", database, "; allowed: 0 to ", databases - 1));
}
inline absl::Status CheckDatabase(int64_t database, int databases) {
  return IsDatabase(database, databases) ? absl::OkStatus()
                                         : NoSuchDatabase(database, databases);
}

[[gnu::cold, gnu::noinline]] inline absl::Status CheckTtl(absl::Duration ttl) {
  if (ttl > absl::ZeroDuration()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("ttl is '", absl::FormatDuration(ttl),
                   "'; allowed: more than 0, infinite for no expiry"));
}

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_DRAFT_LIMITS_H_
