// Table: formats rows for people to read.
#ifndef VIGIL_TESTS_BENCHMARKS_HARNESS_TABLE_H_
#define VIGIL_TESTS_BENCHMARKS_HARNESS_TABLE_H_

#include <string>
#include <vector>

#include "tests/benchmarks/harness/row.h"

namespace vigil::bench {

std::string Table(const std::vector<Row>& rows);

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_HARNESS_TABLE_H_
