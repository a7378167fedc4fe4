// Measurement: a benchmark that runs once and yields one or more rows.
#ifndef VIGIL_TESTS_BENCHMARKS_HARNESS_MEASUREMENT_H_
#define VIGIL_TESTS_BENCHMARKS_HARNESS_MEASUREMENT_H_

#include <functional>
#include <vector>

#include "tests/benchmarks/harness/report.h"
#include "tests/benchmarks/harness/row.h"
#include "tests/benchmarks/settings.h"

namespace vigil::bench {

struct Measurement {
  std::vector<RowSpec> rows;
  // Runs in a process of its own, which has only the calling thread.
  std::function<void(const Settings&, Report&)> measure;
};

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_HARNESS_MEASUREMENT_H_
