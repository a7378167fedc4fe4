// Rows about the two processes of a group of three that are not its master.
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/benchmarks/application.h"
#include "tests/benchmarks/harness/alternating.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/benchmarks/peers/redis_group.h"
#include "tests/benchmarks/replicated.h"
#include "tests/benchmarks/rows/replication_rows.h"

namespace vigil::bench {
namespace {

struct ApplicationRow {
  const char* name;
  const char* what;
  Work work;
  double ratio_min = 0;  // 0: no target
};

constexpr int kProcesses = 2;
constexpr int kThreadsMax = 8;
constexpr ApplicationRow kApplicationRows[] = {
    {"application_1_writer", "1 thread writes", {}, 0.35},
    {"application_8_writers", "8 threads write", {.threads = 8}, 0.65},
    {"application_1_quorum_writer",
     "1 thread writes with kQuorum (WAIT 1)",
     {.quorum = true},
     0.5},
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
    {"application_async",
     "64 asynchronous writes at a time (a pipeline)",
     {.in_flight = 64}},
    {"application_miss",
     "1 thread misses in GetOrLoad (GET, then SET)",
     {.misses = true}},
};

double OurRate(Replicated& group, const Work& work) {
  double rate = 0;
  for (size_t i = 0; i < kProcesses; ++i) group.replica(i).Send(work);
  for (size_t i = 0; i < kProcesses; ++i)
    rate += group.replica(i).Answer<Worked>().per_second;
  return rate / 1e3;
}

double RedisRate(RedisGroup& redis, Work work) {
  const std::string value = ApplicationValue();
  const auto read = [&](int user, const std::string& key) {
    redis.connection(user).Get(key);
  };
  const auto write = [&](int user, const std::string& key) {
    if (work.misses) read(user, key);
    const std::string set = absl::StrCat("SET ", key, " ", value, "\r\n");
    std::string lines = work.quorum ? set + "WAIT 1 0\r\n" : set;
    for (int i = 1; i < work.in_flight; ++i) lines += set;
    redis.connection(user).RunLines(lines);
  };
  work.threads *= kProcesses;
  return RunWork(work, read, write).per_second / 1e3;
}

void Application(const Settings& settings, Report& report) {
  Replicated group(kProcesses, settings.dir, /*on_disk=*/true);
  RedisGroup redis(settings.dir, kProcesses * kThreadsMax);
  std::vector<std::string> keys;
  for (int i = 0; i < kApplicationKeys; ++i)
    Must(group.master().Set(keys.emplace_back(ApplicationKey(i)),
                            ApplicationValue()));
  redis.connection(0).SetMany({keys.begin(), keys.end()}, ApplicationValue());
  group.AwaitInSync();
  for (const ApplicationRow& row : kApplicationRows) {
    if (!report.Wanted(row.name)) continue;
    Work work = row.work;
    work.seconds = settings.Choose(2, 1);
    const Medians rates = Alternate(
        settings.Choose(3, 1), [&] { return OurRate(group, work); },
        [&] { return RedisRate(redis, work); });
    report.Add(row.name, {.ours = rates.ours, .peer = rates.peer});
  }
}

}  // namespace

std::vector<Measurement> ApplicationRows() {
  Measurement measurement{.measure = Application};
  for (const ApplicationRow& row : kApplicationRows) {
    measurement.rows.push_back(
        {row.name,
         "k calls/s",
         absl::StrCat("in each of two replicas: ", row.what,
                      "; peer: Redis over TCP"),
         {row.ratio_min == 0 ? Bound::kNone : Bound::kRatioAtLeast,
          row.ratio_min}});
  }
  return {measurement};
}

}  // namespace vigil::bench
