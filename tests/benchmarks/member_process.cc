#include "tests/benchmarks/member_process.h"

#include <time.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <thread>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/support/process/line_codec.h"

namespace vigil::bench {
namespace {

// The program lies beside this one.
std::string MemberProgram() {
  return (std::filesystem::read_symlink("/proc/self/exe").parent_path() / "benchmark_member")
      .string();
}

}  // namespace

MemberProcess::MemberProcess(const member::MemberOptions& options, const std::string& dir)
    : options_(options), log_(dir + "/" + options.name() + ".log") {
  Restart();
}

void MemberProcess::Restart() {
  child_ = Must(process::Child::Spawn(MemberProgram(), {process::Encode(options_)}, log_));
}

void MemberProcess::Kill() { child_ = nullptr; }

int64_t MemberProcess::CpuNs() const {
  clockid_t clock;
  if (const int error = clock_getcpuclockid(pid(), &clock))
    Must(absl::ErrnoToStatus(error, "clock_getcpuclockid"));
  return ReadClockNs(clock);
}

member::MemberState MemberProcess::GetState() {
  Send(member::GetState{});
  return Answer<member::MemberState>();
}

member::MemberState MemberProcess::Await(
    const std::string& what, const std::function<bool(const member::MemberState&)>& done,
    absl::Duration timeout) {
  const absl::Time deadline = absl::Now() + timeout;
  for (;;) {
    const member::MemberState state = GetState();
    if (done(state)) return state;
    if (absl::Now() > deadline) Fail("no " + what);
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
}

void MemberProcess::Fail(const std::string& why) {
  std::cerr << std::ifstream(log_).rdbuf();
  Must(absl::InternalError(absl::StrCat("member '", options_.name(), "': ", why)));
  std::abort();  // not reached
}

}  // namespace vigil::bench
