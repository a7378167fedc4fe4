#include "vigil/internal/read/recent_reads.h"

#include <utility>

#include "engine/record/hash.h"

namespace vigil {

void RecentReads::Add(const KeyName& key) {
  if (key.name.size() > kKeyBytesMax) return;
  const uint64_t hash =
      engine::HashKey(static_cast<uint8_t>(key.database), key.name, seed_);
  std::atomic<bool>& seen = seen_[hash % seen_.size()];
  if (seen) return;
  MutexLock lock(mu_);
  if (!open_ || seen.exchange(true)) return;
  keys_.Add({.kind = Operation::Kind::kCheck,
             .database = key.database,
             .key = key.name});
  bytes_ += key.name.size();
  if (keys_.size() >= kKeysMax || bytes_ >= kKeyBytesMax) open_ = false;
}

std::shared_ptr<const Command> RecentReads::Take(bool wanted) {
  MutexLock lock(mu_);
  if (under_way_) return nullptr;
  open_ = wanted;
  if (!wanted || keys_.size() == 0) return nullptr;
  under_way_ = true;
  bytes_ = 0;
  ++seed_;
  for (std::atomic<bool>& each : seen_)
    each.store(false, std::memory_order_relaxed);
  // A short time-out, because a node that closes waits for it.
  return OwningCommand(
      {.kind = Command::Kind::kTouch, .timeout = absl::Milliseconds(500)},
      std::exchange(keys_, {}));
}

}  // namespace vigil
