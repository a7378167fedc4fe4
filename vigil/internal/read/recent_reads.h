// RecentReads: the keys that a replica has read since it last told the master. Only the
// master evicts, and it would otherwise take them for unused.
//
//   Get ─▶ Note ─▶ a batch, each key once ─▶ Take, at each tick ─▶ kTouch ─▶ master
//
// A full batch takes no more keys, and one at most is under way. So under load the master
// gets a sample, in which a key is the more likely the more often it is read.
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
  // Of one batch, which occupies the master's network thread for less than a millisecond.
  static constexpr size_t kKeysMax = 1024;
  static constexpr size_t kKeyBytesMax = 64 << 10;

  void Note(const KeyName& key) {
    if (open()) Add(key);
  }
  bool open() const { return open_.load(std::memory_order_relaxed); }

  // Returns the command to send, or null; call OnAnswered() when it has ended. Reads are
  // noted from now on if they are `wanted`.
  std::shared_ptr<const Command> Take(bool wanted);
  void OnAnswered() { under_way_ = false; }

 private:
  void Add(const KeyName& key);

  std::atomic<bool> open_{false};
  // Changes with each batch, so that two keys do not collide in `seen_` for good.
  std::atomic<uint64_t> seed_{0};
  std::array<std::atomic<bool>, 16 * kKeysMax> seen_{};  // by hash
  std::atomic<bool> under_way_{false};
  Mutex mu_;
  std::string keys_ ABSL_GUARDED_BY(mu_);  // as Command::more_keys
  size_t count_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_READ_RECENT_READS_H_
