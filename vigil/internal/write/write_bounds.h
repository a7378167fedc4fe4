// WriteBounds: limits for the writes that a master has accepted but its group does not have yet.
//
// Pure: no thread, lock or clock.
#ifndef VIGIL_INTERNAL_WRITE_WRITE_BOUNDS_H_
#define VIGIL_INTERNAL_WRITE_WRITE_BOUNDS_H_

#include <atomic>
#include <cstdint>
#include <string>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "replication/core/unreplicated.h"
#include "vigil/options.h"
#include "vigil/status.h"

namespace vigil {

// The values of max_unreplicated_bytes and max_unreplicated_time. Zero means no bound.
struct WriteBounds {
  uint64_t bytes = 0;
  absl::Duration time;
};
WriteBounds BoundsIn(const Options& options);

// WriteBounds that change while writers read them, without a lock. A writer may see some of the old
// bounds with some of the new ones.
class AtomicWriteBounds {
 public:
  explicit AtomicWriteBounds(const WriteBounds& bounds) { Store(bounds); }

  void Store(const WriteBounds& bounds) {
    bytes_ = bounds.bytes;
    time_ns_ = absl::ToInt64Nanoseconds(bounds.time);
    any_ = bytes_ != 0 || time_ns_ > 0;
  }
  bool any() const { return any_; }
  WriteBounds Load() const { return {bytes_, absl::Nanoseconds(time_ns_.load())}; }

 private:
  std::atomic<uint64_t> bytes_;
  std::atomic<int64_t> time_ns_;
  std::atomic<bool> any_;
};

// Returns the count, size and age of the unreplicated writes, which begin after `from`. `last` is
// the last index of the log, and `bytes` is the total that writers have appended.
UnreplicatedStatus UnreplicatedAt(const replication::UnreplicatedFrom& from, uint64_t last,
                                  uint64_t bytes, MonoTime now);

// Describes the first bound that is reached. Returns an empty string if there is room for a write.
std::string ReachedBound(const UnreplicatedStatus& unreplicated, const WriteBounds& bounds);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_WRITE_BOUNDS_H_
