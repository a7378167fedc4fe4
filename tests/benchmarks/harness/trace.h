// Trace: a sequence of requested keys, to measure the hit ratio of a cache.
#ifndef VIGIL_TESTS_BENCHMARKS_HARNESS_TRACE_H_
#define VIGIL_TESTS_BENCHMARKS_HARNESS_TRACE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "tests/benchmarks/harness/workload.h"

namespace vigil::bench {

// The size of a trace. Its shape depends on roughly how many keys fit into the cache.
struct TraceSize {
  size_t requests = 0;
  uint32_t cached_keys = 0;
};

struct Trace {
  std::string name;  // part of a row's name
  std::string what;
  // Whether the trace is hard for a cache that considers only the recency or the frequency of
  // reads. A better policy must beat such caches here.
  bool polluted = false;
  std::function<Keys(const TraceSize&)> make;
};

// All traces: Zipf with four exponents, Zipf with scans in between, a loop, and Zipf mixed with a
// loop.
std::vector<Trace> Traces();

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_HARNESS_TRACE_H_
