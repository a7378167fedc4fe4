#include "engine/stats/operation_stats.h"

#include <string>

namespace vigil::engine {
namespace {

std::vector<LatencyBucket> BucketsOf(const Histogram::Snapshot& times) {
  std::vector<LatencyBucket> buckets;
  for (size_t i = 0; i < times.buckets.size(); ++i) {
    if (times.buckets[i] == 0) continue;
    const uint64_t end = Histogram::LowestIn(i) + Histogram::WidthOf(i);
    buckets.push_back({.below = absl::Nanoseconds(end), .count = times.buckets[i]});
  }
  // Give the last bucket no upper bound, because it also counts all longer durations.
  if (times.buckets.back() != 0) buckets.back().below = absl::InfiniteDuration();
  return buckets;
}

}  // namespace

std::vector<OperationStatus> OperationStats::status() const {
  std::vector<OperationStatus> called;
  for (size_t i = 0; i < kOperationKinds; ++i) {
    const auto kind = static_cast<OperationKind>(i);
    if (calls(kind) == 0) continue;
    const Histogram::Snapshot timed = times(kind);
    called.push_back({.name = std::string(NameOf(kind)),
                      .calls = calls(kind),
                      .timed = timed.count,
                      .mean = timed.Mean(),
                      .p50 = timed.Percentile(50),
                      .p99 = timed.Percentile(99),
                      .p999 = timed.Percentile(99.9),
                      .max = absl::Nanoseconds(timed.max_ns),
                      .buckets = BucketsOf(timed),
                      .total = absl::Nanoseconds(timed.sum_ns)});
  }
  return called;
}

}  // namespace vigil::engine
