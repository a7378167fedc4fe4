// Random is a seeded random number generator for deterministic code. The same seed gives the same
// numbers on every platform, which the standard library's distributions do not promise.
#ifndef VIGIL_ENGINE_BASE_RANDOM_H_
#define VIGIL_ENGINE_BASE_RANDOM_H_

#include <cstdint>
#include <random>

#include "absl/time/time.h"

namespace vigil {

// Thread-compatible.
class Random {
 public:
  explicit Random(uint64_t seed) : engine_(seed) {}

  uint64_t Next() { return engine_(); }

  // Returns a uniformly distributed number in [0, n). The modulo bias is below n / 2^64.
  // REQUIRES: n > 0.
  uint64_t Uniform(uint64_t n) { return engine_() % n; }

  // Returns a uniformly distributed duration in [low, high], in steps of a microsecond.
  // REQUIRES: low <= high.
  absl::Duration Between(absl::Duration low, absl::Duration high) {
    const int64_t span = absl::ToInt64Microseconds(high - low);
    return low + absl::Microseconds(static_cast<int64_t>(Uniform(static_cast<uint64_t>(span) + 1)));
  }

 private:
  std::mt19937_64 engine_;
};

// Returns 64 random bits from the operating system, but never zero. Used for identities, nonces,
// and seeds outside of tests.
uint64_t RandomFromSystem();

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_RANDOM_H_
