// ResidentMemory: the bytes of a process that are in RAM, including the
// overhead of the allocator. This is the memory that a machine runs out of.
#ifndef VIGIL_TESTS_BENCHMARKS_HARNESS_RESIDENT_MEMORY_H_
#define VIGIL_TESTS_BENCHMARKS_HARNESS_RESIDENT_MEMORY_H_

#include <unistd.h>

#include <fstream>
#include <string>

namespace vigil::bench {

inline double ResidentBytes(pid_t pid = getpid()) {
  double total = 0, resident = 0;
  std::ifstream("/proc/" + std::to_string(pid) + "/statm") >> total >> resident;
  return resident * static_cast<double>(sysconf(_SC_PAGESIZE));
}

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_HARNESS_RESIDENT_MEMORY_H_
