#include "engine/memory/block_heap.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <new>

#include "engine/memory/poison.h"

namespace vigil::engine {
namespace {

// The size limits of a region that is mapped from the system. Each region doubles the heap, so a
// small store takes little address space, and a large store needs few mappings.
constexpr size_t kRegionBytesMin = 1 << 20;
constexpr size_t kRegionBytesMax = 64 << 20;
// Memory that is not resident ("clean") is put to use in runs of this size, not block by block.
constexpr size_t kRunBytes = 64 << 10;
// The most memory that one system call releases. This takes about a quarter of a millisecond.
constexpr size_t kReturnedBytesMax = 4 << 20;
// An upper bound of the metadata, such as a reference count, that an owner keeps at a block's ends.
constexpr size_t kHeaderBytesMax = 128;

size_t BlockBytes(size_t bytes) {
  constexpr size_t kAlignment = alignof(std::max_align_t);
  return (bytes + kAlignment - 1) / kAlignment * kAlignment;
}

void* AddressOf(Extent extent) { return reinterpret_cast<void*>(extent.begin); }

Extent ExtentAt(const void* address, size_t bytes) {
  const auto begin = reinterpret_cast<uintptr_t>(address);
  return {begin, begin + bytes};
}

}  // namespace

BlockHeap::BlockHeap(size_t idle_bytes_max)
    : idle_bytes_max_(idle_bytes_max),
      page_bytes_(static_cast<size_t>(sysconf(_SC_PAGESIZE))),
      dirty_(page_bytes_),
      clean_(page_bytes_) {}

BlockHeap::~BlockHeap() {
  for (const Extent& region : regions_) {
    ASAN_UNPOISON_MEMORY_REGION(AddressOf(region), region.bytes());
    munmap(AddressOf(region), region.bytes());
  }
}

size_t BlockHeap::WholePages(size_t bytes) const {
  return (bytes + page_bytes_ - 1) & ~(page_bytes_ - 1);
}

void BlockHeap::Publish() {
  const auto holes = static_cast<double>(dirty_.bytes() - dirty_.page_bytes());
  idle_bytes_.store(dirty_.page_bytes(), std::memory_order_relaxed);
  fragmentation_.store(holes / static_cast<double>(used_bytes_ + 1), std::memory_order_relaxed);
}

void* BlockHeap::Allocate(size_t bytes) {
  bool was_clean = false;
  void* block = nullptr;
  while ((block = TryAllocate(BlockBytes(bytes), was_clean)) == nullptr) Grow(bytes);
  ASAN_UNPOISON_MEMORY_REGION(block, bytes);
  // If the block has added resident memory while the idle memory is above its limit, release an
  // equal amount of idle memory to the system. Releasing takes less time than the page faults of
  // the new block will.
  for (size_t returned = 0; was_clean && returned < bytes && over_idle_max();)
    returned += ReturnSome(WholePages(std::max(bytes - returned, kRunBytes)));
  return block;
}

void* BlockHeap::TryAllocate(size_t bytes, bool& was_clean) {
  MutexLock lock(mu_);
  Extent block = dirty_.Take(bytes, bytes);
  if (block.empty()) {
    const Extent run = clean_.Take(bytes, WholePages(std::max(bytes, kRunBytes)));
    if (run.empty()) return nullptr;
    // Add the run to the free list and allocate from there. The run then coalesces with the
    // remainder of the previous run, so that blocks stay contiguous.
    dirty_.Add(run);
    block = dirty_.Take(bytes, bytes);
    if (block.empty()) return nullptr;
    was_clean = true;
  }
  used_bytes_ += bytes;
  Publish();
  return AddressOf(block);
}

void BlockHeap::Grow(size_t bytes) {
  size_t doubled = kRegionBytesMin;
  {
    MutexLock lock(mu_);
    for (const Extent& region : regions_) doubled += region.bytes();
  }
  bytes = WholePages(std::max(bytes, std::min(doubled, kRegionBytesMax)));
  void* const memory = mmap(nullptr, bytes, PROT_READ | PROT_WRITE,
                            MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (memory == MAP_FAILED) throw std::bad_alloc();
  // Disable huge pages, which would make released memory resident again. Errors are ignored,
  // because the system may not support huge pages.
  madvise(memory, bytes, MADV_NOHUGEPAGE);
  MutexLock lock(mu_);
  regions_.push_back(ExtentAt(memory, bytes));
  clean_.Add(regions_.back());
}

void BlockHeap::Free(void* block, size_t bytes) {
  bytes = BlockBytes(bytes);
  ASAN_POISON_MEMORY_REGION(block, bytes);
  MutexLock lock(mu_);
  dirty_.Add(ExtentAt(block, bytes));
  used_bytes_ -= bytes;
  Publish();
}

size_t BlockHeap::ReturnSome(size_t bytes_max) {
  Extent pages;
  {
    MutexLock lock(mu_);
    pages = dirty_.TakePages(std::min(bytes_max, kReturnedBytesMax));
    Publish();
  }
  if (pages.empty()) return 0;
  madvise(AddressOf(pages), pages.bytes(), MADV_DONTNEED);
  MutexLock lock(mu_);
  clean_.Add(pages);
  return pages.bytes();
}

void BlockHeap::ReturnIdle(size_t bytes_kept) {
  // Ignore memory that becomes idle during the loop, so that the call takes a bounded time.
  const size_t idle = idle_bytes_;
  for (size_t returned = 0; returned + bytes_kept < idle;) {
    const size_t bytes = ReturnSome(WholePages(idle - bytes_kept - returned));
    if (bytes == 0 || idle_bytes_ <= bytes_kept) return;
    returned += bytes;
  }
}

bool BlockHeap::SparseAt(const void* inner, size_t bytes) const {
  const Extent block = ExtentAt(inner, bytes);
  MutexLock lock(mu_);
  return dirty_.BytesOverlapping({block.begin - kHeaderBytesMax, block.end + kHeaderBytesMax}) >
         bytes / 8;
}

size_t BlockHeap::dirty_bytes() const {
  MutexLock lock(mu_);
  return dirty_.bytes();
}

}  // namespace vigil::engine
