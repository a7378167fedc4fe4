// ProcessMeter: what all threads of another process use, from the constructor to Stop().
// On a busy machine counts vary far less than times do.
#ifndef VIGIL_TESTS_BENCHMARKS_HARNESS_PROCESS_METER_H_
#define VIGIL_TESTS_BENCHMARKS_HARNESS_PROCESS_METER_H_

#include <sys/types.h>

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "tests/support/process/child.h"

namespace vigil::bench {

class ProcessMeter {
 public:
  struct Usage {
    double cpu_seconds = 0;
    double wakeups = 0;  // voluntary context switches of the threads that still live
    std::optional<double> system_calls;  // if perf is installed, and may count them
  };

  // To count system calls slows the process a little.
  ProcessMeter(pid_t pid, bool counts_system_calls);
  Usage Stop();

 private:
  const pid_t pid_;
  std::unique_ptr<process::Child> perf_;
  pid_t perf_command_ = 0;                 // perf counts for as long as this process lives
  std::map<std::string, double> wakeups_;  // by thread
  double cpu_seconds_ = 0;
};

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_HARNESS_PROCESS_METER_H_
