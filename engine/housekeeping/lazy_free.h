// LazyFree: deletes collections that have pages, on the master (Redis' lazyfree).
//
//   one record: the head goes, an orphan comes ─▶ more records, of some pages each
//
// The orphan (record/head.h) is a cell like any other, so after a crash or a failover the
// next master goes on.
//
// Thread-safety: thread-safe; the caller has no shard locked.
// Lifetime: what the constructor gets outlives it.
#ifndef VIGIL_ENGINE_HOUSEKEEPING_LAZY_FREE_H_
#define VIGIL_ENGINE_HOUSEKEEPING_LAZY_FREE_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>

#include "engine/keyspace/data_set.h"
#include "engine/log/log.h"

namespace vigil::engine {

// What is kept of a cell while its shard is unlocked.
struct CellCopy {
  explicit CellCopy(const Cell& cell)
      : database(cell.database()), key(cell.key()), entry(CopyOf(cell)) {}

  uint8_t database;
  std::string key;
  Entry entry;
};

class LazyFree {
 public:
  LazyFree(DataSet& data, Log& log) : data_(data), log_(log) {}

  // False: it has changed meanwhile, or this node is not the master.
  bool DeleteHead(const CellCopy& head, Cause cause);
  // Frees some pages of any orphan. False: there is none, or it is not possible now.
  bool FreeSome();

 private:
  bool FreeSomeIn(Shard& shard);

  DataSet& data_;
  Log& log_;
  std::atomic<size_t> shard_id_{0};  // where to look first
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_HOUSEKEEPING_LAZY_FREE_H_
