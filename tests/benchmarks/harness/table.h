// Table: formats rows for people to read.
#ifndef VIGIL_TESTS_BENCHMARKS_HARNESS_TABLE_H_
#define VIGIL_TESTS_BENCHMARKS_HARNESS_TABLE_H_

#include <string>
#include <vector>

#include "tests/benchmarks/harness/row.h"

namespace vigil::bench {

// The row with the worst ratio comes first.
std::string Table(std::vector<Row> rows);

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_HARNESS_TABLE_H_
