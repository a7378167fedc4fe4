// Rows about the two processes of a group of three that are not its master.
#include <unistd.h>

#include <deque>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "tests/benchmarks/application.h"
#include "tests/benchmarks/harness/alternating.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/benchmarks/harness/process_meter.h"
#include "tests/benchmarks/peers/near_cache.h"
#include "tests/benchmarks/peers/redis_group.h"
#include "tests/benchmarks/replicated.h"
#include "tests/benchmarks/rows/replication_rows.h"

namespace vigil::bench {
namespace {

struct ApplicationRow {
  const char* name;
  const char* what;
  Work work;
  double ratio_min = 0;            // 0: no target
  bool near = false;               // whether each of the peer's processes has a NearCache
  double Worked::*time = nullptr;  // If set, the row reports this time instead of a rate.
};

constexpr int kProcesses = 2;
constexpr int kThreadsMax = 8;
constexpr ApplicationRow kApplicationRows[] = {
    {"application_1_writer", "1 thread writes", {}, 0.35},
    {"application_8_writers", "8 threads write", {.threads = 8}, 0.65},
    {"application_1_quorum_writer", "1 thread writes with kQuorum (WAIT 1)", {.quorum = true}, 0.5},
    {"application_8_quorum_writers",
     "8 threads write with kQuorum (WAIT 1)",
     {.threads = 8, .quorum = true},
     1.1},
    {"application_half_writes",
     "8 threads; half of the calls write",
     {.threads = 8, .write_percent = 50},
     1},
    {"application_few_writes",
     "8 threads; one call in twenty writes",
     {.threads = 8, .write_percent = 5},
     6.5},
    {"application_async", "64 asynchronous writes at a time (a pipeline)", {.in_flight = 64}},
};
constexpr ApplicationRow kNearbyRows[] = {
    {"application_8_writers_1ms", "8 threads write", {.threads = 8}},
    {"application_8_quorum_writers_1ms",
     "8 threads write with kQuorum (WAIT 1)",
     {.threads = 8, .quorum = true}},
    {"application_half_writes_1ms",
     "8 threads; half of the calls write",
     {.threads = 8, .write_percent = 50}},
    {"application_few_writes_1ms",
     "8 threads; one call in twenty writes",
     {.threads = 8, .write_percent = 5}},
};
constexpr ApplicationRow kDistantRows[] = {
    {"application_8_writers_4ms", "8 threads write", {.threads = 8}, 0.8},
    {"application_8_quorum_writers_4ms",
     "8 threads write with kQuorum (WAIT 1)",
     {.threads = 8, .quorum = true},
     1.5},
};
constexpr char kOneReader[] = "1 thread reads through a Cache (GET; after a miss SET)";
constexpr char kEightReaders[] = "8 threads read through a Cache (GET; after a miss SET)";
constexpr char kSteadyReaders[] = "4 threads read through a Cache, 500 times a second each";
constexpr Work kSteadyReads{.threads = 4, .cache = true, .rate = 500};
constexpr ApplicationRow kCacheRows[] = {
    {"cache_1_thread", kOneReader, {.cache = true}, 5},
    {"cache_8_threads", kEightReaders, {.threads = 8, .cache = true}, 5},
    {"cache_1_thread_near", kOneReader, {.cache = true}, 0, /*near=*/true},
    {"cache_cpu", kSteadyReaders, kSteadyReads, 1.5},
    {"cache_cpu_near", kSteadyReaders, kSteadyReads, 0, /*near=*/true},
    {"cache_hit", kSteadyReaders, kSteadyReads, 0, /*near=*/false, &Worked::hit_ns},
    {"cache_hit_near", kSteadyReaders, kSteadyReads, 0, /*near=*/true, &Worked::hit_ns},
    {"cache_miss", kSteadyReaders, kSteadyReads, 0, /*near=*/false, &Worked::miss_ns},
    {"cache_miss_near", kSteadyReaders, kSteadyReads, 0, /*near=*/true, &Worked::miss_ns},
};
constexpr ApplicationRow kDistantCacheRows[] = {
    {"cache_1_thread_1ms", kOneReader, {.cache = true}, 30},
    {"cache_8_threads_1ms", kEightReaders, {.threads = 8, .cache = true}, 10},
};

using Rows = std::span<const ApplicationRow>;

Worked OurWork(Replicated& group, const Work& work) {
  Worked sum;
  for (size_t i = 0; i < kProcesses; ++i) group.replica(i).Send(work);
  for (size_t i = 0; i < kProcesses; ++i) {
    const auto worked = group.replica(i).Answer<Worked>();
    sum.per_second += worked.per_second;
    sum.loads_per_second += worked.loads_per_second;
    sum.hit_ns += worked.hit_ns / kProcesses;
    sum.miss_ns += worked.miss_ns / kProcesses;
  }
  return sum;
}

// Returns a full cache for each process.
std::vector<NearCache> WarmNearCaches() {
  std::vector<NearCache> caches(kProcesses);
  Zipf ranks = CacheRanks();
  for (NearCache& cache : caches) {
    for (int i = 0; i < 500'000; ++i) {
      const std::string key = ApplicationKey(ranks.Next());
      if (!cache.Get(key)) cache.Put(key, CacheValue());
    }
  }
  return caches;
}

Worked ReadThroughRedis(RedisGroup& redis, std::span<NearCache> near, const Work& work) {
  const std::string value = CacheValue();
  return RunCacheWork(work, [&](int user, const std::string& key) {
    if (!near.empty()) {
      if (near[user % kProcesses].Get(key)) return false;
      near[user % kProcesses].Put(key, value);
    }
    if (redis.connection(user).Get(key)) return false;
    redis.connection(user).RunLines(
        absl::StrCat("SET ", key, " ", value, " EX ", kCacheTtlSeconds, "\r\n"));
    return true;
  });
}

Worked RedisWork(RedisGroup& redis, std::span<NearCache> near, Work work) {
  work.threads *= kProcesses;
  if (work.cache) return ReadThroughRedis(redis, near, work);
  const std::string value = ApplicationValue();
  const auto read = [&](int user, const std::string& key) { redis.connection(user).Get(key); };
  const auto write = [&](int user, const std::string& key) {
    const std::string set = absl::StrCat("SET ", key, " ", value, "\r\n");
    std::string lines = work.quorum ? set + "WAIT 1 0\r\n" : set;
    for (int i = 1; i < work.in_flight; ++i) lines += set;
    redis.connection(user).RunLines(lines);
  };
  return RunWork(work, read, write);
}

double HitPercent(const Worked& worked) {
  return 100 - 100 * worked.loads_per_second / worked.per_second;
}

// Returns the processor time that these processes use while `run` runs.
double CpuSecondsDuring(const std::vector<pid_t>& pids, absl::FunctionRef<void()> run) {
  std::deque<ProcessMeter> meters;
  for (const pid_t pid : pids) meters.emplace_back(pid, /*counts_system_calls=*/false);
  run();
  double seconds = 0;
  for (ProcessMeter& meter : meters) seconds += meter.Stop().cpu_seconds;
  return seconds;
}

const char* UnitOf(const ApplicationRow& row) {
  return row.time ? "us" : row.work.rate == 0 ? "k calls/s" : "k calls/CPU-s";
}

// Returns the row's figure, in UnitOf(row). `cores` is the processor time per second.
double FigureOf(const ApplicationRow& row, const Worked& worked, double cores) {
  if (row.time) return worked.*row.time / 1e3;
  return worked.per_second / 1e3 / (row.work.rate == 0 ? 1 : cores);
}

void Compare(Rows rows, Replicated& group, RedisGroup& redis, const Settings& settings,
             Report& report) {
  group.AwaitInSync();
  for (const ApplicationRow& row : rows) {
    if (!report.Wanted(row.name)) continue;
    Work work = row.work;
    work.seconds = settings.Choose(2, 1);
    Worked ours, peer;  // of the last round
    std::vector<NearCache> near = row.near ? WarmNearCaches() : std::vector<NearCache>();
    const auto run_ours = [&] {
      const double cpu =
          CpuSecondsDuring({getpid(), group.replica(0).pid(), group.replica(1).pid()},
                           [&] { ours = OurWork(group, work); });
      return FigureOf(row, ours, cpu / work.seconds);
    };
    // This process also runs Vigil's master, so the peer is charged only for its own threads here.
    const auto run_peer = [&] {
      const double cpu =
          CpuSecondsDuring(redis.pids(), [&] { peer = RedisWork(redis, near, work); });
      return FigureOf(row, peer, (cpu + peer.cpu_seconds) / work.seconds);
    };
    const Medians rates = Alternate(settings.Choose(3, 1), run_ours, run_peer);
    Numbers numbers{.ours = rates.ours, .peer = rates.peer};
    if (work.cache) {
      numbers.note =
          absl::StrFormat("%.1f %% hits; the peer %.1f %%", HitPercent(ours), HitPercent(peer));
    }
    report.Add(row.name, numbers);
  }
}

void MeasureStore(Rows rows, absl::Duration round_trip, const Settings& settings, Report& report) {
  Replicated group(kProcesses, settings.dir, /*on_disk=*/true, {}, round_trip);
  RedisGroup redis(settings.dir, kProcesses * kThreadsMax, round_trip);
  std::vector<std::string> keys;
  for (int i = 0; i < kApplicationKeys; ++i)
    Must(group.master().Set(keys.emplace_back(ApplicationKey(i)), ApplicationValue()));
  redis.master().SetMany({keys.begin(), keys.end()}, ApplicationValue());
  Compare(rows, group, redis, settings, report);
}

// Fills both caches by the same requests. They go straight to the masters, and to Redis in
// pipelines, because a request with a round trip each would take minutes.
void WarmUp(Node& node, Redis& redis, int requests) {
  constexpr int kPipeline = 100;
  const Cache<std::string> cache(node, kCacheName, {.ttl = absl::Seconds(kCacheTtlSeconds)});
  Zipf ranks = CacheRanks();
  for (int done = 0; done < requests; done += kPipeline) {
    std::vector<std::string> keys;
    for (int i = 0; i < kPipeline; ++i)
      Must(cache.Get(keys.emplace_back(ApplicationKey(ranks.Next())), CacheValue));
    const std::vector<bool> found = redis.GetMany({keys.begin(), keys.end()});
    std::vector<std::string_view> missing;
    for (int i = 0; i < kPipeline; ++i) {
      if (!found[i]) missing.push_back(keys[i]);
    }
    redis.SetMany(missing, CacheValue());
  }
}

void MeasureCache(Rows rows, absl::Duration round_trip, const Settings& settings, Report& report) {
  Replicated group(
      kProcesses, settings.dir, /*on_disk=*/false,
      [](member::MemberOptions& o) { o.max_memory_mib = kCacheMib; }, round_trip);
  RedisGroup redis(settings.dir, kProcesses * kThreadsMax, round_trip,
                   {"--appendonly", "no", "--maxmemory", absl::StrCat(kCacheMib, "mb"),
                    "--maxmemory-policy", "allkeys-lfu"});
  WarmUp(group.master(), redis.master(), settings.Choose(500'000, 10'000));
  Compare(rows, group, redis, settings, report);
}

Measurement Describe(decltype(MeasureStore) measure, Rows rows, absl::Duration round_trip = {}) {
  Measurement measurement{.measure = std::bind_front(measure, rows, round_trip)};
  const std::string network = round_trip > absl::ZeroDuration()
                                  ? ", with a round trip of " + absl::FormatDuration(round_trip)
                                  : "";
  for (const ApplicationRow& row : rows) {
    measurement.rows.push_back(
        {row.name,
         UnitOf(row),
         absl::StrCat("in each of two replicas: ", row.what, network, "; peer: Redis over TCP",
                      row.near ? ", behind a near cache" : ""),
         {row.ratio_min == 0 ? Bound::kNone : Bound::kRatioAtLeast, row.ratio_min}});
  }
  return measurement;
}

}  // namespace

std::vector<Measurement> ApplicationRows() {
  return {Describe(MeasureStore, kApplicationRows),
          Describe(MeasureStore, kNearbyRows, absl::Milliseconds(1)),
          Describe(MeasureStore, kDistantRows, absl::Milliseconds(4)),
          Describe(MeasureCache, kCacheRows),
          Describe(MeasureCache, kDistantCacheRows, absl::Milliseconds(1))};
}

}  // namespace vigil::bench
