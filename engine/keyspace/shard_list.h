// ShardList collects the ids of the shards that a thread is about to lock. Pure.
#ifndef VIGIL_ENGINE_KEYSPACE_SHARD_LIST_H_
#define VIGIL_ENGINE_KEYSPACE_SHARD_LIST_H_

#include <bit>
#include <cstddef>
#include <cstdint>

#include "absl/types/span.h"
#include "engine/base/small_vector.h"

namespace vigil::engine {

class ShardList {
 public:
  void Add(size_t shard_id) {
    if (!ids_.empty() && ids_.back() == shard_id) return;
    sorted_ &= ids_.empty() || ids_.back() < shard_id;
    ids_.emplace_back(shard_id);
  }
  // Returns the ids in ascending order, without duplicates. The result is valid until the next
  // Add().
  absl::Span<const size_t> Sorted() {
    if (!sorted_) Sort();
    return ids_;
  }

 private:
  // Sorts the ids and removes duplicates with a bitmap, which is fast because there are few shards.
  [[gnu::noinline]] void Sort() {
    SmallVector<uint64_t, 1> bits;
    for (const size_t id : ids_) {
      while (bits.size() <= id / 64) bits.emplace_back();
      bits[id / 64] |= uint64_t{1} << id % 64;
    }
    ids_.clear();
    for (size_t i = 0; i < bits.size(); ++i) {
      for (uint64_t rest = bits[i]; rest != 0; rest &= rest - 1)
        ids_.emplace_back(64 * i + static_cast<size_t>(std::countr_zero(rest)));
    }
    sorted_ = true;
  }

  bool sorted_ = true;
  SmallVector<size_t, 64> ids_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_SHARD_LIST_H_
