// CacheEntry: a value of a cache (vigil/cache.h), as a cell of kCacheDatabase stores it.
//
//   key     the cache's name | CacheScope::kEntry | the application's key
//   value   | kind u8 | number of tags u8 | position u64 | fresh_until i64 | tags u64 ... | value |
//
// The cell expires with the entry. Integers are little-endian. A later format must use another kind.
//
// Pure.
#ifndef VIGIL_ENGINE_RECORD_CACHE_ENTRY_H_
#define VIGIL_ENGINE_RECORD_CACHE_ENTRY_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/concurrency/clock.h"
#include "engine/record/entry.h"

namespace vigil::engine {

// The group's protocol from which on entries and marks may be written.
inline constexpr uint32_t kProtocolWithCaches = 8;

// Stands for the index of the record that stores the cell, which a write does not know yet.
inline constexpr uint64_t kOwnIndex = UINT64_MAX;

struct CacheEntry {
  // The numbers are stored.
  enum class Kind : uint8_t {
    kValue = 1,
    kNotFound = 2,   // `value` is the message of the loader's error
    kTombstone = 3,  // it is never served, and only takes the place of a stale value
  };
  static constexpr WallTime kNever{INT64_MAX};

  // Decodes all but the value, which is returned. Returns nullopt if `cell` is missing, or has
  // another format.
  std::optional<std::string_view> DecodeHeader(const KeyState& cell);
  std::string Encode() const;
  size_t encoded_bytes() const;
  // As a cell has it: zero means never.
  WallTime cell_expiry() const { return expires_at == kNever ? WallTime{} : expires_at; }

  Kind kind = Kind::kValue;
  // The log index that was noted before the load began. A later mark invalidates the entry.
  uint64_t position = 0;
  WallTime fresh_until;
  WallTime expires_at;         // the end of the time in which it may be served stale
  std::vector<uint64_t> tags;  // their MarkId::hash; at most 255
  std::string value;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_RECORD_CACHE_ENTRY_H_
