// A *mark* is the log index at which a key, a tag or a whole cache was last invalidated. A value
// whose load began before that index is outdated.
//
// Marks are kept in three hash tables, one for each scope. Each bucket is a key of kOwnDatabase, so
// it is logged, stored and replicated like other data, but is never evicted.
//
//   key     "mark/" | CacheScope | number of the bucket u16
//   value   | floor u64 | hash u64 | index u64 | hash u64 | index u64 | ...     the oldest first
//
// A full bucket drops its oldest mark, and raises its floor to that mark. The floor is the mark of
// every hash that the bucket does not list. So a mark never decreases. A dropped mark or a hash
// collision can cause a cache miss, but cannot bring back an outdated value.
//
// A bucket of keys or tags is *sealed* instead when it first overflows, if max_memory has room for
// that. The master appends one byte to the value, which is a number of *overflow buckets*. A sealed
// bucket never changes again, and its overflow buckets take all later marks. They are never sealed.
// So the size of the tables is part of the replicated data, and no mark is ever moved.
//
//   key     the key of the sealed bucket | number of the overflow bucket u8
//
// A bucket and its overflow buckets are in the same shard (hash.h), so one lock covers them.
//
// Pure.
#ifndef VIGIL_ENGINE_RECORD_CACHE_MARKS_H_
#define VIGIL_ENGINE_RECORD_CACHE_MARKS_H_

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/record/entry.h"

namespace vigil::engine {

// The lowest protocol of the group at which a bucket may be sealed.
inline constexpr uint32_t kProtocolWithOverflowBuckets = 9;

// The kind of object that a key of kCacheDatabase names. In the key, this byte follows the cache's
// name, which has no control characters. Only kEntry and kClaim keys are actually stored.
enum class CacheScope : char { kEntry = 0, kTag = 1, kCache = 2, kClaim = 3 };

std::string CacheKeyOf(std::string_view cache, CacheScope scope, std::string_view rest = {});
// Returns the cache's name, which is the part of `key` before the scope byte.
std::string_view CacheNameIn(std::string_view key);

struct MarkId {
  // Returns the id for any key of kCacheDatabase. The hash is stored, and is the same on every
  // node.
  static MarkId Of(std::string_view key);

  CacheScope scope = CacheScope::kEntry;
  uint64_t hash = 0;
};

// The key in kOwnDatabase of the bucket that holds a given mark.
class BucketKey {
 public:
  static constexpr size_t kBytes = 8;  // The key of an overflow bucket has one more byte.

  // Names one of the bucket's overflow buckets, unless `overflow_buckets` is 0.
  explicit BucketKey(const MarkId& mark, uint8_t overflow_buckets = 0);
  operator std::string_view() const { return {bytes_.data(), size_}; }

 private:
  std::array<char, kBytes + 1> bytes_;
  uint8_t size_ = kBytes;
};

inline constexpr std::string_view kMarkPrefix = "mark/";
// Whether `own_key` is a bucket with the marks of tags or of whole caches.
inline bool IsBucketOfManyEntries(std::string_view own_key) {
  return own_key.starts_with(kMarkPrefix) && own_key.size() >= BucketKey::kBytes &&
         own_key.size() <= BucketKey::kBytes + 1 &&
         own_key[kMarkPrefix.size()] != static_cast<char>(CacheScope::kEntry);
}
// The number of buckets for CacheScope::kCache. A mark's bucket is its hash modulo this number.
inline constexpr size_t kClearBuckets = 64;
// Returns the bucket's number if `own_key` names a bucket for CacheScope::kCache.
std::optional<size_t> ClearBucketOf(std::string_view own_key);

// Returns one key for each of those buckets. These keys have an empty cache name, which no cache
// has. Their mark becomes the floor of the bucket, so invalidating all of them clears all caches.
std::array<std::string, kClearBuckets> KeysOfAllCaches();
inline bool IsKeyOfAllCaches(std::string_view key) {
  return key.starts_with(static_cast<char>(CacheScope::kCache));
}
// Returns the value of a bucket whose floor is the index of the current write.
std::string BucketWithOwnFloor();

// Returns the mark (the index of the last invalidation) for `hash`, or 0 if there is none.
uint64_t FindMark(const KeyState& bucket, uint64_t hash);
// Returns a new value for `bucket`, in which `mark` is set to the index of the current write.
std::string WithMark(const KeyState& bucket, const MarkId& mark);

// Returns the number of overflow buckets of `bucket`, or 0 if the bucket is not sealed.
uint8_t OverflowBucketsOf(const KeyState& bucket);
// Returns the sealed value of `bucket` if WithMark() would drop a mark, and `max_memory` has room
// for overflow buckets. Their number keeps all tables within a sixteenth of `max_memory`. No limit
// (0) counts as 512 MiB. REQUIRES: `bucket` is neither sealed nor an overflow bucket.
std::optional<std::string> SealedIfFull(const KeyState& bucket, const MarkId& mark,
                                        size_t max_memory);

// Like FindMark(), but also searches the overflow bucket, whose state read(key) must return.
template <typename Read>
uint64_t LookUpMark(const KeyState& bucket, const MarkId& mark, Read read) {
  const uint64_t index = FindMark(bucket, mark.hash);
  const uint8_t overflow_buckets = OverflowBucketsOf(bucket);
  if (overflow_buckets == 0) return index;
  return std::max(index, FindMark(read(BucketKey(mark, overflow_buckets)), mark.hash));
}

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_RECORD_CACHE_MARKS_H_
