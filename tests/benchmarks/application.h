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

namespace vigil::bench {

// Reads and writes these keys, at random.
inline constexpr int kApplicationKeys = 100'000;
inline std::string ApplicationKey(uint64_t number) {
  return absl::StrCat("key:", number);
}
inline std::string ApplicationValue() { return std::string(100, 'v'); }

// A command for a member (member_message.h). The answer is Worked.
struct Work {
  static constexpr std::string_view kVerb = "work";
  int threads = 1;
  int write_percent = 100;
  bool quorum = false;
  int in_flight = 0;  // if not 0, a write is so many asynchronous ones
  bool misses =
      false;  // a write is a read-through of a key that nobody has had
  int seconds = 0;
  auto Fields() {
    return std::tie(threads, write_percent, quorum, in_flight, misses, seconds);
  }
};

struct Worked {
  static constexpr std::string_view kVerb = "worked";
  double per_second = 0;
  auto Fields() { return std::tie(per_second); }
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
        const std::string key = ApplicationKey(
            work.misses ? random() : random() % kApplicationKeys);
        (static_cast<int>(random() % 100) < work.write_percent ? write : read)(
            thread, key);
      }
      operations += done;
    });
  }
  threads.clear();
  return {static_cast<double>(operations) *
          (work.in_flight == 0 ? 1 : work.in_flight) / watch.seconds()};
}

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_APPLICATION_H_
