#include "engine/keyspace/cell_heap.h"

#include <cstdint>
#include <cstring>
#include <new>

namespace vigil::engine {
namespace {

// What malloc and the reference count add to a shared allocation.
constexpr size_t kSharedBytes = 32;

// The shard's own reference to a large cell stands in front of it, in the same
// allocation.
using Share = std::shared_ptr<void>;

// An allocator that frees memory through a LargeMemory. Each allocation holds a
// copy of the allocator, which keeps the LargeMemory alive as long as there are
// pins.
template <typename T>
class Returning {
 public:
  using value_type = T;

  explicit Returning(std::shared_ptr<LargeMemory> to) : to_(std::move(to)) {}
  template <typename U>
  Returning(const Returning<U>& other) : to_(other.to()) {}

  T* allocate(size_t n) {
    return static_cast<T*>(::operator new(n * sizeof(T)));
  }
  void deallocate(T* memory, size_t n) { to_->Give(memory, n * sizeof(T)); }

  const std::shared_ptr<LargeMemory>& to() const { return to_; }
  template <typename U>
  bool operator==(const Returning<U>& other) const {
    return to_ == other.to();
  }

 private:
  std::shared_ptr<LargeMemory> to_;
};

bool IsVeryLarge(size_t cell_bytes) {
  return cell_bytes >= LargeMemory::kBytesMin;
}

Share Allocate(size_t bytes, bool very_large,
               const std::shared_ptr<LargeMemory>& large_memory) {
  if (!very_large || large_memory == nullptr)
    return std::make_shared_for_overwrite<char[]>(bytes);
  return std::allocate_shared_for_overwrite<char[]>(
      Returning<char>(large_memory), bytes);
}

Share& ShareOf(const Cell& cell) {
  char* const base = const_cast<char*>(reinterpret_cast<const char*>(&cell));
  return *std::launder(reinterpret_cast<Share*>(base - sizeof(Share)));
}

Cell* CellIn(const Share& memory) {
  return reinterpret_cast<Cell*>(static_cast<char*>(memory.get()) +
                                 sizeof(Share));
}

// A large cell. In front of it there is room for the shard's own reference.
Share MakeLarge(const Cell::Content& content, size_t bytes,
                const std::shared_ptr<LargeMemory>& large_memory) {
  Share memory =
      Allocate(sizeof(Share) + bytes, IsVeryLarge(bytes), large_memory);
  Cell::Make(CellIn(memory), content);
  return memory;
}

size_t LargeBytes(const Cell& cell) {
  return cell.bytes() + sizeof(Share) + kSharedBytes +
         (IsVeryLarge(cell.bytes()) ? sizeof(Returning<char>) : 0);
}

}  // namespace

CellPin::CellPin(const Cell& cell) : cell_(ShareOf(cell), &cell) {}

CellDraft::CellDraft(const Cell::Content& content,
                     const std::shared_ptr<LargeMemory>& large_memory) {
  const size_t bytes = Cell::BytesFor(content);
  if (IsVeryLarge(bytes)) memory_ = MakeLarge(content, bytes, large_memory);
}

size_t CellHeap::BytesOf(const Cell& cell) {
  return IsLarge(cell) ? LargeBytes(cell) : Slab<CellSizes>::SlotBytesAt(&cell);
}

Cell* CellHeap::Make(const Cell::Content& content, CellDraft* draft) {
  const size_t bytes = Cell::BytesFor(content);
  if (bytes <= CellSizes::kBytesMax) {
    return Cell::Make(slab_.Allocate(bytes), content);
  }
  Share memory;
  if (draft != nullptr) memory = std::move(draft->memory_);
  if (memory == nullptr || CellIn(memory)->expires_at() != content.expires_at)
    memory = MakeLarge(content, bytes, large_memory_);
  Cell* const cell = CellIn(memory);
  cell->SetVersion(content.database, content.version);
  large_bytes_ += LargeBytes(*cell);
  new (memory.get()) Share(memory);
  return cell;
}

Cell* CellHeap::Copy(const Cell& cell) {
  void* const memory = slab_.Allocate(cell.bytes());
  std::memcpy(memory, static_cast<const void*>(&cell), cell.bytes());
  return static_cast<Cell*>(memory);
}

void CellHeap::Free(Cell* cell) {
  if (!IsLarge(*cell)) {
    slab_.Free(cell);
    return;
  }
  large_bytes_ -= LargeBytes(*cell);
  // Move the shard's reference out of the memory that it keeps alive. If it is
  // the last one, the memory is freed here.
  const Share last = std::move(ShareOf(*cell));
}

}  // namespace vigil::engine
