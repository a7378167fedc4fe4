// A thread slot is a small number that no other running thread of this process has.
//
// With slots, a counter can have one variable per thread, which only that thread writes. An
// increment is then a plain addition instead of an atomic one (about 1 ns instead of 6), and cores
// do not compete for a cache line. Like threads, slots belong to the whole process. The nodes in a
// process share nothing else.
//
// Thread-safety: thread-safe. A thread that reuses a slot sees the writes of its previous owner.
#ifndef VIGIL_ENGINE_CONCURRENCY_THREAD_SLOT_H_
#define VIGIL_ENGINE_CONCURRENCY_THREAD_SLOT_H_

namespace vigil {

inline constexpr int kThreadSlots = 64;  // Each slot has one bit in a 64-bit mask.

namespace internal {
// The current thread's slot, or -1 if the thread has not asked for one yet.
inline constinit thread_local int thread_slot = -1;
int TakeThreadSlot();
}  // namespace internal

// Returns this thread's slot, from 0 to kThreadSlots - 1. Returns kThreadSlots if all slots were
// taken. Several threads may share that overflow slot, so they must add atomically.
inline int ThisThreadSlot() {
  const int slot = internal::thread_slot;
  return slot >= 0 ? slot : internal::TakeThreadSlot();
}

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_THREAD_SLOT_H_
