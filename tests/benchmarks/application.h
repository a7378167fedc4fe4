// The work of one process of an application, the same for Vigil and for Redis.
#ifndef VIGIL_TESTS_BENCHMARKS_APPLICATION_H_
#define VIGIL_TESTS_BENCHMARKS_APPLICATION_H_

#include <atomic>
#include <cstdint>
#include <random>
#include <string>
#include <string_view>
#include <thread>
#include <tuple>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "tests/benchmarks/harness/stopwatch.h"
#include "tests/benchmarks/harness/zipf.h"

namespace vigil::bench {

// Reads and writes these keys, at random.
inline constexpr int kApplicationKeys = 100'000;
inline std::string ApplicationKey(uint64_t number) { return absl::StrCat("key:", number); }
inline std::string ApplicationValue() { return std::string(100, 'v'); }

// A cache is asked for these keys, by Zipf's distribution. About a fifth of them fit into its
// memory.
inline constexpr int kCacheKeys = 300'000;
inline constexpr int kCacheMib = 64;
inline constexpr int kCacheTtlSeconds = 600;
inline constexpr char kCacheName[] = "pages";
inline std::string CacheValue() { return std::string(1000, 'v'); }
inline Zipf CacheRanks() { return {kCacheKeys, 1.0, std::random_device()()}; }

// A command for a member (member_message.h). The answer is Worked.
struct Work {
  static constexpr std::string_view kVerb = "work";
  int threads = 1;
  int write_percent = 100;
  bool quorum = false;
  bool safe = false;   // kInSyncDurable, the default Ack of such a group
  int in_flight = 0;   // if not 0, a write is so many asynchronous ones
  bool cache = false;  // each call reads through a cache, whose loader takes no time
  int seconds = 0;
  auto Fields() {
    return std::tie(threads, write_percent, quorum, safe, in_flight, cache, seconds);
  }
};

struct Worked {
  static constexpr std::string_view kVerb = "worked";
  double per_second = 0;
  double loads_per_second = 0;  // the misses of a cache
  auto Fields() { return std::tie(per_second, loads_per_second); }
};

// Calls `read` and `write` with the number of a thread, and a key.
using Access = absl::FunctionRef<void(int, const std::string&)>;
inline Worked RunWork(const Work& work, Access read, Access write) {
  std::atomic<uint64_t> operations{0};
  std::vector<std::jthread> threads;
  const Stopwatch watch;
  for (int thread = 0; thread < work.threads; ++thread) {
    threads.emplace_back([&, thread] {
      std::mt19937_64 random{std::random_device()()};
      uint64_t done = 0;
      for (; watch.seconds() < work.seconds; ++done) {
        const std::string key = ApplicationKey(random() % kApplicationKeys);
        (static_cast<int>(random() % 100) < work.write_percent ? write : read)(thread, key);
      }
      operations += done;
    });
  }
  threads.clear();
  return {static_cast<double>(operations) * (work.in_flight == 0 ? 1 : work.in_flight) /
          watch.seconds()};
}

// The same for Work::cache. `get` returns whether it had to load the value.
inline Worked RunCacheWork(const Work& work, absl::FunctionRef<bool(int, const std::string&)> get) {
  std::atomic<uint64_t> operations{0}, loads{0};
  std::vector<std::jthread> threads;
  const Stopwatch watch;
  for (int thread = 0; thread < work.threads; ++thread) {
    threads.emplace_back([&, thread] {
      Zipf ranks = CacheRanks();
      uint64_t done = 0, loaded = 0;
      for (; watch.seconds() < work.seconds; ++done)
        loaded += get(thread, ApplicationKey(ranks.Next()));
      operations += done;
      loads += loaded;
    });
  }
  threads.clear();
  const double seconds = watch.seconds();
  return {static_cast<double>(operations) / seconds, static_cast<double>(loads) / seconds};
}

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_APPLICATION_H_
