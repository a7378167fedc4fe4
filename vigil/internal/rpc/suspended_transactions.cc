#include "vigil/internal/rpc/suspended_transactions.h"

#include <utility>

namespace vigil::admin {

uint64_t SuspendedTransactions::Put(Owned transaction, size_t bytes_max) {
  const MonoTime expires_at = clock_.Mono() + kIdleMax;
  Entries dropped;  // Destroyed after the lock is released, because that may take long.
  uint64_t id = 0;
  {
    const MutexLock lock(mu_);
    bytes_ += transaction->bytes();
    while (bytes_ > bytes_max && !entries_.empty()) dropped.insert(Extract(entries_.begin()));
    id = ++last_id_;
    entries_.emplace(id, Entry{std::move(transaction), expires_at});
  }
  timer_.Began(expires_at);
  return id;
}

SuspendedTransactions::Owned SuspendedTransactions::Take(uint64_t id) {
  const MutexLock lock(mu_);
  const auto found = entries_.find(id);
  if (found == entries_.end()) return nullptr;
  return std::move(Extract(found).mapped().transaction);
}

MonoTime SuspendedTransactions::Expire(MonoTime now) {
  Entries dropped;
  const MutexLock lock(mu_);
  while (!entries_.empty() && entries_.begin()->second.expires_at <= now)
    dropped.insert(Extract(entries_.begin()));
  return entries_.empty() ? MonoTime::InfiniteFuture() : entries_.begin()->second.expires_at;
}

SuspendedTransactions::Entries::node_type SuspendedTransactions::Extract(Entries::iterator entry) {
  bytes_ -= entry->second.transaction->bytes();
  return entries_.extract(entry);
}

}  // namespace vigil::admin
