// CacheEntry is the stored form of a cached value (vigil/cache.h) in kCacheDatabase.
//
//   key     the cache's name | CacheScope::kEntry | the application's key
//   value   | kind u8 | tag count u8 | load_index u64 | fresh_until i64 | tags u64 ... | value |
//
// The stored key expires with the entry. Integers are little-endian. A later format must use a new
// Kind.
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

// A placeholder that means "the log index of the record that stores this value". A write does not
// know its own index yet, so it stores the placeholder. Readers replace the placeholder by the
// key's version, which is that index.
inline constexpr uint64_t kOwnIndex = UINT64_MAX;

struct CacheEntry {
  // The numbers are stored on disk, and must not change.
  enum class Kind : uint8_t {
    kValue = 1,
    kNotFound = 2,   // `value` is the message of the loader's error
    kTombstone = 3,  // Replaces a stale value, and is never served.
  };
  static constexpr WallTime kNever{INT64_MAX};

  // Decodes every field except `value` into this object, and returns a view of the value. Returns
  // nullopt if the key does not exist or has an unknown format.
  std::optional<std::string_view> DecodeHeader(const KeyState& cell);
  std::string Encode() const;
  size_t encoded_bytes() const;
  // Returns the expiry in the form that the keyspace stores, where zero means never.
  WallTime cell_expiry() const { return expires_at == kNever ? WallTime{} : expires_at; }

  Kind kind = Kind::kValue;
  // The log index just before the value began to be loaded from its source. An invalidation with a
  // higher index outdates the entry.
  uint64_t load_index = 0;
  WallTime fresh_until;
  WallTime expires_at;         // Until this time, the entry may be served even if it is stale.
  std::vector<uint64_t> tags;  // The MarkId::hash of each tag. There are at most 255 tags.
  std::string value;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_RECORD_CACHE_ENTRY_H_
