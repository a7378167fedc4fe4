// The size limits for writes, and the errors that invalid writes return.
#ifndef VIGIL_ENGINE_DRAFT_LIMITS_H_
#define VIGIL_ENGINE_DRAFT_LIMITS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "engine/base/reason.h"
#include "engine/draft/format_gate.h"
#include "engine/record/databases.h"

namespace vigil::engine {

// Returns the maximum total size of a record's effects. It has room for 32 values of the maximum
// size, but for no more than 512 MiB of values.
constexpr size_t RecordBytesMax(size_t max_key_bytes, size_t max_value_bytes) {
  return 32 * std::min<size_t>(max_value_bytes, 16 << 20) + 2 * max_key_bytes + 64;
}

// The first five members have the same meaning as in EngineOptions. All checks fail with
// kInvalidArgument.
struct WriteLimits {
  size_t max_key_bytes = 64 << 10;
  size_t max_value_bytes = 16 << 20;
  size_t patch_above_bytes = SIZE_MAX;
  size_t page_bytes_max = 0;
  int databases = kDatabasesMax;
  FormatGate formats = {};
  bool of_cache_node = false;  // See EngineOptions.
  uint64_t token_base = 0;     // See Engine::SetTokenBase().

  // The maximum size of a change to one key. It covers two keys, a value and their encoding, so
  // that every accepted key can also be renamed. An entry of a tree has the same limit.
  size_t entry_bytes_max = 2 * max_key_bytes + max_value_bytes + 64;
  size_t record_bytes_max = RecordBytesMax(max_key_bytes, max_value_bytes);

  friend bool operator==(const WriteLimits&, const WriteLimits&) = default;

  absl::Status CheckKey(std::string_view key) const {
    if (key.size() <= max_key_bytes) return absl::OkStatus();
    return TooLarge("key", key.size(), max_key_bytes, "max_key_bytes is");
  }
  absl::Status CheckValue(uint64_t bytes) const {
    if (bytes <= max_value_bytes) return absl::OkStatus();
    return TooLarge("value", bytes, max_value_bytes, "max_value_bytes is");
  }
  // For an element that a caller passes in. A stored element may be larger, and can still be moved.
  absl::Status CheckElement(size_t bytes) const {
    if (bytes <= max_value_bytes) return absl::OkStatus();
    return TooLarge("element", bytes, max_value_bytes, "max_value_bytes is");
  }

 private:
  [[gnu::cold, gnu::noinline]] static absl::Status TooLarge(const char* what, uint64_t bytes,
                                                            size_t bytes_max, const char* limit) {
    return TooLargeError(
        absl::StrCat("the ", what, " has ", bytes, " bytes; ", limit, " ", bytes_max));
  }
};

[[gnu::cold, gnu::noinline]] inline absl::Status NoSuchDatabase(int64_t database, int databases) {
  return absl::InvalidArgumentError(
      absl::StrCat("database is ", database, "; allowed: 0 to ", databases - 1));
}
inline absl::Status CheckDatabase(int64_t database, int databases) {
  return IsDatabase(database, databases) ? absl::OkStatus() : NoSuchDatabase(database, databases);
}

// Returns true if a transaction may declare keys of `database`.
inline bool IsDeclarable(int64_t database, int databases) {
  return IsDatabase(database, databases) || database == kCacheDatabase;
}
inline absl::Status CheckDeclared(const KeyName& key, int databases) {
  return IsDeclarable(key.database, databases) ? absl::OkStatus()
                                               : NoSuchDatabase(key.database, databases);
}

[[gnu::cold, gnu::noinline]] inline absl::Status CheckTtl(absl::Duration ttl) {
  if (ttl > absl::ZeroDuration()) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "ttl is '", absl::FormatDuration(ttl), "'; allowed: more than 0, infinite for no expiry"));
}

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_DRAFT_LIMITS_H_
