// Sweeper frees the memory of flushed keys, of deleted keys in the eviction queues, and of slab
// pages and hash table segments that have become mostly empty.
//
// Sweeping writes no record, so masters and replicas sweep independently. A shard is locked for one
// segment at a time.
//
// Thread-safety: one caller at a time. Lifetime: `data` must outlive the sweeper.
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

  // Returns true if no work is left, and false if `deadline` (on SystemClock) passed first.
  bool RunUntil(MonoTime deadline);

  // Returns the size of the data set, using each shard's size at the sweeper's last visit.
  size_t data_bytes() const;

 private:
  // Returns how often to repeat a compaction that freed little memory. Each pass merges some of the
  // holes between large values, but a hole can be returned to the system only once it spans a whole
  // system page. Holes reach that size in one pass with 4 KiB pages, and in about eight passes with
  // 64 KiB pages.
  static size_t Retries();

  // A shard is compacted when this share of its memory is empty.
  static constexpr size_t kSweptEmptyPercent = 12;

  enum class Work { kNone, kErase, kPurge, kCompact };

  // Returns the kind of work that the current shard needs.
  Work Needed(Shard& shard);

  // Does about one segment's worth of work_. Returns true if work_ is finished.
  bool Step(Shard& shard);

  DataSet& data_;
  std::vector<Compactor> compactors_;  // Indexed by shard.
  std::vector<size_t> used_bytes_;     // Indexed by shard.
  size_t shard_id_ = 0;
  Work work_ = Work::kNone;  // The work in progress in the shard shard_id_.
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_HOUSEKEEPING_SWEEPER_H_
