// Must: ends the process on an error, since whatever is measured after it is meaningless.
#ifndef VIGIL_TESTS_BENCHMARKS_HARNESS_MUST_H_
#define VIGIL_TESTS_BENCHMARKS_HARNESS_MUST_H_

#include <unistd.h>

#include <iostream>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace vigil::bench {

inline void Must(const absl::Status& status) {
  if (status.ok()) return;
  std::cerr << "benchmark: " << status << std::endl;
  // Skip the destructors: other threads may still be running.
  _exit(1);
}

template <typename T>
T Must(absl::StatusOr<T> result) {
  Must(result.status());
  return *std::move(result);
}

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_HARNESS_MUST_H_
