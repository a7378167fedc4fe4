// OperationTimer: counts an operation and measures its time, until the end of the scope. It is all
// that a call site needs.
//
//   OperationTimer timer(stats, clock, OperationKind::kGet, database, key);
//   const Slot* slot = ...;
//   timer.Found(slot != nullptr);
//
// A short operation that is not sampled only adds to a counter, and does not read the clock. If it
// turns out that it may take longer, MayBeSlow() starts the clock for the slow log.
//
// Thread-safety: used by one thread. Lifetime: a local variable;
// `key` outlives it.
#ifndef VIGIL_ENGINE_STATS_OPERATION_TIMER_H_
#define VIGIL_ENGINE_STATS_OPERATION_TIMER_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "absl/time/time.h"
#include "engine/base/sampling.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/fork.h"
#include "engine/concurrency/slow_log.h"
#include "engine/stats/hot_keys.h"
#include "engine/stats/operation_stats.h"
#include "vigil/status.h"

namespace vigil::engine {

// Statistics on the use of a data set. Thread-safe.
struct Stats {
  Stats(absl::Duration slow_log_threshold, size_t slow_log_length) {
    SetSlowLog(slow_log_threshold, slow_log_length);
  }
  // Configures the slow log (see EngineOptions). Drops the oldest entries beyond the new `length`.
  void SetSlowLog(absl::Duration threshold, size_t length);
  // Returns true if every call of `kind` is timed. Long operations always are. Short writes are,
  // too, if the slow-log threshold is so low that a write can reach it without waiting.
  bool times_all(OperationKind kind) const {
    return timed_kinds.load(std::memory_order_relaxed) >> static_cast<int>(kind) & 1;
  }

  OperationStats operations;
  std::atomic<uint64_t> timed_kinds;
  std::atomic<int64_t> slow_from_ns;
  std::atomic<size_t> slow_length_max;
  SlowLog<SlowOperation> slow;
  HotKeys hot;
  const ForkDetector process;
};

class OperationTimer {
 public:
  // `key` is empty if the operation has no key or several keys.
  OperationTimer(Stats& stats, const Clock& clock, OperationKind kind, uint8_t database,
                 std::string_view key, size_t value_bytes = 0)
      : stats_(stats),
        clock_(clock),
        key_(key),
        value_bytes_(value_bytes),
        kind_(kind),
        database_(database),
        sampled_(SampleThisCall()) {
    if (sampled_ || stats.times_all(kind)) began_ = clock.Mono();
  }
  ~OperationTimer() {
    stats_.operations.CountCall(kind_);
    if (timed()) Finish();
  }
  OperationTimer(const OperationTimer&) = delete;
  OperationTimer& operator=(const OperationTimer&) = delete;

  // Counts a read as a hit or a miss.
  void Found(bool found) {
    if (found) {
      stats_.operations.CountHits();
    } else {
      stats_.operations.CountMisses();
    }
  }
  // Starts the clock unless it is running. A short operation calls this before a step that may be
  // slow.
  void MayBeSlow() {
    if (!timed()) began_ = clock_.Mono();
  }
  // Returns true if this call is being timed. Otherwise set_value_bytes() has no effect.
  bool timed() const { return began_ != MonoTime{}; }
  // Whether this call is sampled. If so, an operation on several keys must itself pass one of them,
  // drawn at random, to Stats::hot.
  bool sampled() const { return sampled_; }
  // The size of the value read or written, for the slow log.
  void set_value_bytes(size_t bytes) { value_bytes_ = bytes; }

 private:
  void Finish();

  Stats& stats_;
  const Clock& clock_;
  const std::string_view key_;
  MonoTime began_;  // Zero if the call is not being timed.
  size_t value_bytes_;
  const OperationKind kind_;
  const uint8_t database_;
  const bool sampled_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_STATS_OPERATION_TIMER_H_
