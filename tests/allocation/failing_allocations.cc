#include "tests/allocation/failing_allocations.h"

#include <sys/mman.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdlib>
#include <new>

namespace vigil {
namespace {

std::atomic<size_t> counted_bytes_min = SIZE_MAX;
std::atomic<int64_t> successes_left = 0;
std::atomic<bool> failure_persists = false;
std::atomic<bool> spares_others = false;
thread_local bool is_spared = false;
thread_local bool is_owner = false;  // True in the thread that has made the FailingAllocations.

bool MustFail(size_t bytes) {
  if (bytes < counted_bytes_min || is_spared || (spares_others && !is_owner)) return false;
  const int64_t left = successes_left--;
  return left == 0 || (left < 0 && failure_persists);
}

}  // namespace

FailingAllocations::FailingAllocations(const Which& which) {
  successes_left = which.after;
  failure_persists = which.persistent;
  is_spared = which.spares_this_thread;
  spares_others = which.spares_other_threads;
  is_owner = true;
  counted_bytes_min = which.bytes_min;
}

FailingAllocations::~FailingAllocations() {
  counted_bytes_min = SIZE_MAX;
  is_owner = false;
}

bool FailingAllocations::happened() { return successes_left < 0; }

}  // namespace vigil

extern "C" void* __real_mmap(void*, size_t, int, int, int, off_t);
extern "C" void* __wrap_mmap(void* at, size_t bytes, int protection, int flags, int fd,
                             off_t offset) {
  if (!vigil::MustFail(bytes)) return __real_mmap(at, bytes, protection, flags, fd, offset);
  errno = ENOMEM;
  return MAP_FAILED;
}

// Those for arrays call these, or are AddressSanitizer's in pairs. g++ warns if it sees malloc and
// delete meet.
[[gnu::noinline]] void* operator new(size_t bytes, const std::nothrow_t&) noexcept {
  return vigil::MustFail(bytes) ? nullptr : std::malloc(std::max<size_t>(bytes, 1));
}
void* operator new(size_t bytes) {
  if (void* const memory = operator new(bytes, std::nothrow)) return memory;
  throw std::bad_alloc();
}
[[gnu::noinline]] void operator delete(void* memory) noexcept { std::free(memory); }
[[gnu::noinline]] void operator delete(void* memory, size_t) noexcept { std::free(memory); }
