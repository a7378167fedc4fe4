// HeldFills: the records at the end of a master's log that nobody waits for, because they only store
// values that caches have loaded ("fills"), or evict entries for them. Such records cause no message
// of their own, and travel with the next heartbeat at the latest (README.md, "The pace").
//
//   log   ... 40 | 41 42 43 44          Any other record at the end makes the whole log due.
//          due ──┘ └── held ──┘
//
// Thread-safe.
#ifndef VIGIL_REPLICATION_STREAM_HELD_FILLS_H_
#define VIGIL_REPLICATION_STREAM_HELD_FILLS_H_

#include <atomic>
#include <cstdint>
#include <optional>
#include <utility>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"

namespace vigil::replication {

class HeldFills {
 public:
  // Fills that follow so long a time without fills are not held.
  static constexpr absl::Duration kQuietTime = absl::Milliseconds(200);

  // Notes that the records after the index `after`, up to `last`, are fills and their evictions.
  void Add(uint64_t after, uint64_t last, MonoTime now) {
    const MutexLock lock(mu_);
    if (std::exchange(quiet_at_, now + kQuietTime) <= now) return;
    if (after != last_) due_ = after;
    last_ = last;
  }
  // A replica is sent the held records once so many bytes have gathered. Zero holds nothing.
  void set_bytes_max(uint64_t bytes) { bytes_max_ = bytes; }
  uint64_t bytes_max() const { return bytes_max_; }

  // Returns the index after which a log that ends at `last` is held, or nullopt if nothing is held.
  std::optional<uint64_t> DueIn(uint64_t last) const {
    const MutexLock lock(mu_);
    return last == last_ && due_ < last_ ? std::optional(due_) : std::nullopt;
  }

 private:
  std::atomic<uint64_t> bytes_max_{0};
  mutable Mutex mu_;
  uint64_t due_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t last_ ABSL_GUARDED_BY(mu_) = 0;
  MonoTime quiet_at_ ABSL_GUARDED_BY(mu_){INT64_MIN};
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_STREAM_HELD_FILLS_H_
