// Child: a child process, with pipes to its stdin and stdout.
//
// Thread-safety: none; use one thread, which must live as long as the child.
// Lifetime: the process never outlives this object, nor the program, however that ends: the kernel
// kills it when the thread that started it is gone.
#ifndef VIGIL_TESTS_SUPPORT_PROCESS_CHILD_H_
#define VIGIL_TESTS_SUPPORT_PROCESS_CHILD_H_

#include <sys/types.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tests/support/process/line_buffer.h"
#include "tests/support/process/line_codec.h"
#include "tests/support/process/unique_fd.h"

namespace vigil::process {

class Child {
 public:
  // Runs `program`, a path or a name in PATH. Its stderr is appended to the file `log`, or is ours
  // if `log` is empty.
  static absl::StatusOr<std::unique_ptr<Child>> Spawn(const std::string& program,
                                                      const std::vector<std::string>& arguments,
                                                      const std::string& log = "");

  // Calls `run` in a fork of this process, which then exits with status 0.
  // REQUIRES: this process has one thread, unless `run` is async-signal-safe.
  static absl::StatusOr<std::unique_ptr<Child>> Fork(absl::FunctionRef<void()> run);

  // Kills the process if it still runs.
  ~Child();
  Child(const Child&) = delete;
  Child& operator=(const Child&) = delete;

  pid_t pid() const { return pid_; }

  // Readable when there is something to Read.
  int output_fd() const { return output_.get(); }

  // Reads what there is of its stdout, without waiting. Returns false when the output has ended:
  // nothing more will come, and Reap() will not wait long.
  bool Read();

  // The next whole line of what was read, valid until the next Read().
  std::optional<std::string_view> NextLine() { return lines_.Next(); }

  // Reads until there is a next line. nullopt: the output has ended, or the deadline has passed.
  std::optional<std::string_view> AwaitLine(absl::Time deadline = absl::InfiniteFuture());

  // Writes a message (line_codec.h) to its stdin. kUnavailable: the process does not read, or is
  // gone.
  template <typename Message>
  absl::Status Send(Message message) {
    return Write(Encode(std::move(message)) + '\n');
  }

  void Kill();       // SIGKILL
  void Pause();      // SIGSTOP
  void Resume();     // SIGCONT
  void Terminate();  // SIGTERM

  // Waits for the end of the process, and says how it ended: "exited with status 1", "was killed by
  // signal 9 (Killed)".
  const std::string& Reap();
  // The status with which the process exited; -1 if it was killed. REQUIRES:
  // Reap() was called.
  int exit_status() const { return exit_status_; }

 private:
  Child(pid_t pid, UniqueFd input, UniqueFd output);
  absl::Status Write(std::string_view text);
  void Signal(int number) const;

  const pid_t pid_;
  UniqueFd input_;
  UniqueFd output_;
  LineBuffer lines_;
  // Empty until the process is reaped; until then the pid cannot be reused.
  std::string ending_;
  int exit_status_ = -1;
};

}  // namespace vigil::process

#endif  // VIGIL_TESTS_SUPPORT_PROCESS_CHILD_H_
