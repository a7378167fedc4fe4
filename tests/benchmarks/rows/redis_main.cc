// The suite "redis": vigil-server against the better of Redis and Valkey, through Redis' own
// clients, with the same files.
#include <cstdlib>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "tests/benchmarks/harness/alternating.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/benchmarks/harness/process_meter.h"
#include "tests/benchmarks/harness/runner.h"
#include "tests/benchmarks/peers/servers.h"
#include "tests/benchmarks/server_group.h"
#include "tests/support/process/child.h"

namespace vigil::bench {
namespace {

constexpr char kOurs[] = VIGIL_SERVER_BINARY;

using Sample = std::map<std::string, double>;  // by row

// Of a rate more is better. All other rows are times and costs.
bool IsRate(const std::string& row) {
  return (row.starts_with("get_") || row.starts_with("set_")) && !row.ends_with("_p99");
}

// Each round starts its servers anew, so that the work that one side leaves for the background does
// not slow the other.
void Compare(int rounds, const std::vector<std::string>& peers, Report& report,
             absl::FunctionRef<Sample(const std::string& program)> measure) {
  // By row, and by program.
  std::map<std::string, std::map<std::string, std::vector<double>>> values;
  std::vector<std::string> programs = peers;
  programs.insert(programs.begin(), kOurs);
  for (int round = 0; round < rounds; ++round) {
    for (const std::string& program : programs) {
      for (const auto& [row, value] : measure(program)) values[row][program].push_back(value);
    }
  }
  for (const auto& [row, by_program] : values) {
    if (by_program.size() < programs.size()) continue;
    Numbers best;
    for (const std::string& program : peers) {
      const double peer = Median(by_program.at(program));
      if (!best.peer || (peer > *best.peer) == IsRate(row))
        best = {Median(by_program.at(kOurs)), peer, "peer: " + program};
    }
    report.Add(row, best);
  }
}

void MeasureCommands(int replicas, const Settings& settings, Report& report) {
  Compare(settings.Choose(3, 1), PeerServers(), report, [&](const std::string& program) {
    ServerGroup group({.program = program,
                       .dir = settings.dir,
                       .replicas = replicas,
                       .keys = settings.Choose(1'000'000, 1000)});
    Sample sample;
    for (const std::string command : {"get", "set"}) {
      const std::string rate = command + "_unpipelined";
      if (replicas == 0 && (report.Wanted(rate) || report.Wanted(rate + "_p99"))) {
        const auto one = group.Benchmark(command, settings.Choose(150'000, 1000), 1);
        sample[rate] = one.per_second / 1000;
        sample[rate + "_p99"] = one.p99_ms;
      }
      const std::string row = command + (replicas == 0 ? "_pipelined" : "_pipelined_replicated");
      if (report.Wanted(row)) {
        const int requests = settings.Choose(2'000'000, 20'000);
        sample[row] = group.Benchmark(command, requests, 32).per_second / 1000;
      }
    }
    if (replicas == 0 && report.Wanted("set_one_client")) {
      sample["set_one_client"] =
          group.Benchmark("set", settings.Choose(50'000, 500), 1, 1).per_second / 1000;
    }
    return sample;
  });
}

// Redis has no such directive. Its clients send WAIT.
std::string QuorumDirective(const std::string& program, int replicas) {
  return program == kOurs && replicas > 0 ? "write-ack quorum\n" : "";
}

void MeasureQuorum(const Settings& settings, Report& report) {
  Compare(settings.Choose(3, 1), PeerServers(), report, [&](const std::string& program) {
    ServerGroup group({.program = program,
                       .dir = settings.dir,
                       .replicas = 2,
                       .keys = settings.Choose(1'000'000, 1000),
                       .directives = QuorumDirective(program, 2)});
    const absl::Duration time = absl::Seconds(settings.Choose(3.0, 0.2));
    const double sets = group.AcknowledgedSets(ServerGroup::kConnections, program != kOurs, time);
    return Sample{{"set_quorum", sets / absl::ToDoubleMilliseconds(time)}};
  });
}

Measurement CostOfASet(int replicas, int clients) {
  const std::string name =
      absl::StrCat(replicas == 0 ? "cost_alone_" : "cost_quorum_", clients, "_");
  const std::string calls = name + "system_calls", wakeups = name + "wakeups";
  const auto measure = [=](const Settings& settings, Report& report) {
    report.LeaveOut(calls, "perf is missing, or may not count system calls");
    Compare(1, PeerServers(), report, [&](const std::string& program) {
      ServerGroup group({.program = program,
                         .dir = settings.dir,
                         .replicas = replicas,
                         .keys = 1000,
                         .directives = QuorumDirective(program, replicas)});
      ProcessMeter meter(group.master_pid(), /*counts_system_calls=*/true);
      const double sets = group.AcknowledgedSets(clients, program != kOurs,
                                                 absl::Seconds(settings.Choose(2.0, 0.2)));
      const ProcessMeter::Usage usage = meter.Stop();
      Sample sample{{wakeups, usage.wakeups / sets}};
      if (usage.system_calls) sample[calls] = *usage.system_calls / sets;
      return sample;
    });
  };
  const std::string what = absl::StrCat("on the master; connections: ", clients);
  return {{{calls, "per SET", what, {}}, {wakeups, "per SET", what, {}}}, measure};
}

void MeasureIdle(const Settings& settings, Report& report) {
  Compare(1, PeerServers(), report, [&](const std::string& program) {
    const ServerGroup group({.program = program, .dir = settings.dir, .replicas = 2});
    const double seconds = settings.Choose(3.0, 0.2);
    // The work of the start ends, and gRPC probes its connections less often.
    absl::SleepFor(absl::Seconds(3 * seconds));
    ProcessMeter meter(group.master_pid(), /*counts_system_calls=*/false);
    absl::SleepFor(absl::Seconds(seconds));
    const ProcessMeter::Usage usage = meter.Stop();
    return Sample{{"idle_master_cpu", 100 * usage.cpu_seconds / seconds},
                  {"idle_master_wakeups", usage.wakeups / seconds}};
  });
}

void MeasureFailover(const Settings& settings, Report& report) {
  Compare(settings.Choose(3, 1), {"redis-server"}, report, [&](const std::string& program) {
    const auto script =
        Must(process::Child::Spawn(VIGIL_PYTHON, {"-B", VIGIL_FAILOVER_SCRIPT, program}));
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
    alone.rows.insert(alone.rows.end(),
                      {{command + "_unpipelined",
                        "k/s",
                        "redis-benchmark: 50 connections, 1 M keys, 100-byte values",
                        {Bound::kRatioAtLeast, 0.95}},
                       {command + "_unpipelined_p99", "ms", "the latency of that", {}},
                       {command + "_pipelined",
                        "k/s",
                        "the same in pipelines of 32",
                        {Bound::kRatioAtLeast, 1.2}}});
    replicated.rows.push_back({command + "_pipelined_replicated",
                               "k/s",
                               "pipelines of 32, with two replicas",
                               {Bound::kRatioAtLeast, 1.2}});
  }
  alone.rows.push_back(
      {"set_one_client", "k/s", "one connection, without pipelining", {Bound::kRatioAtLeast, 0.8}});
  const RowSpec quorum = {"set_quorum",
                          "k/s",
                          "SET that waits for a quorum; peer: SET, WAIT 1",
                          {Bound::kRatioAtLeast, 0.95}};
  const RowSpec failover = {"deployment_failover",
                            "ms",
                            "examples/redis_deployment: SIGKILL of the master "
                            "to redis-py's next write",
                            {Bound::kTimesLower, 20}};
  const Measurement idle = {{{"idle_master_cpu",
                              "% of a core",
                              "with two replicas; the peer runs no Sentinel",
                              {Bound::kOursAtMost, 0.8}},
                             {"idle_master_wakeups", "1/s", "of all its threads", {}}},
                            MeasureIdle};
  return {alone,
          replicated,
          {.rows = {quorum}, .measure = MeasureQuorum},
          CostOfASet(0, 1),
          CostOfASet(0, 50),
          CostOfASet(2, 1),
          CostOfASet(2, 50),
          idle,
          {.rows = {failover}, .measure = MeasureFailover}};
}

}  // namespace
}  // namespace vigil::bench

int main(int argc, char** argv) {
  return vigil::bench::RunSuite(argc, argv, {vigil::bench::RedisRows});
}
