// LockPlan: locks the shards of a transaction, and finds its keys in them, each once. The
// shards are those of the keys, and those of their pages or marks. The latter are known only under the
// locks of the former. If one is missing, all are released and locked again, to keep the order.
//
// Thread-safety: for one thread. Lifetime: what the constructor gets outlives it.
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
  // Calls on_wait() if another thread holds a lock.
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
  // Call it also after an exception of Lock().
  void Unlock() { at_.Unlock(std::exchange(locked_, {})); }

  // --- Between the two.
  const DataSet& data() const { return data_; }
  const DataSet::At& at() const { return at_; }
  bool all_keys() const { return all_keys_; }
  absl::Span<const size_t> shards() const { return locked_; }

  // REQUIRES: the key's shard is locked.
  KeyRef Find(uint8_t physical, std::string_view key) const {
    return {physical, key, at_.Find(data_.Hash(physical, key), physical, key)};
  }
  // Of any key; it has no shard if it was not declared.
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
    // A commit within the locks may have moved its cell.
    bool is_current() const { return moves == stored.shard->moves(); }

    uint8_t database;  // physical
    std::string_view name;
    CellRef stored;
    uint64_t moves;  // of the shard, when `stored` was found
  };
  // What a single key does without.
  struct Several {
    Several() {}  // NOLINT: "= default" would fill the vectors with zeros
    ShardList shards;
    SmallVector<Key, 32> keys;
    std::vector<uint64_t> hashes;  // of the keys, ascending, once they are needed
  };

  Key Hash(const KeyName& key) const {
    const uint8_t database = data_.Physical(key.database);
    return {database, key.name, {.hash = data_.Hash(database, key.name)}};
  }
  // Pages are in the shard of their head, until that is renamed, or copied to another node.
  // A key of a cache needs the shard of its mark.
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
  // False: the databases were swapped since the keys were hashed, or shards were missing.
  bool FindSeveral();
  CellRef FindOther(uint8_t physical, std::string_view key);

  const DataSet& data_;
  const absl::Span<const KeyName> names_;
  const bool all_keys_;
  DataSet::At at_;
  absl::Span<const size_t> locked_;
  absl::Span<Key> keys_;
  Key* last_ = nullptr;  // asked for: keys are mostly used in their order
  union {
    Key only_key_;  // not initialized
  };
  size_t only_shard_;
  std::optional<Several> several_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_DRAFT_LOCK_PLAN_H_
