// NearCache: decoded objects in the application's process, in front of Redis. It holds as many
// objects as Vigil holds entries, although an object takes several times the memory of its bytes.
//
// An invalidation can overtake the reply to a GET, because the two use different connections. So a
// reader reserves the key before it asks Redis, and Put stores nothing if the reservation is gone.
// Redis' manual of client-side caching recommends that.
//
// Thread-safe: each shard has a mutex, and evicts by the second-chance algorithm.
#ifndef VIGIL_TESTS_BENCHMARKS_SERVICE_NEAR_CACHE_H_
#define VIGIL_TESTS_BENCHMARKS_SERVICE_NEAR_CACHE_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <list>
#include <mutex>
#include <string>
#include <unordered_map>
#include <utility>

#include "tests/benchmarks/service/messages.h"
#include "tests/benchmarks/service/page_cache.h"

namespace vigil::bench::service {

class NearCache {
 public:
  // Returns null after a miss.
  SharedPage Get(const std::string& key) {
    Shard& shard = ShardOf(key);
    const std::lock_guard lock(shard.mutex);
    const auto found = shard.entries.find(key);
    if (found == shard.entries.end()) return nullptr;
    found->second.used = true;
    return found->second.page;
  }

  // Returns the ticket for Put.
  uint64_t Reserve(const std::string& key) {
    Shard& shard = ShardOf(key);
    const std::lock_guard lock(shard.mutex);
    if (const auto found = shard.entries.find(key); found != shard.entries.end())
      return found->second.ticket;
    while (shard.entries.size() >= kEntriesPerShard) {
      const auto oldest = shard.entries.find(shard.order.front());
      if (std::exchange(oldest->second.used, false)) {
        shard.order.splice(shard.order.end(), shard.order, shard.order.begin());
      } else {
        shard.entries.erase(oldest);
        shard.order.pop_front();
      }
    }
    shard.entries[key] = {.ticket = ++shard.tickets,
                          .place = shard.order.insert(shard.order.end(), key)};
    return shard.tickets;
  }

  void Put(const std::string& key, uint64_t ticket, SharedPage page) {
    Shard& shard = ShardOf(key);
    const std::lock_guard lock(shard.mutex);
    const auto found = shard.entries.find(key);
    if (found != shard.entries.end() && found->second.ticket == ticket)
      found->second.page = std::move(page);
  }

  void Erase(const std::string& key) {
    Shard& shard = ShardOf(key);
    const std::lock_guard lock(shard.mutex);
    if (const auto erased = shard.entries.extract(key)) shard.order.erase(erased.mapped().place);
  }

  void Clear() {
    for (Shard& shard : shards_) {
      const std::lock_guard lock(shard.mutex);
      shard.entries.clear();
      shard.order.clear();
    }
  }

 private:
  static constexpr size_t kShards = 64;
  static constexpr size_t kEntriesPerShard = (kMemoryMib << 20) / kValueBytes / kShards;

  struct Entry {
    SharedPage page = nullptr;  // Null while the key is only reserved.
    uint64_t ticket = 0;
    std::list<std::string>::iterator place = {};
    bool used = false;
  };
  struct Shard {
    std::mutex mutex;
    std::unordered_map<std::string, Entry> entries;
    std::list<std::string> order;
    uint64_t tickets = 0;
  };

  Shard& ShardOf(const std::string& key) {
    return shards_[std::hash<std::string>()(key) % kShards];
  }

  std::array<Shard, kShards> shards_;
};

}  // namespace vigil::bench::service

#endif  // VIGIL_TESTS_BENCHMARKS_SERVICE_NEAR_CACHE_H_
