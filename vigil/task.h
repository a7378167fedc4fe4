// TaskOptions: time-out and cancellation of an operation that may take long.
//
//   std::stop_source stop;  // stop.request_stop() from any thread
//   node->admin().Backup(dir, {.timeout = absl::Minutes(5),
//                              .cancel = stop.get_token()});
//
// The call returns at the time-out or when it is cancelled, even if the disk does not answer. The
// task then stops before its next step, and is undone. A step that hangs in the kernel, because the
// disk does not answer, cannot be interrupted: its thread, and what it uses (a directory, memory),
// stay until the disk answers or the process ends.
#ifndef VIGIL_TASK_H_
#define VIGIL_TASK_H_

#include <stop_token>

#include "absl/time/time.h"
#include "vigil/duration.h"

#pragma GCC visibility push(default)
namespace vigil {

struct TaskOptions {
  // How long the call may take. The default is longer than a healthy disk needs for any data that
  // fit in memory. With zero or less, the call returns kDeadlineExceeded. With an infinite
  // time-out, it may wait forever.
  Duration timeout = absl::Hours(1);

  std::stop_token cancel = {};
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TASK_H_
