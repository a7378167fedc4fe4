// Compactor: decides when the memory of one shard is worth compacting, and then goes through the
// shard segment by segment.
//
// Pure. Thread-safety: thread-compatible; the shard's lock may guard it.
#ifndef VIGIL_ENGINE_KEYSPACE_COMPACTOR_H_
#define VIGIL_ENGINE_KEYSPACE_COMPACTOR_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "engine/keyspace/shard.h"

namespace vigil::engine {

class Compactor {
 public:
  // A pass begins when `empty_percent` of the shard's memory is empty.
  // While large cells have holes, a pass that frees little is repeated up to `retries` times.
  explicit Compactor(size_t empty_percent, size_t retries = 0)
      : empty_percent_(empty_percent), retries_(retries) {}

  // Begins a pass if one is due. Returns whether one is running.
  bool Needed(Shard& shard) {
    if (running()) return true;
    const ShardBytes bytes = shard.bytes();
    const size_t empty = EmptyBytes(shard, bytes);
    const size_t taken = bytes.pages + bytes.cells - bytes.small_cells;
    left_empty_ = std::min(left_empty_, empty);
    if (empty * 100 <= taken * empty_percent_ || empty <= left_empty_ + kEmptyBytesMin) {
      return false;
    }
    shard.BeginCompaction();
    cursor_ = 0;
    cells_at_begin_ = shard.cells();
    empty_at_begin_ = EmptyBytes(shard, shard.bytes());
    return true;
  }

  // Compacts one segment, or a part of it. REQUIRES: running().
  void Step(Shard& shard) {
    shard.Compact(cursor_);
    if (running()) return;
    const size_t empty = EmptyBytes(shard, shard.bytes());
    // The pass is complete. Allow another one at once if this pass freed much, or if many keys were
    // deleted meanwhile, which may have left holes in segments that were already compacted.
    const bool changed = shard.cells() * 8 < cells_at_begin_ * 7;
    const bool helped = empty * 4 < empty_at_begin_ * 3;
    const bool retry = !helped && retried_ < retries_ && shard.large_hole_bytes() > kEmptyBytesMin;
    retried_ = retry ? retried_ + 1 : 0;
    left_empty_ = changed || helped || retry ? 0 : empty;
  }

  bool running() const { return cursor_ < HashTable::kCursorEnd; }

 private:
  // A new pass starts only if the empty bytes have grown by this much since the last pass. Some
  // empty bytes are normal, because size classes do not fill their pages exactly.
  static constexpr size_t kEmptyBytesMin = 32 << 10;
  // A well-filled hash table takes about 10 bytes per cell. Table memory above this many bytes per
  // cell counts as empty.
  static constexpr size_t kTableBytesPerCell = 20;

  // Estimates how many bytes a compaction can free.
  static size_t EmptyBytes(const Shard& shard, const ShardBytes& bytes) {
    const size_t in_use = shard.cells() * kTableBytesPerCell;
    return bytes.empty_pages() + shard.large_hole_bytes() +
           (bytes.table > in_use ? bytes.table - in_use : 0);
  }

  size_t empty_percent_;
  size_t retries_;
  size_t retried_ = 0;
  uint64_t cursor_ = HashTable::kCursorEnd;
  size_t left_empty_ = 0;  // bytes that the last pass could not free
  size_t cells_at_begin_ = 0;
  size_t empty_at_begin_ = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_COMPACTOR_H_
