// OwnTime: measures how long an operation took, without the time that other processes took from its
// thread.
//
// If the thread slept meanwhile, this is the wall-clock time, since the thread may have waited for
// a lock. Otherwise it is the thread's CPU time, which does not advance while another process has
// the core.
//
// Thread-safety: none. Call Begin() and End() on the same thread.
#ifndef VIGIL_TESTS_BENCHMARKS_HARNESS_OWN_TIME_H_
#define VIGIL_TESTS_BENCHMARKS_HARNESS_OWN_TIME_H_

#include <sys/resource.h>

#include <cstdint>
#include <utility>

#include "tests/benchmarks/harness/stopwatch.h"

namespace vigil::bench {

class OwnTime {
 public:
  void Begin() {
    sleeps_ = Sleeps();
    start_ = MonoNs();
    cpu_start_ = ThreadCpuNs();
  }
  // Nanoseconds since Begin().
  int64_t End() const {
    const int64_t cpu = ThreadCpuNs() - cpu_start_;
    const int64_t wall = MonoNs() - start_;
    return Sleeps() != sleeps_ ? wall : cpu;
  }

 private:
  static long Sleeps() {
    rusage usage;
    getrusage(RUSAGE_THREAD, &usage);
    return usage.ru_nvcsw;
  }

  long sleeps_ = 0;
  int64_t start_ = 0;
  int64_t cpu_start_ = 0;
};

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_HARNESS_OWN_TIME_H_
