// The suite "replication".
#include <iterator>

#include "tests/benchmarks/harness/runner.h"
#include "tests/benchmarks/rows/replication_rows.h"

int main(int argc, char** argv) {
  namespace bench = vigil::bench;
  return bench::RunSuite(argc, argv,
                         {bench::QuorumRows, bench::ApplicationRows, bench::RecipeRows,
                          bench::StreamRows, bench::FullSyncRows, bench::RewindRows, bench::CutRows,
                          bench::ReadReplicaRows, bench::GrpcRows});
}
