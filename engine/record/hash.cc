#include "engine/record/hash.h"

#define XXH_INLINE_ALL
#include "engine/record/cache_marks.h"
#include "engine/record/databases.h"
#include "xxhash.h"

namespace vigil::engine {
namespace {

// Not inlined, so that HashKey() saves no registers for the usual key.
[[gnu::noinline, gnu::flatten]] uint64_t HashInternalKey(uint8_t database, std::string_view key,
                                                         uint64_t seed) {
  const uint64_t hash = XXH3_64bits_withSeed(key.data(), key.size(), seed);
  if (key.size() <= kCollectionIdBytes) return hash;
  if (database == kOwnDatabase && !key.starts_with(kMarkPrefix)) return hash;
  static_assert(BucketKey::kBytes == kCollectionIdBytes);
  constexpr uint64_t kShardBits = ~uint64_t{0} << 48;
  return (hash & ~kShardBits) |
         (XXH3_64bits_withSeed(key.data(), kCollectionIdBytes, seed) & kShardBits);
}

}  // namespace

uint64_t HashKey(uint8_t database, std::string_view key, uint64_t seed) {
  // Multiplying by a large odd constant gives each database a very different seed.
  seed += database * 0x9E3779B97F4A7C15u;
  return database < kPageDatabaseBit ? XXH3_64bits_withSeed(key.data(), key.size(), seed)
                                     : HashInternalKey(database, key, seed);
}

}  // namespace vigil::engine
