#include "engine/base/time_slice.h"

#include <sched.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdint>

namespace vigil {
namespace {

// The kernel's sched_attr, which glibc declares only since 2.41.
struct Scheduling {
  uint32_t size = sizeof(Scheduling);
  uint32_t policy = 0;
  uint64_t flags = 0;
  int32_t nice = 0;
  uint32_t priority = 0;
  uint64_t runtime_ns = 0;
  uint64_t deadline_ns = 0;
  uint64_t period_ns = 0;
};

}  // namespace

void SetTimeSlice(absl::Duration slice) {
  Scheduling own;
  if (syscall(SYS_sched_getattr, 0, &own, sizeof(own), 0) != 0 ||
      own.policy != SCHED_OTHER) {
    return;
  }
  own.runtime_ns = static_cast<uint64_t>(absl::ToInt64Nanoseconds(slice));
  syscall(SYS_sched_setattr, 0, &own, 0);
}

}  // namespace vigil
