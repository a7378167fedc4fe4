// Marks: for each key, tag or cache that was invalidated, the log index of its last invalidation.
// A value whose load began before such an index is outdated.
//
// Marks are kept in three hash tables of a fixed size, one for each scope. Each bucket is a cell of
// kOwnDatabase, so the log, the disk and a full sync carry it, and no policy evicts it.
//
//   key     "mark/" | CacheScope | number of the bucket u16
//   value   | floor u64 | hash u64 | index u64 | hash u64 | index u64 | ...     the oldest first
//
// A full bucket forgets its oldest mark, and raises its floor to that index. The floor is the mark
// of every hash that the bucket does not list. So a mark never falls: forgetting one, or a collision
// of hashes, can cause a miss, but cannot bring an old value back.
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

// What a key of kCacheDatabase names. The byte follows the cache's name, which has no control
// characters. Only entries and claims have cells.
enum class CacheScope : char { kEntry = 0, kTag = 1, kCache = 2, kClaim = 3 };

std::string CacheKeyOf(std::string_view cache, CacheScope scope, std::string_view rest = {});
// Returns the front of `key`, up to its scope.
std::string_view CacheNameIn(std::string_view key);

struct MarkId {
  // Of any key of kCacheDatabase. The hash is the same on every node, and is stored.
  static MarkId Of(std::string_view key);

  CacheScope scope = CacheScope::kEntry;
  uint64_t hash = 0;
};

// The key of the bucket that has a mark.
class BucketKey {
 public:
  explicit BucketKey(const MarkId& mark);
  operator std::string_view() const {  // NOLINT
    return {bytes_.data(), bytes_.size()};
  }

 private:
  std::array<char, 8> bytes_;
};

inline constexpr std::string_view kMarkPrefix = "mark/";
// Whether `own_key` is a bucket with the marks of tags or of whole caches.
inline bool IsBucketOfManyEntries(std::string_view own_key) {
  return own_key.starts_with(kMarkPrefix) && own_key.size() > kMarkPrefix.size() &&
         own_key[kMarkPrefix.size()] != static_cast<char>(CacheScope::kEntry);
}
// Of the table for CacheScope::kCache. A mark's bucket is its hash modulo this.
inline constexpr size_t kClearBuckets = 64;
// Returns the number of the bucket if `own_key` is one of that table.
std::optional<size_t> ClearBucketOf(std::string_view own_key);

// Returns the mark of `hash`; 0: there is none.
uint64_t FindMark(const KeyState& bucket, uint64_t hash);
// Returns the new value of `bucket`, in which `mark` has the index of the record that stores it.
std::string WithMark(const KeyState& bucket, const MarkId& mark);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_RECORD_CACHE_MARKS_H_
