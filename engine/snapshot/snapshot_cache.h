// SnapshotCache: lets snapshot iterators that run at the same time share the entries that they
// encode.
//
//   iterator A:  encodes ─▶ [chunk][chunk][chunk] ◀── head: a new iterator begins here
//   iterator B:  reuses A's chunks, and encodes the next chunk itself if it gets ahead of A
//
// An iterator wraps around, so it may begin anywhere. A new iterator begins where the last chunk
// ended. From there on, the iterator that comes first to a chunk encodes it for the others. Only a
// few chunks are kept. An iterator that falls behind them encodes for itself, so no iterator waits
// for another one's network.
//
// Thread-safety: thread-safe. Iterators that share chunks wait while one
// of them encodes.
#ifndef VIGIL_ENGINE_SNAPSHOT_SNAPSHOT_CACHE_H_
#define VIGIL_ENGINE_SNAPSHOT_SNAPSHOT_CACHE_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>

#include "absl/functional/function_ref.h"
#include "engine/concurrency/mutex.h"
#include "engine/snapshot/snapshot_cursor.h"

namespace vigil::engine {

class SnapshotCache {
 public:
  // The encoded entries between two cursors.
  struct Chunk {
    SnapshotCursor from;
    SnapshotCursor to;
    int wraps = 0;       // How often the chunk wraps around the end of the last shard.
    uint64_t floor = 0;  // The log had reached this index when the entries were read.
    std::string records;
  };

  // What a new iterator gets: the best cursor to start at, and the ID of the present data set.
  struct Registration {
    SnapshotCursor head;
    uint64_t data_set = 0;
  };
  Registration Register();
  void Unregister();

  // Call this when another data set replaces the present one. Unfinished iterators over the old
  // data set stop sharing chunks.
  void BeginDataSet();

  // Returns the chunk that begins at `from`. Reuses another iterator's chunk if it was read after
  // the log had reached `floor`. Otherwise calls encode(chunk), which fills in the chunk and
  // returns whether other iterators may use it.
  Chunk Next(const Registration& iterator, SnapshotCursor from, uint64_t floor,
             absl::FunctionRef<bool(Chunk&)> encode);

  // The number of chunks that iterators took from each other.
  uint64_t taken() const { return taken_.load(std::memory_order_relaxed); }

 private:
  // The maximum number of cached chunks. Together they take a few megabytes.
  static constexpr size_t kChunksMax = 16;

  Mutex mu_;
  std::atomic<int> iterators_{0};  // changed under mu_
  uint64_t data_set_ ABSL_GUARDED_BY(mu_) = 0;
  SnapshotCursor head_ ABSL_GUARDED_BY(mu_);
  std::deque<Chunk> chunks_ ABSL_GUARDED_BY(mu_);
  std::atomic<uint64_t> taken_{0};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_SNAPSHOT_CACHE_H_
