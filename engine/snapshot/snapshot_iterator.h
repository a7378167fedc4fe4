// SnapshotIterator: a fuzzy snapshot of all entries, taken while writes
// continue. It may begin anywhere and wraps around. It returns every key that
// exists during the whole iteration. Entries carry versions, so the entries
// together with the log after begin_index() are exact.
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
  // Entries come in the order of SortKeyOf() the keys' hashes with this seed,
  // apart from large values.
  virtual uint64_t hash_seed() const = 0;
  virtual SnapshotCursor begin() const = 0;
  // The iterator has returned everything between begin() and this point.
  // Another iterator over the same data set can go on from here, if the
  // receiver also gets the log after begin_index().
  virtual SnapshotCursor at() const = 0;
  // What Next() returned last, and everything that it will return, was read
  // when the log had reached this index.
  virtual uint64_t floor() const = 0;
  // Returns encoded kSet records, about `bytes_max` bytes, or one larger
  // record. Returns nothing at the end, but sometimes also before it, because
  // each call searches for a limited time: the caller can then tell a waiting
  // replica that the snapshot continues.
  virtual std::string Next(size_t bytes_max) = 0;
  virtual bool done() const = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_SNAPSHOT_ITERATOR_H_
