// A *mark* is the log index at which a key, a tag or a whole cache was last invalidated. A value
// whose load began before that index is outdated.
//
// Marks are kept in three hash tables of a fixed size, one for each scope. Each bucket is a key of
// kOwnDatabase, so it is logged, stored and replicated like other data, but is never evicted.
//
//   key     "mark/" | CacheScope | number of the bucket u16
//   value   | floor u64 | hash u64 | index u64 | hash u64 | index u64 | ...     the oldest first
//
// A full bucket drops its oldest mark, and raises its floor to that mark. The floor is the mark of
// every hash that the bucket does not list. So a mark never decreases. A dropped mark or a hash
// collision can cause a cache miss, but cannot bring back an outdated value.
//
// Pure.
#ifndef VIGIL_ENGINE_RECORD_CACHE_MARKS_H_
#define VIGIL_ENGINE_RECORD_CACHE_MARKS_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/record/entry.h"

namespace vigil::engine {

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
  explicit BucketKey(const MarkId& mark);
  operator std::string_view() const { return {bytes_.data(), bytes_.size()}; }

 private:
  std::array<char, 8> bytes_;
};

inline constexpr std::string_view kMarkPrefix = "mark/";
// Whether `own_key` is a bucket with the marks of tags or of whole caches.
inline bool IsBucketOfManyEntries(std::string_view own_key) {
  return own_key.starts_with(kMarkPrefix) && own_key.size() > kMarkPrefix.size() &&
         own_key[kMarkPrefix.size()] != static_cast<char>(CacheScope::kEntry);
}
// The number of buckets for CacheScope::kCache. A mark's bucket is its hash modulo this number.
inline constexpr size_t kClearBuckets = 64;
// Returns the bucket's number if `own_key` names a bucket for CacheScope::kCache.
std::optional<size_t> ClearBucketOf(std::string_view own_key);

// Returns the mark (the index of the last invalidation) for `hash`, or 0 if there is none.
uint64_t FindMark(const KeyState& bucket, uint64_t hash);
// Returns a new value for `bucket`, in which `mark` is set to the index of the current write.
std::string WithMark(const KeyState& bucket, const MarkId& mark);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_RECORD_CACHE_MARKS_H_
