// What the rows of the counts have in common.
#ifndef VIGIL_TESTS_COUNTS_COUNTING_H_
#define VIGIL_TESTS_COUNTS_COUNTING_H_

#include <valgrind/callgrind.h>

#include <cstdio>
#include <cstdlib>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "vigil/cache.h"

namespace vigil {

inline constexpr size_t kPresent = 20'000;  // keys or elements, before the count begins
inline constexpr size_t kCalls = 4'096;

inline const std::string kValue(100, 'x');

// Sixteen bytes each, in no order.
inline const std::vector<std::string> kNames = [] {
  std::vector<std::string> names;
  for (uint64_t i = 0; i < kPresent + kCalls; ++i)
    names.push_back(absl::StrCat(absl::Hex(i * 0x9e3779b97f4a7c15, absl::kZeroPad16)));
  return names;
}();

inline std::set<std::string> wanted;  // empty: all rows

using Call = absl::FunctionRef<bool(size_t i)>;

inline void Repeat(size_t from, size_t to, Call call) {
  for (size_t i = from; i < to; ++i) {
    if (!call(i)) std::fputs("a call has failed\n", stderr), std::abort();
  }
}

inline void Count(const std::string& row, absl::FunctionRef<void()> calls) {
  if (!wanted.empty() && !wanted.contains(row)) return;
  const std::string dump = absl::StrCat("dump ", row, ":", kCalls);
  CALLGRIND_START_INSTRUMENTATION;
  calls();
  VALGRIND_MONITOR_COMMAND(dump.c_str());
  CALLGRIND_STOP_INSTRUMENTATION;
}

// Calls it for names that are present.
inline void Use(const std::string& row, Call call) {
  Count(row, [&] { Repeat(0, kCalls, call); });
}

using SharedString = std::shared_ptr<const std::string>;
using SharedStrings = Cache<SharedString>;
inline constexpr size_t kSharedKeys = 64;  // Few, so that large values fit, too.

inline SharedStrings SharedStringsOf(CacheNode& node) {
  return {node, "cache", {.ttl = absl::Hours(1), .max_staleness = absl::Hours(1)}};
}

// Counts a repeated hit on a shared object.
inline void HitSharedObjects(const char* row, const SharedStrings& cache) {
  const auto miss = [] { return absl::InternalError("a miss"); };
  const auto get = [&](size_t i) { return cache.Get(kNames[i % kSharedKeys], miss).ok(); };
  Repeat(0, kSharedKeys, get);
  Use(row, get);
}

// Counts the rows of other_hits.cc.
void OtherHits();

}  // namespace vigil

#endif  // VIGIL_TESTS_COUNTS_COUNTING_H_
