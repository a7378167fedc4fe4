// Futex: sleep until a word in memory changes (Linux, futex(2)).
//
// The kernel compares only 32 bits, here the low half of the word. So a thread
// sleeps on if exactly 2^32 changes happen between its check and its sleep.
// Even at one change per nanosecond, it would have to be off the processor for
// four seconds.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_ENGINE_CONCURRENCY_FUTEX_H_
#define VIGIL_ENGINE_CONCURRENCY_FUTEX_H_

#include <atomic>
#include <cstdint>

#include "engine/concurrency/clock.h"

namespace vigil {

// Threads may wait for different things: each sleeps with a set of bits, and a wake-up
// names the bits that it is for. REQUIRES: neither set is empty.
inline constexpr uint32_t kAllFutexBits = ~uint32_t{0};

// Sleeps if `word` equals `value`. Returns false when `deadline` (SystemClock)
// has passed. Otherwise returns true, perhaps for no reason: test the condition
// again.
bool FutexWait(const std::atomic<uint64_t>& word, uint64_t value, MonoTime deadline,
               uint32_t bits = kAllFutexBits);

// Wakes all threads that sleep with one of `bits`.
void FutexWake(const std::atomic<uint64_t>& word, uint32_t bits = kAllFutexBits);

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_FUTEX_H_
