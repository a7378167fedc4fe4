// LazyFree deletes large collections incrementally on the master, like Redis' lazyfree.
//
// The first record deletes the collection's key (its *head*) and writes an *orphan*, an entry that
// lists the pages still to be freed (record/head.h). Each later record deletes some of the pages.
// The orphan is stored and replicated like any key, so the next master continues the work after a
// crash or a failover.
//
// Thread-safety: thread-safe. The caller must not hold a shard lock.
// Lifetime: the constructor's arguments must outlive this object.
#ifndef VIGIL_ENGINE_HOUSEKEEPING_LAZY_FREE_H_
#define VIGIL_ENGINE_HOUSEKEEPING_LAZY_FREE_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>

#include "engine/keyspace/data_set.h"
#include "engine/log/log.h"

namespace vigil::engine {

// A copy of a stored key that stays valid after its shard is unlocked.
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

  // Replaces `head` by an orphan. Returns false if the head has changed since it was copied, or if
  // this node is not the master.
  bool DeleteHead(const CellCopy& head, Cause cause);
  // Frees some pages of any orphan. Returns false if there is no orphan, or if the log accepts no
  // writes now.
  bool FreeSome();

 private:
  bool FreeSomeIn(Shard& shard);

  DataSet& data_;
  Log& log_;
  std::atomic<size_t> shard_id_{0};  // The shard that FreeSome() searches first.
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_HOUSEKEEPING_LAZY_FREE_H_
