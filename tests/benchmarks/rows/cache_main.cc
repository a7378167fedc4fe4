// The suite "cache": the table of the top README. A service of identical replicas reads through
// Vigil, through a near cache in front of Redis, and through Redis alone.
#include <array>
#include <deque>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "tests/benchmarks/harness/alternating.h"
#include "tests/benchmarks/harness/process_meter.h"
#include "tests/benchmarks/harness/runner.h"
#include "tests/benchmarks/service/fleet.h"

namespace vigil::bench::service {
namespace {

constexpr double kRequestsPerSecond = 4000;  // Of a whole fleet, whatever its size.
constexpr double kChangesPerSecond = 100;
constexpr char kVsRedis[] = "_vs_redis";

// What a fleet has served, and the processor time of all its processes meanwhile.
struct Round : Served {
  double cpu_seconds = 0;
};
// The rounds of Vigil, of the near cache and of Redis alone.
using Rounds = std::array<std::vector<Round>, 3>;
using Fleets = std::deque<Fleet>;  // In the same order.

Serve ShareOfOneReplica(const Fleet& fleet, double seconds) {
  const double per_second = kRequestsPerSecond / fleet.size();
  return {.requests = static_cast<int>(per_second * seconds), .per_second = per_second};
}

Fleets StartWarmFleets(int replicas, const Settings& settings) {
  Fleets fleets;
  for (const Kind kind : {Kind::kVigil, Kind::kNear, Kind::kRedis}) {
    // So many requests fill a replica's near cache. Redis alone needs them only once.
    const int requests = settings.Choose(70'000, 1000) / (kind == Kind::kRedis ? replicas / 3 : 1);
    fleets.emplace_back(kind, replicas, settings.dir)
        .ServeOnAll({.requests = requests, .per_second = 30'000.0 / replicas});
  }
  return fleets;
}

// Lets the fleets take turns.
Rounds Run(Fleets& fleets, int count, absl::FunctionRef<Served(Fleet&)> serve) {
  Rounds rounds;
  for (int round = 0; round < count; ++round) {
    for (size_t i = 0; i < fleets.size(); ++i) rounds[i].push_back({serve(fleets[i])});
  }
  return rounds;
}

Rounds RunSteadily(Fleets& fleets, const Settings& settings) {
  Rounds rounds;
  // The first round is a warm-up at the measured rate.
  for (int round = 0; round <= settings.Choose(3, 1); ++round) {
    for (size_t i = 0; i < fleets.size(); ++i) {
      std::deque<ProcessMeter> meters;
      for (const pid_t pid : fleets[i].pids()) meters.emplace_back(pid, false);
      Round result{fleets[i].ServeOnAll(ShareOfOneReplica(fleets[i], settings.Choose(2.0, 0.5)))};
      for (ProcessMeter& meter : meters) result.cpu_seconds += meter.Stop().cpu_seconds;
      if (round > 0) rounds[i].push_back(result);
    }
  }
  return rounds;
}

double Percent(uint64_t part, const Round& round) {
  return 100.0 * static_cast<double>(part) / static_cast<double>(round.requests);
}
double HitMicroseconds(const Round& round) { return round.hit_ns / 1e3; }
double MissMicroseconds(const Round& round) { return round.miss_ns / 1e3; }
double LocalHitPercent(const Round& round) { return Percent(round.local_hits, round); }
double LoadPercent(const Round& round) { return Percent(round.loads, round); }
double OldAnswers(const Round& round) { return static_cast<double>(round.old_answers); }
double ThousandsPerCpuSecond(const Round& round) {
  return static_cast<double>(round.requests) / 1e3 / round.cpu_seconds;
}

std::string Summary(const Round& round) {
  return absl::StrFormat("%d requests, %.1f %% local hits, %.1f %% loads%s", round.requests,
                         LocalHitPercent(round), LoadPercent(round),
                         round.old_answers == 0 ? ""
                                                : absl::StrCat(", ", round.late_old_answers,
                                                               " old answers later than 100 ms"));
}

// Reports the row against the near cache, and its twin against Redis alone.
void Add(Report& report, const std::string& row, const Rounds& rounds,
         double (*figure)(const Round&)) {
  const auto median = [&](const std::vector<Round>& of_one) {
    std::vector<double> figures;
    for (const Round& round : of_one) figures.push_back(figure(round));
    return Median(figures);
  };
  for (const int peer : {1, 2}) {
    report.Add(peer == 1 ? row : row + kVsRedis,
               {.ours = median(rounds[0]),
                .peer = median(rounds[peer]),
                .note = absl::StrCat("ours: ", Summary(rounds[0].back()),
                                     "; peer: ", Summary(rounds[peer].back()))});
  }
}

void MeasureThree(const Settings& settings, Report& report) {
  Fleets fleets = StartWarmFleets(3, settings);
  const Rounds steady = RunSteadily(fleets, settings);
  Add(report, "cache_hit", steady, HitMicroseconds);
  Add(report, "cache_miss", steady, MissMicroseconds);
  Add(report, "cache_loads", steady, LoadPercent);
  Add(report, "cache_cpu", steady, ThousandsPerCpuSecond);

  const Rounds start = Run(fleets, 1, [&](Fleet& fleet) {
    return fleet.ServeOnNewReplica(ShareOfOneReplica(fleet, settings.Choose(5, 1)));
  });
  Add(report, "cache_start_local_hits", start, LocalHitPercent);
  Add(report, "cache_start_loads", start, LoadPercent);

  const Rounds changes = Run(fleets, 1, [&](Fleet& fleet) {
    Serve each = ShareOfOneReplica(fleet, settings.Choose(10, 1));
    each.changing = true;
    each.changes_per_second = kChangesPerSecond;
    return fleet.ServeOnAll(each);
  });
  Add(report, "cache_old_answers", changes, OldAnswers);

  // With Vigil's down_after of a second, Sentinel cannot replace the master within this time.
  const Rounds outage = Run(fleets, 1, [](Fleet& fleet) {
    fleet.KillMaster();
    return fleet.ServeOnAll(ShareOfOneReplica(fleet, 1));
  });
  Add(report, "cache_outage_loads", outage, LoadPercent);
}

void MeasureTwelve(const Settings& settings, Report& report) {
  Fleets fleets = StartWarmFleets(12, settings);
  Add(report, "cache_cpu_12_replicas", RunSteadily(fleets, settings), ThousandsPerCpuSecond);
}

// Returns both twins of each row. A target applies to the twin against Redis alone.
std::vector<RowSpec> Twins(const std::vector<RowSpec>& rows) {
  std::vector<RowSpec> twins;
  for (const RowSpec& row : rows) {
    twins.push_back({row.name, row.unit, row.what + "; peer: a near cache in front of Redis", {}});
    twins.push_back({row.name + kVsRedis, row.unit, row.what + "; peer: Redis alone", row.target});
  }
  return twins;
}

std::vector<Measurement> ServiceRows() {
  const std::vector<RowSpec> three = {
      {"cache_hit", "us", "the median request that does not run the loader", {}},
      {"cache_miss", "us", "the median request that runs the loader, which does not wait", {}},
      {"cache_loads", "%", "the requests that run the loader", {}},
      {"cache_cpu",
       "k/CPU-s",
       "the requests of three replicas, for the processor time of all processes",
       {Bound::kRatioAtLeast, 1.5}},
      {"cache_start_local_hits", "%", "a new replica's hits in its own memory, in 5 s", {}},
      {"cache_start_loads", "%", "a new replica's requests that run the loader, in 5 s", {}},
      {"cache_old_answers", "requests", "old answers after an invalidation has returned", {}},
      {"cache_outage_loads", "%", "the requests that run the loader, 1 s after SIGKILL", {}},
  };
  const std::vector<RowSpec> twelve = {
      {"cache_cpu_12_replicas", "k/CPU-s", "as cache_cpu, with twelve replicas", {}}};
  return {{Twins(three), MeasureThree}, {Twins(twelve), MeasureTwelve}};
}

}  // namespace
}  // namespace vigil::bench::service

int main(int argc, char** argv) {
  return vigil::bench::RunSuite(argc, argv, {vigil::bench::service::ServiceRows});
}
