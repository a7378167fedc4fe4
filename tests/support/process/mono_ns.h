// CLOCK_MONOTONIC in nanoseconds: all processes of a machine read the same clock, so times from
// different processes can be compared.
#ifndef VIGIL_TESTS_SUPPORT_PROCESS_MONO_NS_H_
#define VIGIL_TESTS_SUPPORT_PROCESS_MONO_NS_H_

#include <time.h>

#include <cstdint>

namespace vigil::process {

inline int64_t MonoNs() {
  timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return int64_t{now.tv_sec} * 1'000'000'000 + now.tv_nsec;
}

}  // namespace vigil::process

#endif  // VIGIL_TESTS_SUPPORT_PROCESS_MONO_NS_H_
