// Sweeper: frees the memory of flushed keys, of deleted keys in the eviction
// queues, and of pages and segments that have become mostly empty.
//
// It writes no record: a master and a replica sweep alike, each for itself. A
// shard is locked for one segment at a time.
//
// Thread-safety: one caller at a time. Lifetime: `data` outlives it.
#ifndef VIGIL_ENGINE_HOUSEKEEPING_SWEEPER_H_
#define VIGIL_ENGINE_HOUSEKEEPING_SWEEPER_H_

#include <unistd.h>

#include <cstddef>
#include <numeric>
#include <vector>

#include "engine/concurrency/clock.h"
#include "engine/keyspace/compactor.h"
#include "engine/keyspace/data_set.h"

namespace vigil::engine {

class Sweeper {
 public:
  explicit Sweeper(DataSet& data)
      : data_(data),
        compactors_(data.shards(), Compactor(kSweptEmptyPercent, Retries())),
        used_bytes_(data.shards(), 0) {}

  // Returns true when nothing is left to do, false if `deadline`, of
  // SystemClock, passed first.
  bool RunUntil(MonoTime deadline) {
    const SystemClock stopwatch;
    while (shard_id_ < data_.shards()) {
      if (data_.WriteLowPriority(
              shard_id_, [this](Shard& shard) { return Step(shard); })) {
        // After the other kinds of work, the shard may be worth a compaction.
        const bool again = work_ == Work::kErase || work_ == Work::kPurge;
        work_ = Work::kNone;
        if (!again) ++shard_id_;
      }
      if (stopwatch.Mono() >= deadline) return false;
    }
    shard_id_ = 0;
    return true;
  }

  // The size of the data set, as it was when each shard was last looked at.
  size_t data_bytes() const {
    return std::accumulate(used_bytes_.begin(), used_bytes_.end(), size_t{0});
  }

 private:
  // Each pass merges holes between large cells, but frees only those that span a
  // page of the system. That takes one pass with pages of 4 KiB, and about eight
  // with pages of 64 KiB.
  static size_t Retries() {
    return static_cast<size_t>(getpagesize()) / (8 << 10);
  }

  // A shard is compacted when this share of its memory is empty.
  static constexpr size_t kSweptEmptyPercent = 12;

  enum class Work { kNone, kErase, kPurge, kCompact };

  // What shard_id_ needs.
  Work Needed(Shard& shard) {
    used_bytes_[shard_id_] = shard.bytes().used();
    if (shard.flushed_cells() > 0) return Work::kErase;
    if (shard.needs_purge()) return Work::kPurge;
    return compactors_[shard_id_].Needed(shard) ? Work::kCompact : Work::kNone;
  }

  // Does a piece of work_: one segment, or about as much. True: it was the last.
  bool Step(Shard& shard) {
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

  DataSet& data_;
  std::vector<Compactor> compactors_;  // by shard
  std::vector<size_t> used_bytes_;     // by shard
  size_t shard_id_ = 0;
  Work work_ = Work::kNone;  // under way in shard_id_
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_HOUSEKEEPING_SWEEPER_H_
