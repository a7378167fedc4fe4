// Lets a thread sleep until a word in memory changes (Linux, futex(2)).
//
// The kernel compares only the low 32 bits of the word. So a thread misses its wake-up if exactly
// 2^32 changes happen between its check and its sleep. Even at one change per nanosecond, the
// thread would have to be descheduled for four seconds.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_ENGINE_CONCURRENCY_FUTEX_H_
#define VIGIL_ENGINE_CONCURRENCY_FUTEX_H_

#include <atomic>
#include <cstdint>

#include "engine/concurrency/clock.h"

namespace vigil {

// Threads may wait for different events on one word. Each thread sleeps with a bit mask, and a
// wake-up affects only threads whose mask overlaps its own. REQUIRES: neither mask is zero.
inline constexpr uint32_t kAllFutexBits = ~uint32_t{0};

// Sleeps if `word` equals `value`. Returns false if `deadline` (on SystemClock) has passed, and
// true otherwise. Wake-ups may be spurious, so the caller must test its condition again.
bool FutexWait(const std::atomic<uint64_t>& word, uint64_t value, MonoTime deadline,
               uint32_t bits = kAllFutexBits);

// Wakes all threads that sleep with one of `bits`.
void FutexWake(const std::atomic<uint64_t>& word, uint32_t bits = kAllFutexBits);

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_FUTEX_H_
