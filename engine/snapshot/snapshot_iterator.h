// SnapshotIterator: a fuzzy snapshot of all entries, taken while writes continue. It may begin
// anywhere and wraps around. It returns every key that exists during the whole iteration. Entries
// carry versions, so the entries together with the log after begin_index() are exact.
//
// A shard is locked while one segment of its hash table, a few hundred entries, is encoded. For an
// entry with a large value, only the key is copied under the lock. These keys are looked up again
// afterwards, and their values are encoded one at a time. So the iterator never keeps more than one
// large value alive, however fast the values are overwritten.
//
// Thread-safety: one caller. Lifetime: must not outlive the engine.
#ifndef VIGIL_ENGINE_SNAPSHOT_SNAPSHOT_ITERATOR_H_
#define VIGIL_ENGINE_SNAPSHOT_SNAPSHOT_ITERATOR_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/snapshot/snapshot_cache.h"

namespace vigil::engine {

class DataSet;
class Log;

class SnapshotIterator {
 public:
  // The result of Next() can exceed `bytes_max` by at most this much, the size of a whole segment.
  // Only a single large value can be larger.
  static constexpr size_t kBeyondMax = size_t{1} << 20;

  // `log` is the log of `data`. All arguments but `resume` outlive the iterator.
  SnapshotIterator(const DataSet& data, const Log& log, SnapshotCache& cache,
                   const std::optional<SnapshotResume>& resume);
  ~SnapshotIterator() { cache_.Unregister(); }

  uint64_t begin_index() const { return begin_index_; }
  // Returns the data set's hash seed. A receiver that uses the same seed gets the entries in the
  // order of its own shards and segments.
  uint64_t hash_seed() const;
  SnapshotCursor begin() const { return begin_; }
  // The iterator has returned everything between begin() and this cursor. Another iterator over the
  // same data set can continue from here, if the receiver also gets the log after begin_index().
  SnapshotCursor at() const { return at_; }
  // Returns a log index such that the last result of Next(), and all later results, include the
  // effects of all records up to that index.
  uint64_t floor() const { return floor_; }
  // Returns encoded kSet records, about `bytes_max` bytes, or one larger record. Returns nothing at
  // the end, but sometimes also before it, because each call searches for a limited time: the
  // caller can then tell a waiting replica that the snapshot continues.
  std::string Next(size_t bytes_max);
  bool done() const { return IsComplete(wraps_) && large_.empty(); }

 private:
  struct LargeKey {
    uint64_t hash;
    uint8_t database;
    std::string key;
  };
  // Returns true if the iteration is complete after passing the last shard's end `wraps` times.
  // Normally it is complete once it has wrapped around and next_ has reached begin_ again. But
  // next_ advances by whole segments. If a resumed iterator's begin_ lies inside the very last
  // segment, next_ jumps over it and back to the start, so a second wrap also ends the iteration.
  bool IsComplete(int wraps) const { return wraps > 1 || (wraps == 1 && next_ >= begin_); }
  int EncodeSome(size_t bytes_max, std::string& out);
  void EncodeSegment(std::string& out);
  std::string NextLarge();

  const DataSet& data_;
  const Log& log_;
  SnapshotCache& cache_;
  const SnapshotCache::Registration registration_;
  const uint64_t begin_index_;  // Must be initialised after registration_.
  SnapshotCursor begin_;
  SnapshotCursor next_;  // the segment to be visited next
  int wraps_ = 0;        // How often the iterator has passed the last shard's end.
  SnapshotCursor at_;
  uint64_t floor_;
  std::vector<LargeKey> large_;  // Large keys of the last segment that are still to be encoded.
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_SNAPSHOT_ITERATOR_H_
