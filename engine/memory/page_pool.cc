#include "engine/memory/page_pool.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <new>

namespace vigil::engine {
namespace {

constexpr size_t kHugePage = 2 << 20;
constexpr size_t kFirstRegion = 256 << 10;
constexpr size_t kLargestRegion = 64 << 20;
// Up to kAheadMax huge pages are prepared in advance, which lasts 30 milliseconds at 200 MB/s of
// new keys. They may never be used, so a small store prepares fewer: one once kUsedForFirst bytes
// are in use, and one more for each kUsedPerAhead bytes.
constexpr size_t kAheadMax = 3;
constexpr size_t kUsedForFirst = 8 << 20;
constexpr size_t kUsedPerAhead = 64 << 20;
// The pool keeps kIdlePagesMin free pages, plus one for each kUsedPerIdle pages in use. So a store
// that shrinks and grows again does not need a system call each time.
constexpr size_t kIdlePagesMin = 64;
constexpr size_t kUsedPerIdle = 1024;
// The number of pages that are returned to the system in one batch.
constexpr size_t kReturnedAtOnce = 64;

char* AlignUp(char* p, size_t to) {
  const auto address = reinterpret_cast<uintptr_t>(p);
  return p + ((to - address % to) % to);
}

// Makes the system provide the memory, by writing to each page. We avoid MADV_POPULATE_WRITE,
// because it holds the lock of the whole address space until it is done. Every thread whose malloc
// asks for more memory would wait for that lock.
void Touch(char* begin, char* end) {
  constexpr ptrdiff_t kSystemPage = 4 << 10;
  for (volatile char* at = begin; at < end; at += kSystemPage) *at = 0;
}

// Faults in a huge page at `begin`. If the system ignores the madvise hints, only speed suffers.
void TouchAsHugePage(char* begin) {
  madvise(begin, kHugePage, MADV_HUGEPAGE);
  Touch(begin, begin + kHugePage);
  // Disable huge pages again, or the kernel would rebuild this one after most of it was released.
  madvise(begin, kHugePage, MADV_NOHUGEPAGE);
}

}  // namespace

PagePool::~PagePool() {
  for (const Chunk& region : regions_) munmap(region.begin, region.bytes());
}

void PagePool::Grow() {
  size_t bytes = kFirstRegion;
  for (const Chunk& region : regions_) bytes += region.bytes();
  bytes = std::min(bytes / kPageBytes * kPageBytes, kLargestRegion);
  if (bytes > kHugePage) bytes = bytes / kHugePage * kHugePage;
  const size_t alignment = bytes >= kHugePage ? kHugePage : kPageBytes;
  const size_t mapped = bytes + alignment;
  void* memory = mmap(nullptr, mapped, PROT_READ | PROT_WRITE,
                      MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (memory == MAP_FAILED) throw std::bad_alloc();
  char* const begin = static_cast<char*>(memory);
  // Page faults get huge pages only while a data set is being loaded. Errors are ignored, because
  // the system may not support huge pages.
  madvise(begin, mapped, loading_ ? MADV_HUGEPAGE : MADV_NOHUGEPAGE);
  regions_.push_back({begin, begin + mapped});
  front_ = AlignUp(begin, alignment);
  back_ = front_ + bytes;
}

void PagePool::BeginLoading() {
  MutexLock lock(mu_);
  loading_ = true;
  // Enable huge pages for the unused part of the newest region, if a huge page fits there.
  if (static_cast<size_t>(back_ - front_) >= kHugePage)
    madvise(front_, static_cast<size_t>(back_ - front_), MADV_HUGEPAGE);
}

// Disables huge pages for all regions. This is the state in which Prepare() and Grow() leave memory
// outside of a load.
void PagePool::EndLoading() {
  MutexLock lock(mu_);
  loading_ = false;
  for (const Chunk& region : regions_) madvise(region.begin, region.bytes(), MADV_NOHUGEPAGE);
}

size_t PagePool::AheadMax() const {
  const size_t used = used_ * kPageBytes;
  if (used < kUsedForFirst) return 0;
  const size_t ahead = std::min(kAheadMax, 1 + used / kUsedPerAhead);
  if (max_memory_ == 0) return ahead;
  const size_t room = max_memory_ - std::min(max_memory_, used);
  return std::min(ahead, room / kHugePage);
}

bool PagePool::Low() const {
  return ready_.size() < AheadMax() && static_cast<size_t>(back_ - front_) >= kHugePage;
}

void PagePool::Prepare() {
  for (;;) {
    Chunk chunk;
    bool loading = false;
    {
      MutexLock lock(mu_);
      if (!Low()) return;
      loading = loading_;
      chunk = {front_, front_ + kHugePage};
      front_ = chunk.end;
    }
    if (loading) {
      // Only touch the memory, because during a load the region already has MADV_HUGEPAGE. Another
      // madvise() would block until the loading thread's page fault has finished.
      Touch(chunk.begin, chunk.end);
    } else {
      TouchAsHugePage(chunk.begin);
    }
    MutexLock lock(mu_);
    ready_.push_back(chunk);
  }
}

void PagePool::NextChunk() {
  if (!ready_.empty()) {
    present_ = ready_.front();
    ready_.pop_front();
    return;
  }
  if (front_ == back_) Grow();
  const auto free = static_cast<size_t>(back_ - front_);
  present_ = {back_ - std::min(kHugePage, free), back_};
  back_ = present_.begin;
}

void* PagePool::Take() {
  void* page = nullptr;
  bool low = false;
  {
    MutexLock lock(mu_);
    if (auto& given = idle_.empty() ? cold_ : idle_; !given.empty()) {
      ++used_;
      page = given.back();
      given.pop_back();
      return page;
    }
    const bool used_up = present_.empty();
    if (used_up) NextChunk();
    ++used_;
    low = used_up && Low();
    page = present_.begin;
    present_.begin += kPageBytes;
  }
  if (low) wakeup_.Notify();
  return page;
}

void PagePool::Give(void* page) {
  bool many = false;
  {
    MutexLock lock(mu_);
    --used_;
    try {
      idle_.push_back(page);
    } catch (const std::bad_alloc&) {
      // Leak the page instead of throwing, because destructors call Give().
    }
    many = idle_.size() == IdleMax() + kReturnedAtOnce;
  }
  if (many) wakeup_.Notify();
}

size_t PagePool::IdleMax() const { return kIdlePagesMin + used_ / kUsedPerIdle; }

void PagePool::ReturnIdle() {
  for (;;) {
    std::vector<void*> pages;
    {
      MutexLock lock(mu_);
      // Release surplus prepared pages. The store has shrunk, and will reuse the pages in cold_
      // first.
      if (ready_.size() > AheadMax() && !cold_.empty()) {
        const Chunk chunk = ready_.back();
        ready_.pop_back();
        for (char* at = chunk.begin; at < chunk.end; at += kPageBytes) idle_.push_back(at);
      }
      const size_t surplus = idle_.size() - std::min(idle_.size(), IdleMax());
      if (surplus == 0) return;
      const auto end = idle_.begin() + static_cast<ptrdiff_t>(std::min(surplus, kReturnedAtOnce));
      pages.assign(idle_.begin(), end);
      idle_.erase(idle_.begin(), end);
    }
    // Release the pages only if the system's pages are no larger than ours. Otherwise madvise()
    // would also zero neighbouring pages.
    if (static_cast<size_t>(sysconf(_SC_PAGESIZE)) <= kPageBytes) {
      for (void* page : pages) madvise(page, kPageBytes, MADV_DONTNEED);
    }
    MutexLock lock(mu_);
    cold_.insert(cold_.end(), pages.begin(), pages.end());
  }
}

size_t PagePool::used_bytes() const {
  MutexLock lock(mu_);
  return used_ * kPageBytes;
}

size_t PagePool::idle_bytes() const {
  MutexLock lock(mu_);
  return idle_.size() * kPageBytes;
}

size_t PagePool::ready_bytes() const {
  MutexLock lock(mu_);
  return ready_.size() * kHugePage;
}

}  // namespace vigil::engine
