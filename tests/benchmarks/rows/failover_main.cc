// The suite "failover": how long writes pause when the master goes, in three processes on the
// loopback device. Ours is measured by the three-node demo, which also checks that nothing is lost.
#include <algorithm>
#include <cstdlib>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/benchmarks/harness/runner.h"
#include "tests/benchmarks/peers/redis_sentinel.h"
#include "tests/support/process/child.h"
#include "tests/support/temp_dir.h"

namespace vigil::bench {
namespace {

constexpr absl::Duration kDownAfter = absl::Seconds(1);
constexpr char kFalseFailovers[] = "false_failovers";

struct PauseRow {
  const char* name;
  const char* fault;  // of the demo
  Stop peers_fault;
  double times_lower;
  const char* what;
};
constexpr PauseRow kPauseRows[] = {
    {"pause_sigkill", "kill", Stop::kKill, 20,
     "after SIGKILL of the master; peer: Redis with three Sentinels"},
    {"pause_sigstop", "pause", Stop::kPause, 2, "after SIGSTOP of the master; peer: likewise"},
    {"pause_handover", "handover", Stop::kKill, 50, "in Failover(); peer: Redis after SIGKILL"},
    {"pause_orderly_stop", "rolling", Stop::kKill, 50,
     "while the master closes; peer: Redis after SIGKILL"},
};

int Failovers(const Settings& settings) { return settings.Choose(5, 1); }

// Returns the last line of the demo, which is JSON.
std::string RunDemo(const Settings& settings, std::vector<std::string> arguments) {
  const TempDir dir(settings.dir);
  arguments.insert(arguments.end(), {"--plain", "--dir=" + dir.path()});
  const auto demo = Must(process::Child::Spawn(VIGIL_DEMO_BINARY, arguments));
  std::string last;
  while (const auto line = demo->AwaitLine()) last = *line;
  const std::string& ending = demo->Reap();
  if (demo->exit_status() != EXIT_SUCCESS)
    Must(absl::InternalError(absl::StrCat("the demo ", ending, ": ", last)));
  return last;
}

double NumberIn(const std::string& json, const std::string& field) {
  const std::string key = absl::StrCat("\"", field, "\":");
  return std::atof(json.c_str() + json.find(key) + key.size());
}

// Each failover has a new group: Sentinel makes the next one wait.
absl::StatusOr<double> RedisMedianMs(const Settings& settings, Stop stop) {
  std::vector<absl::Duration> pauses;
  for (int i = 0; i < Failovers(settings); ++i) {
    const TempDir dir(settings.dir);
    const auto pause = RedisFailoverPause(dir.path(), stop, kDownAfter);
    if (absl::IsUnavailable(pause.status())) return pause.status();
    pauses.push_back(Must(pause));
  }
  std::sort(pauses.begin(), pauses.end());
  return absl::ToDoubleMilliseconds(pauses[pauses.size() / 2]);
}

void MeasurePauses(const Settings& settings, Report& report) {
  std::optional<absl::StatusOr<double>> peers[2];  // by Stop
  for (const PauseRow& row : kPauseRows) {
    if (!report.Wanted(row.name)) continue;
    auto& peer = peers[static_cast<int>(row.peers_fault)];
    if (!peer) peer = RedisMedianMs(settings, row.peers_fault);
    if (!peer->ok()) {
      report.LeaveOut(row.name, std::string(peer->status().message()));
      continue;
    }
    const std::string json =
        RunDemo(settings, {absl::StrCat("--fault=", row.fault),
                           absl::StrCat("--rounds=", Failovers(settings)), "--round-time=1s",
                           "--down-after=" + absl::FormatDuration(kDownAfter)});
    report.Add(row.name, {.ours = NumberIn(json, "gap_ms_median"),
                          .peer = **peer,
                          .note = absl::StrFormat("%.0f failovers", NumberIn(json, "failovers"))});
  }
}

void MeasureFalseFailovers(const Settings& settings, Report& report) {
  const std::string json =
      RunDemo(settings, {"--fault=none", "--rounds=1", "--down-after=300ms", "--writers=16",
                         "--writes-per-second=100000",
                         settings.Choose("--round-time=5m", "--round-time=2s")});
  report.Add(kFalseFailovers,
             {.ours = NumberIn(json, "failovers"),
              .note = absl::StrFormat("%.0f writes", NumberIn(json, "acknowledged"))});
}

std::vector<Measurement> FailoverRows() {
  std::vector<RowSpec> pauses;
  for (const PauseRow& row : kPauseRows) {
    pauses.push_back({.name = row.name,
                      .unit = "ms",
                      .what = absl::StrCat("median pause in acknowledged writes ", row.what),
                      .target = {Bound::kTimesLower, row.times_lower}});
  }
  const RowSpec false_failovers = {
      .name = kFalseFailovers,
      .unit = "failovers",
      .what = "in five minutes of full load, with a down_after of 300 ms",
      .target = {Bound::kOursAtMost, 0}};
  return {{.rows = std::move(pauses), .measure = MeasurePauses},
          {.rows = {false_failovers}, .measure = MeasureFalseFailovers}};
}

}  // namespace
}  // namespace vigil::bench

int main(int argc, char** argv) {
  return vigil::bench::RunSuite(argc, argv, {vigil::bench::FailoverRows});
}
