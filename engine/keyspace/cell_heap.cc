#include "engine/keyspace/cell_heap.h"

#include <algorithm>
#include <cstddef>
#include <cstring>
#include <new>

namespace vigil::engine {
namespace {

// The overhead of a shared allocation: the reference count, its allocator, and alignment.
constexpr size_t kSharedBytes = 64;
// Only cells on pages that are less full than this are moved. So after a compaction, pages take at
// most a quarter more than their cells.
constexpr unsigned kSparseCellsPercent = 80;
// Large cells are moved only while fragmentation exceeds this ratio. Some holes are normal between
// blocks of many sizes.
constexpr double kFragmentationMax = 0.125;
// A small cell that finds no free slot is allocated from LargeMemory instead of a new slab page
// while much of the slab is unused. "Much" means that the unused bytes exceed both
// kEmptyPageBytesMax (4 MiB in total for 64 shards) and 1 / kEmptyPageShare of the slab's pages.
constexpr size_t kEmptyPageBytesMax = 4 * PageSource::kPageBytes;
constexpr size_t kEmptyPageShare = 7;

// The shard's reference to a large cell is stored just before the cell, in the same allocation.
using Share = std::shared_ptr<void>;

// A standard allocator that uses a LargeMemory. Each allocation holds a copy of the allocator,
// which keeps the LargeMemory alive as long as any cell is pinned.
template <typename T>
class LargeMemoryAllocator {
 public:
  using value_type = T;

  explicit LargeMemoryAllocator(std::shared_ptr<LargeMemory> to) : to_(std::move(to)) {}
  template <typename U>
  LargeMemoryAllocator(const LargeMemoryAllocator<U>& other) : to_(other.to()) {}

  T* allocate(size_t n) { return static_cast<T*>(to_->Allocate(n * sizeof(T))); }
  void deallocate(T* memory, size_t n) { to_->Give(memory, n * sizeof(T)); }

  const std::shared_ptr<LargeMemory>& to() const { return to_; }
  template <typename U>
  bool operator==(const LargeMemoryAllocator<U>& other) const {
    return to_ == other.to();
  }

