// The hash of a key. It determines the shard, the segment and the slot in which the key lives.
//
//     63                 48 47                      15 14        0
//     | shard (top bits)   |  segment (top bits)      |   tag     |
//
// The hash is XXH3 with a secret seed, so that an attacker cannot choose keys that collide. The
// storage keeps the seed, so that a snapshot is loaded in hash table order.
#ifndef VIGIL_ENGINE_RECORD_HASH_H_
#define VIGIL_ENGINE_RECORD_HASH_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace vigil::engine {

// The same key has different hashes in different databases. All pages of one collection get the
// same shard bits, so that one lock covers them. So do a bucket of invalidation marks and its
// overflow buckets (cache_marks.h).
uint64_t HashKey(uint8_t database, std::string_view key, uint64_t seed);

// `shards` is a power of two, up to 2^16.
inline size_t ShardOf(uint64_t hash, size_t shards) {
  return static_cast<size_t>((hash >> 48) * shards >> 16);
}

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_RECORD_HASH_H_
