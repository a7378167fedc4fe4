#include "vigil/internal/rpc/transaction_table.h"

namespace vigil::admin {

uint64_t TransactionTable::Put(Owned transaction, size_t bytes_max, MonoTime now) {
  const size_t bytes = transaction->bytes();
  // Allocate first, so that a lack of memory leaves kept_ and sizes_ in agreement.
  std::multiset<size_t> size = {bytes};
  const auto own = kept_.emplace(++last_id_, Entry{std::move(transaction), now}).first;
  sizes_.merge(size);
  bytes_ += bytes;
  while (!Fit(bytes_max) && now - kept_.begin()->second.kept_at >= kRunningFor)
    dropped_.insert(Extract(kept_.begin()));
  if (Fit(bytes_max)) return last_id_;
  dropped_.insert(Extract(own));
  return 0;
}

TransactionTable::Owned TransactionTable::Take(uint64_t id) {
  const auto found = kept_.find(id);
  if (found == kept_.end()) return nullptr;
  return std::move(Extract(found).mapped().transaction);
}

MonoTime TransactionTable::Expire(MonoTime now) {
  while (!kept_.empty() && kept_.begin()->second.kept_at + kIdleMax <= now)
    dropped_.insert(Extract(kept_.begin()));
  return kept_.empty() ? MonoTime::InfiniteFuture() : kept_.begin()->second.kept_at + kIdleMax;
}

TransactionTable::Entries::node_type TransactionTable::Extract(Entries::iterator entry) {
  const size_t bytes = entry->second.transaction->bytes();
  bytes_ -= bytes;
  sizes_.erase(sizes_.find(bytes));
  return kept_.extract(entry);
}

}  // namespace vigil::admin
