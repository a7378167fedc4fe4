// Writer: applies a command on the master, and reports what the write must wait for. The caller
// does the waiting, on its own thread or in an AckQueue.
//
//   Command ─▶ WriteAdmission ─▶ engine ─▶ Outcome, PendingAck
//
// A receipt never names an epoch in which the write was not written. The epoch is read before the
// write, together with the number of the engine's write *gate*. That number changes each time the
// engine begins to accept writes again, so a write notices if the node has lost and regained the
// master role in between. The write is then refused, or reports an unknown outcome.
//
// A write that changes nothing also waits, until all records in the log are as durable as the
// write's Ack requires. For example, its key may be missing only because of a delete that is not
// yet committed.
//
// Most commands name a *rule*, the engine function that executes them. Writer handles the others:
//   kCall          Runs a procedure on more_keys, and passes it `value`.
//                  Arguments: name, all_keys, busy_after. Result: a ProcedureAnswer.
//   kWait          Waits for the Ack of the earlier write that `receipt` names.
//   kTouch         Marks more_keys as recently used, for eviction.
//   kCacheFills    Stores values that caches have loaded (cache_fills.h).
//
// Thread-safety: thread-safe if the ReplicationPort is. Writer has no thread of its own, and does
// not block with OnFull::kRefuse.
// Lifetime: the arguments of the constructor must outlive it.
#ifndef VIGIL_INTERNAL_WRITE_WRITER_H_
#define VIGIL_INTERNAL_WRITE_WRITER_H_

#include <atomic>
#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "engine/concurrency/clock.h"
#include "engine/engine.h"
#include "vigil/internal/write/ack.h"
#include "vigil/internal/write/cache_fills.h"
#include "vigil/internal/write/command.h"
#include "vigil/internal/write/procedures.h"
#include "vigil/internal/write/replication_port.h"
#include "vigil/internal/write/write_admission.h"

namespace vigil {

struct WriteMode {
  OnFull on_full = OnFull::kRefuse;
  engine::DedupEntry* dedup = nullptr;  // If set, this entry is stored in the write's record.
  // If not 0, the write is applied only while the engine's gate has this number (see
  // TransactionScope::gate).
  uint64_t gate = 0;
  // If true, the caller must call Flush() on the port for a write that waits for its Ack. Until
  // then, the write is replicated and synced at the pace of writes that wait for no Ack.
  bool defer_send = false;
  // True for a transaction that this node copies from an external Redis server.
  bool from_source = false;
};

// A write that has been executed. Its receipt is final once the wait for `ack` has ended.
struct Written {
  explicit Written(const Deadline& until = {}, const Epoch& epoch = {}) : deadline(until) {
    ack.epoch = epoch;
  }

  PendingAck ack;
  Deadline deadline;  // The deadline of the wait for `ack`.
  // True for a pop that has removed elements, and whose wait has no deadline (AwaitsFate()). If that
  // wait ends with kDeadlineExceeded, this node has lost its role, and must ask the next master.
  bool awaits_fate = false;
};

// The parameters with which an admitted write calls the engine.
struct Admitted {
  const Deadline& deadline;
  uint64_t gate;  // The value for TransactionScope::gate.
  const Epoch& epoch;
};

class Writer {
 public:
  Writer(engine::Engine& engine, ReplicationPort& port, const Clock& clock,
         const WriterOptions& options)
      : engine_(engine),
        port_(port),
        clock_(clock),
        sync_all_(options.sync_all),
        admission_(engine, port, clock, options) {}

  // Admits and applies `command`. Returns the errors that WriteCommands documents. After an error,
  // nothing was applied.
  absl::StatusOr<Written> Apply(const Command& command, const WriteMode& mode, Outcome& outcome);
  // Execute() is like Apply(), but for a blocking caller. If the write is complete at once,
  // Execute() stores the receipt in `outcome`. Otherwise it passes the result of Apply() to
  // `await`, and returns the status of `await`.
  using Await = absl::FunctionRef<absl::Status(absl::StatusOr<Written>*)>;
  absl::Status Execute(const Command& command, Outcome& outcome, Await await);
  // Applies a transaction. `command` supplies only the Ack and the timeout. `write` calls the
  // engine, and returns the index of the record, or 0 if nothing changed. `write` may raise
  // command.ack to an Ack that has passed admission().CheckAck().
  // REQUIRES: command.ack is settled (WriteAdmission::Settle), also after `write`.
  absl::StatusOr<Written> Apply(const Command& command, const WriteMode& mode,
                                absl::FunctionRef<absl::StatusOr<uint64_t>(const Admitted&)> write);
  // Prepares to wait for the Ack of a record that is already in the log, whichever master wrote it.
  // The caller must call Flush() on the port, as with WriteMode::defer_send. Returns the same errors as for
  // a write that is refused before it is applied. REQUIRES: `ack` is settled.
  absl::StatusOr<Written> Rejoin(uint64_t index, Ack ack, absl::Duration timeout);

