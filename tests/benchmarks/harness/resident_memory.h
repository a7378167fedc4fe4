// ResidentMemory: the bytes of a process that are in RAM, including the overhead of the allocator.
// This is the memory that a machine runs out of.
#ifndef VIGIL_TESTS_BENCHMARKS_HARNESS_RESIDENT_MEMORY_H_
#define VIGIL_TESTS_BENCHMARKS_HARNESS_RESIDENT_MEMORY_H_

#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <fstream>
#include <functional>
#include <string>
#include <thread>
#include <utility>

namespace vigil::bench {

inline double ResidentBytes(pid_t pid = getpid()) {
  double total = 0, resident = 0;
  std::ifstream("/proc/" + std::to_string(pid) + "/statm") >> total >> resident;
  return resident * static_cast<double>(sysconf(_SC_PAGESIZE));
}

// Without the pages of files, such as code, which the system can drop. A container that has more
// than its limit of these is killed.
inline double AnonymousBytes(pid_t pid = getpid()) {
  double total = 0, resident = 0, of_files = 0;
  std::ifstream("/proc/" + std::to_string(pid) + "/statm") >> total >> resident >> of_files;
  return (resident - of_files) * static_cast<double>(sysconf(_SC_PAGESIZE));
}

// Samples a number of bytes in a thread of its own, and keeps the highest.
class PeakMemory {
 public:
  explicit PeakMemory(std::function<double()> sample = [] { return ResidentBytes(); })
      : sample_(std::move(sample)), thread_([this] { Run(); }) {}
  double StopMib() {
    stopped_ = true;
    thread_.join();
    return peak_ / (1 << 20);
  }

 private:
  void Run() {
    while (!stopped_) {
      peak_ = std::max(peak_, sample_());
      std::this_thread::sleep_for(std::chrono::milliseconds(5));
    }
  }

  const std::function<double()> sample_;
  double peak_ = 0;
  std::atomic<bool> stopped_{false};
  std::thread thread_;
};

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_HARNESS_RESIDENT_MEMORY_H_
