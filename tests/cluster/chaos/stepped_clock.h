// SteppedClock: the wall clock of all node processes. A time namespace cannot shift that clock, so
// the program `chaos` has its own versions of the C library's functions (interposed_clock.cc).
//
// Thread-safety: none.
#ifndef VIGIL_TESTS_CLUSTER_CHAOS_STEPPED_CLOCK_H_
#define VIGIL_TESTS_CLUSTER_CHAOS_STEPPED_CLOCK_H_

#include <sys/mman.h>
#include <unistd.h>

#include <cstdint>
#include <cstdlib>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "tests/support/process/unique_fd.h"

namespace vigil::chaos {

// Names a file whose first eight bytes say by how many nanoseconds the clock is ahead.
inline constexpr char kClockVariable[] = "VIGIL_CHAOS_CLOCK";

class SteppedClock {
 public:
  // For the processes that are started from now on.
  SteppedClock() : file_(memfd_create("clock", MFD_CLOEXEC)) {
    if (!SetAhead(absl::ZeroDuration())) return;
    setenv(kClockVariable, absl::StrCat("/proc/", getpid(), "/fd/", file_.get()).c_str(), 1);
  }

  bool SetAhead(absl::Duration ahead) {
    const int64_t ns = absl::ToInt64Nanoseconds(ahead);
    return pwrite(file_.get(), &ns, sizeof ns, 0) == sizeof ns;
  }

 private:
  process::UniqueFd file_;
};

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_CLUSTER_CHAOS_STEPPED_CLOCK_H_
