// Stopwatch: clocks that return nanoseconds.
#ifndef VIGIL_TESTS_BENCHMARKS_HARNESS_STOPWATCH_H_
#define VIGIL_TESTS_BENCHMARKS_HARNESS_STOPWATCH_H_

#include <time.h>

#include <cstdint>

#include "tests/support/process/mono_ns.h"

namespace vigil::bench {

inline int64_t ReadClockNs(clockid_t clock) {
  timespec t;
  clock_gettime(clock, &t);
  return t.tv_sec * 1'000'000'000 + t.tv_nsec;
}

using process::MonoNs;

// The CPU time of this thread, which other processes do not affect.
inline int64_t ThreadCpuNs() { return ReadClockNs(CLOCK_THREAD_CPUTIME_ID); }

// The CPU time of all threads of this process.
inline int64_t ProcessCpuNs() { return ReadClockNs(CLOCK_PROCESS_CPUTIME_ID); }

class Stopwatch {
 public:
  int64_t ns() const { return MonoNs() - start_; }
  double seconds() const { return static_cast<double>(ns()) / 1e9; }

 private:
  int64_t start_ = MonoNs();
};

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_HARNESS_STOPWATCH_H_
