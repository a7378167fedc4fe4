#include "engine/housekeeping/sweeper.h"

#include <algorithm>

namespace vigil::engine {
namespace {

// A shard is compacted when this share of its pages is empty, and this many
// bytes more than the last compaction left. Less is normal, because sizes do
// not fill their pages.
constexpr size_t kEmptyShare = 8;  // an eighth
constexpr size_t kEmptyBytesMin = 64 << 10;
// A table in use takes about 10 bytes per cell. Bytes above this limit
// count as empty.
constexpr size_t kTableBytesPerCell = 20;

// Estimates how many bytes a compaction can free.
size_t EmptyBytes(const Shard& shard, const ShardBytes& bytes) {
  const size_t in_use = shard.cells() * kTableBytesPerCell;
  return bytes.empty_pages() +
         (bytes.table > in_use ? bytes.table - in_use : 0);
}

}  // namespace

Sweeper::Work Sweeper::Needed(const Shard& shard) {
  if (shard.flushed_cells() > 0) return Work::kErase;
  if (shard.needs_purge()) return Work::kPurge;
  const ShardBytes bytes = shard.bytes();
  const size_t empty = EmptyBytes(shard, bytes);
  size_t& left = left_empty_[shard_id_];
  left = std::min(left, empty);
  return empty * kEmptyShare > bytes.pages && empty > left + kEmptyBytesMin
             ? Work::kCompact
             : Work::kNone;
}

void Sweeper::Step(Shard& shard) {
  switch (work_) {
    case Work::kNone:
      work_ = Needed(shard);
      position_ = work_ == Work::kNone ? Table::kPositionEnd : 0;
      if (work_ == Work::kCompact) Begin(shard);
      return;
    case Work::kErase:
      shard.EraseSomeFlushed();
      if (shard.flushed_cells() == 0) position_ = Table::kPositionEnd;
      return;
    case Work::kPurge:
      shard.Purge();
      if (!shard.needs_purge()) position_ = Table::kPositionEnd;
      return;
    case Work::kCompact:
      shard.Compact(position_);
      if (position_ == Table::kPositionEnd) End(shard);
      return;
  }
}

void Sweeper::Begin(Shard& shard) {
  shard.BeginCompaction();
  cells_at_begin_ = shard.cells();
  empty_at_begin_ = EmptyBytes(shard, shard.bytes());
}

void Sweeper::End(const Shard& shard) {
  const size_t empty = EmptyBytes(shard, shard.bytes());
  // Keys deleted meanwhile may have left holes in segments that were
  // already compacted.
  const bool changed = shard.cells() * 8 < cells_at_begin_ * 7;
  const bool helped = empty * 4 < empty_at_begin_ * 3;
  left_empty_[shard_id_] = changed || helped ? 0 : empty;
}

bool Sweeper::RunUntil(MonoTime deadline) {
  const SystemClock stopwatch;
  while (shard_id_ < data_.shards()) {
    data_.WriteLowPriority(shard_id_, [this](Shard& shard) { Step(shard); });
    if (position_ == Table::kPositionEnd) {
      // After the other kinds of work, the shard may be worth a compaction.
      const bool again = work_ == Work::kErase || work_ == Work::kPurge;
      work_ = Work::kNone;
      position_ = 0;
      if (!again) ++shard_id_;
    }
    if (stopwatch.Mono() >= deadline) return false;
  }
  shard_id_ = 0;
  return true;
}

}  // namespace vigil::engine
