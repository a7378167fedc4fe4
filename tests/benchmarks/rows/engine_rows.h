// The measurements of the suite "engine". Each function has a file of its own.
#ifndef VIGIL_TESTS_BENCHMARKS_ROWS_ENGINE_ROWS_H_
#define VIGIL_TESTS_BENCHMARKS_ROWS_ENGINE_ROWS_H_

#include <vector>

#include "tests/benchmarks/harness/measurement.h"

namespace vigil::bench {

std::vector<Measurement> GetRows();
std::vector<Measurement> CodecRows();
std::vector<Measurement> SetRows();
std::vector<Measurement> DiskRows();
std::vector<Measurement> CheckpointRows();
std::vector<Measurement> MemoryRows();
std::vector<Measurement> IdleRows();
std::vector<Measurement> ExpiryRows();
std::vector<Measurement> HitRatioRows();
std::vector<Measurement> RedisRows();

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_ROWS_ENGINE_ROWS_H_
