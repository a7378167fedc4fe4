// CacheEntry is the stored form of a cached value (vigil/cache.h) in kCacheDatabase.
//
//   key     the cache's name | CacheScope::kEntry | the application's key
//   value   | kind u8 | tag count u8 | load_index u64 | fresh_until i64 | tags u64 ... | value |
//
// The stored key expires with the entry. Integers are little-endian. A later format must use a new
// Kind.
//
// All versions of a cached type (CacheOptions::version) use the same key, so that one invalidation
// reaches them all. An entry whose version is not 0 is wrapped in a tombstone that is never fresh.
//
//   the tombstone's value   | kind u8 | version u32 | fresh_until i64 | value |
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

#include "engine/base/coding.h"
#include "engine/concurrency/clock.h"
#include "engine/record/entry.h"

namespace vigil::engine {

// A placeholder that means "the log index of the record that stores this value". A write does not
// know its own index yet, so it stores the placeholder. Readers replace the placeholder by the
// key's version, which is that index.
inline constexpr uint64_t kOwnIndex = UINT64_MAX;

// Identifies the bytes of a key's value within this process: two values of one key that have the
// same id are equal. A version alone would not do, because a failover or a new group reuses log
// indexes. The id is neither stored nor sent.
struct ValueId {
  explicit operator bool() const { return generation != 0; }
  friend bool operator==(const ValueId&, const ValueId&) = default;

  // Shard::generation() for a stored value, a UniqueNumber() for a value that is not stored yet, or
  // 0 if the id is unknown.
  uint64_t generation = 0;
  uint64_t version = 0;
};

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
  ValueId id = {};
  uint32_t version = 0;  // CacheOptions::version. It is unrelated to the version of a key.
};

// The fields of a stored CacheEntry, read in place. Decoding allocates nothing.
struct CacheEntryView {
  static constexpr size_t kHeaderBytes = 18;
  static constexpr size_t kWrappedHeaderBytes = 13;

  // Returns false if the key does not exist or has an unknown format.
  bool Decode(const KeyState& cell) {
    const std::string_view bytes = cell.value;
    if (bytes.size() < kHeaderBytes) return false;
    kind = static_cast<CacheEntry::Kind>(bytes[0]);
    tag_count = static_cast<uint8_t>(bytes[1]);
    const size_t end = kHeaderBytes + 8 * tag_count;
    if (bytes.size() < end) return false;
    load_index = LoadLittleEndian<8>(bytes.data() + 2);
    if (load_index == kOwnIndex) load_index = cell.version;
    fresh_until = {static_cast<int64_t>(LoadLittleEndian<8>(bytes.data() + 10))};
    tags = bytes.data() + kHeaderBytes;
    value = {bytes.data() + end, bytes.size() - end};
    version = 0;
    if (kind == CacheEntry::Kind::kValue || kind == CacheEntry::Kind::kNotFound) return true;
    if (kind == CacheEntry::Kind::kTombstone && value.size() >= kWrappedHeaderBytes) {
      kind = static_cast<CacheEntry::Kind>(value[0]);
      version = static_cast<uint32_t>(LoadLittleEndian<4>(value.data() + 1));
      fresh_until = {static_cast<int64_t>(LoadLittleEndian<8>(value.data() + 5))};
      value.remove_prefix(kWrappedHeaderBytes);
      if (version == 0) return false;
    }
    return kind >= CacheEntry::Kind::kValue && kind <= CacheEntry::Kind::kTombstone;
  }
  uint64_t tag(size_t i) const { return LoadLittleEndian<8>(tags + 8 * i); }

  CacheEntry::Kind kind = CacheEntry::Kind::kValue;
  uint32_t version = 0;
  uint64_t load_index = 0;
  WallTime fresh_until;
  size_t tag_count = 0;
  const char* tags = nullptr;
  std::string_view value;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_RECORD_CACHE_ENTRY_H_
