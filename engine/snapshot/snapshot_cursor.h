// SnapshotCursor: a position in a snapshot of a data set.
#ifndef VIGIL_ENGINE_SNAPSHOT_SNAPSHOT_CURSOR_H_
#define VIGIL_ENGINE_SNAPSHOT_SNAPSHOT_CURSOR_H_

#include <compare>
#include <cstdint>

namespace vigil::engine {

// It means the same to all iterators over a data set, and nothing once another
// data set has replaced that one.
struct SnapshotCursor {
  uint64_t shard = 0;
  uint64_t position = 0;
  friend auto operator<=>(const SnapshotCursor&, const SnapshotCursor&) = default;
};

// An iterator that began at `begin` goes on at `at`.
struct SnapshotResume {
  SnapshotCursor begin;
  SnapshotCursor at;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_SNAPSHOT_CURSOR_H_
