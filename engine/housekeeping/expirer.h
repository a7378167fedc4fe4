// Expirer: deletes expired keys and fields, and the pages of deleted collections, on
// the master.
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
#include <functional>
#include <vector>

#include "engine/concurrency/clock.h"
#include "engine/housekeeping/lazy_free.h"
#include "engine/keyspace/data_set.h"
#include "engine/log/log.h"

namespace vigil::engine {

class Expirer {
 public:
  // Deletes some expired fields of a hash. False: it has changed nothing.
  using ExpireFields = std::function<bool(const KeyName& hash)>;

  Expirer(DataSet& data, Log& log, const Clock& clock, ExpireFields expire_fields)
      : data_(data),
        log_(log),
        clock_(clock),
        expire_fields_(std::move(expire_fields)),
        lazy_free_(data, log) {}

  // Goes on where the last call stopped. Returns false if `deadline`
  // (SystemClock) passed before all shards were visited. Returns true if they
  // were, or if nothing can be deleted now: the log is full, or this node
  // is not the master.
  bool RunUntil(MonoTime deadline);

  uint64_t expired() const { return expired_; }  // keys, since the start

 private:
  // Deletes some expired keys at the current position. False: not possible now.
  bool DeleteSome(WallTime now);
  // One step for the last of deferred_.
  void ExpireDeferred();

  DataSet& data_;
  Log& log_;
  const Clock& clock_;
  const ExpireFields expire_fields_;
  LazyFree lazy_free_;
  std::vector<CellCopy> deferred_;  // of one segment: due, and SpansShards()
  size_t shard_id_ = 0;
  uint64_t position_ = 0;
  std::atomic<uint64_t> expired_{0};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_HOUSEKEEPING_EXPIRER_H_
