// SlowLog: the latest operations that were slower than a threshold, as
// Redis' SLOWLOG.
//
// Thread-safety: thread-safe. Record() takes no lock unless the
// operation was slow.
// Memory: at most max_length entries, each with up to kKeyBytes of its key.
#ifndef VIGIL_ENGINE_STATS_SLOW_LOG_H_
#define VIGIL_ENGINE_STATS_SLOW_LOG_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "engine/stats/operation_stats.h"
#include "engine/stats/slow_log_options.h"

namespace vigil::engine {

class SlowLog {
 public:
  static constexpr size_t kKeyBytes = 128;

  struct Entry {
    uint64_t id = 0;  // rises by one
    WallTime ended;
    absl::Duration took;
    OperationKind kind = OperationKind::kGet;
    std::string key;  // its first kKeyBytes
    size_t key_bytes = 0;
    size_t value_bytes = 0;
  };

  // `clock` outlives the log.
  SlowLog(const SlowLogOptions& options, const Clock& clock);

  // Drops the oldest entries if there are too many now.
  void SetOptions(const SlowLogOptions& options);

  // To be called for each timed operation, when it has ended.
  void Record(OperationKind kind, int64_t took_ns, std::string_view key,
              size_t value_bytes) {
    if (took_ns >= threshold_ns_.load(std::memory_order_relaxed))
      Add(kind, took_ns, key, value_bytes);
  }

  // Newest first.
  std::vector<Entry> Newest(size_t max) const;
  size_t size() const;

 private:
  void Add(OperationKind kind, int64_t took_ns, std::string_view key,
           size_t value_bytes);

  std::atomic<int64_t> threshold_ns_;
  const Clock& clock_;

  mutable Mutex mu_;
  size_t max_length_ ABSL_GUARDED_BY(mu_) = 0;
  std::deque<Entry> entries_ ABSL_GUARDED_BY(mu_);  // newest first
  uint64_t next_id_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_STATS_SLOW_LOG_H_
