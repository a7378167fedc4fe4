// SlowLog keeps the most recent slow calls, like Redis' SLOWLOG. The engine has a log for its
// operations, and each Redis port has a log for its commands. The owner decides what counts as
// slow. `Entry` must have a member `id`, which gets consecutive numbers.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_ENGINE_CONCURRENCY_SLOW_LOG_H_
#define VIGIL_ENGINE_CONCURRENCY_SLOW_LOG_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

#include "engine/concurrency/mutex.h"

namespace vigil {

template <typename Entry>
class SlowLog {
 public:
  // Adds `entry` with the next id, and keeps only the newest `length_max` entries.
  void Add(Entry entry, size_t length_max) {
    const MutexLock lock(mu_);
    entry.id = next_id_++;
    entries_.push_front(std::move(entry));
    if (entries_.size() > length_max) entries_.resize(length_max);
  }
  void Trim(size_t length_max) {
    const MutexLock lock(mu_);
    if (entries_.size() > length_max) entries_.resize(length_max);
  }

  // Returns the entries, newest first.
  std::vector<Entry> entries() const {
    const MutexLock lock(mu_);
    return {entries_.begin(), entries_.end()};
  }

 private:
  mutable Mutex mu_;
  std::deque<Entry> entries_ ABSL_GUARDED_BY(mu_);
  uint64_t next_id_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_SLOW_LOG_H_
