// ExemptKeys: the keys that a write names. They are not evicted to free memory
// for it, because it must find what it changes.
//
// Pure, immutable. Lifetime: the names outlive it.
#ifndef VIGIL_ENGINE_KEYSPACE_EXEMPT_KEYS_H_
#define VIGIL_ENGINE_KEYSPACE_EXEMPT_KEYS_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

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
  explicit ExemptKeys(Keys keys);

  // In ascending order.
  absl::Span<const uint64_t> hashes() const { return hashes_; }
  // The least memory that evicting all other keys of a shard frees.
  size_t EvictableBytes(size_t shard_id, const Shard& shard) const;

 private:
  Keys keys_;  // each once
  absl::InlinedVector<uint64_t, 2> hashes_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_EXEMPT_KEYS_H_
