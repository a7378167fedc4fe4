// DataSetIterator: the SnapshotIterator over a DataSet. It visits one segment after the
// other, and wraps around to where it began.
//
// A shard is locked while the entries of one segment, a few hundred, are
// encoded. Of large values only the keys are copied under the lock. Their
// present values are encoded afterwards, one at a time. So however fast they
// are overwritten, only one of them is in memory twice.
#ifndef VIGIL_ENGINE_SNAPSHOT_DATA_SET_ITERATOR_H_
#define VIGIL_ENGINE_SNAPSHOT_DATA_SET_ITERATOR_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/keyspace/data_set.h"
#include "engine/log/log.h"
#include "engine/snapshot/snapshot_cache.h"
#include "engine/snapshot/snapshot_iterator.h"

namespace vigil::engine {

class DataSetIterator final : public SnapshotIterator {
 public:
  // How far the result of Next() can exceed `bytes_max` if it is not a large
  // value: by a whole segment.
  static constexpr size_t kBeyondMax = size_t{1} << 20;

  // `log` is the log of `data`. All arguments but `resume` outlive the
  // iterator.
  DataSetIterator(const DataSet& data, const Log& log, SnapshotCache& cache,
                  const std::optional<SnapshotResume>& resume);
  ~DataSetIterator() override { cache_.Unregister(); }

  uint64_t begin_index() const override { return begin_index_; }
  uint64_t hash_seed() const override { return data_.seed(); }
  SnapshotCursor begin() const override { return begin_; }
  SnapshotCursor at() const override { return at_; }
  uint64_t floor() const override { return floor_; }
  std::string Next(size_t bytes_max) override;
  bool done() const override { return IsComplete(wraps_) && large_.empty(); }

 private:
  struct LargeKey {
    uint64_t hash;
    uint8_t database;
    std::string key;
  };
  // Whether the iteration is complete when it has passed the last shard's end
  // `wraps` times. (The first case is for a begin_ in the middle of the
  // last segment, which only a resumed iterator can have, and which next_
  // never reaches.)
  bool IsComplete(int wraps) const {
    return wraps > 1 || (wraps == 1 && next_ >= begin_);
  }
  int EncodeSome(size_t bytes_max, std::string& out);
  void EncodeSegment(std::string& out);
  std::string NextLarge();

  const DataSet& data_;
  const Log& log_;
  SnapshotCache& cache_;
  const SnapshotCache::Registration registration_;
  const uint64_t begin_index_;  // read after registration_
  SnapshotCursor begin_;
  SnapshotCursor next_;  // the segment to be visited next
  int wraps_ = 0;        // how often it has passed the last shard's end
  SnapshotCursor at_;
  uint64_t floor_;
  std::vector<LargeKey> large_;  // of the last segment, still to be encoded
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_DATA_SET_ITERATOR_H_
