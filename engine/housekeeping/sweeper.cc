#include "engine/housekeeping/sweeper.h"

#include <numeric>

namespace vigil::engine {
namespace {

// A shard is compacted when this share of its memory is empty.
constexpr size_t kSweptEmptyPercent = 12;

}  // namespace

Sweeper::Sweeper(DataSet& data)
    : data_(data),
      compactors_(data.shards(), Compactor(kSweptEmptyPercent)),
      used_bytes_(data.shards(), 0) {}

Sweeper::Work Sweeper::Needed(Shard& shard) {
  used_bytes_[shard_id_] = shard.bytes().used();
  if (shard.flushed_cells() > 0) return Work::kErase;
  if (shard.needs_purge()) return Work::kPurge;
  return compactors_[shard_id_].Needed(shard) ? Work::kCompact : Work::kNone;
}

void Sweeper::Step(Shard& shard) {
  switch (work_) {
    case Work::kNone:
      work_ = Needed(shard);
      position_ = work_ == Work::kNone ? HashTable::kPositionEnd : 0;
      return;
    case Work::kErase:
      shard.EraseSomeFlushed();
      if (shard.flushed_cells() == 0) position_ = HashTable::kPositionEnd;
      return;
    case Work::kPurge:
      shard.Purge();
      if (!shard.needs_purge()) position_ = HashTable::kPositionEnd;
      return;
    case Work::kCompact:
      compactors_[shard_id_].Step(shard);
      if (!compactors_[shard_id_].running())
        position_ = HashTable::kPositionEnd;
      return;
  }
}

size_t Sweeper::data_bytes() const {
  return std::accumulate(used_bytes_.begin(), used_bytes_.end(), size_t{0});
}

bool Sweeper::RunUntil(MonoTime deadline) {
  const SystemClock stopwatch;
  while (shard_id_ < data_.shards()) {
    data_.WriteLowPriority(shard_id_, [this](Shard& shard) { Step(shard); });
    if (position_ == HashTable::kPositionEnd) {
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
