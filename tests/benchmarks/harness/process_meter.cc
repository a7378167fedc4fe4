#include "tests/benchmarks/harness/process_meter.h"

#include <csignal>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"

namespace vigil::bench {
namespace {

double CpuSecondsOf(pid_t pid) {
  clockid_t clock{};
  timespec time{};
  if (clock_getcpuclockid(pid, &clock) == 0) clock_gettime(clock, &time);
  return absl::ToDoubleSeconds(absl::DurationFromTimespec(time));
}

std::map<std::string, double> WakeupsByThread(pid_t pid) {
  std::map<std::string, double> wakeups;
  for (const auto& thread :
       std::filesystem::directory_iterator(absl::StrCat("/proc/", pid, "/task"))) {
    std::ifstream status(thread.path() / "status");
    for (std::string word; status >> word;) {
      if (word == "voluntary_ctxt_switches:") status >> wakeups[thread.path()];
    }
  }
  return wakeups;
}

// 0 if the next line does not begin with one.
int NextNumberOf(process::Child& child) {
  return std::atoi(std::string(child.AwaitLine().value_or("")).c_str());
}

}  // namespace

ProcessMeter::ProcessMeter(pid_t pid, bool counts_system_calls) : pid_(pid) {
  if (counts_system_calls) {
    perf_ = process::Child::Spawn("perf",
                                  {"stat", "-x,", "--log-fd=1", "--event=raw_syscalls:sys_enter",
                                   absl::StrCat("--pid=", pid), "sh", "-c", "echo $$; exec cat"},
                                  "/dev/null")
                .value_or(nullptr);
  }
  if (perf_) perf_command_ = NextNumberOf(*perf_);
  wakeups_ = WakeupsByThread(pid);
  cpu_seconds_ = CpuSecondsOf(pid);
}

ProcessMeter::Usage ProcessMeter::Stop() {
  Usage usage;
  usage.cpu_seconds = CpuSecondsOf(pid_) - cpu_seconds_;
  for (const auto& [thread, count] : WakeupsByThread(pid_))
    usage.wakeups += count - wakeups_[thread];
  if (perf_command_ > 0) {
    kill(std::exchange(perf_command_, 0), SIGTERM);
    if (const int calls = NextNumberOf(*perf_)) usage.system_calls = calls;
  }
  return usage;
}

}  // namespace vigil::bench
