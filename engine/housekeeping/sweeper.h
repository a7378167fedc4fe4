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
#include <cstdint>
#include <vector>

#include "engine/base/clock.h"
#include "engine/keyspace/data_set.h"

namespace vigil::engine {

class Sweeper {
 public:
  explicit Sweeper(DataSet& data)
      : data_(data), left_empty_(data.shards(), 0) {}

  // Returns true when nothing is left to do, false if `deadline`, of
  // SystemClock, passed first.
  bool RunUntil(MonoTime deadline);

 private:
  enum class Work { kNone, kErase, kPurge, kCompact };
  // What shard_id_ needs.
  Work Needed(const Shard& shard);
  // Called before and after the compaction of a shard.
  void Begin(Shard& shard);
  void End(const Shard& shard);
  // Does a piece of work_: one segment, or about as much.
  void Step(Shard& shard);

  DataSet& data_;
  // By shard: the empty bytes that the last compaction could not free.
  std::vector<size_t> left_empty_;
  size_t shard_id_ = 0;
  Work work_ = Work::kNone;  // under way in shard_id_
  uint64_t position_ = 0;
  size_t cells_at_begin_ = 0;
  size_t empty_at_begin_ = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_HOUSEKEEPING_SWEEPER_H_
