// WritePath: executes the writes of a master, and any other operation that runs rules (the
// functions that implement commands). Each write is a transaction: it is decided and applied under
// the locks of its shards, and appends one record.
//
//   admit ─▶ lock ─▶ decide ─▶ fits? ─▶ append ─▶ apply
//             ▲                  │ no
//             └─── make room ◀───┘
//
//   admit       waits while there is back-pressure
//   decide      runs the rules, which put their changes into a Draft
//   make room   unlocks, drops the draft, and waits, evicts or copies (room.h)
//   append      gives the draft to the log, as one record
//   apply       changes the shards
//
// A write returns when its record is in the log and its effect is visible.
// `dedup`, if not null, is an entry by which the master recognises a resent write (dedup_entry.h).
// The entry is logged in the same record as the write. If its check() fails, the write returns that
// error. If DedupEntry::always is set, the entry is logged even if the write itself fails.
//
// Thread-safety: thread-safe. Lifetime: the constructor's arguments must outlive this object.
// Errors: nothing was applied, except after kDeadlineExceeded.
//   kFailedPrecondition  the log's gate is closed to writes: this node is not the master
//   kAborted             see TransactionScope::read_at
//   kResourceExhausted   memory is full and eviction cannot help; an allocation failed; or
//                        back-pressure lasted until `deadline`
//   kUnavailable         the data are an external replica; or the body was revoked
//                        (running_bodies.h)
//   kInternal            the storage failed
//   others               those of the rule, or of the body
//   kDeadlineExceeded    an allocation failed after the append, so the data set is torn
//                        (data_set.h), and the outcome unknown
#ifndef VIGIL_ENGINE_TRANSACTION_WRITE_PATH_H_
#define VIGIL_ENGINE_TRANSACTION_WRITE_PATH_H_

#include <cstdint>
#include <optional>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/command/command.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/published.h"
#include "engine/draft/dedup_entry.h"
#include "engine/draft/limits.h"
#include "engine/draft/transaction_scope.h"
#include "engine/stats/operation_timer.h"

namespace vigil::engine {

class DataSet;
class Draft;
class LockPlan;
class Log;
class MemoryLimit;
class Room;
class RunningBodies;
class Transaction;
class Workspace;

// The body takes a pointer, because FunctionRef accepts no reference to an incomplete type.
using TransactionBody = absl::FunctionRef<absl::Status(Transaction*)>;

class WritePath {
 public:
  WritePath(const WriteLimits& limits, DataSet& data, Log& log, MemoryLimit& memory,
            RunningBodies& bodies, Stats& stats, const Clock& clock);

  // Runs `body` under the locks of `scope`, and applies its writes as one record, unless it fails
  // (transaction.h). The body runs again if memory had to be freed. Returns the index of the
  // record, or 0 if nothing has changed. Only Mode::kWrite requires this node to be the master.
  absl::StatusOr<uint64_t> Transact(const TransactionScope& scope, TransactionBody body,
                                    const Deadline& deadline = {}, DedupEntry* dedup = nullptr);
  // Like Transact(), but runs one command, and locks the command's keys instead of the keys of
  // `scope`. Fills in `outcome`, except for its receipt.
  absl::StatusOr<uint64_t> Execute(const internal::Command& command, internal::Outcome& outcome,
                                   const TransactionScope& scope = kPlainWrite,
                                   const Deadline& deadline = {}, DedupEntry* dedup = nullptr);

  // The limits may be changed at any time. A write in progress may finish under the old limits.
  Published<WriteLimits>& limits() { return limits_; }

  // Deletes expired fields of `hash`, for the Expirer. Returns true if a record was appended.
  bool ExpireFields(const KeyName& hash);
  // Appends a record that changes nothing, and returns its index. The record serves as a barrier: a
  // node that has it also has all earlier records.
  absl::StatusOr<uint64_t> AppendEmpty(MonoTime deadline);

 private:
  struct Decision;
  struct Write;
  struct CommandWrite;
  class BodyWrite;

  template <typename KindOfWrite>
  absl::StatusOr<uint64_t> Run(KindOfWrite& write);
  template <typename KindOfWrite>
  absl::StatusOr<uint64_t> RunSteps(KindOfWrite& write);
  absl::Status OutOfMemory(const Write& write) const;
  // The steps of a write, as in the picture at the top of this file.
  absl::Status Admit(Write& write);
  absl::Status AwaitAdmission(Write& write);
  static void Lock(Write& write, LockPlan& locks);
  template <typename KindOfWrite>
  Decision Decide(KindOfWrite& write, Transaction& transaction);
  static absl::Status Encode(const Write& write, Workspace& workspace);
  bool Fits(const Write& write, Workspace& workspace) const;
  absl::Status MakeRoom(Write& write, const Room& room, int retries);
  absl::StatusOr<uint64_t> Commit(Write& write, Draft& draft, const absl::Status& write_status);
  uint64_t Append(Write& write, const Draft& draft);
  uint64_t AppendCopies(Write& write, const Draft& draft);
  void Apply(Write& write, Draft& draft, uint64_t index);

  // Implements Transaction::CommitAndContinue.
  std::optional<uint64_t> CommitAndContinue(Write& write, Transaction& transaction);

  Published<WriteLimits> limits_;
  DataSet& data_;
  Log& log_;
  MemoryLimit& memory_;
  RunningBodies& bodies_;
  Stats& stats_;
  const Clock& clock_;
  // The out-of-memory errors. They are built in advance, because building them allocates.
  const absl::Status not_applied_;
  const absl::Status outcome_unknown_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TRANSACTION_WRITE_PATH_H_
