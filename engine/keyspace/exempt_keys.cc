#include "engine/keyspace/exempt_keys.h"

#include <algorithm>
#include <utility>

namespace vigil::engine {

ExemptKeys::ExemptKeys(Keys keys) : keys_(std::move(keys)) {
  std::sort(keys_.begin(), keys_.end());
  keys_.erase(std::unique(keys_.begin(), keys_.end()), keys_.end());
  for (const Key& key : keys_) hashes_.push_back(key.hash);
}

size_t ExemptKeys::EvictableBytes(size_t shard,
                                  const Keyspace& keyspace) const {
  size_t bytes = keyspace.evictable_bytes();
  for (const Key& key : keys_) {
    if (key.shard != shard) continue;
    if (const Cell* cell =
            keyspace.FindStored(key.hash, key.database, key.name))
      bytes -= keyspace.EvictableBytes(*cell);
  }
  return bytes;
}

}  // namespace vigil::engine
