// RecentReads: the keys that a replica has read since its last report to the master. Only the
// master evicts keys, and without these reports it would consider the keys unused.
//
//   Get ─▶ Note ─▶ a batch, each key once ─▶ Take, at each tick ─▶ kTouch ─▶ master
//
// A full batch accepts no more keys, and at most one batch is in flight. Under load the master
// therefore gets a sample, in which frequently read keys are more likely to appear.
//
// Thread-safety: thread-safe. Note() takes a lock only for a key that it adds.
#ifndef VIGIL_INTERNAL_READ_RECENT_READS_H_
#define VIGIL_INTERNAL_READ_RECENT_READS_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "engine/concurrency/mutex.h"
#include "vigil/internal/write/command.h"

namespace vigil {

class RecentReads {
 public:
  // The limits of one batch. A full batch occupies the master's network thread for less than a
  // millisecond.
  static constexpr size_t kKeysMax = 1024;
  static constexpr size_t kKeyBytesMax = 64 << 10;

  void Note(const KeyName& key) {
    if (open()) Add(key);
  }
  bool open() const { return open_.load(std::memory_order_relaxed); }

  // Returns the kTouch command to send, or null if there is none. Call OnAnswered() when the
  // command has finished. `wanted` decides whether Note() records keys from now on.
  std::shared_ptr<const Command> Take(bool wanted, bool only_if_full = false);
  void OnAnswered() { in_flight_ = false; }

 private:
  void Add(const KeyName& key);

  std::atomic<bool> open_{false};
  // The hash seed. It changes with each batch, so that two keys do not collide in `seen_` for ever.
  std::atomic<uint64_t> seed_{0};
  // Marks the keys that are already in the batch. Indexed by the hash of the key.
  std::array<std::atomic<bool>, 16 * kKeysMax> seen_{};
  std::atomic<bool> in_flight_{false};
  Mutex mu_;
  std::string keys_ ABSL_GUARDED_BY(mu_);  // The batch, encoded like Command::more_keys.
  size_t count_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_READ_RECENT_READS_H_
