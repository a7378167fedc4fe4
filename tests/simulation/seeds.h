// How many seeds the tests run.
#ifndef VIGIL_TESTS_SIMULATION_SEEDS_H_
#define VIGIL_TESTS_SIMULATION_SEEDS_H_

#include <cstdint>

namespace vigil::simulation {

// With sanitizers a seed takes some ten times as long.
#if defined(__SANITIZE_ADDRESS__)
inline constexpr bool kSlow = true;
#elif defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
inline constexpr bool kSlow = true;
#else
inline constexpr bool kSlow = false;
#endif
#else
inline constexpr bool kSlow = false;
#endif

// Each seeded bug must be found within this many seeds. Every change of timing reshuffles the
// seeds, so this is far more than any bug needs.
inline constexpr uint64_t kSeedsOfBugMax = 2000;

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_SEEDS_H_
