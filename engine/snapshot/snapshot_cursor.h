// SnapshotCursor: a location in a snapshot of a data set.
#ifndef VIGIL_ENGINE_SNAPSHOT_SNAPSHOT_CURSOR_H_
#define VIGIL_ENGINE_SNAPSHOT_SNAPSHOT_CURSOR_H_

#include <compare>
#include <cstdint>

namespace vigil::engine {

// A cursor is valid for all iterators over the same data set. It becomes meaningless when that data
// set is replaced.
struct SnapshotCursor {
  uint64_t shard = 0;
  uint64_t table_cursor = 0;
  friend auto operator<=>(const SnapshotCursor&, const SnapshotCursor&) = default;
};

// Describes how to resume an iteration: it began at `begin`, and continues at `at`.
struct SnapshotResume {
  SnapshotCursor begin;
  SnapshotCursor at;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_SNAPSHOT_CURSOR_H_
