// The suite "redis": vigil-server against redis-server, through Redis' own
// clients, with the same files.
#include <cstdlib>
#include <map>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "tests/benchmarks/harness/alternating.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/benchmarks/harness/runner.h"
#include "tests/benchmarks/server_group.h"
#include "tests/support/process/child.h"

namespace vigil::bench {
namespace {

constexpr char kPeer[] = "redis-server";

using Sample = std::map<std::string, double>;  // by row

// Each round starts its servers anew, so that the work that one side leaves for
// the background does not slow the other.
void Compare(const Settings& settings, Report& report,
             absl::FunctionRef<Sample(const std::string& program)> measure) {
  std::map<std::string, std::vector<double>> ours, peers;
  for (int round = 0; round < settings.Choose(3, 1); ++round) {
    for (const auto& [row, value] : measure(VIGIL_SERVER_BINARY))
      ours[row].push_back(value);
    for (const auto& [row, value] : measure(kPeer)) peers[row].push_back(value);
  }
  for (const auto& [row, values] : ours)
    report.Add(row, {.ours = Median(values), .peer = Median(peers[row])});
}

void MeasureCommands(int replicas, const Settings& settings, Report& report) {
  Compare(settings, report, [&](const std::string& program) {
    ServerGroup group({.program = program,
                       .dir = settings.dir,
                       .replicas = replicas,
                       .keys = settings.Choose(1'000'000, 1000)});
    Sample sample;
    if (replicas > 0 && report.Wanted("set_quorum")) {
      const absl::Duration time = absl::Seconds(settings.Choose(5.0, 0.2));
      sample["set_quorum"] =
          group.AcknowledgedSets(program == kPeer, time) / 1000;
    }
    for (const std::string command : {"get", "set"}) {
      const std::string rate = command + "_unpipelined";
      if (replicas == 0 && report.Wanted(rate + "_p99")) {
        const auto one =
            group.Benchmark(command, settings.Choose(300'000, 1000), 1);
        sample[rate] = one.per_second / 1000;
        sample[rate + "_p99"] = one.p99_ms;
      }
      const std::string row =
          command + (replicas == 0 ? "_pipelined" : "_pipelined_replicated");
      if (report.Wanted(row)) {
        const int requests = settings.Choose(2'000'000, 20'000);
        sample[row] = group.Benchmark(command, requests, 32).per_second / 1000;
      }
    }
    return sample;
  });
}

void MeasureFailover(const Settings& settings, Report& report) {
  Compare(settings, report, [&](const std::string& program) {
    const auto script = Must(process::Child::Spawn(
        VIGIL_PYTHON, {"-B", VIGIL_FAILOVER_SCRIPT, program}));
    const std::string pause(script->AwaitLine().value_or(""));
    const std::string& ending = script->Reap();
    if (script->exit_status() != EXIT_SUCCESS)
      Must(absl::InternalError("the deployment's script " + ending));
    return Sample{{"deployment_failover", std::atof(pause.c_str())}};
  });
}

std::vector<Measurement> RedisRows() {
  Measurement alone{.measure = std::bind_front(MeasureCommands, 0)};
  Measurement replicated{.measure = std::bind_front(MeasureCommands, 2)};
  for (const std::string command : {"get", "set"}) {
    alone.rows.insert(
        alone.rows.end(),
        {{command + "_unpipelined",
          "k/s",
          "redis-benchmark: 50 connections, 1 M keys, 100-byte values",
          {Bound::kRatioAtLeast, 1}},
         {command + "_unpipelined_p99",
          "ms",
          "the latency of that",
          {Bound::kRatioAtMost, 1}},
         {command + "_pipelined",
          "k/s",
          "the same in pipelines of 32",
          {Bound::kRatioAtLeast, 1.5}}});
    replicated.rows.push_back({command + "_pipelined_replicated",
                               "k/s",
                               "pipelines of 32, with two replicas",
                               {Bound::kRatioAtLeast, 1.5}});
  }
  replicated.rows.push_back({"set_quorum",
                             "k/s",
                             "SET that waits for a quorum; peer: SET, WAIT 1",
                             {Bound::kRatioAtLeast, 1.5}});
  const RowSpec failover = {"deployment_failover",
                            "ms",
                            "examples/redis_deployment: SIGKILL of the master "
                            "to redis-py's next write",
                            {Bound::kTimesLower, 20}};
  return {alone, replicated, {.rows = {failover}, .measure = MeasureFailover}};
}

}  // namespace
}  // namespace vigil::bench

int main(int argc, char** argv) {
  return vigil::bench::RunSuite(argc, argv, {vigil::bench::RedisRows});
}
