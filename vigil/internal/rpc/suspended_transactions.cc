#include "vigil/internal/rpc/suspended_transactions.h"

#include <utility>

namespace vigil::admin {

uint64_t SuspendedTransactions::Put(Owned transaction, size_t bytes_max) {
  const uint64_t id = WithTable([&](TransactionTable& table) {
    return table.Put(std::move(transaction), bytes_max, clock_.Mono());
  });
  timer_.Began(clock_.Mono() + TransactionTable::kIdleMax);
  return id;
}

SuspendedTransactions::Owned SuspendedTransactions::Take(uint64_t id) {
  return WithTable([id](TransactionTable& table) { return table.Take(id); });
}

MonoTime SuspendedTransactions::Expire(MonoTime now) {
  return WithTable([now](TransactionTable& table) { return table.Expire(now); });
}

}  // namespace vigil::admin
