// Cache: a single shard with an eviction policy, so that tests need no hashes and records.
#ifndef VIGIL_TESTS_ENGINE_KEYSPACE_CACHE_H_
#define VIGIL_TESTS_ENGINE_KEYSPACE_CACHE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/keyspace/shard.h"
#include "engine/memory/page_pool.h"
#include "engine/record/hash.h"

namespace vigil::engine {

class Cache {
 public:
  explicit Cache(Eviction policy) : shard_({.hash_seed = 7, .eviction = policy}, pool_) {}

  void Set(std::string_view key, WallTime expires_at = {}, uint8_t database = 0) {
    Apply({.type = RecordType::kSet,
           .expires_at = expires_at,
           .key = key,
           .value = "v",
           .database = database});
  }
  // Adds a key as if it were loaded from disk.
  void Load(std::string_view key) {
    shard_.Load(HashKey(0, key, 7), {.index = ++index_, .key = key});
  }
  void Delete(std::string_view key) { Apply({.type = RecordType::kDelete, .key = key}); }
  bool Read(std::string_view key, uint8_t database = 0) {
    Cell* const cell = shard_.FindStored(HashKey(database, key, 7), database, key);
    if (cell != nullptr) shard_.Touch(*cell);
    return cell != nullptr;
  }
  bool Has(std::string_view key, uint8_t database = 0) const {
    const uint64_t hash = HashKey(database, key, 7);
    return shard_.FindStored(hash, database, key) != nullptr;
  }
  // Evicts a key and returns it.
  std::optional<std::string> Evict() {
    const Cell* victim = nullptr;
    searches_ = 0;
    do {
      ++searches_;
      victim = shard_.Victim();
    } while (victim == nullptr && shard_.searching_victim());
    if (victim == nullptr) return std::nullopt;
    const std::string key(victim->key());
    Apply({.type = RecordType::kDelete,
           .key = key,
           .database = victim->database(),
           .cause = Cause::kEvicted});
    return key;
  }
  // Uses a key as a client would in a cache of at most `keys` keys: reads it, or sets it after a
  // miss. Returns whether it was a hit.
  bool Use(std::string_view key, size_t keys) {
    if (Read(key)) return true;
    while (shard_.cells() >= keys && Evict()) {
    }
    Set(key);
    return false;
  }
  // Does the periodic work of the housekeeper.
  void SetTick(uint32_t tick) {
    shard_.SetTick(tick);
    while (shard_.needs_purge()) shard_.Purge();
  }
  Shard& shard() { return shard_; }
  size_t keys() const { return shard_.cells(); }
  // The number of searches in the last Evict().
  size_t searches() const { return searches_; }
  size_t policy_bytes() const { return shard_.bytes().policy; }

 private:
  void Apply(RecordView record) {
    record.index = ++index_;
    shard_.Apply(HashKey(record.database, record.key, 7), record);
  }

  PagePool pool_;
  Shard shard_;
  uint64_t index_ = 0;
  size_t searches_ = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_ENGINE_KEYSPACE_CACHE_H_
