// Rows about memory: the overhead of a key in bytes, and the duration of the operation in which the
// table grows.
#include <algorithm>
#include <cstdlib>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "tests/benchmarks/harness/isolated.h"
#include "tests/benchmarks/harness/resident_memory.h"
#include "tests/benchmarks/harness/stopwatch.h"
#include "tests/benchmarks/harness/workload.h"
#include "tests/benchmarks/ours.h"
#include "tests/benchmarks/peers/sharded_map.h"
#include "tests/benchmarks/rows/engine_rows.h"
#include "tests/support/temp_dir.h"

namespace vigil::bench {
namespace {

constexpr char kGrowth[] = "growth_worst_case";
constexpr char kGrowthOnDisk[] = "growth_worst_case_with_directory";
constexpr size_t kShortKey = 16;

uint64_t GrownKeyCount(const Settings& s) { return s.Choose(10'000'000, 500'000); }

// Returns the resident bytes per key beyond the key, which has 16 bytes, and its value.
template <typename Store>
double BytesOverPayload(Store& store, uint64_t keys, size_t value_bytes) {
  const Values values(value_bytes);
  char key[kShortKey];
  const auto set = [&](uint64_t i) {
    WriteKey(i, key, sizeof(key));
    store.Set({key, sizeof(key)}, values[i]);
  };
  // Exclude what the first writes allocate once.
  constexpr uint64_t kFirst = 1000;
  for (uint64_t i = 0; i < kFirst; ++i) set(i);
  const double before = ResidentBytes();
  for (uint64_t i = kFirst; i < keys; ++i) set(i);
  const double grown = ResidentBytes() - before;
  return grown / static_cast<double>(keys - kFirst) - static_cast<double>(kShortKey + value_bytes);
}

std::string OverPayloadRow(size_t value_bytes) {
  return absl::StrCat("memory_over_payload_", value_bytes, "_byte_values");
}

void OverPayload(const Settings& settings, Report& report, size_t value_bytes) {
  const uint64_t keys = GrownKeyCount(settings);
  const double peer = MeasureIsolated([&] {
    ShardedMap map;
    return BytesOverPayload(map, keys, value_bytes);
  });
  const double own = MeasureIsolated([&] {
    const auto node = OpenMaster(WithSmallLog(OneMember()));
    Ours ours(*node);
    return BytesOverPayload(ours, keys, value_bytes);
  });
  report.Add(OverPayloadRow(value_bytes), {.ours = own, .peer = peer});
}

// The operation that took the most CPU time of its thread.
struct Worst {
  double ms = 0;
  std::string what = "none";
};

struct Growth {
  Worst operation;
  // The longest pause of the same thread while it only read the clock: after each operation, for as
  // long as that one took. This is what the machine adds, next to the same work of the other
  // threads.
  double clock_ms = 0;
};

// Another operation, which runs once after every thousandth Set.
struct Other {
  std::string name;
  std::function<void(std::string_view key)> run;
};

std::vector<Other> OthersOf(Node& node) {
  return {
      {"Get", [&](auto key) { Must(node.Get(key).status()); }},
      {"GetMany of 32",
       [&](auto key) {
         Must(node.GetMany(std::vector<std::string_view>(32, key)).value().size() == 32
                  ? absl::OkStatus()
                  : absl::InternalError("an answer is missing"));
       }},
      {"Increment", [&](auto) { Must(node.Increment("growth:counter").status()); }},
      {"Write of a batch",
       [&](auto key) {
         Must(node.Write(Batch().Set("growth:last", key).Delete("growth:no")).status());
       }},
      {"Delete", [&](auto) { Must(node.Delete("growth:last").status()); }},
      {"Scan of a page", [&](auto) { Must(node.Scan().status()); }},
  };
}

// Reads the clock until `end`. Returns the longest time between two readings.
int64_t LongestPauseUntil(int64_t end) {
  int64_t longest = 0;
  for (int64_t last = ThreadCpuNs(); last < end;) {
    const int64_t now = ThreadCpuNs();
    longest = std::max(longest, now - last);
    last = now;
  }
  return longest;
}

// Measures a store that grows from empty.
template <typename Store>
Growth GrowFromNothing(Store& store, uint64_t keys, const std::vector<Other>& others = {}) {
  constexpr uint64_t kOtherEvery = 1000;
  const Values values;
  char key[kKeyBytes];
  Worst worst;
  int64_t longest_pause = 0;
  int64_t begin = ThreadCpuNs();
  const auto check = [&](const auto& name) {
    const int64_t end = ThreadCpuNs();
    const double ms = static_cast<double>(end - begin) / 1e6;
    if (ms > worst.ms) worst = {ms, absl::StrCat(name)};
    longest_pause = std::max(longest_pause, LongestPauseUntil(end + (end - begin)));
    begin = ThreadCpuNs();
  };
  for (uint64_t i = 0; i < keys; ++i) {
    WriteKey(i, key, sizeof(key));
    store.Set({key, sizeof(key)}, values[i]);
    check(i);
    if (i % kOtherEvery != 0) continue;
    for (const Other& other : others) {
      other.run({key, sizeof(key)});
      check(other.name);
    }
  }
  return {worst, static_cast<double>(longest_pause) / 1e6};
}

// Runs `grow` several times, each in a process with a fresh heap. It gets the number of the run.
std::vector<Growth> Grow(int runs, const std::function<Growth(int)>& grow) {
  std::vector<Growth> all;
  for (int i = 0; i < runs; ++i) {
    const std::string text = Must(RunIsolated([&] {
      const Growth growth = grow(i);
      return absl::StrCat(growth.operation.ms, "|", growth.operation.what, "|", growth.clock_ms);
    }));
    const std::vector<std::string> parts = absl::StrSplit(text, '|');
    all.push_back({{std::stod(parts.at(0)), parts.at(1)}, std::stod(parts.at(2))});
  }
  return all;
}

std::string Listed(const std::vector<Growth>& runs) {
  return absl::StrJoin(runs, ", ", [](std::string* out, const Growth& run) {
    absl::StrAppendFormat(out, "%.2f in %s (%.2f)", run.operation.ms, run.operation.what,
                          run.clock_ms);
  });
}

// A pause that the store makes is in every run. One that the machine makes, for example by running
// another virtual machine, is not.
const Growth& BestOf(const std::vector<Growth>& runs) {
  return *std::min_element(runs.begin(), runs.end(), [](const Growth& a, const Growth& b) {
    return a.operation.ms < b.operation.ms;
  });
}

// Measures the map once, for both rows.
void MeasureGrowth(const Settings& settings, Report& report) {
  const uint64_t keys = GrownKeyCount(settings);
  const std::vector<Growth> map = Grow(1, [&](int) {
    ShardedMap store;
    return GrowFromNothing(store, keys);
  });
  const auto measure = [&](const std::string& row,
                           const std::function<std::string(int)>& directory) {
    if (!report.Wanted(row)) return;
    const std::vector<Growth> own = Grow(settings.Choose(3, 1), [&](int run) {
      const auto node = OpenMaster(OneMember(directory(run)));
      Ours ours(*node);
      return GrowFromNothing(ours, keys, OthersOf(*node));
    });
    report.Add(row, {.ours = BestOf(own).operation.ms,
                     .peer = BestOf(own).clock_ms,
                     .note = absl::StrCat("each run, by the number of the Set or the operation "
                                          "beside it, and the clock alone: ",
                                          Listed(own), "; the map: ", Listed(map))});
  };
  measure(kGrowth, [](int) { return std::string(); });
  const TempDir dirs(settings.dir);
  measure(kGrowthOnDisk, [&](int run) { return absl::StrCat(dirs.path(), "/", run); });
}

}  // namespace

std::vector<Measurement> MemoryRows() {
  std::vector<Measurement> all;
  all.push_back({.rows = {{.name = kGrowth,
                           .unit = "ms",
                           .what = "0 to 10 M keys: CPU time of the worst "
                                   "operation, least of 3 runs; peer: the "
                                   "longest pause between two looks at the "
                                   "clock, in the same thread and run",
                           .target = {Bound::kOursAtMost, 2}},
                          {.name = kGrowthOnDisk,
                           .unit = "ms",
                           .what = "the same with a directory, where changed "
                                   "keys wait for a checkpoint",
                           .target = {Bound::kOursAtMost, 2}}},
                 .measure = MeasureGrowth});
  // Each leaves one byte of its slot unused, which is the worst case.
  for (const size_t value_bytes : {8, 10, 32, 98, 100}) {
    const RowSpec row = {.name = OverPayloadRow(value_bytes),
                         .unit = "bytes/key",
                         .what =
                             "resident memory above key and value, 10 M keys "
                             "of 16 bytes; peer: the map",
                         .target = {Bound::kOursAtMost, 32}};
    all.push_back(
        {.rows = {row}, .measure = [value_bytes](const Settings& settings, Report& report) {
           OverPayload(settings, report, value_bytes);
         }});
  }
  return all;
}

}  // namespace vigil::bench
