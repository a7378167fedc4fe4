// BigKeyScanner: finds the largest keys, by looking at all keys again and again, a
// few at a time. It rests while the data do not change.
//
// Thread-safety: one caller of Step() at a time; big_keys() from any thread.
#ifndef VIGIL_ENGINE_HOUSEKEEPING_BIG_KEY_SCANNER_H_
#define VIGIL_ENGINE_HOUSEKEEPING_BIG_KEY_SCANNER_H_

#include <cstddef>
#include <cstdint>
#include <utility>

#include "engine/concurrency/mutex.h"
#include "engine/keyspace/data_set.h"
#include "engine/record/databases.h"
#include "engine/stats/big_keys.h"

namespace vigil::engine {

class BigKeyScanner {
 public:
  explicit BigKeyScanner(const DataSet& data) : data_(data) {}

  // Tells whether the data have changed. A load changes them without the log.
  struct Version {
    uint64_t last_index = 0;
    size_t data_bytes = 0;
    bool operator==(const Version&) const = default;
  };

  // Looks at the next few thousand keys, unless a whole round has seen this version.
  void Step(Version version) {
    const bool between_rounds = shard_id_ == 0 && position_ == 0;
    if (between_rounds && std::exchange(began_at_, version) == version) return;
    for (int i = 0; i < kSegmentsPerStep; ++i) {
      data_.ReadLowPriority(shard_id_, [this](const Shard& shard) {
        shard.VisitSome(position_, [this](const Cell& cell) {
          if (IsHidden(cell.database())) return;
          under_way_.Add(cell.database(), cell.key(),
                         cell.value().size() + PageBytesOf(cell));
        });
      });
      if (position_ < HashTable::kPositionEnd) continue;
      position_ = 0;
      if (++shard_id_ < data_.shards()) continue;
      shard_id_ = 0;
      BigKeys done = std::exchange(under_way_, {});
      MutexLock lock(mu_);
      complete_ = std::move(done);
      return;
    }
  }

  // The result of the last complete round.
  BigKeys big_keys() const {
    MutexLock lock(mu_);
    return complete_;
  }

 private:
  // Segments in one step: about a millisecond and a half of work, so about
  // 1 % of a core.
  static constexpr int kSegmentsPerStep = 16;

  const DataSet& data_;
  size_t shard_id_ = 0;
  uint64_t position_ = 0;
  Version began_at_;  // of the latest round
  BigKeys under_way_;

  mutable Mutex mu_;
  BigKeys complete_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_HOUSEKEEPING_BIG_KEY_SCANNER_H_
