// NearCache: a cache in the application's process, in front of Redis, as with client-side caching.
// It has the capacity of the other caches, and pays nothing for invalidations.
//
// Thread-safe: each shard has a mutex, and evicts by the second-chance algorithm.
#ifndef VIGIL_TESTS_BENCHMARKS_PEERS_NEAR_CACHE_H_
#define VIGIL_TESTS_BENCHMARKS_PEERS_NEAR_CACHE_H_

#include <array>
#include <cstddef>
#include <deque>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>

namespace vigil::bench {

class NearCache {
 public:
  std::optional<std::string> Get(const std::string& key) {
    Shard& shard = ShardOf(key);
    const std::lock_guard lock(shard.mutex);
    const auto found = shard.entries.find(key);
    if (found == shard.entries.end()) return std::nullopt;
    found->second.used = true;
    return found->second.value;
  }

  void Put(const std::string& key, const std::string& value) {
    Shard& shard = ShardOf(key);
    const std::lock_guard lock(shard.mutex);
    if (shard.entries.emplace(key, Entry{value}).second) shard.order.push_back(key);
    for (; shard.entries.size() > kEntriesPerShard; shard.order.pop_front()) {
      const auto oldest = shard.entries.find(shard.order.front());
      if (std::exchange(oldest->second.used, false)) {
        shard.order.push_back(oldest->first);
      } else {
        shard.entries.erase(oldest);
      }
    }
  }

 private:
  static constexpr size_t kEntriesPerShard = 900;  // About 1 MiB, with values of 1,000 bytes.

  struct Entry {
    std::string value;
    bool used = false;
  };
  struct Shard {
    std::mutex mutex;
    std::unordered_map<std::string, Entry> entries;
    std::deque<std::string> order;
  };

  Shard& ShardOf(const std::string& key) {
    return shards_[std::hash<std::string>()(key) % shards_.size()];
  }

  std::array<Shard, 64> shards_;
};

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_PEERS_NEAR_CACHE_H_
