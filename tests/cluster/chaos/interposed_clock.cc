// The functions through which libstdc++, Abseil and gRPC read the wall clock or wait for it, for
// stepped_clock.h. As in the kernel, a wait ends when that clock reaches its deadline, also after a
// step. The monotonic clock is left alone.
#include <dlfcn.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <pthread.h>
#include <sys/syscall.h>

#include <algorithm>
#include <cerrno>
#include <cstdarg>
#include <ctime>

#include "tests/cluster/chaos/stepped_clock.h"

namespace {

// Null in the supervisor, which keeps the true time.
const volatile int64_t* ahead_ns = nullptr;

[[gnu::constructor]] void MapClock() {
  const char* const path = std::getenv(vigil::chaos::kClockVariable);
  if (path == nullptr) return;
  const vigil::process::UniqueFd file(open(path, O_RDONLY | O_CLOEXEC));
  void* const mapped = mmap(nullptr, 8, PROT_READ, MAP_SHARED, file.get(), 0);
  if (mapped == MAP_FAILED) std::abort();
  ahead_ns = static_cast<const int64_t*>(mapped);
}

absl::Duration Ahead() { return absl::Nanoseconds(ahead_ns ? *ahead_ns : 0); }

// Calls `wait` with true deadlines, often enough to notice a step, for as long as it returns true:
// it has timed out.
template <typename Wait>
void WaitInSlices(const timespec& deadline, Wait wait) {
  for (bool is_last = false; !is_last;) {
    timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    const absl::Time due = absl::TimeFromTimespec(deadline);
    const absl::Time soon = absl::TimeFromTimespec(now) + absl::Milliseconds(50);
    is_last = due <= soon;
    if (!wait(absl::ToTimespec(std::min(due, soon) - Ahead()))) return;
  }
}

}  // namespace

#pragma GCC visibility push(default)
extern "C" {

int clock_gettime(clockid_t clock, timespec* time) noexcept {
  static const auto real =
      reinterpret_cast<decltype(&clock_gettime)>(dlsym(RTLD_NEXT, "clock_gettime"));
  const int result = real(clock, time);
  if (ahead_ns && result == 0 && clock == CLOCK_REALTIME)
    *time = absl::ToTimespec(absl::TimeFromTimespec(*time) + Ahead());
  return result;
}

int pthread_cond_timedwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                           const timespec* deadline) {
  // No machine has been up for thirty years.
  if (deadline->tv_sec < 1'000'000'000)
    return pthread_cond_clockwait(condition, mutex, CLOCK_MONOTONIC, deadline);
  int result = 0;
  WaitInSlices(*deadline, [&](const timespec& until) {
    result = pthread_cond_clockwait(condition, mutex, CLOCK_REALTIME, &until);
    return false;  // a signal between two waits would be lost, so it wakes spuriously
  });
  timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  const bool is_early = absl::TimeFromTimespec(now) < absl::TimeFromTimespec(*deadline);
  return result == ETIMEDOUT && is_early ? 0 : result;
}

// It takes six arguments, however many were passed.
[[gnu::no_sanitize_address]] long syscall(long number, ...) noexcept {
  static const auto real = reinterpret_cast<long (*)(long, ...)>(dlsym(RTLD_NEXT, "syscall"));
  long a[6];
  va_list list;
  va_start(list, number);
  for (long& each : a) each = va_arg(list, long);
  va_end(list);
  if (number != SYS_futex || (a[1] & FUTEX_CLOCK_REALTIME) == 0 || a[3] == 0)
    return real(number, a[0], a[1], a[2], a[3], a[4], a[5]);
  long result = 0;
  WaitInSlices(*reinterpret_cast<const timespec*>(a[3]), [&](const timespec& until) {
    result = real(number, a[0], a[1], a[2], &until, a[4], a[5]);
    return result == -1 && errno == ETIMEDOUT;
  });
  return result;
}

}  // extern "C"
#pragma GCC visibility pop
