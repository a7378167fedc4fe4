// ThreadSlot: a small number that no other running thread of this process has.
//
// With it, a counter can have one cell per thread, which only that thread
// writes: a plain addition instead of an atomic one (about 1 ns instead of 6),
// and no cache line that two cores compete for. The slots belong to the process
// because threads do; the nodes in a process share nothing else.
//
// Thread-safety: thread-safe. The next thread that gets a slot sees what the
// previous one wrote to its cells.
#ifndef VIGIL_ENGINE_CONCURRENCY_THREAD_SLOT_H_
#define VIGIL_ENGINE_CONCURRENCY_THREAD_SLOT_H_

namespace vigil {

inline constexpr int kThreadSlots = 64;  // one bit each in a 64-bit word

namespace internal {
// -1: this thread has not asked for a slot yet.
inline constinit thread_local int thread_slot = -1;
int TakeThreadSlot();
}  // namespace internal

// Returns this thread's own slot, 0 to kThreadSlots - 1, or kThreadSlots if all
// were taken. Several threads may share that last one, so they must add
// atomically.
inline int ThisThreadSlot() {
  const int slot = internal::thread_slot;
  return slot >= 0 ? slot : internal::TakeThreadSlot();
}

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_THREAD_SLOT_H_
