// Rows whose cost depends on the version of gRPC. `run --conda` measures them with today's.
#include <grpcpp/grpcpp.h>

#include <vector>

#include "absl/time/clock.h"
#include "tests/benchmarks/harness/alternating.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/benchmarks/harness/stopwatch.h"
#include "tests/benchmarks/replicated.h"
#include "tests/benchmarks/rows/replication_rows.h"

namespace vigil::bench {
namespace {

constexpr char kLoneWriteRow[] = "grpc_lone_write_cpu";
constexpr char kIdleRow[] = "grpc_idle_cpu";

void MeasureCosts(const Settings& settings, Report& report) {
  Replicated group(2, settings.dir, /*on_disk=*/false);
  Node& replica = group.master();
  Must(replica.admin().Failover(group.replica(0).options().name()));
  const auto add = [&](const char* row, double unit_ns, auto round) {
    std::vector<double> costs(settings.Choose(3, 1));
    round();
    for (double& cost : costs) {
      const int64_t before = group.CpuNs();
      round();
      cost = static_cast<double>(group.CpuNs() - before) / unit_ns;
    }
    report.Add(row, {.ours = Median(costs), .note = "gRPC " + grpc::Version()});
  };
  const int writes = settings.Choose(5000, 100);
  add(kLoneWriteRow, writes * 1e3, [&] {
    for (int i = 0; i < writes; ++i) Must(replica.Set("key", "value", {.ack = Ack::kMemory}));
  });
  const absl::Duration idle = absl::Seconds(settings.Choose(3, 1));
  add(kIdleRow, absl::ToDoubleNanoseconds(idle) / 100, [&] { absl::SleepFor(idle); });
}

}  // namespace

std::vector<Measurement> GrpcRows() {
  return {
      {.rows = {{kLoneWriteRow,
                 "us",
                 "one thread writes on a replica with kMemory; all processes of a group of three",
                 {}},
                {kIdleRow, "% of a core", "all processes of an idle group of three", {}}},
       .measure = MeasureCosts}};
}

}  // namespace vigil::bench
