// WritePath: the writes of a master. Each is decided and applied under the
// locks of its shards, and appends one record.
//
//   validate ─▶ back-pressure ─▶ lock, decide ─▶ fits? ─▶ append, apply, unlock
//                                     ▲            │ no
//                                     └── evict ◀──┘ (no shard is locked)
//
// Every write is a transaction, except a plain one of a single string, which is decided by
// the same rules but takes a shorter way.
//
// A write returns when its record is in the log and its effect is visible.
// `dedup` (dedup_entry.h), if not null, is stored in the same record; an error
// of its check() is returned. With DedupEntry::always it is stored even if the
// mutation itself has an error.
//
// Thread-safety: thread-safe. Lifetime: what the constructor gets outlives it.
// Errors: nothing was applied.
//   kFailedPrecondition  the gate is closed: this node is not the master
//   kInvalidArgument     key or value too long, value not a number
//   kOutOfRange          the result of an increment is too large
//   kResourceExhausted   memory is full and eviction cannot help; or
//                        back-pressure lasted until `deadline`
//   kUnavailable         the data are an external replica
//   kInternal            the storage failed
#ifndef VIGIL_ENGINE_TRANSACTION_WRITE_PATH_H_
#define VIGIL_ENGINE_TRANSACTION_WRITE_PATH_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "engine/base/clock.h"
#include "engine/mutation/dedup_entry.h"
#include "engine/mutation/memory_need.h"
#include "engine/mutation/mutation.h"
#include "engine/stats/operation_timer.h"

namespace vigil::engine {

class DataSet;
class LockPlan;
class Log;
class MemoryLimit;
class Reclaimer;
class RunningBodies;
class Transaction;

// What a transaction may use, and what becomes of its writes.
struct TransactionScope {
  enum class Mode : uint8_t {
    kWrite,
    kRead,     // they are refused
    kPropose,  // they are not applied: a replica sends them to its master
  };

  absl::Span<const KeyName> keys = {};
  bool all_keys = false;
  Mode mode = Mode::kWrite;
  absl::Duration busy_after = absl::InfiniteDuration();  // see LockHolder
  // Unless 0: it is kAborted if databases were swapped after this record.
  uint64_t read_at = 0;
  // Unless 0: as DedupEntry::gate, for a write that has no such entry.
  uint64_t gate = 0;
  // It may write to an external replica, and nothing has expired for it.
  bool from_source = false;
  bool manual_flush = false;  // see Log::Announce
};
// A pointer, because FunctionRef takes no reference to an incomplete type.
using TransactionBody = absl::FunctionRef<absl::Status(Transaction*)>;

class WritePath {
 public:
  WritePath(const MutationLimits& limits, DataSet& data, Log& log,
            MemoryLimit& memory, Reclaimer& reclaimer, RunningBodies& bodies,
            Stats& stats, const Clock& clock)
      : limits_(limits),
        data_(data),
        log_(log),
        memory_(memory),
        reclaimer_(reclaimer),
        bodies_(bodies),
        stats_(stats),
        clock_(clock) {}

  absl::StatusOr<MutationResult> Mutate(const Mutation& mutation,
                                        MonoTime deadline, DedupEntry* dedup);
  // Applies all mutations or none, in one record: in memory, in the log, on
  // disk and on replicas. The results have the index of that record.
  // `read_at`, unless 0: the index at which the versions in the conditions were
  // read. After a swap they would be compared with those of another database.
  //   kAborted   a condition does not hold, or there was a swap after `read_at`
  //   kNotFound  a kRename of a key that does not exist
  absl::StatusOr<std::vector<MutationResult>> MutateMany(
      absl::Span<const Mutation> mutations, MonoTime deadline,
      DedupEntry* dedup, uint64_t read_at);
  // Runs `body` under the locks of `scope`, and applies what it wrote as one
  // record, unless it fails (transaction.h). It runs again if memory had to be
  // freed. Returns the index of the record; 0: there is none. Only Mode::kWrite
  // needs an open gate.
  //   kUnavailable  of Mode::kWrite: it was revoked (running_bodies.h)
  absl::StatusOr<uint64_t> Transact(const TransactionScope& scope,
                                    TransactionBody body, MonoTime deadline,
                                    DedupEntry* dedup);

  // Runs a kRule that only reads, on any node.
  absl::StatusOr<MutationResult> Query(const Mutation& read);
  // The result that a write would have, on any node. Nothing is applied.
  absl::StatusOr<MutationResult> DryRun(const Mutation& write);
  // As Expirer::ExpireFields.
  bool ExpireFields(const KeyName& hash);
  // Appends a record that changes nothing, and returns its index. Whoever has
  // this record has all records before it.
  absl::StatusOr<uint64_t> AppendEmpty(MonoTime deadline);
  // Empties databases. Readers see that at once; the memory is freed in the
  // background. Returns the index of the record.
  absl::StatusOr<uint64_t> Flush(absl::Span<const int> databases,
                                 MonoTime deadline, DedupEntry* dedup);
  // Exchanges the keys of two databases. Returns the index of the record.
  absl::StatusOr<uint64_t> SwapDatabases(int a, int b, MonoTime deadline,
                                         DedupEntry* dedup);

 private:
  struct Drafts;
  struct Write;

  Drafts DraftsOf(const Mutation& mutation) const;
  enum class Attempt { kDone, kNeedsMemory, kNeedsTransaction };
  absl::StatusOr<Attempt> TryOne(const Mutation& mutation, Drafts& drafts,
                                 MutationResult& result, MemoryNeed& need);
  absl::StatusOr<MutationResult> TransactOne(const Mutation& mutation,
                                             TransactionScope::Mode mode,
                                             MonoTime deadline,
                                             DedupEntry* dedup);

  // Returns the index of the record with its changes, or 0.
  absl::StatusOr<uint64_t> Run(Write& write, MonoTime deadline);
  // These two return false if nothing was applied and the write must be retried. `write`
  // then says what was lacking.
  absl::StatusOr<bool> TryTransaction(Write& write);
  template <typename At>
  absl::StatusOr<bool> TryCommit(Transaction& transaction,
                                 const LockPlan& locks, At at, Write& write);

  const MutationLimits limits_;
  DataSet& data_;
  Log& log_;
  MemoryLimit& memory_;
  Reclaimer& reclaimer_;
  RunningBodies& bodies_;
  Stats& stats_;
  const Clock& clock_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TRANSACTION_WRITE_PATH_H_
