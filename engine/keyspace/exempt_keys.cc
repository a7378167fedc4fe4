#include "engine/keyspace/exempt_keys.h"

#include <algorithm>
#include <utility>

namespace vigil::engine {

ExemptKeys::ExemptKeys(Keys keys) : keys_(std::move(keys)) {
  std::sort(keys_.begin(), keys_.end());
  keys_.erase(std::unique(keys_.begin(), keys_.end()), keys_.end());
  for (const Key& key : keys_) hashes_.push_back(key.hash);
}

size_t ExemptKeys::EvictableBytes(size_t shard_id, const Shard& shard) const {
  size_t bytes = shard.evictable_bytes();
  for (const Key& key : keys_) {
    if (key.shard_id != shard_id) continue;
    if (const Cell* cell = shard.FindStored(key.hash, key.database, key.name))
      bytes -= shard.EvictableBytes(*cell);
  }
  return bytes;
}

}  // namespace vigil::engine
