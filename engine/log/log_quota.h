// LogQuota limits how far the log may grow before its older part must be dropped from disk. Its
// thresholds are byte offsets that count all records since the start.
//
//     ──────────────┬───────────────┬──────────▶ taken()
//                warning           end
//         the checkpointer is woken    writers wait
//
// There is no limit until the first Grant().
//
// Thread-safety: thread-safe; Take() has one caller at a time.
#ifndef VIGIL_ENGINE_LOG_LOG_QUOTA_H_
#define VIGIL_ENGINE_LOG_LOG_QUOTA_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>

namespace vigil::engine {

class LogQuota {
 public:
  void Take(size_t bytes) {
    taken_.store(taken_.load(std::memory_order_relaxed) + static_cast<int64_t>(bytes),
                 std::memory_order_release);
  }
  // Wakes the checkpointer if the warning threshold is reached. Call it after Take(), without a
  // lock.
  void Announce() {
    if (taken_ >= warning_) Want();
  }
  void Grant(int64_t warning, int64_t end) {
    warning_ = warning;
    end_ = end;
    Announce();
  }

  int64_t taken() const { return taken_; }
  bool exhausted() const { return taken_ >= end_; }
  // Sets the callback that asks the checkpointer for more quota. `wake` is called when the log
  // reaches the warning threshold, and by Want().
  // REQUIRES: Grant() has not been called yet.
  void OnWanted(std::function<void()> wake) { wake_ = std::move(wake); }
  void Want() const {
    if (wake_) wake_();
  }

 private:
  std::atomic<int64_t> taken_{0};
  std::atomic<int64_t> warning_{INT64_MAX};
  std::atomic<int64_t> end_{INT64_MAX};
  std::function<void()> wake_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_LOG_LOG_QUOTA_H_
