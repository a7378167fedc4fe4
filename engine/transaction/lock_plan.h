// LockPlan: the shards that a transaction locks: those of its keys, and those of their
// pages. The latter are known only under the locks of the former. If one is missing, all
// are released and locked again, to keep the order.
//
// Thread-safety: for one thread. Lifetime: what the constructor gets outlives it.
#ifndef VIGIL_ENGINE_TRANSACTION_LOCK_PLAN_H_
#define VIGIL_ENGINE_TRANSACTION_LOCK_PLAN_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "engine/keyspace/data_set.h"
#include "engine/transaction/write_path.h"

namespace vigil::engine {

class LockPlan {
 public:
  LockPlan(const DataSet& data, const TransactionScope& scope)
      : data_(data), scope_(scope) {
    if (scope.all_keys) {
      for (size_t i = 0; i < data.shards(); ++i) shards_.push_back(i);
      return;
    }
    for (const KeyName& key : scope.keys) {
      const uint8_t database = data.Physical(key.database);
      keys_.push_back({database, data.Hash(database, key.name)});
      hashes_.push_back(keys_.back().hash);
      Add(ShardOf(hashes_.back(), data.shards()));
    }
    if (hashes_.size() > 1) std::ranges::sort(hashes_);
  }
  void AddOwn(std::string_view key) {
    Add(ShardOf(data_.Hash(kOwnDatabase, key), data_.shards()));
  }

  // Returns use(at) under the locks; or false if the databases were swapped before.
  template <typename Use>
  absl::StatusOr<bool> Lock(Use use) {
    for (;;) {
      absl::InlinedVector<size_t, kInlineKeys> missing;
      absl::StatusOr<bool> result =
          data_.ReadMany(shards_, [&](auto at) -> absl::StatusOr<bool> {
            for (size_t i = 0; i < keys_.size(); ++i) {
              if (at.Physical(scope_.keys[i].database) != keys_[i].database)
                return false;
              if (const auto shard_id = MissingFor(i, at))
                missing.push_back(*shard_id);
            }
            if (!missing.empty()) return false;
            return use(at);
          });
      if (missing.empty()) return result;
      for (const size_t shard_id : missing) Add(shard_id);
    }
  }

  absl::Span<const uint64_t> hashes() const { return hashes_; }  // ascending
  absl::Span<const size_t> shards() const { return shards_; }    // likewise

 private:
  static constexpr size_t kInlineKeys = 8;

  void Add(size_t shard_id) {
    const auto place = std::ranges::lower_bound(shards_, shard_id);
    if (place == shards_.end()) return shards_.push_back(shard_id);
    if (*place != shard_id) shards_.insert(place, shard_id);
  }
  // Pages are in the shard of their head, until that is renamed, or copied to another node.
  std::optional<size_t> MissingFor(size_t i, const DataSet::At& at) const {
    const auto [database, hash] = keys_[i];
    const Shard& shard = at(ShardOf(hash, data_.shards()));
    if (shard.collections() == 0) return std::nullopt;
    const Cell* const head =
        shard.FindStored(hash, database, scope_.keys[i].name);
    const uint64_t id = head == nullptr ? 0 : CollectionIdOf(*head);
    if (id == 0) return std::nullopt;
    const size_t shard_id = data_.ShardOfPages(database, id);
    if (std::ranges::binary_search(shards_, shard_id)) return std::nullopt;
    return shard_id;
  }

  const DataSet& data_;
  const TransactionScope& scope_;
  absl::InlinedVector<DataSet::Location, kInlineKeys> keys_;
  absl::InlinedVector<uint64_t, kInlineKeys> hashes_;
  absl::InlinedVector<size_t, 64> shards_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TRANSACTION_LOCK_PLAN_H_
