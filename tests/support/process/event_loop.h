// EventLoop: waits for file descriptors and for the signals that end a program.
//
// A signal only makes Await() return, so that the program ends in the ordinary way: destructors
// run, and nothing is left behind.
//
// Thread-safety: none. REQUIRES: the process has no other thread.
#ifndef VIGIL_TESTS_SUPPORT_PROCESS_EVENT_LOOP_H_
#define VIGIL_TESTS_SUPPORT_PROCESS_EVENT_LOOP_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tests/support/process/unique_fd.h"

namespace vigil::process {

class EventLoop {
 public:
  // Blocks SIGINT, SIGTERM, SIGHUP and SIGQUIT, and ignores SIGPIPE.
  EventLoop();

  // During Await(), calls `on_readable` when `fd` can be read or has ended.
  void Watch(int fd, std::function<void()> on_readable) { watched_[fd] = std::move(on_readable); }
  void Unwatch(int fd) { watched_.erase(fd); }

  // During Await(), calls `tick` once every `period`.
  void SetTimer(absl::Duration period, std::function<void()> tick);

  // Ends this and every later Await(), unless `status` is OK. The first error stays.
  void Fail(const absl::Status& status) { failure_.Update(status); }

  // Handles events until `done` returns true. An error is that of Fail(), kCancelled after a
  // signal, or kDeadlineExceeded: "no <what> within <timeout>".
  absl::Status Await(const std::string& what, absl::Duration timeout,
                     absl::FunctionRef<bool()> done);
  // Handles events for `time`.
  absl::Status RunFor(absl::Duration time);

 private:
  void Poll(absl::Duration timeout);

  UniqueFd signals_;
  std::map<int, std::function<void()>> watched_;
  std::function<void()> tick_;
  absl::Duration tick_period_ = absl::InfiniteDuration();
  int64_t ticked_ns_ = 0;
  absl::Status failure_;
};

}  // namespace vigil::process

#endif  // VIGIL_TESTS_SUPPORT_PROCESS_EVENT_LOOP_H_
