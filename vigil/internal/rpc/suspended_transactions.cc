#include "vigil/internal/rpc/suspended_transactions.h"

#include <utility>

namespace vigil::admin {

uint64_t SuspendedTransactions::Put(Owned transaction, size_t bytes_max) {
  const MonoTime now = clock_.Mono();
  Entries dropped;  // Destroyed after the lock is released, because that may take long.
  uint64_t id = 0;
  {
    const MutexLock lock(mu_);
    bytes_ += transaction->bytes();
    sizes_.insert(transaction->bytes());
    id = ++last_id_;
    const Entries::iterator own = entries_.emplace(id, Entry{std::move(transaction), now}).first;
    while (!Fit(bytes_max) && now - entries_.begin()->second.kept_at >= kRunningFor)
      dropped.insert(Extract(entries_.begin()));
    if (!Fit(bytes_max)) {
      dropped.insert(Extract(own));
      return 0;
    }
  }
  timer_.Began(now + kIdleMax);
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
  while (!entries_.empty() && entries_.begin()->second.kept_at + kIdleMax <= now)
    dropped.insert(Extract(entries_.begin()));
  return entries_.empty() ? MonoTime::InfiniteFuture()
                          : entries_.begin()->second.kept_at + kIdleMax;
}

SuspendedTransactions::Entries::node_type SuspendedTransactions::Extract(Entries::iterator entry) {
  const size_t bytes = entry->second.transaction->bytes();
  bytes_ -= bytes;
  sizes_.erase(sizes_.find(bytes));
  return entries_.extract(entry);
}

}  // namespace vigil::admin
