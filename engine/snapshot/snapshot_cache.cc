#include "engine/snapshot/snapshot_cache.h"

namespace vigil::engine {

SnapshotCache::Registration SnapshotCache::Register() {
  MutexLock lock(mu_);
  if (++iterators_ == 1) head_ = {};
  return {head_, data_set_};
}

void SnapshotCache::Unregister() {
  MutexLock lock(mu_);
  if (--iterators_ <= 1) chunks_.clear();
}

void SnapshotCache::BeginDataSet() {
  MutexLock lock(mu_);
  ++data_set_;
  chunks_.clear();
  head_ = {};
}

SnapshotCache::Chunk SnapshotCache::Next(const Registration& iterator, SnapshotCursor from,
                                         uint64_t floor, absl::FunctionRef<bool(Chunk&)> encode) {
  Chunk chunk{.from = from};
  if (iterators_ == 1) {
    encode(chunk);
    MutexLock lock(mu_);
    if (iterator.data_set == data_set_) head_ = chunk.to;
    return chunk;
  }
  MutexLock lock(mu_);
  if (iterator.data_set != data_set_) {
    encode(chunk);
    return chunk;
  }
  for (const Chunk& kept : chunks_) {
    if (kept.from != from || kept.floor < floor) continue;
    taken_.fetch_add(1, std::memory_order_relaxed);
    return kept;
  }
  if (encode(chunk)) {
    if (chunks_.size() == kChunksMax) chunks_.pop_front();
    chunks_.push_back(chunk);
  }
  head_ = chunk.to;
  return chunk;
}

}  // namespace vigil::engine
