// SnapshotCache: lets walks that run at the same time share the entries
// that they encode.
//
//   walk A  ──▶ encodes ──▶ [piece][piece][piece] ◀── head: where a new walk begins
//   walk B  ──────────────────▶ takes               ──▶ and encodes when it is ahead
//
// A walk goes once round, so it may begin anywhere. A new walk begins where the
// last piece ended. From there on, the walk that comes first to a piece encodes
// it for the others. Only a few pieces are kept. A walk that falls behind them
// encodes for itself, so no walk waits for another one's network.
//
// Thread-safety: thread-safe. Walks that share pieces wait while one
// of them encodes.
#ifndef VIGIL_ENGINE_SNAPSHOT_SNAPSHOT_CACHE_H_
#define VIGIL_ENGINE_SNAPSHOT_SNAPSHOT_CACHE_H_

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <utility>

#include "engine/base/mutex.h"
#include "engine/snapshot/snapshot_cursor.h"

namespace vigil::engine {

class SnapshotCache {
 public:
  // The encoded entries between two points.
  struct Piece {
    SnapshotCursor from;
    SnapshotCursor to;
    int wraps = 0;       // how often the last shard's end is in between
    uint64_t floor = 0;  // the log had this index when they were read
    std::string records;
  };

  // What a walk gets when it begins: the present data set, and the best
  // point to begin at.
  struct Entered {
    SnapshotCursor head;
    uint64_t data_set = 0;
  };
  Entered Enter() {
    MutexLock lock(mu_);
    if (++walks_ == 1) head_ = {};
    return {head_, data_set_};
  }
  void Leave() {
    MutexLock lock(mu_);
    if (--walks_ <= 1) pieces_.clear();
  }

  // Another data set replaces the present one. Walks over the old one that have
  // not ended yet share nothing any more.
  void BeginDataSet() {
    MutexLock lock(mu_);
    ++data_set_;
    pieces_.clear();
    head_ = {};
  }

  // Returns the records from `from` on. They come from another walk's piece,
  // if that was read when the log had reached `floor`, or else from
  // encode(piece), which fills in the piece and returns whether other walks
  // may use it. Calls took(piece) with the piece that was used; its records
  // must not be read there.
  template <typename Encode, typename Took>
  std::string Next(const Entered& walk, const SnapshotCursor& from,
                   uint64_t floor, Encode encode, Took took) {
    if (walks_ == 1) {
      Piece piece{.from = from};
      encode(piece);
      std::string records = std::move(piece.records);
      took(piece);
      MutexLock lock(mu_);
      if (walk.data_set == data_set_) head_ = piece.to;
      return records;
    }
    MutexLock lock(mu_);
    if (walk.data_set != data_set_) {
      Piece piece{.from = from};
      encode(piece);
      took(piece);
      return std::move(piece.records);
    }
    const auto found =
        std::find_if(pieces_.begin(), pieces_.end(), [&](const Piece& each) {
          return each.from == from && each.floor >= floor;
        });
    if (found != pieces_.end()) {
      taken_.fetch_add(1, std::memory_order_relaxed);
      std::string records = found->records;
      took(Piece{found->from, found->to, found->wraps, found->floor, {}});
      return records;
    }
    Piece piece{.from = from};
    const bool shared = encode(piece);
    std::string records = piece.records;
    head_ = piece.to;
    if (shared) {
      if (pieces_.size() == kPiecesMax) pieces_.pop_front();
      pieces_.push_back(piece);
    }
    took(piece);
    return records;
  }

  // The number of pieces that walks took from each other.
  uint64_t taken() const { return taken_.load(std::memory_order_relaxed); }

 private:
  // Some megabytes, with pieces of the size that a full sync sends.
  static constexpr size_t kPiecesMax = 16;

  Mutex mu_;
  std::atomic<int> walks_{0};  // changed under mu_
  uint64_t data_set_ ABSL_GUARDED_BY(mu_) = 0;
  SnapshotCursor head_ ABSL_GUARDED_BY(mu_);
  std::deque<Piece> pieces_ ABSL_GUARDED_BY(mu_);
  std::atomic<uint64_t> taken_{0};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_SNAPSHOT_CACHE_H_
