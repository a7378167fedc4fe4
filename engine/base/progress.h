// Progress: how far a long-running task has come, reported now and then.
//
// Reports depend on bytes and not on a clock: one comes whenever as many
// bytes are done as take a disk or a core about a tenth of a second, and
// one at the end.
#ifndef VIGIL_ENGINE_BASE_PROGRESS_H_
#define VIGIL_ENGINE_BASE_PROGRESS_H_

#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>

namespace vigil::engine {

struct Progress {
  std::string_view what;  // such as "backup"; lives as long as the program
  uint64_t done_keys = 0;
  uint64_t done_bytes = 0;
  uint64_t total_keys_estimate = 0;  // 0: not known
  uint64_t total_bytes_estimate = 0;
};

// Called by the thread that does the work, which waits for it. May be empty.
using OnProgress = std::function<void(const Progress&)>;

// Measures a task that reads files. They do not tell where a key begins, so the
// share of keys done is taken to be the share of bytes done.
// Thread-compatible: each thread of a task has its own.
class ProgressMeter {
 public:
  ProgressMeter(std::string_view what, uint64_t total_bytes_estimate,
                OnProgress on_progress, uint64_t total_keys_estimate = 0)
      : progress_{.what = what,
                  .total_keys_estimate = total_keys_estimate,
                  .total_bytes_estimate = total_bytes_estimate},
        on_progress_(std::move(on_progress)) {}

  void Add(uint64_t bytes) {
    progress_.done_bytes += bytes;
    if (progress_.done_bytes - reported_bytes_ >= kStepBytes) Report();
  }
  // Reports the present progress.
  void Report() {
    reported_bytes_ = progress_.done_bytes;
    progress_.done_keys = KeysDone();
    if (on_progress_) on_progress_(progress_);
  }
  const Progress& progress() const { return progress_; }

 private:
  // A tenth of a second at 320 MB/s.
  static constexpr uint64_t kStepBytes = 32 << 20;

  uint64_t KeysDone() const {
    const uint64_t total = progress_.total_bytes_estimate;
    if (progress_.done_bytes >= total) return progress_.total_keys_estimate;
    return static_cast<uint64_t>(
        static_cast<double>(progress_.total_keys_estimate) *
        (static_cast<double>(progress_.done_bytes) /
         static_cast<double>(total)));
  }

  Progress progress_;
  const OnProgress on_progress_;
  uint64_t reported_bytes_ = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_BASE_PROGRESS_H_
