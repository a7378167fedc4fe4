// InvalidationFilter: a counting Bloom filter, with one hash function, of the invalidations of one
// cache that have not reached this node's stored data. A hit on a key that the filter does not
// cover needs no lock of CacheCore. The invalidation of a tag or of the cache covers every key.
//
// All keys are full keys in kCacheDatabase.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_INTERNAL_CACHE_INVALIDATION_FILTER_H_
#define VIGIL_INTERNAL_CACHE_INVALIDATION_FILTER_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/record/cache_marks.h"

namespace vigil {

class InvalidationFilter {
 public:
  void Add(std::string_view key) {
    ++counters_[CounterOf(key)];
    ++size_;
  }
  // REQUIRES: `key` was added.
  void Remove(std::string_view key) {
    --size_;
    --counters_[CounterOf(key)];
  }

  // Returns false only if no invalidation covers the entry of `key`.
  bool MayCover(std::string_view key) const { return size_ != 0 && IsCounted(key); }
  size_t size() const { return size_; }

 private:
  static constexpr size_t kEntryCounters = 256;
  static constexpr size_t kAllKeys = kEntryCounters;

  static size_t CounterOf(std::string_view key) {
    const engine::MarkId mark = engine::MarkId::Of(key);
    return mark.scope == engine::CacheScope::kEntry ? mark.hash % kEntryCounters : kAllKeys;
  }
  // LocalInvalidations may add a clear of the cache, and then remove the keys that the clear
  // replaces. Reading the key's counter first sees one of the two. The first test only avoids
  // hashing the key.
  [[gnu::noinline]] bool IsCounted(std::string_view key) const {
    return counters_[kAllKeys] != 0 || counters_[CounterOf(key)] != 0 || counters_[kAllKeys] != 0;
  }

  std::atomic<size_t> size_{0};
  std::array<std::atomic<uint32_t>, kEntryCounters + 1> counters_ = {};
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_INVALIDATION_FILTER_H_
