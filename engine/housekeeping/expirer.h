// Expirer runs on the master. It deletes expired keys, expired hash fields, and the pages of
// deleted collections.
//
// It visits all shards, but examines only the hash table segments whose earliest expiry has passed.
// Each deletion is a separate record. A shard stays locked for no longer than it takes to process
// part of one segment.
//
// Time: keys expire by `clock`. Thread-safety: one caller at a time.
// Lifetime: the constructor's arguments must outlive this object.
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
  // Deletes some expired fields of a hash. Returns false if it changed nothing.
  using ExpireFields = std::function<bool(const KeyName& hash)>;

  Expirer(DataSet& data, Log& log, const Clock& clock, ExpireFields expire_fields)
      : data_(data),
        log_(log),
        clock_(clock),
        expire_fields_(std::move(expire_fields)),
        lazy_free_(data, log) {}

  // Continues where the last call stopped. Returns false if `deadline` (on SystemClock) passed
  // before all shards were visited. Returns true after the last shard, or if nothing can be deleted
  // now because the log is full or this node is not the master.
  bool RunUntil(MonoTime deadline);

  uint64_t expired() const { return expired_; }  // The total number of expired keys.

 private:
  // Deletes some expired keys at the scan cursor. Returns false if nothing may be deleted now.
  bool DeleteSome(WallTime now);
  // Handles the last entry of deferred_: deletes its collection, or some expired fields of its
  // hash.
  void ExpireDeferred();

  DataSet& data_;
  Log& log_;
  const Clock& clock_;
  const ExpireFields expire_fields_;
  LazyFree lazy_free_;
  // Expired entries that are handled after their shard is unlocked, because they may need a second
  // shard: large collections, and the timers that expire hash fields.
  std::vector<CellCopy> deferred_;
  size_t shard_id_ = 0;
  uint64_t cursor_ = 0;
  std::atomic<uint64_t> expired_{0};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_HOUSEKEEPING_EXPIRER_H_
