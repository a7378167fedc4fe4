// TransactionTable decides which transactions of clients the master keeps between two steps
// (dry_run.h), within a budget of memory.
//
// The largest transaction does not count against the budget, because each of its steps would
// otherwise build it again. So one transaction can always go on. The clients of those that do not
// fit back off (client/remote_transaction.h).
//
// Pure. Thread-compatible.
#ifndef VIGIL_INTERNAL_RPC_TRANSACTION_TABLE_H_
#define VIGIL_INTERNAL_RPC_TRANSACTION_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "engine/draft/read_set.h"
#include "engine/draft/suspended_draft.h"

namespace vigil::admin {

struct SuspendedTransaction {
  explicit SuspendedTransaction(uint64_t epoch) : epoch_id(epoch) {}
  size_t bytes() const { return reads.bytes() + changes.bytes(); }

  const uint64_t epoch_id;
  engine::ReadSet reads;
  engine::SuspendedDraft changes;
};

class TransactionTable {
 public:
  using Owned = std::unique_ptr<SuspendedTransaction>;
  // Far longer than a round trip. No message says that a transaction has ended, so it stays for this
  // long after its last step.
  static constexpr absl::Duration kIdleMax = absl::Seconds(2);
  // For this long after a step, a transaction counts as running, and is not dropped for another. If
  // running transactions displaced each other, each would be gone before its next step. A client
  // whose steps are further apart makes too few of them for their replays to matter.
  static constexpr absl::Duration kRunningFor = absl::Milliseconds(100);

  struct Entry {
    Owned transaction;
    MonoTime kept_at;
  };
  using Entries = std::map<uint64_t, Entry>;  // Ids ascend, so the first entry is the oldest.

  // The ids begin after `last_id`.
  explicit TransactionTable(uint64_t last_id) : last_id_(last_id) {}

  // Keeps `transaction`, and returns its id. Drops the oldest others until all except the largest
  // fit into `bytes_max`. If only running ones are left to drop, drops `transaction` instead, and
  // returns 0.
  uint64_t Put(Owned transaction, size_t bytes_max, MonoTime now);
  // Removes and returns the transaction `id`. Returns null if it is gone.
  Owned Take(uint64_t id);
  // Drops the transactions that are too old at `now`. Returns when the next one will be.
  MonoTime Expire(MonoTime now);

  // Returns the transactions that were dropped since the last call. Freeing them may take long.
  Entries TakeDropped() { return std::exchange(dropped_, {}); }

 private:
  bool Fit(size_t bytes_max) const { return bytes_ - *sizes_.rbegin() <= bytes_max; }
  Entries::node_type Extract(Entries::iterator entry);

  uint64_t last_id_;
  Entries kept_;
  std::multiset<size_t> sizes_;  // The bytes() of each transaction in kept_.
  size_t bytes_ = 0;             // Their sum.
  Entries dropped_;
};

}  // namespace vigil::admin

#endif  // VIGIL_INTERNAL_RPC_TRANSACTION_TABLE_H_
