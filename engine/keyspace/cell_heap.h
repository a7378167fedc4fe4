// CellHeap allocates the cells (cell.h) of one shard, and counts their bytes.
//
// Small cells live in slabs. A large cell has its own allocation, which the shard shares with the
// readers that have pinned the cell. The last owner returns the allocation to LargeMemory.
//
// With values of many sizes, each shard would have a mostly empty page for each size class, and
// those pages could exceed a small max_memory. So while much of the slab is empty, a small cell
// that finds no free slot *overflows* into LargeMemory, which all shards share.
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

// The size classes of small cells. They grow in steps of 2 bytes, then 4, 8 and 64, and a key
// wastes half a step on average. The largest classes would leave up to an eighth of a page unused.
// Their slots are enlarged to cover that remainder, so that it counts towards max_memory.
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

// Returns how much memory to allocate for a small cell. A collection's page is rounded up, because
// it grows by a few bytes at a time and should not be reallocated each time.
inline size_t RoomFor(uint8_t database, size_t bytes) {
  return IsPageDatabase(database) ? (bytes + 63) / 64 * 64 : bytes;
}

// Keeps a large cell alive, even when its key is deleted or the engine destroyed.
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

// Returns true if a CellPin of `cell` exists. If it returns false, all accesses through earlier
// pins happen before the return. REQUIRES: IsLarge(cell), and its shard is locked.
bool IsPinned(const Cell& cell);

// A large cell that is built before its shard is locked, because the page faults of a large
// allocation are slow.
class CellDraft {
 public:
  CellDraft() = default;
  // The draft stays empty if the cell is small enough to be built under the lock.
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

  // Returns the memory that `cell` takes, including allocator overhead.
  static size_t BytesOf(const Cell& cell);

  // Allocates a cell. `draft` must be null, empty, or have the same key and value as `content`. The
  // draft becomes the cell if their layouts match. If only one of them has an expiry field, a new
  // cell is built instead.
  Cell* Make(const Cell::Content& content, CellDraft* draft = nullptr);
  // Copies a cell to another place. The caller frees `cell`.
  Cell* Copy(const Cell& cell);
  void Free(Cell* cell);

  // Returns the memory that all cells take, including allocator overhead.
  size_t used_bytes() const { return slab_.used_bytes() + large_bytes_; }
  // Returns the memory that the cells in the slab take.
  size_t small_bytes() const { return slab_.used_bytes(); }
  // Memory taken from the system for small cells.
  size_t page_bytes() const { return slab_.page_bytes(); }
  // Whether any cell is outside the slab.
  bool has_large() const { return large_bytes_ != 0; }

  void OrderPages() { slab_.OrderPages(); }
  // Whether moving `cell` helps to free pages.
  bool SparseAt(const Cell& cell) const;
  // Estimates the fragmented bytes in LargeMemory, which all shards share, that are due to this
  // heap.
  size_t large_hole_bytes() const;

 private:
  // Allocates `bytes` and calls make(memory), which must construct a cell there and return it.
  template <typename MakeIn>
  Cell* MakeSmall(size_t bytes, MakeIn make);
  // Adds the heap's own reference to a large cell.
  Cell* Adopt(const std::shared_ptr<void>& memory);

  Slab<CellSizes> slab_;
  size_t large_bytes_ = 0;  // The memory of large cells and overflow cells.
  std::shared_ptr<LargeMemory> large_memory_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_CELL_HEAP_H_
