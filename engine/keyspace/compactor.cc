#include "engine/keyspace/compactor.h"

#include <algorithm>

namespace vigil::engine {
namespace {

// A pass needs this many empty bytes more than the last one left. Less is
// normal, because sizes do not fill their pages.
constexpr size_t kEmptyBytesMin = 32 << 10;
// A table in use takes about 10 bytes per cell. Bytes above this limit
// count as empty.
constexpr size_t kTableBytesPerCell = 20;

// Estimates how many bytes a compaction can free.
size_t EmptyBytes(const Shard& shard, const ShardBytes& bytes) {
  const size_t in_use = shard.cells() * kTableBytesPerCell;
  return bytes.empty_pages() + shard.large_hole_bytes() +
         (bytes.table > in_use ? bytes.table - in_use : 0);
}

}  // namespace

bool Compactor::Needed(Shard& shard) {
  if (running()) return true;
  const ShardBytes bytes = shard.bytes();
  const size_t empty = EmptyBytes(shard, bytes);
  const size_t taken = bytes.pages + bytes.cells - bytes.small_cells;
  left_empty_ = std::min(left_empty_, empty);
  if (empty * 100 <= taken * empty_percent_ ||
      empty <= left_empty_ + kEmptyBytesMin) {
    return false;
  }
  shard.BeginCompaction();
  position_ = 0;
  cells_at_begin_ = shard.cells();
  empty_at_begin_ = EmptyBytes(shard, shard.bytes());
  return true;
}

void Compactor::Step(Shard& shard) {
  shard.Compact(position_);
  if (running()) return;
  const size_t empty = EmptyBytes(shard, shard.bytes());
  // Keys deleted meanwhile may have left holes in segments that were
  // already compacted.
  const bool changed = shard.cells() * 8 < cells_at_begin_ * 7;
  const bool helped = empty * 4 < empty_at_begin_ * 3;
  left_empty_ = changed || helped ? 0 : empty;
}

}  // namespace vigil::engine
