#include "vigil/internal/read/recent_reads.h"

#include <utility>

#include "engine/record/hash.h"

namespace vigil {

void RecentReads::Add(const KeyName& key) {
  if (key.name.size() > kKeyBytesMax) return;
  const uint64_t hash = engine::HashKey(static_cast<uint8_t>(key.database), key.name, seed_);
  std::atomic<bool>& seen = seen_[hash % seen_.size()];
  if (seen) return;
  MutexLock lock(mu_);
  if (!open_ || seen.exchange(true)) return;
  internal::TupleWriter(keys_).Add(key.name, key.database);
  if (++count_ >= kKeysMax || keys_.size() >= kKeyBytesMax) open_ = false;
}

std::shared_ptr<const Command> RecentReads::Take(bool wanted, bool only_if_full) {
  MutexLock lock(mu_);
  if (in_flight_) return nullptr;
  const bool is_full = !open_.exchange(wanted);
  if (!wanted || keys_.empty() || (only_if_full && !is_full)) return nullptr;
  in_flight_ = true;
  count_ = 0;
  ++seed_;
  for (std::atomic<bool>& each : seen_) each.store(false, std::memory_order_relaxed);
  // The timeout is short, because a closing node waits for this command.
  return CopyCommand({.kind = Command::Kind::kTouch,
                      .more_keys = std::exchange(keys_, {}),
                      .timeout = absl::Milliseconds(500)});
}

}  // namespace vigil
