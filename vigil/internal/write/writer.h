// Writer: applies a command on the master, and says what it must wait for. The
// caller does the waiting, on its own thread or in an AckQueue.
//
//   Command ─▶ WriteAdmission ─▶ engine ─▶ Outcome, PendingAck
//
// The epoch is read before the write. What is appended afterwards either is of
// that epoch, or the engine's gate has been opened again since, and the outcome
// is unknown: no receipt names an epoch that the write was not written in.
//
// A write that changes nothing waits for its Ack, too, at the end of the log:
// its key may be missing, for example, only because of a delete that is not yet
// committed.
//
// The commands that name no rule:
//   kCall          keys: more_keys. name, all_keys, busy_after; `value` is the argument
//                  ─▶ a ProcedureAnswer
//   kWait          for the write of `receipt`
//   kTouch         marks more_keys as used, for eviction
//   kCacheFills    see cache_fills.h
//   kLease, kFill  are refused, so that a node of version 0.4 loads a value without storing it
//   kRevokePrefix  has nothing to do, because this master gives no leases
//
// Thread-safety: as that of the port; it has no thread of its own, and does not
// block with OnFull::kRefuse.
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
  engine::DedupEntry* dedup = nullptr;  // to be stored with the write
  uint64_t gate = 0;                    // unless 0: as in TransactionScope
  // If set, with Ack::kQuorum the caller calls AskQuorum() on the port. Until
  // then the write is sent like one that nobody waits for.
  bool defer_send = false;
  bool from_source = false;  // of a transaction
};

// A write that was decided. Its receipt is known after the wait for `ack`.
struct Written {
  explicit Written(const Deadline& until = {}, const Epoch& epoch = {}) : deadline(until) {
    ack.epoch = epoch;
  }

  PendingAck ack;
  Deadline deadline;  // of that wait
};

// The terms on which a write may call the engine.
struct Admitted {
  const Deadline& deadline;
  uint64_t gate;  // as in TransactionScope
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

  // Errors are those of WriteCommands; nothing was applied.
  absl::StatusOr<Written> Apply(const Command& command, const WriteMode& mode, Outcome& outcome);
  // Likewise, for a caller that blocks. A write that is complete at once gets its receipt
  // here. Of any other, it returns await(what Apply has returned).
  using Await = absl::FunctionRef<absl::Status(absl::StatusOr<Written>*)>;
  absl::Status Execute(const Command& command, Outcome& outcome, Await await);
  // As Apply, for a transaction: `command` gives only the Ack and the time-out.
  // `write` calls the engine, and returns the index of its record, or 0.
  // It may raise command.ack to one that has passed admission().CheckAck().
  absl::StatusOr<Written> Apply(const Command& command, const WriteMode& mode,
                                absl::FunctionRef<absl::StatusOr<uint64_t>(const Admitted&)> write);
  // Prepares the wait for the Ack of a record that is in the log already,
  // whichever master wrote it, as with WriteMode::defer_send. Errors are those of a write that was not applied.
  absl::StatusOr<Written> Rejoin(uint64_t index, Ack ack, absl::Duration timeout);

  // Whether a write with this Ack has anything to wait for.
  bool Waits(Ack ack) const { return ack != Ack::kMemory || SyncsAll(); }
  // WriterOptions::sync_all.
  bool sync_all() const { return sync_all_; }
  void set_sync_all(bool sync_all) { sync_all_ = sync_all; }
  AckProgress progress() const;
  std::optional<engine::Entry> ReadDedupEntry(std::string_view key) const {
    return engine_.ReadDedupEntry(key);
  }
  // As Node::CountReplicas.
  int CountReplicas(const LogPosition& receipt) const;
  // As in Engine and Replicator.
  uint64_t gate() const { return engine_.gate(); }
  Epoch master_epoch() const { return port_.write_terms().epoch; }
  Procedures& procedures() { return procedures_; }
  WriteAdmission& admission() { return admission_; }
  const WriteAdmission& admission() const { return admission_; }

 private:
  template <typename Write>
  absl::StatusOr<Written> AdmitAndWrite(const Command& command, const WriteMode& mode, Write write);
  template <typename Write>
  absl::Status AdmitAndWrite(const Command& command, const WriteMode& mode, Write write,
                             Written& written);
  absl::StatusOr<Written> ApplyOther(const Command& command, const WriteMode& mode,
                                     Outcome& outcome);
  // After a failure of the disk, only writes with Ack::kDisk wait for it.
  bool SyncsAll() const {
    return sync_all_ && !engine_.memory_only() && engine_.storage_health().ok();
  }
  // Whether this node's log has the record of `receipt`.
  bool Has(const LogPosition& receipt) const;
  absl::StatusOr<Written> Wait(const Command& command);
  Written Touch(const Command& command);
  absl::StatusOr<Written> Fill(const Command& command, const WriteMode& mode, Outcome& outcome);
  // Raises `last` to the index of its record. An error is one of the node, and not of this fill.
  absl::StatusOr<FillResult> FillOne(const EncodedFill& fill, const Admitted& admitted,
                                     uint64_t& last);
  absl::StatusOr<Written> Call(const Command& call, const WriteMode& mode, Outcome& outcome);
  // The body of its transaction. Returns the Ack that the call needs.
  absl::StatusOr<Ack> RunProcedure(const Command& call, absl::Span<const KeyName> keys,
                                   engine::Transaction& transaction, Outcome& outcome);
  // The scope of a command, but for its keys.
  engine::TransactionScope ScopeOf(const Command& command, uint64_t gate) const {
    const uint64_t read_at = command.receipt.index;
    return {.read_at = read_at, .lost = read_at != 0 && !Has(command.receipt), .gate = gate};
  }
  // The rest of AdmitAndWrite(), if the write has changed nothing.
  absl::Status Unchanged(const Command& command, const WriteMode& mode, const absl::Status& verdict,
                         const Admitted& admitted, PendingAck& ack);
  // The index whose Ack to wait for if nothing changed.
  absl::StatusOr<uint64_t> IndexIfUnchanged(const Command& command, const WriteMode& mode,
                                            const Deadline& engine_deadline);
  // Counts an error of the engine, and returns it as the caller gets it.
  absl::Status Refusal(const absl::Status& error, const Command& command);
  // Says in `pending`, which has its epoch, what the record `index` waits for. Asks the disk
  // and the replicas for it.
  void RequestAck(const Ack& ack, uint64_t index, bool defer_send, PendingAck& pending);

  engine::Engine& engine_;
  ReplicationPort& port_;
  const Clock& clock_;
  std::atomic<bool> sync_all_;
  WriteAdmission admission_;
  Procedures procedures_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_WRITER_H_
