// ExemptKeys: the keys that a write names. They are not evicted to free memory
// for it, because it must find what it changes.
//
// Pure, immutable. Lifetime: the names outlive it.
#ifndef VIGIL_ENGINE_KEYSPACE_EXEMPT_KEYS_H_
#define VIGIL_ENGINE_KEYSPACE_EXEMPT_KEYS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "absl/types/span.h"
#include "engine/keyspace/shard.h"

namespace vigil::engine {

class ExemptKeys {
 public:
  struct Key {
    uint64_t hash;
    size_t shard_id;
    uint8_t database;  // physical
    std::string_view name;

    auto operator<=>(const Key&) const = default;
  };
  using Keys = absl::InlinedVector<Key, 2>;

  ExemptKeys() = default;  // none
  explicit ExemptKeys(Keys keys) : keys_(std::move(keys)) {
    std::sort(keys_.begin(), keys_.end());
    keys_.erase(std::unique(keys_.begin(), keys_.end()), keys_.end());
    for (const Key& key : keys_) hashes_.push_back(key.hash);
  }

  // In ascending order.
  absl::Span<const uint64_t> hashes() const { return hashes_; }

  // The least memory that evicting all other keys of a shard frees.
  size_t EvictableBytes(size_t shard_id, const Shard& shard) const {
    size_t bytes = shard.evictable_bytes();
    for (const Key& key : keys_) {
      if (key.shard_id != shard_id) continue;
      if (const Cell* cell = shard.FindStored(key.hash, key.database, key.name))
        bytes -= shard.EvictableBytes(*cell);
    }
    return bytes;
  }

 private:
  Keys keys_;  // each once
  absl::InlinedVector<uint64_t, 2> hashes_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_EXEMPT_KEYS_H_
