// LogShrinker decides when to drop the log in memory because most of the data that it describes are
// gone, as after FlushAll.
//
// The log is dropped when the data set has lost half of its size and is smaller than the log. A
// replica that needs the dropped records reads them from disk, or gets a full sync, which is then
// cheaper anyway. If the log is also on disk, the copy in memory is dropped when writes pause, too.
//
// Pure. Thread-safety: thread-compatible.
#ifndef VIGIL_ENGINE_HOUSEKEEPING_LOG_SHRINKER_H_
#define VIGIL_ENGINE_HOUSEKEEPING_LOG_SHRINKER_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"

namespace vigil::engine {

class LogShrinker {
 public:
  // The delay before records are dropped. It lets connected replicas and subscribers read them.
  static constexpr absl::Duration kGrace = absl::Seconds(2);
  static constexpr absl::Duration kIdle = absl::Seconds(5);
  // Dropping the log is not worthwhile unless the data set has shrunk by at least this much.
  static constexpr size_t kLostBytesMin = 4 << 20;

  struct Sizes {
    size_t data_bytes = 0;
    size_t log_bytes = 0;
    uint64_t last_index = 0;
    bool on_disk = false;
  };

  // Returns the index up to which the log should be dropped now, or 0 to drop nothing.
  uint64_t Update(const Sizes& sizes, MonoTime now) {
    if (std::exchange(last_index_, sizes.last_index) != sizes.last_index) written_at_ = now;
    if (sizes.on_disk && sizes.log_bytes >= kLostBytesMin && now - written_at_ >= kIdle)
      return last_index_;
    const size_t data = sizes.data_bytes;
    peak_bytes_ = std::max(peak_bytes_, data);
    if (peak_bytes_ >= data + std::max(data, kLostBytesMin)) {
      peak_bytes_ = data;
      upto_ = sizes.last_index;
      due_ = now + kGrace;
    }
    if (now < due_) return 0;
    due_ = MonoTime::InfiniteFuture();
    return sizes.log_bytes > data ? upto_ : 0;
  }

 private:
  size_t peak_bytes_ = 0;  // The data set's peak size since it last shrank by half.
  uint64_t upto_ = 0;
  MonoTime due_ = MonoTime::InfiniteFuture();
  uint64_t last_index_ = 0;
  MonoTime written_at_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_HOUSEKEEPING_LOG_SHRINKER_H_
