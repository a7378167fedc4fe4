// Expirer: deletes expired keys, on the master.
//
// It goes through all shards, but looks only at segments whose summaries say
// that a key has expired. Each deletion is a record of its own. A shard is
// never locked for longer than a part of one segment takes.
//
// Time: keys expire by `clock`. Thread-safety: one caller at a time.
// Lifetime: what the constructor gets outlives it.
#ifndef VIGIL_ENGINE_HOUSEKEEPING_EXPIRER_H_
#define VIGIL_ENGINE_HOUSEKEEPING_EXPIRER_H_

#include <atomic>
#include <cstddef>
#include <cstdint>

#include "engine/base/clock.h"
#include "engine/keyspace/data_set.h"
#include "engine/log/log.h"

namespace vigil::engine {

class Expirer {
 public:
  Expirer(DataSet& data, Log& log, const Clock& clock)
      : data_(data), log_(log), clock_(clock) {}

  // Goes on where the last call stopped. Returns false if `deadline`
  // (SystemClock) passed before all shards were visited. Returns true if they
  // were, or if nothing can be deleted now: the log is full, or this node
  // is not the master.
  bool RunUntil(MonoTime deadline);

  uint64_t expired() const { return expired_; }  // keys, since the start

 private:
  // Deletes some expired keys at the current position. False: not possible now.
  bool DeleteSome(WallTime now);

  DataSet& data_;
  Log& log_;
  const Clock& clock_;
  size_t shard_id_ = 0;
  uint64_t position_ = 0;
  std::atomic<uint64_t> expired_{0};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_HOUSEKEEPING_EXPIRER_H_
