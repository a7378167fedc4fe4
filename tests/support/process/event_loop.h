// Poller: waits for several file descriptors at once, and calls the callbacks
// of those that are readable.
#ifndef VIGIL_TESTS_SUPPORT_PROCESS_EVENT_LOOP_H_
#define VIGIL_TESTS_SUPPORT_PROCESS_EVENT_LOOP_H_

#include <functional>
#include <vector>

#include "absl/time/time.h"

namespace vigil::demo {

// `on_readable` is called when `fd` can be read, or has ended.
struct Watched {
  int fd;
  std::function<void()> on_readable;
};

// Waits no longer than `at_most`, and calls the callbacks of the readable
// descriptors. A callback may close the descriptors of others, but must not
// destroy the objects that their callbacks use.
void PollOnce(const std::vector<Watched>& watched, absl::Duration at_most);

}  // namespace vigil::demo

#endif  // VIGIL_TESTS_SUPPORT_PROCESS_EVENT_LOOP_H_
