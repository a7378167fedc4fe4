#include "engine/stats/operation_timer.h"

#include <new>
#include <string>

namespace vigil::engine {

void Stats::SetSlowLog(absl::Duration threshold, size_t length) {
  slow_from_ns = length == 0 ? INT64_MAX : absl::ToInt64Nanoseconds(threshold);
  slow_length_max = length;
  uint64_t kinds = 0;
  for (size_t i = 0; i < kOperationKinds; ++i) {
    const auto kind = static_cast<OperationKind>(i);
    if (!(slow_from_ns < 1'000'000 ? IsShortRead(kind) : IsShort(kind))) kinds |= uint64_t{1} << i;
  }
  timed_kinds = kinds;
  slow.Trim(length);
}

[[gnu::noinline]] void OperationTimer::Finish() try {
  // Record nothing in the child of a fork(), which may still read keys within a transaction.
  // Another thread may have held the mutex of the slow log or of the hot keys at the fork, and that
  // mutex then stays locked forever in the child.
  if (stats_.process.forked()) return;
  const int64_t took_ns = clock_.Mono().ns - began_.ns;
  // Add a short operation to the histogram only if it was sampled at random. The others were timed
  // because they might be slow, and would bias the histogram.
  if (sampled_ || !IsShort(kind_)) stats_.operations.RecordTime(kind_, took_ns);
  if (took_ns >= stats_.slow_from_ns.load(std::memory_order_relaxed)) {
    constexpr size_t kKeyBytes = 128;  // Redis' slow log truncates arguments to this length.
    stats_.slow.Add({.ended = absl::FromUnixMillis(clock_.Wall().ms),
                     .took = absl::Nanoseconds(took_ns),
                     .operation = std::string(NameOf(kind_)),
                     .key = std::string(key_.substr(0, kKeyBytes)),
                     .key_bytes = key_.size(),
                     .value_bytes = value_bytes_},
                    stats_.slow_length_max);
  }
  if (sampled_ && !key_.empty()) stats_.hot.Sample(database_, key_);
} catch (const std::bad_alloc&) {
  // A destructor calls this function, so drop the sample instead of throwing.
}

}  // namespace vigil::engine
