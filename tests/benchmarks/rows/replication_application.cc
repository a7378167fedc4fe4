// Rows about the two processes of a group of three that are not its master.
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
#include "tests/benchmarks/peers/etcd_group.h"
#include "tests/benchmarks/peers/redis_group.h"
#include "tests/benchmarks/replicated.h"
#include "tests/benchmarks/rows/replication_rows.h"

namespace vigil::bench {
namespace {

struct ApplicationRow {
  std::string_view name;
  const char* what;
  Work work;
  double ratio_min = 0;  // 0: no target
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
    {"application_async", "64 asynchronous writes at a time (a pipeline)", {.in_flight = 64}, 0.6},
};
constexpr ApplicationRow kNearbyRows[] = {
    {"application_8_writers", "8 threads write", {.threads = 8}},
    {"application_8_quorum_writers",
     "8 threads write with kQuorum (WAIT 1)",
     {.threads = 8, .quorum = true}},
    {"application_half_writes",
     "8 threads; half of the calls write",
     {.threads = 8, .write_percent = 50}},
    {"application_few_writes",
     "8 threads; one call in twenty writes",
     {.threads = 8, .write_percent = 5}},
};
constexpr ApplicationRow kDistantRows[] = {
    {"application_8_writers", "8 threads write", {.threads = 8}, 0.8},
    {"application_8_quorum_writers",
     "8 threads write with kQuorum (WAIT 1)",
     {.threads = 8, .quorum = true},
     1.5},
};
constexpr int kSafeThreadsMax = 64;
constexpr ApplicationRow kSafeRows[] = {
    {"default_write_1_thread", "1 thread writes", {.safe = true}, 1.3},
    {"default_write_8_threads", "8 threads write", {.threads = 8, .safe = true}, 1.2},
    {"default_write_64_threads", "64 threads write", {.threads = 64, .safe = true}, 2},
    {"default_write_few_writes",
     "8 threads; one call in twenty writes",
     {.threads = 8, .write_percent = 5, .safe = true},
     6},
};
constexpr char kOneReader[] = "1 thread reads through a Cache (GET; after a miss SET)";
constexpr char kEightReaders[] = "8 threads read through a Cache (GET; after a miss SET)";
constexpr ApplicationRow kCacheRows[] = {
    {"cache_1_thread", kOneReader, {.cache = true}, 5},
    {"cache_8_threads", kEightReaders, {.threads = 8, .cache = true}, 5},
};
constexpr ApplicationRow kDistantCacheRows[] = {
    {"cache_1_thread", kOneReader, {.cache = true}, 30},
    {"cache_8_threads", kEightReaders, {.threads = 8, .cache = true}, 10},
};

using Rows = std::span<const ApplicationRow>;

Worked OurWork(Replicated& group, const Work& work) {
  Worked sum;
  for (size_t i = 0; i < kProcesses; ++i) group.replica(i).Send(work);
  for (size_t i = 0; i < kProcesses; ++i) {
    const auto worked = group.replica(i).Answer<Worked>();
    sum.per_second += worked.per_second;
    sum.loads_per_second += worked.loads_per_second;
  }
  return sum;
}

Worked ReadThroughRedis(RedisGroup& redis, const Work& work) {
  const std::string value = CacheValue();
  return RunCacheWork(work, [&](int user, const std::string& key) {
    if (redis.connection(user).Get(key)) return false;
    redis.connection(user).RunLines(
        absl::StrCat("SET ", key, " ", value, " EX ", kCacheTtlSeconds, "\r\n"));
    return true;
  });
}

Worked RedisWork(RedisGroup& redis, Work work) {
  work.threads *= kProcesses;
  if (work.cache) return ReadThroughRedis(redis, work);
  const std::string value = ApplicationValue();
  const auto read = [&](int user, const std::string& key) { redis.connection(user).Get(key); };
  const auto write = [&](int user, const std::string& key) {
    const std::string set = absl::StrCat("SET ", key, " ", value, "\r\n");
    std::string lines = set + (work.safe ? "WAITAOF 1 1 0\r\n" : work.quorum ? "WAIT 1 0\r\n" : "");
    for (int i = 1; i < work.in_flight; ++i) lines += set;
    redis.connection(user).RunLines(lines);
  };
  return RunWork(work, read, write);
}

Worked EtcdWork(const EtcdGroup& etcd, Work work) {
  work.threads *= kProcesses;
  const std::string value = ApplicationValue();
  return RunWork(
      work, [&](int, const std::string& key) { etcd.Get(key); },
      [&](int, const std::string& key) { etcd.Put(key, value); });
}

// The rows of a measurement with a round trip have it in their names.
std::string NameOf(const ApplicationRow& row, absl::Duration round_trip) {
  std::string name(row.name);
  return round_trip == absl::ZeroDuration() ? name : name + "_" + absl::FormatDuration(round_trip);
}

double HitPercent(const Worked& worked) {
  return 100 - 100 * worked.loads_per_second / worked.per_second;
}

struct Contest {
  Replicated& group;
  RedisGroup& redis;
  absl::Duration round_trip;
  const EtcdGroup* etcd = nullptr;  // If set, the better of Redis and etcd is the peer.
};

void Compare(Rows rows, const Contest& contest, const Settings& settings, Report& report) {
  contest.group.AwaitInSync();
  for (const ApplicationRow& row : rows) {
    const std::string name = NameOf(row, contest.round_trip);
    if (!report.Wanted(name)) continue;
    Work work = row.work;
    work.seconds = 1;
    Worked ours, redis;              // of the last round
    std::vector<double> etcd_rates;  // The first is that of the warm-up.
    const auto run_ours = [&] { return (ours = OurWork(contest.group, work)).per_second / 1e3; };
    const auto run_peers = [&] {
      if (contest.etcd != nullptr)
        etcd_rates.push_back(EtcdWork(*contest.etcd, work).per_second / 1e3);
      return (redis = RedisWork(contest.redis, work)).per_second / 1e3;
    };
    const Medians rates = Alternate(settings.Choose(3, 1), run_ours, run_peers);
    Numbers numbers{.ours = rates.ours, .peer = rates.peer};
    if (work.cache) {
      numbers.note =
          absl::StrFormat("%.1f %% hits; the peer %.1f %%", HitPercent(ours), HitPercent(redis));
    } else if (work.safe && contest.etcd == nullptr) {
      numbers.note = "etcd is not installed";
    } else if (work.safe) {
      const double etcd = Median({etcd_rates.begin() + 1, etcd_rates.end()});
      numbers.peer = std::max(rates.peer, etcd);
      numbers.note = absl::StrFormat("Redis %.2f and etcd %.2f", rates.peer, etcd);
    }
    report.Add(name, numbers);
  }
}

void MeasureStore(Rows rows, absl::Duration round_trip, const Settings& settings, Report& report) {
  const bool is_safe = rows[0].work.safe;
  if (is_safe && !PeerHasWaitAof()) {
    for (const ApplicationRow& row : rows) report.LeaveOut(NameOf(row, round_trip), kNoWaitAof);
    return;
  }
  Replicated group(kProcesses, settings.dir, /*on_disk=*/true, {}, round_trip);
  RedisGroup redis(settings.dir, kProcesses * (is_safe ? kSafeThreadsMax : kThreadsMax), round_trip,
                   {"--appendfsync", is_safe ? "always" : "everysec"});
  const std::unique_ptr<EtcdGroup> etcd =
      is_safe ? EtcdGroup::Start(settings.dir, round_trip) : nullptr;
  std::vector<std::string> keys;
  for (int i = 0; i < kApplicationKeys; ++i) {
    Must(group.master().Set(keys.emplace_back(ApplicationKey(i)), ApplicationValue(),
                            {.ack = Ack::kMemory}));
  }
  redis.master().SetMany({keys.begin(), keys.end()}, ApplicationValue());
  Compare(rows, {group, redis, round_trip, etcd.get()}, settings, report);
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
  Compare(rows, {group, redis, round_trip}, settings, report);
}

Measurement Describe(decltype(MeasureStore) measure, Rows rows, absl::Duration round_trip = {}) {
  Measurement measurement{.measure = std::bind_front(measure, rows, round_trip)};
  const std::string network = round_trip > absl::ZeroDuration()
                                  ? ", with a round trip of " + absl::FormatDuration(round_trip)
                                  : "";
  for (const ApplicationRow& row : rows) {
    measurement.rows.push_back(
        {NameOf(row, round_trip),
         "k calls/s",
         absl::StrCat("in each of two replicas: ", row.what, network,
                      row.work.safe ? "; peer: the better of etcd and Redis with WAITAOF"
                                    : "; peer: Redis over TCP"),
         {row.ratio_min == 0 ? Bound::kNone : Bound::kRatioAtLeast, row.ratio_min}});
  }
  return measurement;
}

}  // namespace

std::vector<Measurement> ApplicationRows() {
  return {Describe(MeasureStore, kSafeRows),
          Describe(MeasureStore, kSafeRows, absl::Milliseconds(1)),
          Describe(MeasureStore, kApplicationRows),
          Describe(MeasureStore, kNearbyRows, absl::Milliseconds(1)),
          Describe(MeasureStore, kDistantRows, absl::Milliseconds(4)),
          Describe(MeasureCache, kCacheRows),
          Describe(MeasureCache, kDistantCacheRows, absl::Milliseconds(1))};
}

}  // namespace vigil::bench
