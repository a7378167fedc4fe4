// BigKeyScanner: finds the largest keys, by looking at all keys again and again, a
// few at a time.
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

  // Looks at the next few thousand keys.
  void Step();

  // The result of the last complete round.
  BigKeys big_keys() const;

 private:
  const DataSet& data_;
  size_t shard_id_ = 0;
  uint64_t position_ = 0;
  BigKeys under_way_;

  mutable Mutex mu_;
  BigKeys complete_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_HOUSEKEEPING_BIG_KEY_SCANNER_H_
