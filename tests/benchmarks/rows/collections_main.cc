// The suite "collections": memory, speed and stalls of hashes, lists, sets, sorted sets and
// streams, against the better of Redis and Valkey.
#include <algorithm>
#include <atomic>
#include <functional>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/substitute.h"
#include "absl/time/clock.h"
#include "tests/benchmarks/harness/alternating.h"
#include "tests/benchmarks/harness/latency.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/benchmarks/harness/own_time.h"
#include "tests/benchmarks/harness/resident_memory.h"
#include "tests/benchmarks/harness/runner.h"
#include "tests/benchmarks/ours.h"
#include "tests/benchmarks/peers/redis.h"
#include "tests/benchmarks/peers/servers.h"
#include "tests/benchmarks/rows/collections_types.h"
#include "tests/benchmarks/rows/reads.h"
#include "tests/benchmarks/server_group.h"
#include "tests/support/temp_dir.h"

namespace vigil::bench {
namespace {

constexpr int kLarge = 200'000;

enum class Better { kLower, kHigher };

Numbers AgainstBestPeer(Better better,
                        absl::FunctionRef<Medians(const std::string& program)> measure) {
  Numbers best;
  for (const std::string& program : PeerServers()) {
    const Medians medians = measure(program);
    if (!best.peer || (medians.peer < *best.peer) == (better == Better::kLower))
      best = {medians.ours, medians.peer, "peer: " + program};
  }
  return best;
}

Numbers BytesPerElement(const CollectionType& type, int size, const Settings& settings) {
  const int elements = settings.Choose(size, 1000);
  const int keys = settings.Choose(1'000'000 / size, 5);
  const auto measure = [&](auto& store, pid_t pid) {
    // The log and other buffers shall have their full size.
    type.Fill(store, "warm-up", settings.Choose(50'000, 100));
    const double before = ResidentBytes(pid);
    for (int i = 0; i < keys; ++i) type.Fill(store, absl::StrCat("key:", i), elements);
    return (ResidentBytes(pid) - before) / keys / elements;
  };
  const double ours = measure(*OpenMaster(WithSmallLog(OneMember())), getpid());
  return AgainstBestPeer(Better::kLower, [&](const std::string& program) {
    const TempDir dir(settings.dir);
    const auto redis = Must(Redis::Start(dir.path(), {}, program));
    return Medians{ours, measure(*redis, redis->pid())};
  });
}

struct Lookup {
  std::string command;
  const CollectionType* type;
  bool (*finds)(Node&, const std::string& name);
};

const Lookup kLookups[] = {
    {"hget", &kHash,
     [](Node& node, const std::string& name) { return node.Hash("key").Get(name).ok(); }},
    {"sismember", &kSet,
     [](Node& node, const std::string& name) {
       return Must(node.UnorderedSet("key").Contains(name));
     }},
    {"zscore", &kSortedSet,
     [](Node& node, const std::string& name) { return node.SortedSet("key").Score(name).ok(); }},
    {"zrank", &kSortedSet,
     [](Node& node, const std::string& name) { return node.SortedSet("key").Rank(name).ok(); }}};

Numbers LookupNs(const Lookup& lookup, const Settings& settings) {
  const int elements = settings.Choose(kLarge, 1000);
  uint64_t turn = 0;
  const auto median_ns = [&](absl::FunctionRef<bool(const std::string&)> finds) {
    Latency latency;
    for (int i = 0; i < settings.Choose(10'000, 100); ++i) {
      const Element element(++turn * 7919 % elements);
      const Stopwatch watch;
      if (!finds(element.name)) Must(absl::InternalError("an element was not found"));
      latency.Add(watch.ns());
    }
    return latency.QuantileNs(0.5);
  };
  const auto node = OpenMaster(OneMember());
  lookup.type->Fill(*node, "key", elements);
  return AgainstBestPeer(Better::kLower, [&](const std::string& program) {
    const TempDir dir(settings.dir);
    const auto redis = Must(Redis::Start(dir.path(), {}, program));
    lookup.type->Fill(*redis, "key", elements);
    const auto here = [&](const std::string& name) { return lookup.finds(*node, name); };
    const auto there = [&](const std::string& name) {
      return !redis->Command({lookup.command, "key", name}).empty();
    };
    return Alternate(
        settings.Choose(5, 1), [&] { return median_ns(here); }, [&] { return median_ns(there); });
  });
}

Numbers AdditionNs(const CollectionType& type, const Settings& settings) {
  const int elements = settings.Choose(kLarge, 1000);
  const auto fill_ns = [&](auto& store) {
    const Stopwatch watch;
    type.Fill(store, "key", elements);
    return static_cast<double>(watch.ns()) / elements;
  };
  return AgainstBestPeer(Better::kLower, [&](const std::string& program) {
    return Alternate(
        settings.Choose(3, 1), [&] { return fill_ns(*OpenMaster(OneMember())); },
        [&] {
          const TempDir dir(settings.dir);
          return fill_ns(*Must(Redis::Start(dir.path(), {}, program)));
        });
  });
}

Numbers PipelinedWrites(const CollectionType& type, const Settings& settings) {
  // redis-benchmark puts 12 random digits for __rand_int__.
  const std::string command =
      absl::Substitute(type.command, "key", "name__rand_int__", "__rand_int__");
  std::vector<std::string> programs = PeerServers();
  programs.push_back(VIGIL_SERVER_BINARY);
  std::map<std::string, std::vector<double>> rates;
  for (int round = 0; round < settings.Choose(3, 1); ++round) {
    for (const std::string& program : programs) {
      ServerGroup server({.program = program, .dir = settings.dir});
      rates[program].push_back(
          server.Benchmark(command, settings.Choose(kLarge, 3200), 32).per_second / 1000);
    }
  }
  return AgainstBestPeer(Better::kHigher, [&](const std::string& program) {
    return Medians{Median(rates[VIGIL_SERVER_BINARY]), Median(rates[program])};
  });
}

void GrowAndDelete(Node& node, const CollectionType& type, int elements) {
  const size_t before = node.status().memory.used_bytes;
  type.Fill(node, "key", elements);
  const size_t grown = node.status().memory.used_bytes - before;
  Must(node.Delete("key"));
  // Its pages are freed in the background.
  for (const Stopwatch watch; node.status().memory.used_bytes > before + grown / 10;) {
    if (watch.seconds() > 60) Must(absl::DeadlineExceededError("the memory did not come back"));
    absl::SleepFor(absl::Milliseconds(50));
  }
}

Numbers WorstGetMs(const CollectionType& type, const Settings& settings) {
  const auto node = OpenMaster(OneMember());
  const Keys others = Keys::Each(1000);  // some in each shard
  Ours ours(*node);
  Fill(ours, others.size());
  std::atomic<bool> done = false;
  const std::jthread writer([&] {
    GrowAndDelete(*node, type, settings.Choose(2'000'000, 5000));
    done = true;
  });
  int64_t worst_ns = 0;
  OwnTime time;
  for (size_t i = 0; !done; ++i) {
    time.Begin();
    Must(node->Get(others[i % others.size()]));
    worst_ns = std::max(worst_ns, time.End());
  }
  return {.ours = static_cast<double>(worst_ns) / 1e6};
}

void HotKey(const Settings& settings, Report& report) {
  ServerGroup group({.program = VIGIL_SERVER_BINARY,
                     .dir = settings.dir,
                     .replicas = 2,
                     .directives = "replica-forward-writes yes\n"});
  const ServerGroup::Turns turns =
      group.IncrementEverywhere(absl::Seconds(settings.Choose(3.0, 0.3)));
  const std::vector<double>& each = turns.by_server;
  report.Add("hot_key_errors", {.ours = turns.errors});
  report.Add("hot_key_least_share",
             {.ours = 100 * std::ranges::min(each) / (each[0] + each[1] + each[2]),
              .note = "turns, the master's first: " + absl::StrJoin(each, " ")});
}

std::vector<Measurement> CollectionRows() {
  std::vector<Measurement> all;
  const auto add = [&all](const RowSpec& row,
                          const std::function<Numbers(const Settings&)>& measure) {
    all.push_back({{row}, [=](const Settings& settings, Report& report) {
                     report.Add(row.name, measure(settings));
                   }});
  };
  for (const CollectionType& type : {kHash, kList, kSet, kSortedSet, kStream}) {
    for (const int size : {1000, kLarge}) {
      add({absl::StrCat("memory_", type.name, "_", size / 1000, "k"),
           "bytes",
           "resident, for each of 1 M elements of 16 bytes",
           {Bound::kRatioAtMost, size == kLarge ? type.memory_ratio_max : 1}},
          std::bind_front(BytesPerElement, type, size));
    }
    add({"pipelined_" + type.command.substr(0, type.command.find(' ')),
         "k/s",
         "200,000 new elements of one key: 50 connections, pipelines of 32, a "
         "log on disk",
         {Bound::kRatioAtLeast, 0.7}},
        std::bind_front(PipelinedWrites, type));
    add({"add_" + type.name,
         "ns",
         "the library: 200,000 new elements of one key, without a disk; peer: "
         "pipelines of 500 on its unix socket",
         {Bound::kRatioAtMost, 1.5}},
        std::bind_front(AdditionNs, type));
    add({"stall_" + type.name,
         "ms",
         "the longest Get of other keys while it grows to 2 M and is deleted",
         {Bound::kOursAtMost, 2}},
        std::bind_front(WorstGetMs, type));
  }
  for (const Lookup& lookup : kLookups) {
    add({"lookup_" + lookup.command,
         "ns",
         "median among 200,000 elements; peer: over its unix socket",
         {Bound::kTimesLower, 15}},
        std::bind_front(LookupNs, lookup));
  }
  all.push_back({{{"hot_key_errors",
                   "errors",
                   "INCR of one key, by one client on each of three servers",
                   {Bound::kOursAtMost, 0}},
                  {"hot_key_least_share",
                   "%",
                   "the server with the fewest turns",
                   {Bound::kOursAtLeast, 10}}},
                 HotKey});
  return all;
}

}  // namespace
}  // namespace vigil::bench

int main(int argc, char** argv) {
  return vigil::bench::RunSuite(argc, argv, {vigil::bench::CollectionRows});
}
