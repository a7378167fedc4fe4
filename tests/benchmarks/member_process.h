// MemberProcess: a member of the measured group in a process of its own (benchmark_member).
//
// Thread-safety: none. Use it from one thread, which must outlive the object.
// Lifetime: the destructor kills the process. Errors: end the measurement (must.h), after the
// member's log went to stderr.
#ifndef VIGIL_TESTS_BENCHMARKS_MEMBER_PROCESS_H_
#define VIGIL_TESTS_BENCHMARKS_MEMBER_PROCESS_H_

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/benchmarks/harness/stopwatch.h"
#include "tests/benchmarks/member_message.h"
#include "tests/support/process/child.h"
#include "tests/support/process/line_codec.h"

namespace vigil::bench {

class MemberProcess {
 public:
  // Starts the process, whose log goes to the folder `dir`.
  MemberProcess(const member::MemberOptions& options, const std::string& dir);

  // Starts the process again. REQUIRES: Kill() was called.
  void Restart();
  // Sends SIGKILL. Does nothing if the process does not run.
  void Kill();
  bool runs() const { return child_ != nullptr; }
  pid_t pid() const { return child_->pid(); }  // REQUIRES: runs()
  int64_t CpuNs() const;                       // REQUIRES: runs()

  template <typename Command>
  void Send(Command command) {
    Must(child_->Send(std::move(command)));
  }

  // Returns the answer to the last command.
  template <typename Report>
  Report Answer() {
    const auto line = child_->AwaitLine(absl::Now() + absl::Seconds(60));
    if (!line) Fail("has ended, or does not answer");
    return Must(process::Decode<Report>(*line));
  }

  member::MemberState GetState();
  // Sends GetState every two milliseconds until `done` returns true. `what` names the condition in
  // the error message.
  member::MemberState Await(const std::string& what,
                            const std::function<bool(const member::MemberState&)>& done,
                            absl::Duration timeout = absl::Seconds(60));
  const member::MemberOptions& options() const { return options_; }

 private:
  [[noreturn]] void Fail(const std::string& why);

  const member::MemberOptions options_;
  const std::string log_;
  std::unique_ptr<process::Child> child_;
};

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_MEMBER_PROCESS_H_