 private:
  std::shared_ptr<LargeMemory> to_;
};

bool IsVeryLarge(size_t cell_bytes) { return cell_bytes >= LargeMemory::kBytesMin; }

Share AllocateShared(size_t bytes, const std::shared_ptr<LargeMemory>& large_memory) {
  if (large_memory == nullptr) return std::make_shared_for_overwrite<char[]>(bytes);
  return std::allocate_shared_for_overwrite<char[]>(LargeMemoryAllocator<char>(large_memory),
                                                    bytes);
}

Share& ShareOf(const Cell& cell) {
  char* const base = const_cast<char*>(reinterpret_cast<const char*>(&cell));
  return *std::launder(reinterpret_cast<Share*>(base - sizeof(Share)));
}

Cell* CellIn(const Share& memory) {
  return reinterpret_cast<Cell*>(static_cast<char*>(memory.get()) + sizeof(Share));
}

// Builds a large cell, and leaves room before it for the shard's reference.
Share MakeLarge(const Cell::Content& content, size_t bytes,
                const std::shared_ptr<LargeMemory>& large_memory) {
  Share memory = AllocateShared(sizeof(Share) + bytes, large_memory);
  Cell::Make(CellIn(memory), content);
  return memory;
}

size_t LargeBytes(const Cell& cell) { return cell.bytes() + sizeof(Share) + kSharedBytes; }

size_t RoomOf(const Cell& cell) { return RoomFor(cell.database(), cell.bytes()); }

size_t OverflowBytes(size_t cell_bytes) {
  constexpr size_t kAlignment = alignof(std::max_align_t);
  return (cell_bytes + kAlignment - 1) / kAlignment * kAlignment;
}

}  // namespace

CellPin::CellPin(const Cell& cell) : cell_(ShareOf(cell), &cell) {}

bool IsPinned(const Cell& cell) {
  if (ShareOf(cell).use_count() > 1) return true;
  // Copy and drop a reference, to synchronize with the last reader's release of its reference.
  // use_count() does not synchronize, because it is only a relaxed load.
  Share(ShareOf(cell)).reset();
  return false;
}

CellDraft::CellDraft(const Cell::Content& content,
                     const std::shared_ptr<LargeMemory>& large_memory) {
  const size_t bytes = Cell::BytesFor(content);
  if (IsVeryLarge(bytes)) memory_ = MakeLarge(content, bytes, large_memory);
}

size_t CellHeap::BytesOf(const Cell& cell) {
  if (cell.overflow()) return OverflowBytes(RoomOf(cell));
  return IsLarge(cell) ? LargeBytes(cell) : Slab<CellSizes>::SlotBytesAt(&cell);
}

template <typename MakeIn>
Cell* CellHeap::MakeSmall(size_t bytes, MakeIn make) {
  const size_t pages = slab_.page_bytes();
  const bool wasteful =
      pages - slab_.used_bytes() > std::max(kEmptyPageBytesMax, pages / kEmptyPageShare);
  void* const slot =
      wasteful && large_memory_ != nullptr ? slab_.TryAllocate(bytes) : slab_.Allocate(bytes);
  Cell* const cell = make(slot != nullptr ? slot : large_memory_->Allocate(bytes));
  cell->set_overflow(slot == nullptr);
  if (slot == nullptr) large_bytes_ += OverflowBytes(bytes);
  return cell;
}

Cell* CellHeap::Make(const Cell::Content& content, CellDraft* draft) {
  const size_t bytes = Cell::BytesFor(content);
  if (bytes <= CellSizes::kBytesMax) {
    return MakeSmall(RoomFor(content.database, bytes),
                     [&](void* at) { return Cell::Make(at, content); });
  }
  Share memory;
  if (draft != nullptr) memory = std::move(draft->memory_);
  if (memory == nullptr || !CellIn(memory)->Fits(content))
    return Adopt(MakeLarge(content, bytes, large_memory_));
  Cell::Content drafted = content;
  drafted.value = CellIn(memory)->value();
  CellIn(memory)->Replace(drafted);
  return Adopt(memory);
}

Cell* CellHeap::Adopt(const Share& memory) {
  Cell* const cell = CellIn(memory);
  large_bytes_ += LargeBytes(*cell);
  new (memory.get()) Share(memory);
  return cell;
}

Cell* CellHeap::Copy(const Cell& cell) {
  const auto copy_to = [&](void* memory) {
    std::memcpy(memory, static_cast<const void*>(&cell), cell.bytes());
    return static_cast<Cell*>(memory);
  };
  if (!IsLarge(cell)) return MakeSmall(RoomOf(cell), copy_to);
  const Share memory = AllocateShared(sizeof(Share) + cell.bytes(), large_memory_);
  copy_to(CellIn(memory));
  return Adopt(memory);
}

bool CellHeap::SparseAt(const Cell& cell) const {
  if (IsInSlab(cell)) return slab_.SparseAt(&cell, kSparseCellsPercent);
  // A very large cell is never moved, because it shares few of its pages with other blocks.
  return large_memory_ != nullptr && !IsVeryLarge(cell.bytes()) &&
         large_memory_->fragmentation() > kFragmentationMax &&
         large_memory_->SparseAt(&cell, cell.bytes());
}

size_t CellHeap::large_hole_bytes() const {
  if (!has_large() || large_memory_ == nullptr) return 0;
  return static_cast<size_t>(static_cast<double>(large_bytes_) * large_memory_->fragmentation());
}

void CellHeap::Free(Cell* cell) {
  if (IsInSlab(*cell)) {
    slab_.Free(cell);
    return;
  }
  if (cell->overflow()) {
    large_bytes_ -= OverflowBytes(RoomOf(*cell));
    large_memory_->Free(cell, RoomOf(*cell));
    return;
  }
  large_bytes_ -= LargeBytes(*cell);
  // Move the shard's reference out of the memory that it keeps alive. If it is the last one, the
  // memory is freed here.
  const Share last = std::move(ShareOf(*cell));
}

}  // namespace vigil::engine
