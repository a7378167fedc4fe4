// Decides whether the current call is measured in detail. On average, one of kSamplingPeriod calls
// is sampled. The intervals are random, because with fixed intervals a caller that alternates
// between two keys might have only one key sampled.
//
// Each call costs a decrement, and each sample draws a new interval. The seed is fixed, so each
// thread's sequence is deterministic.
#ifndef VIGIL_ENGINE_BASE_SAMPLING_H_
#define VIGIL_ENGINE_BASE_SAMPLING_H_

#include <cstdint>

namespace vigil {

// One call in this many is sampled. A sampled read takes about 150 ns longer, because it reads the
// clock twice and updates the table of hot keys. That averages to about 1 ns per read.
inline constexpr uint32_t kSamplingPeriod = 128;

namespace internal {
struct SamplingState {
  uint64_t random = 0x9e3779b97f4a7c15;
  uint32_t left = kSamplingPeriod / 2;  // calls until the next sample
};
inline constinit thread_local SamplingState sampling;
}  // namespace internal

inline bool SampleThisCall() {
  internal::SamplingState& state = internal::sampling;
  if (--state.left != 0) return false;
  // Marsaglia's xorshift64 (2003) is random enough for sampling intervals.
  state.random ^= state.random << 13;
  state.random ^= state.random >> 7;
  state.random ^= state.random << 17;
  // The interval is uniform in [1, 2 * period - 1], so its mean is the period.
  state.left = 1 + static_cast<uint32_t>((state.random >> 32) % (2 * kSamplingPeriod - 1));
  return true;
}

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_SAMPLING_H_
