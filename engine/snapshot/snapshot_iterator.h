// A walk over all entries while writers go on. It may begin anywhere, and goes
// round once. It returns every key that exists during the whole walk. Entries
// carry versions, so the entries together with the log after begin_index() are
// exact.
// Thread-safety: one caller. Lifetime: must not outlive the engine.
#ifndef VIGIL_ENGINE_SNAPSHOT_SNAPSHOT_ITERATOR_H_
#define VIGIL_ENGINE_SNAPSHOT_SNAPSHOT_ITERATOR_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "engine/snapshot/snapshot_cursor.h"

namespace vigil::engine {

class SnapshotIterator {
 public:
  virtual ~SnapshotIterator() = default;
  virtual uint64_t begin_index() const = 0;
  // The walk is in the order of PlaceOf() the keys' hashes with this seed, apart
  // from large values.
  virtual uint64_t hash_seed() const = 0;
  virtual SnapshotCursor begin() const = 0;
  // The walk has returned everything between begin() and this point. Another
  // walk over the same data set can go on from here, if the receiver also gets
  // the log after begin_index().
  virtual SnapshotCursor at() const = 0;
  // What Next() returned last, and everything that it will return, was read
  // when the log had reached this index.
  virtual uint64_t floor() const = 0;
  // Returns encoded kSet records, about `bytes_max` bytes, or one larger
  // record. Returns nothing at the end, but sometimes also before it, because
  // each call searches for a limited time: the caller can then tell a waiting
  // replica that the walk goes on.
  virtual std::string Next(size_t bytes_max) = 0;
  virtual bool done() const = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_SNAPSHOT_ITERATOR_H_
