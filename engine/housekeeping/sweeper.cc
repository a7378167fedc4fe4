#include "engine/housekeeping/sweeper.h"

#include <unistd.h>

#include <numeric>

namespace vigil::engine {

Sweeper::Sweeper(DataSet& data)
    : data_(data),
      compactors_(data.shards(), Compactor(kSweptEmptyPercent, Retries())),
      used_bytes_(data.shards(), 0) {}

bool Sweeper::RunUntil(MonoTime deadline) {
  const SystemClock stopwatch;
  while (shard_id_ < data_.shards()) {
    if (data_.WriteLowPriority(shard_id_, [this](Shard& shard) { return Step(shard); })) {
      // Check the same shard again after erasing or purging, because it may now be worth
      // compacting.
      const bool again = work_ == Work::kErase || work_ == Work::kPurge;
      work_ = Work::kNone;
      if (!again) ++shard_id_;
    }
    if (stopwatch.Mono() >= deadline) return false;
  }
  shard_id_ = 0;
  return true;
}

size_t Sweeper::data_bytes() const {
  return std::accumulate(used_bytes_.begin(), used_bytes_.end(), size_t{0});
}

size_t Sweeper::Retries() { return static_cast<size_t>(getpagesize()) / (8 << 10); }

Sweeper::Work Sweeper::Needed(Shard& shard) {
  used_bytes_[shard_id_] = shard.bytes().used();
  if (shard.flushed_cells() > 0) return Work::kErase;
  if (shard.needs_purge()) return Work::kPurge;
  return compactors_[shard_id_].Needed(shard) ? Work::kCompact : Work::kNone;
}

bool Sweeper::Step(Shard& shard) {
  switch (work_) {
    case Work::kNone:
      work_ = Needed(shard);
      return work_ == Work::kNone;
    case Work::kErase:
      shard.EraseSomeFlushed();
      return shard.flushed_cells() == 0;
    case Work::kPurge:
      shard.Purge();
      return !shard.needs_purge();
    case Work::kCompact:
      compactors_[shard_id_].Step(shard);
      return !compactors_[shard_id_].running();
  }
  return true;
}

}  // namespace vigil::engine
