// Sweeper: frees the memory of flushed keys, of deleted keys in the eviction
// queues, and of pages and segments that have become mostly empty.
//
// It writes no record: a master and a replica sweep alike, each for itself. A
// shard is locked for one segment at a time.
//
// Thread-safety: one caller at a time. Lifetime: `data` outlives it.
#ifndef VIGIL_ENGINE_HOUSEKEEPING_SWEEPER_H_
#define VIGIL_ENGINE_HOUSEKEEPING_SWEEPER_H_

#include <cstddef>
#include <vector>

#include "engine/concurrency/clock.h"
#include "engine/keyspace/compactor.h"
#include "engine/keyspace/data_set.h"

namespace vigil::engine {

class Sweeper {
 public:
  explicit Sweeper(DataSet& data);

  // Returns true when nothing is left to do, false if `deadline`, of
  // SystemClock, passed first.
  bool RunUntil(MonoTime deadline);

  // The size of the data set, as it was when each shard was last looked at.
  size_t data_bytes() const;

 private:
  // Each pass merges holes between large cells, but frees only those that span a
  // page of the system. That takes one pass with pages of 4 KiB, and about eight
  // with pages of 64 KiB.
  static size_t Retries();

  // A shard is compacted when this share of its memory is empty.
  static constexpr size_t kSweptEmptyPercent = 12;

  enum class Work { kNone, kErase, kPurge, kCompact };

  // What shard_id_ needs.
  Work Needed(Shard& shard);

  // Does a piece of work_: one segment, or about as much. True: it was the last.
  bool Step(Shard& shard);

  DataSet& data_;
  std::vector<Compactor> compactors_;  // by shard
  std::vector<size_t> used_bytes_;     // by shard
  size_t shard_id_ = 0;
  Work work_ = Work::kNone;  // under way in shard_id_
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_HOUSEKEEPING_SWEEPER_H_