  // Returns true if a write with this Ack must wait for the disk or for replicas.
  bool Waits(Ack ack) const { return admission_.Settle(ack) != Ack::kMemory || SyncsAll(); }
  // These get and set WriterOptions::sync_all.
  bool sync_all() const { return sync_all_; }
  void set_sync_all(bool sync_all) { sync_all_ = sync_all; }
  AckProgress progress() const;
  std::optional<engine::Entry> ReadDedupEntry(std::string_view key) const {
    return engine_.ReadDedupEntry(key);
  }
  // Implements HookedNode::CountReplicas.
  int CountReplicas(const LogPosition& receipt) const;
  // gate() returns the current number of the write gate (see the top of this file). master_epoch()
  // returns the epoch in which this node is master, or an empty epoch.
  uint64_t gate() const { return engine_.gate(); }
  Epoch master_epoch() const { return port_.write_terms().epoch; }
  const ReplicationPort& port() const { return port_; }
  Procedures& procedures() { return procedures_; }
  // Sets the terms on which the inner node of a CacheNode grants locks.
  void SetLockTerms(const LockTerms& terms) {
    if (terms.token_base != 0) engine_.SetTokenBase(terms.token_base);
    admission_.SetLockTerms(terms);
  }
  WriteAdmission& admission() { return admission_; }
  const WriteAdmission& admission() const { return admission_; }

 private:
  template <typename Write>
  absl::StatusOr<Written> AdmitAndWrite(const Command& command, const WriteMode& mode, Write write);
  template <typename Write>
  absl::Status AdmitAndWrite(const Command& command, const WriteMode& mode, Write write,
                             Written& written);
  // Implements Apply() for a command whose Ack depends on what the group offers.
  absl::StatusOr<Written> SettleAndApply(Command command, const WriteMode& mode, Outcome& outcome);
  absl::StatusOr<Written> ApplyOther(const Command& command, const WriteMode& mode,
                                     Outcome& outcome);
  absl::StatusOr<uint64_t> ExecuteWithVersions(const Command& command, const WriteMode& mode,
                                               const Admitted& admitted, Outcome& outcome);
  // Returns true if every write must wait for the disk (WriterOptions::sync_all). Returns false
  // once the disk has failed, so that a node that continues in memory can still complete the writes
  // whose own Ack does not need the disk.
  bool SyncsAll() const {
    return sync_all_ && !engine_.memory_only() && engine_.storage_health().ok();
  }
  // Returns true if this node's log has the record that `receipt` names.
  bool Has(const LogPosition& receipt) const;
  absl::StatusOr<Written> Wait(const Command& command);
  Written Touch(const Command& command);
  absl::StatusOr<Written> Fill(const Command& command, const WriteMode& mode, Outcome& outcome);
  // Stores one loaded value, and raises `last` to the index of its record. Returns an error only if
  // the node cannot write. A problem with this particular value gives FillResult::kRefused.
  absl::StatusOr<FillResult> FillOne(const EncodedFill& fill, const Admitted& admitted,
                                     uint64_t& last);
  absl::StatusOr<Written> Call(const Command& call, const WriteMode& mode, Outcome& outcome);
  // Runs the procedure of `call` inside `transaction`. Returns the Ack that the call needs.
  absl::StatusOr<Ack> RunProcedure(const Command& call, absl::Span<const KeyName> keys,
                                   engine::Transaction& transaction, Outcome& outcome);
  // Returns the TransactionScope for `command`, without the keys.
  engine::TransactionScope ScopeOf(const Command& command, uint64_t gate) const {
    const uint64_t read_at = command.receipt.index;
    return {.read_at = read_at, .lost = read_at != 0 && !Has(command.receipt), .gate = gate};
  }
  // Finishes AdmitAndWrite() for a write that has changed nothing.
  absl::Status Unchanged(const Command& command, const WriteMode& mode,
                         const absl::Status& result_status, const Admitted& admitted,
                         PendingAck& ack);
  // Returns the index of the record whose Ack a write that has changed nothing must wait for.
  absl::StatusOr<uint64_t> IndexIfUnchanged(const Command& command, const WriteMode& mode,
                                            const Deadline& engine_deadline);
  // Counts an error of the engine, and converts it to the error for the caller.
  absl::Status Refusal(const absl::Status& error, const Command& command);
  // Records in `pending` what the record `index` must wait for, and requests the necessary sync and
  // acknowledgements. REQUIRES: pending.epoch is set.
  void RequestAck(const Ack& wanted, uint64_t index, bool defer_send, PendingAck& pending);

  engine::Engine& engine_;
  ReplicationPort& port_;
  const Clock& clock_;
  std::atomic<bool> sync_all_;
  WriteAdmission admission_;
  Procedures procedures_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_WRITER_H_
