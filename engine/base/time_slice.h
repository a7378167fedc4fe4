// The time slice of a thread: how long it may run before it is preempted.
//
// On a busy core, a thread that wakes waits until the slice of the running one
// has ended and a tick has noticed that: several milliseconds. Since Linux 6.12,
// a thread with a shorter slice need not wait (sched_setattr(2), sched_runtime).
// It gets no larger share of the core, and needs no privilege.
#ifndef VIGIL_ENGINE_BASE_TIME_SLICE_H_
#define VIGIL_ENGINE_BASE_TIME_SLICE_H_

#include "absl/time/time.h"

namespace vigil {

// Asks for slices of this length for the calling thread, and for the threads
// that it starts. Range: 100 us to 100 ms; zero: the system's default. Only a
// hint. It keeps the niceness, and leaves a thread of a special policy alone.
void SetTimeSlice(absl::Duration slice);

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_TIME_SLICE_H_
