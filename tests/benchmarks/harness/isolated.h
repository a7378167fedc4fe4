// Isolated: runs a function in a process of its own.
//
// The process starts with a heap, page tables and caches that no earlier measurement has touched.
// Whatever it leaves behind, threads included, ends with it.
#ifndef VIGIL_TESTS_BENCHMARKS_HARNESS_ISOLATED_H_
#define VIGIL_TESTS_BENCHMARKS_HARNESS_ISOLATED_H_

#include <functional>
#include <string>

#include "absl/status/statusor.h"

namespace vigil::bench {

// Calls `run` in a forked process and returns its result. The child is killed if this process dies.
//   kInternal  the process could not be created, or failed
// REQUIRES: this process has one thread.
absl::StatusOr<std::string> RunIsolated(const std::function<std::string()>& run);

// The same for a number. A failure ends this process.
double MeasureIsolated(const std::function<double()>& run);

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_HARNESS_ISOLATED_H_
