// BigKeyScanner finds the largest keys by scanning all keys repeatedly, a few at a time. It pauses
// while the data do not change.
//
// Thread-safety: only one thread at a time may call Step(). Any thread may call big_keys().
#ifndef VIGIL_ENGINE_HOUSEKEEPING_BIG_KEY_SCANNER_H_
#define VIGIL_ENGINE_HOUSEKEEPING_BIG_KEY_SCANNER_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "engine/concurrency/mutex.h"
#include "engine/keyspace/data_set.h"
#include "engine/record/databases.h"
#include "engine/stats/big_keys.h"

namespace vigil::engine {

class BigKeyScanner {
 public:
  explicit BigKeyScanner(const DataSet& data) : data_(data) {}

  // Identifies a state of the data. It includes the size, because loading a data set changes the
  // data without changing the log index.
  struct Version {
    uint64_t last_index = 0;
    size_t data_bytes = 0;
    bool operator==(const Version&) const = default;
  };

  // Scans the next few thousand keys, unless a complete round has already scanned `version`. If an
  // allocation fails, the next call begins a new round.
  void Step(Version version) {
    if (!current_round_ && scanned_ == version) return;
    Round round = std::exchange(current_round_, std::nullopt).value_or(Round{version});
    for (int i = 0; i < kSegmentsPerStep; ++i) {
      data_.ReadLowPriority(round.shard_id, [&](const Shard& shard) {
        shard.VisitSome(round.cursor, [&](const Cell& cell) {
          if (IsHidden(cell.database())) return;
          round.found.Add(cell.database(), cell.key(), cell.value().size() + PageBytesOf(cell));
        });
      });
      if (round.cursor < HashTable::kCursorEnd) continue;
      round.cursor = 0;
      if (++round.shard_id < data_.shards()) continue;
      scanned_ = round.began_at;
      MutexLock lock(mu_);
      complete_ = std::move(round.found);
      return;
    }
    current_round_ = std::move(round);
  }

  // The result of the last complete round.
  BigKeys big_keys() const {
    MutexLock lock(mu_);
    return complete_;
  }

 private:
  // The number of hash table segments that one step scans. A step takes about 1.5 ms, which amounts
  // to about 1 % of a core.
  static constexpr int kSegmentsPerStep = 16;

  struct Round {
    Version began_at;
    size_t shard_id = 0;
    uint64_t cursor = 0;
    BigKeys found = {};
  };

  const DataSet& data_;
  std::optional<Round> current_round_;
  Version scanned_;  // The version at which the last complete round began.

  mutable Mutex mu_;
  BigKeys complete_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_HOUSEKEEPING_BIG_KEY_SCANNER_H_
