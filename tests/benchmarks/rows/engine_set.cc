// Rows about Sets: without pause for a minute, with the log on disk; and from two threads.
#include <algorithm>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_format.h"
#include "absl/types/span.h"
#include "tests/benchmarks/harness/alternating.h"
#include "tests/benchmarks/harness/latency.h"
#include "tests/benchmarks/harness/resident_memory.h"
#include "tests/benchmarks/harness/stopwatch.h"
#include "tests/benchmarks/harness/workload.h"
#include "tests/benchmarks/ours.h"
#include "tests/benchmarks/peers/sharded_map.h"
#include "tests/benchmarks/rows/engine_rows.h"
#include "tests/benchmarks/rows/reads.h"
#include "tests/support/temp_dir.h"

namespace vigil::bench {
namespace {

// The names of the rows for one distribution of keys.
struct Names {
  const char* vs_map;
  const char* rate;
  const char* memory;
  const char* tail;
};

const Names kUniform = {"set_memory_everysec_60s_vs_map", "set_memory_everysec_60s_rate",
                        "set_memory_everysec_60s_memory_bounded", "set_memory_everysec_60s_p99.9"};
const Names kTmpfs = {"set_tmpfs_60s_vs_map", "set_tmpfs_60s_rate", "set_tmpfs_60s_memory_bounded",
                      "set_tmpfs_60s_p99.9"};
const Names kZipfian = {"set_memory_everysec_zipf_60s_vs_map", "set_memory_everysec_zipf_60s_rate",
                        "set_memory_everysec_zipf_60s_memory_bounded",
                        "set_memory_everysec_zipf_60s_p99.9"};

struct Sustained {
  Latency latency;
  double ns_per_set = 0;
  double growth_bytes = 0;  // of resident memory, after the warm-up
};

// Calls Set without pause for `seconds`, and times each call. Reading the resident memory, once a
// second, is not part of any timing.
template <typename Store>
Sustained Sustain(Store& store, const Keys& keys, int seconds, int warm_up_seconds) {
  constexpr int64_t kSecond = 1'000'000'000;
  const Values values;
  Sustained result;
  double settled = 0;
  double highest = 0;
  int64_t looked_ns = 0;
  const int64_t start = MonoNs();
  int64_t last = start;
  for (int second = 1; second <= seconds; ++second) {
    const int64_t end = start + second * kSecond;
    size_t i = result.latency.count() % keys.size();
    while (last < end) {
      store.Set(keys[i], values[i]);
      if (++i == keys.size()) i = 0;
      const int64_t now = MonoNs();
      result.latency.Add(now - last);
      last = now;
    }
    const double resident = ResidentBytes();
    if (second == warm_up_seconds) settled = resident;
    if (second >= warm_up_seconds) highest = std::max(highest, resident);
    const int64_t now = MonoNs();
    looked_ns += now - last;
    last = now;
  }
  result.ns_per_set =
      static_cast<double>(last - start - looked_ns) / static_cast<double>(result.latency.count());
  result.growth_bytes = highest - settled;
  return result;
}

void Measure(const Settings& settings, Report& report, const Keys& keys, uint64_t key_count,
             const Names& rows) {
  const int seconds = settings.Choose(60, 6);
  const int warm_up = settings.Choose(10, 2);
  ShardedMap map;
  Fill(map, key_count);
  std::vector<double> peer_ns;
  const auto measure_peer = [&] {
    for (int i = 0; i < settings.Choose(4, 2); ++i) {
      peer_ns.push_back(Sustain(map, keys, 2, 1).ns_per_set);
    }
  };

  // A run of a minute is too long to alternate: measure the peer before and after.
  measure_peer();
  Sustained sustained;
  {
    const TempDir dir(settings.dir);
    const std::unique_ptr<Node> node = OpenMaster(OneMember(dir.path()));
    Ours ours(*node);
    Fill(ours, key_count);
    sustained = Sustain(ours, keys, seconds, warm_up);
  }
  measure_peer();

  const Latency& latency = sustained.latency;
  report.Add(rows.vs_map, {.ours = sustained.ns_per_set, .peer = Median(peer_ns)});
  report.Add(rows.rate, {.ours = 1e6 / sustained.ns_per_set});
  report.Add(rows.memory, {.ours = sustained.growth_bytes / (1 << 20)});
  report.Add(rows.tail,
             {.ours = latency.QuantileNs(0.999) / 1e3,
              .note = absl::StrFormat("p50 %.2f us, p99 %.2f us, p99.99 %.0f us, longest %.0f us",
                                      latency.QuantileNs(0.5) / 1e3, latency.QuantileNs(0.99) / 1e3,
                                      latency.QuantileNs(0.9999) / 1e3, latency.max_ns() / 1e3)});
}

// Larger than any CPU cache, so that repeating the sequence has no effect.
constexpr size_t kSequence = 4'000'000;

void UniformSets(const Settings& settings, Report& report) {
  const uint64_t keys = settings.Choose(1'000'000, 100'000);
  Measure(settings, report, Keys::Uniform(keys, kSequence, 1), keys, kUniform);
}

void SetsOnTmpfs(const Settings& settings, Report& report) {
  Settings in_memory = settings;
  in_memory.dir = TempDir::FastParent();
  const uint64_t keys = settings.Choose(1'000'000, 100'000);
  Measure(in_memory, report, Keys::Uniform(keys, kSequence, 1), keys, kTmpfs);
}

void ZipfianSets(const Settings& settings, Report& report) {
  const uint64_t keys = settings.Choose(1'000'000, 100'000);
  Measure(settings, report, Keys::Zipfian(keys, 0.99, kSequence, 1), keys, kZipfian);
}

constexpr char kSetsOfTwoThreads[] = "set_2threads_vs_1";

void SetsOfTwoThreads(const Settings& settings, Report& report) {
  const uint64_t count = settings.Choose(1'000'000, 100'000);
  const std::unique_ptr<Node> node = OpenMaster(OneMember());
  Ours ours(*node);
  Fill(ours, count);
  const Keys keys[] = {Keys::Uniform(count, count, 1), Keys::Uniform(count, count, 2)};
  const Values values;
  const auto rate = [&](size_t thread_count) {
    const Stopwatch watch;
    std::vector<std::jthread> threads;
    for (const Keys& mine : absl::MakeSpan(keys, thread_count)) {
      threads.emplace_back([&] {
        for (size_t i = 0; i < count; ++i) ours.Set(mine[i], values[i]);
      });
    }
    threads.clear();
    return static_cast<double>(thread_count * count) / watch.seconds() / 1e6;
  };
  const Medians rates = Alternate(
      settings.Choose(5, 1), [&] { return rate(2); }, [&] { return rate(1); });
  report.Add(kSetsOfTwoThreads, {.ours = rates.ours, .peer = rates.peer});
}

// Memory that may be in use although the data do not grow: the log in memory, and the memtables of
// log and state, 64 MiB each.
constexpr double kGrowthMib = 192;

// The rows of the distributions differ in their names and in two targets: the ratio to the map
// depends on how much of the map fits into the CPU cache.
Measurement Of(const Names& rows, const std::string& distribution, Target vs_map, double rate_min,
               void (*measure)(const Settings&, Report&)) {
  const RowSpec against_map = {
      .name = rows.vs_map,
      .unit = "ns/Set",
      .what = "Set kMemory, synced every second, 60 s, " + distribution + "; peer: the map alone",
      .target = vs_map};
  const RowSpec rate = {.name = rows.rate,
                        .unit = "k Sets/s",
                        .what = "the same",
                        .target = {Bound::kOursAtLeast, rate_min}};
  const RowSpec memory = {.name = rows.memory,
                          .unit = "MiB",
                          .what = "the same: growth of resident memory after the first 10 s",
                          .target = {Bound::kOursAtMost, kGrowthMib}};
  const RowSpec tail = {.name = rows.tail,
                        .unit = "us",
                        .what = "the same: 99.9 % of the Sets took no longer, by the wall clock",
                        .target = {Bound::kOursAtMost, 1000}};
  return {.rows = {against_map, rate, memory, tail}, .measure = measure};
}

}  // namespace

std::vector<Measurement> SetRows() {
  // On a disk, sustained Sets wait for that: only tmpfs has a target against the map.
  return {Of(kUniform, "uniform", {}, 500, UniformSets),
          Of(kTmpfs, "uniform, on tmpfs", {Bound::kRatioAtMost, 1.5}, 500, SetsOnTmpfs),
          Of(kZipfian, "Zipf 0.99", {}, 1000, ZipfianSets),
          {{{kSetsOfTwoThreads,
             "M Sets/s",
             "two threads, without a disk; peer: one",
             {Bound::kRatioAtLeast, 1.7}}},
           SetsOfTwoThreads}};
}

}  // namespace vigil::bench
