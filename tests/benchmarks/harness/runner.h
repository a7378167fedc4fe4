// Runner: runs measurements one after the other and prints their rows.
#ifndef VIGIL_TESTS_BENCHMARKS_HARNESS_RUNNER_H_
#define VIGIL_TESTS_BENCHMARKS_HARNESS_RUNNER_H_

#include <vector>

#include "tests/benchmarks/harness/measurement.h"

namespace vigil::bench {

// The main function of a suite. Prints to stdout one line of JSON for each row as soon as it is
// measured, and a table at the end; prints to stderr which rows were left out, and why. Returns the
// exit status: 1 if a measurement failed, or if a target was missed with --strict; 2 for a bad
// command line.
// REQUIRES: this process has one thread.
int RunSuite(int argc, char** argv, const std::vector<std::vector<Measurement> (*)()>& suite);

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_HARNESS_RUNNER_H_
