// BigKeyScanner: finds the largest keys, by looking at all keys again and again, a
// few at a time. It rests while the data do not change.
//
// Thread-safety: one caller of Step() at a time; big_keys() from any thread.
#ifndef VIGIL_ENGINE_HOUSEKEEPING_BIG_KEY_SCANNER_H_
#define VIGIL_ENGINE_HOUSEKEEPING_BIG_KEY_SCANNER_H_

#include <cstddef>
#include <cstdint>

#include "engine/base/mutex.h"
#include "engine/keyspace/data_set.h"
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
  void Step(Version version);

  // The result of the last complete round.
  BigKeys big_keys() const;

 private:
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
