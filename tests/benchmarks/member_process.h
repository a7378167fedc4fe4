// MemberProcess: a member of the measured group in a process of its own
// (benchmark_member).
//
// Thread-safety: none. Use it from one thread, which must outlive the object.
// Lifetime: the destructor kills the process. Errors: end the measurement
// (must.h), after the member's log went to stderr.
#ifndef VIGIL_TESTS_BENCHMARKS_MEMBER_PROCESS_H_
#define VIGIL_TESTS_BENCHMARKS_MEMBER_PROCESS_H_

#include <functional>
#include <memory>
#include <string>
#include <variant>

#include "absl/time/time.h"
#include "tests/support/process/child.h"
#include "tests/support/process/line_buffer.h"
#include "tests/benchmarks/member_message.h"
#include "tests/benchmarks/member_options.h"

namespace vigil::bench {

class MemberProcess {
 public:
  // Starts the process, which logs to the file `log`.
  MemberProcess(const member::MemberOptions& options, std::string log);

  // Starts the process again. REQUIRES: Kill() was called.
  void Restart();
  // Sends SIGKILL. Does nothing if the process does not run.
  void Kill();
  bool runs() const { return child_ != nullptr; }

  void Send(const member::Command& command);

  // Returns the answer to the last command.
  template <typename Report>
  Report Answer(absl::Duration timeout = absl::Seconds(60)) {
    const member::Report report = NextReport(timeout);
    const auto* wanted = std::get_if<Report>(&report);
    if (wanted == nullptr) Fail("another answer was expected");
    return *wanted;
  }

  member::Seen Look();
  // Sends Look every two milliseconds until `done` returns true. `what` names
  // the condition in the error message.
  member::Seen Await(const std::string& what,
                     const std::function<bool(const member::Seen&)>& done,
                     absl::Duration timeout = absl::Seconds(60));
  const member::MemberOptions& options() const { return options_; }

 private:
  member::Report NextReport(absl::Duration timeout);
  [[noreturn]] void Fail(const std::string& why);

  const member::MemberOptions options_;
  const std::string log_;
  std::unique_ptr<demo::Child> child_;
  demo::LineBuffer lines_;
};

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_MEMBER_PROCESS_H_
