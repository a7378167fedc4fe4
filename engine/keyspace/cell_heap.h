// CellHeap: allocates the cells of one shard, and counts their bytes.
//
// Small cells live in slabs. A large cell has its own allocation, shared by the
// shard and the readers that have pinned it. Whoever releases it last gives it
// back to LargeMemory.
//
// Values of many sizes would have a page for each size in each shard, most of it
// empty: more than a small max_memory. So while much of its slab is empty, a
// small cell that finds no slot *overflows* into LargeMemory, which all shards
// share.
//
// Thread-safety: thread-compatible; CellPin is thread-safe once it exists.
#ifndef VIGIL_ENGINE_KEYSPACE_CELL_HEAP_H_
#define VIGIL_ENGINE_KEYSPACE_CELL_HEAP_H_

#include <cstddef>
#include <memory>
#include <utility>

#include "engine/keyspace/cell.h"
#include "engine/memory/large_memory.h"
#include "engine/memory/slab.h"
#include "engine/record/databases.h"

namespace vigil::engine {

// The sizes of small cells: in steps of 2 bytes, then 4, 8 and 64. On average a
// key wastes half a step. The largest slots would leave up to an eighth of a page empty. They share
// that rest, so that max_memory counts it.
struct CellSizes {
  struct Steps {
    size_t upto;
    size_t step;
  };
  static constexpr size_t kBytesMax = 2048;
  static constexpr Steps kSteps[] = {{4, 4}, {160, 2}, {256, 4}, {512, 8}, {kBytesMax, 64}};
  static constexpr size_t kClasses = 1 + 156 / 2 + 96 / 4 + 256 / 8 + (kBytesMax - 512) / 64;

  static constexpr size_t ClassOf(size_t bytes) {
    size_t below = 0;
    size_t classes = 0;
    for (const auto& [upto, step] : kSteps) {
      if (bytes <= upto) return classes + (bytes - below - 1) / step;
      classes += (upto - below) / step;
      below = upto;
    }
    return classes;
  }
  static constexpr size_t BytesOf(size_t size_class) {
    size_t below = 0;
    for (const auto& [upto, step] : kSteps) {
      const size_t classes = (upto - below) / step;
      if (size_class < classes) {
        constexpr size_t kRoom = PageSource::kPageBytes - SlabPages::kHeadBytes;
        const size_t bytes = below + (size_class + 1) * step;
        return upto == kBytesMax ? kRoom / (kRoom / bytes) : bytes;
      }
      size_class -= classes;
      below = upto;
    }
    return below;
  }
};

inline bool IsLarge(const Cell& cell) { return cell.bytes() > CellSizes::kBytesMax; }

inline bool IsInSlab(const Cell& cell) { return !IsLarge(cell) && !cell.overflow(); }

// The memory for a small cell. A page grows by a few bytes at a time, and shall not move for each.
inline size_t RoomFor(uint8_t database, size_t bytes) {
  return IsPageDatabase(database) ? (bytes + 63) / 64 * 64 : bytes;
}

// Keeps a large cell alive, even when its key is deleted or the engine
// destroyed.
class CellPin {
 public:
  CellPin() = default;
  // REQUIRES: IsLarge(cell), and its shard is locked.
  explicit CellPin(const Cell& cell);

  const Cell* get() const { return cell_.get(); }

 private:
  friend class CellHeap;
  std::shared_ptr<const Cell> cell_;
};

// Whether a CellPin of `cell` exists. If not, what its readers did has happened
// before. REQUIRES: as for CellPin.
bool IsPinned(const Cell& cell);

// A large cell that is made before its shard is locked: the first use of much
// memory takes the system long.
class CellDraft {
 public:
  CellDraft() = default;  // empty
  // Stays empty if the cell is so small that making it under the lock is fine.
  CellDraft(const Cell::Content& content, const std::shared_ptr<LargeMemory>& large_memory);
  bool empty() const { return memory_ == nullptr; }

 private:
  friend class CellHeap;
  std::shared_ptr<void> memory_;
};

class CellHeap {
 public:
  // `large_memory` may be null: then large cells come from `new`.
  explicit CellHeap(PageSource& pool, std::shared_ptr<LargeMemory> large_memory = nullptr)
      : slab_(pool), large_memory_(std::move(large_memory)) {}
  CellHeap(CellHeap&& other) noexcept
      : slab_(std::move(other.slab_)),
        large_bytes_(std::exchange(other.large_bytes_, 0)),
        large_memory_(std::move(other.large_memory_)) {}
  CellHeap& operator=(CellHeap&&) = delete;

  // The memory that `cell` takes, with its allocation.
  static size_t BytesOf(const Cell& cell);

  // `draft`, if not null, is empty or has the same key and value. It is used
  // unless only one of the two expires.
  Cell* Make(const Cell::Content& content, CellDraft* draft = nullptr);
  // Copies a cell to another place. The caller frees `cell`.
  Cell* Copy(const Cell& cell);
  void Free(Cell* cell);

  // The memory that all cells take, with their allocations.
  size_t used_bytes() const { return slab_.used_bytes() + large_bytes_; }
  // Of those in the slab.
  size_t small_bytes() const { return slab_.used_bytes(); }
  // Memory taken from the system for small cells.
  size_t page_bytes() const { return slab_.page_bytes(); }
  // Whether any cell is outside the slab.
  bool has_large() const { return large_bytes_ != 0; }

  void OrderPages() { slab_.OrderPages(); }
  // Whether moving `cell` helps to free pages.
  bool SparseAt(const Cell& cell) const;
  // This heap's share of the holes in LargeMemory.
  size_t large_hole_bytes() const;

 private:
  // Calls make(memory), which returns the cell that it has written there.
  template <typename MakeIn>
  Cell* MakeSmall(size_t bytes, MakeIn make);
  // Adds the heap's own reference to a large cell.
  Cell* Adopt(const std::shared_ptr<void>& memory);

  Slab<CellSizes> slab_;
  size_t large_bytes_ = 0;  // of large and overflow cells
  std::shared_ptr<LargeMemory> large_memory_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_CELL_HEAP_H_
