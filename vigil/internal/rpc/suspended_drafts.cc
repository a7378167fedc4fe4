#include "vigil/internal/rpc/suspended_drafts.h"

#include <utility>

namespace vigil::admin {

uint64_t SuspendedDrafts::Put(Draft draft, uint64_t epoch_id, size_t bytes_max) {
  if (draft->bytes() > bytes_max) return 0;
  const MonoTime expires_at = clock_.Mono() + kIdleMax;
  Entries dropped;  // Destroyed after the lock is released, because that may take long.
  uint64_t id = 0;
  {
    const MutexLock lock(mu_);
    const size_t bytes = draft->bytes();
    while (bytes_ + bytes > bytes_max) dropped.insert(Extract(entries_.begin()));
    id = ++last_id_;
    entries_.emplace(id, Entry{std::move(draft), epoch_id, expires_at});
    bytes_ += bytes;
  }
  timer_.Began(expires_at);
  return id;
}

SuspendedDrafts::Draft SuspendedDrafts::Take(uint64_t id, uint64_t epoch_id) {
  const MutexLock lock(mu_);
  const auto found = entries_.find(id);
  if (found == entries_.end() || found->second.epoch_id != epoch_id) return nullptr;
  return std::move(Extract(found).mapped().draft);
}

MonoTime SuspendedDrafts::Expire(MonoTime now) {
  Entries dropped;
  const MutexLock lock(mu_);
  while (!entries_.empty() && entries_.begin()->second.expires_at <= now)
    dropped.insert(Extract(entries_.begin()));
  return entries_.empty() ? MonoTime::InfiniteFuture() : entries_.begin()->second.expires_at;
}

SuspendedDrafts::Entries::node_type SuspendedDrafts::Extract(Entries::iterator entry) {
  bytes_ -= entry->second.draft->bytes();
  return entries_.extract(entry);
}

}  // namespace vigil::admin
