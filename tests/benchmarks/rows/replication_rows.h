// The measurements of the suite "replication". Each function has a file of its own.
#ifndef VIGIL_TESTS_BENCHMARKS_ROWS_REPLICATION_ROWS_H_
#define VIGIL_TESTS_BENCHMARKS_ROWS_REPLICATION_ROWS_H_

#include <vector>

#include "tests/benchmarks/harness/measurement.h"

namespace vigil::bench {

std::vector<Measurement> QuorumRows();
std::vector<Measurement> ApplicationRows();
std::vector<Measurement> RecipeRows();
std::vector<Measurement> StreamRows();
std::vector<Measurement> FullSyncRows();
std::vector<Measurement> RewindRows();
std::vector<Measurement> CutRows();
std::vector<Measurement> ReadReplicaRows();
std::vector<Measurement> GrpcRows();

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_ROWS_REPLICATION_ROWS_H_
