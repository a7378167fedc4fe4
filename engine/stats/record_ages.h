// RecordAges tells how long ago this node got a log record. Records carry no time, so the class keeps
// samples of the log's end. It merges old samples, and an age is then up to 3 % too low.
//
// Time: passed by the caller. Thread-safety: thread-safe.
#ifndef VIGIL_ENGINE_STATS_RECORD_AGES_H_
#define VIGIL_ENGINE_STATS_RECORD_AGES_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "engine/command/cache_report.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"

namespace vigil::engine {

class RecordAges {
 public:
  // Call this regularly. `generation` must change whenever the data are replaced or rewound.
  void Sample(uint64_t last_index, uint64_t generation, MonoTime now) {
    const MutexLock lock(mu_);
    // The data and the log are replaced one after the other, so the first sample of a generation
    // may still have the old log's index. The second sample replaces it.
    const bool is_new = std::exchange(generation_, generation) != generation;
    if (std::exchange(was_new_, is_new) || is_new) spans_.clear();
    if (!spans_.empty() && spans_.back().last_index >= last_index) return;
    if (spans_.size() >= kSpansMax) MergeOldSpans(now);
    spans_.push_back({last_index, now, now});
  }

  RecordAge AgeOf(uint64_t index, MonoTime now) const {
    const MutexLock lock(mu_);
    const auto span = std::ranges::lower_bound(spans_, index, {}, &Span::last_index);
    return {.age = span == spans_.end() ? absl::ZeroDuration() : now - span->last_at,
            .is_lower_bound = span == spans_.begin()};
  }

 private:
  // The records after the previous span, up to `last_index`, were first seen in this period.
  struct Span {
    uint64_t last_index;
    MonoTime first_at;
    MonoTime last_at;
  };
  // After a merge, ten years of samples take fewer than 1,500 spans.
  static constexpr size_t kSpansMax = 2048;
  static constexpr int kAgePerLength = 32;

  // The first span stays apart, because its records may have any age.
  void MergeOldSpans(MonoTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    size_t last = 1;
    for (size_t i = 2; i < spans_.size(); ++i) {
      Span span = spans_[i];
      if ((span.last_at - spans_[last].first_at) * kAgePerLength <= now - span.last_at) {
        span.first_at = spans_[last].first_at;
      } else {
        ++last;
      }
      spans_[last] = span;
    }
    spans_.resize(last + 1);
  }

  mutable Mutex mu_;
  std::vector<Span> spans_ ABSL_GUARDED_BY(mu_);
  uint64_t generation_ ABSL_GUARDED_BY(mu_) = 0;
  bool was_new_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_STATS_RECORD_AGES_H_
