// Compactor: decides when the memory of one shard is worth compacting, and then
// goes through the shard segment by segment.
//
// Pure. Thread-safety: thread-compatible; the shard's lock may guard it.
#ifndef VIGIL_ENGINE_KEYSPACE_COMPACTOR_H_
#define VIGIL_ENGINE_KEYSPACE_COMPACTOR_H_

#include <cstddef>
#include <cstdint>

#include "engine/keyspace/shard.h"

namespace vigil::engine {

class Compactor {
 public:
  // A pass begins when `empty_percent` of the shard's memory is empty.
  explicit Compactor(size_t empty_percent) : empty_percent_(empty_percent) {}

  // Begins a pass if one is due. Returns whether one is running.
  bool Needed(Shard& shard);
  // Compacts one segment, or a part of it. REQUIRES: running().
  void Step(Shard& shard);
  bool running() const { return position_ < HashTable::kPositionEnd; }

 private:
  size_t empty_percent_;
  uint64_t position_ = HashTable::kPositionEnd;
  size_t left_empty_ = 0;  // bytes that the last pass could not free
  size_t cells_at_begin_ = 0;
  size_t empty_at_begin_ = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_COMPACTOR_H_
