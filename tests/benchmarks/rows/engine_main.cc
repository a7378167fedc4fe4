// The suite "engine".
#include <iterator>

#include "tests/benchmarks/harness/runner.h"
#include "tests/benchmarks/rows/engine_rows.h"

int main(int argc, char** argv) {
  namespace bench = vigil::bench;
  return bench::RunSuite(argc, argv,
                         {bench::GetRows, bench::CodecRows, bench::SetRows, bench::DiskRows,
                          bench::CheckpointRows, bench::MemoryRows, bench::IdleRows,
                          bench::ExpiryRows, bench::HitRatioRows, bench::RedisRows});
}
