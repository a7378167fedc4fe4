// Measurement: a benchmark that runs once and yields one or more rows.
#ifndef VIGIL_TESTS_BENCHMARKS_HARNESS_MEASUREMENT_H_
#define VIGIL_TESTS_BENCHMARKS_HARNESS_MEASUREMENT_H_

#include <functional>
#include <string>
#include <vector>

#include "tests/benchmarks/harness/report.h"
#include "tests/benchmarks/harness/row.h"

namespace vigil::bench {

// The command-line options that all measurements share.
struct Settings {
  // Uses fewer keys, rounds and seconds, to check that everything runs. The numbers are not
  // comparable to those of a full run.
  bool quick = false;

  // Measures only the rows whose name contains this.
  std::string row;

  // The parent of the data directories. It must be on a real disk: in a tmpfs a sync costs nothing.
  std::string dir = "/var/tmp";

  template <typename T>
  T Choose(T full, T short_form) const {
    return quick ? short_form : full;
  }
};

struct Measurement {
  std::vector<RowSpec> rows;
  // Runs in a process of its own, which has only the calling thread.
  std::function<void(const Settings&, Report&)> measure;
};

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_HARNESS_MEASUREMENT_H_
