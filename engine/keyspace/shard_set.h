// ShardSet: all shards of a data set, without locks, while it is loaded or staged.
//
// Thread-safety: thread-compatible, but entries of different shards may be loaded at the same time.
#ifndef VIGIL_ENGINE_KEYSPACE_SHARD_SET_H_
#define VIGIL_ENGINE_KEYSPACE_SHARD_SET_H_

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "engine/keyspace/shard.h"
#include "engine/record/databases.h"
#include "engine/record/hash.h"
#include "engine/record/record.h"

namespace vigil::engine {

class ShardSet {
 public:
  ShardSet(const ShardOptions& options, size_t shards, PageSource& pool)
      : seed_(options.hash_seed) {
    shards_.reserve(shards);
    for (size_t i = 0; i < shards; ++i) shards_.emplace_back(options, pool);
  }
  ShardSet(uint64_t seed, std::vector<Shard> shards) : seed_(seed), shards_(std::move(shards)) {}

  size_t size() const { return shards_.size(); }
  uint64_t seed() const { return seed_; }
  Shard& operator[](size_t shard_id) { return shards_[shard_id]; }
  size_t used_bytes() const {
    size_t bytes = 0;
    for (const Shard& shard : shards_) bytes += shard.bytes().used();
    return bytes;
  }

  // Applies each effect of `record` to its shard, and a flush to all of them.
  void Apply(const RecordView& record) {
    ForEachEffect(record, [&](const RecordView& effect) {
      if (!ChangesKey(effect)) return;
      const uint64_t hash = HashKey(effect.database, effect.key, seed_);
      shards_[ShardOf(hash, size())].Apply(hash, effect);
      if (effect.database != kOwnDatabase) return;
      if (const auto flushed = FlushedBy(effect.key)) Flush(*flushed, effect.index);
    });
  }
  // Hints that about `keys` keys will be loaded into all shards together. Zero means unknown.
  void Expect(size_t keys) {
    for (Shard& shard : shards_) shard.Expect(keys / size());
  }
  // Inserts an entry of a snapshot. REQUIRES: the entry does not record a flush
  // (record/databases.h).
  void Load(const RecordView& entry) {
    const uint64_t hash = HashKey(entry.database, entry.key, seed_);
    shards_[ShardOf(hash, size())].Load(hash, entry);
  }
  void Flush(uint8_t database, uint64_t floor) {
    for (Shard& shard : shards_) shard.Flush(database, floor);
  }

 private:
  uint64_t seed_;
  std::vector<Shard> shards_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_SHARD_SET_H_
