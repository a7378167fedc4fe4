// The hash of a key. It determines the slice on disk, the shard, the segment
// and the slot in which the key lives.
//
//     63      58 57           48 47                      15 14        0
//     | slice  |               |  segment, from above     |   tag     |
//     | shard, from above      |
//
// XXH3 with a secret seed, so that nobody can choose keys that collide. The
// storage keeps the seed, because the state on disk is sorted by SortKeyOf().
#ifndef VIGIL_ENGINE_RECORD_HASH_H_
#define VIGIL_ENGINE_RECORD_HASH_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace vigil::engine {

// The same key has different hashes in different databases. All pages of a collection
// have the same shard.
uint64_t HashKey(uint8_t database, std::string_view key, uint64_t seed);

inline constexpr int kSliceBits = 6;

inline int SliceOf(uint64_t hash) {
  return static_cast<int>(hash >> (64 - kSliceBits));
}

// The lowest hash of a slice. REQUIRES: slice < 2^kSliceBits.
inline uint64_t FirstHashOf(int slice) {
  return static_cast<uint64_t>(slice) << (64 - kSliceBits);
}

// Sorts hashes in the order in which a snapshot of 64 shards visits them:
// slice, then segment. Only the slice has the same bits as in the hash.
inline uint64_t SortKeyOf(uint64_t hash) {
  constexpr int kUnused = 16 - kSliceBits;  // bits between slice and segment
  constexpr uint64_t kSlice = ~uint64_t{0} << (64 - kSliceBits);
  return (hash & kSlice) | (hash << kUnused & ~kSlice) | (hash & ~kSlice) >> 48;
}

// `shards` is a power of two, up to 2^16.
inline size_t ShardOf(uint64_t hash, size_t shards) {
  return static_cast<size_t>((hash >> 48) * shards >> 16);
}

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_RECORD_HASH_H_
