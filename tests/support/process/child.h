// Child: a child process, with pipes to its stdin and stdout.
//
// Thread-safety: none; use one thread, which must live as long as the child.
// Lifetime: the process never outlives this object, nor the program, however
// that ends: the kernel kills it when the thread that started it is gone.
#ifndef VIGIL_TESTS_SUPPORT_PROCESS_CHILD_H_
#define VIGIL_TESTS_SUPPORT_PROCESS_CHILD_H_

#include <sys/types.h>

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tests/support/process/line_buffer.h"
#include "tests/support/process/unique_fd.h"

namespace vigil::demo {

class Child {
 public:
  // Runs `program` with `arguments`; its stderr is appended to the file `log`.
  static absl::StatusOr<std::unique_ptr<Child>> Spawn(
      const std::string& program, const std::vector<std::string>& arguments,
      const std::string& log);

  // Kills the process if it still runs.
  ~Child();
  Child(const Child&) = delete;
  Child& operator=(const Child&) = delete;

  pid_t pid() const { return pid_; }

  // Readable when there is something to Read.
  int output_fd() const { return output_.get(); }

  // Reads what there is of its stdout, without waiting. Returns false when the
  // output has ended: nothing more will come, and Reap() will not wait long.
  bool Read(LineBuffer& lines);

  // Writes to its stdin. kUnavailable: the process does not read, or is gone.
  absl::Status Write(std::string_view text);

  void Kill();       // SIGKILL
  void Pause();      // SIGSTOP
  void Resume();     // SIGCONT
  void Terminate();  // SIGTERM

  // Waits for the end of the process, and says how it ended: "exited with
  // status 1", "was killed by signal 9 (Killed)".
  const std::string& Reap();
  // The status with which the process exited; -1 if it was killed. REQUIRES:
  // Reap() was called.
  int exit_status() const { return exit_status_; }

 private:
  Child(pid_t pid, UniqueFd input, UniqueFd output);
  void Signal(int number) const;

  const pid_t pid_;
  UniqueFd input_;
  UniqueFd output_;
  // Empty until the process is reaped; until then the pid cannot be reused.
  std::string ending_;
  int exit_status_ = -1;
};

}  // namespace vigil::demo

#endif  // VIGIL_TESTS_SUPPORT_PROCESS_CHILD_H_
