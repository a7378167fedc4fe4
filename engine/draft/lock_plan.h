// LockPlan locks the shards that a transaction needs, and looks up each of its keys once.
//
// A transaction needs the shards of its keys. It also needs the shards that hold a collection's
// pages or a cache entry's invalidation mark (the log index of its last invalidation). These
// further shards are determined while the keys' shards are locked. If a further shard is not locked
// yet, the plan releases all locks and starts again, so that shards are always locked in ascending
// order.
//
// Thread-safety: used by one thread. Lifetime: the constructor's arguments must outlive the plan.
#ifndef VIGIL_ENGINE_DRAFT_LOCK_PLAN_H_
#define VIGIL_ENGINE_DRAFT_LOCK_PLAN_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "engine/base/coding.h"
#include "engine/base/small_vector.h"
#include "engine/keyspace/data_set.h"

namespace vigil::engine {

class LockPlan {
 public:
  LockPlan(const DataSet& data, absl::Span<const KeyName> keys, bool all_keys)
      : data_(data), names_(keys), all_keys_(all_keys) {}
  LockPlan(const LockPlan&) = delete;

  void AddOwn(std::string_view key);
  void AddShard(size_t shard_id) { several().shards.Add(shard_id); }
  // Locks the shards. Calls on_wait() before it waits for a lock that another thread holds.
  template <typename OnWait>
  void Lock(OnWait on_wait) {
    if (names_.size() == 1 && !all_keys_ && !several_) {
      Key key = Hash(names_[0]);
      const size_t shard_id = ShardOf(key.stored.hash, data_.shards());
      at_ = data_.Lock({&shard_id, 1}, on_wait);
      locked_ = {&(only_shard_ = shard_id), 1};
      Shard& shard = at_(shard_id);
      key.Found(
          {&shard, key.stored.hash, shard.FindStored(key.stored.hash, key.database, key.name)});
      keys_ = {last_ = std::construct_at(&only_key_, key), 1};
      if (at_.Physical(names_[0].database) == key.database &&
          FurtherShardOf(key).value_or(shard_id) == shard_id)
        return;
      Unlock();
    }
    LockSeveral(on_wait);
  }
  // Releases the locks. It must be called even if Lock() threw an exception.
  void Unlock() { at_.Unlock(std::exchange(locked_, {})); }

  // --- The methods below may be called between Lock() and Unlock().
  const DataSet& data() const { return data_; }
  const DataSet::At& at() const { return at_; }
  bool all_keys() const { return all_keys_; }
  absl::Span<const size_t> shards() const { return locked_; }

  // REQUIRES: the key's shard is locked.
  KeyRef Find(uint8_t physical, std::string_view key) const {
    return {physical, key, at_.Find(data_.Hash(physical, key), physical, key)};
  }
  // Looks up `key`. The result's `shard` is null if the transaction did not declare the key.
  CellRef FindDeclared(uint8_t physical, std::string_view key) {
    if (last_ != nullptr && last_->Is(physical, key) && last_->is_current()) return last_->stored;
    return FindOther(physical, key);
  }

 private:
  struct Key {
    bool Is(uint8_t physical, std::string_view key) const {
      return database == physical && name.size() == key.size() &&
             (name.data() == key.data() || BytesEqual(name, key));
    }
    void Found(const CellRef& found) {
      stored = found;
      moves = found.shard->moves();
    }
    // Returns false if a commit under the same locks may have moved the key's cell since the
    // lookup.
    bool is_current() const { return moves == stored.shard->moves(); }

    uint8_t database;  // The physical database number.
    std::string_view name;
    CellRef stored;
    uint64_t moves;  // The value of Shard::moves() when `stored` was looked up.
  };
  // State that the fast path for a single key does not need.
  struct Several {
    // The constructor is user-provided, because with "= default" value-initialization would fill
    // the vectors' inline storage with zeros.
    Several() {}
    ShardList shards;
    SmallVector<Key, 32> keys;
    std::vector<uint64_t> hashes;  // The keys' hashes in ascending order, filled on first use.
  };

  Key Hash(const KeyName& key) const {
    const uint8_t database = data_.Physical(key.database);
    return {database, key.name, {.hash = data_.Hash(database, key.name)}};
  }
  // Returns the further shard that a key needs, if any. For a collection, this is the shard of its
  // pages. The pages start in the key's own shard, but the two shards may differ after the key was
  // renamed, or on another node. For a cache key, the further shard is the shard of the key's
  // invalidation mark.
  std::optional<size_t> FurtherShardOf(const Key& head) const {
    if (head.database == kCacheDatabase) return ShardOfMark(head.name);
    const Cell* const cell = head.stored.cell;
    const uint64_t id = cell == nullptr ? 0 : CollectionIdOf(*cell);
    if (id == 0) return std::nullopt;
    return data_.ShardOfPages(head.database, id);
  }
  size_t ShardOfMark(std::string_view key) const;
  Several& several() { return several_ ? *several_ : several_.emplace(); }
  void LockSeveral(absl::FunctionRef<void()> on_wait);
  // Looks up all keys. Unlocks and returns false if databases were swapped since the keys were
  // hashed, or if further shards must be locked.
  bool FindSeveral();
  CellRef FindOther(uint8_t physical, std::string_view key);

  const DataSet& data_;
  const absl::Span<const KeyName> names_;
  const bool all_keys_;
  DataSet::At at_;
  absl::Span<const size_t> locked_;
  absl::Span<Key> keys_;
  Key* last_ = nullptr;  // The key that was requested last. Keys are mostly used in order.
  union {
    Key only_key_;  // The union leaves this member uninitialized until Lock().
  };
  size_t only_shard_;
  std::optional<Several> several_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_DRAFT_LOCK_PLAN_H_
