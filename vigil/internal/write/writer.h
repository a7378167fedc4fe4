// Writer: applies a command on the master, and says what it must wait for. The
// caller does the waiting, on its own thread or in an AckQueue.
//
//   Command ─▶ prepare ─▶ WriteAdmission ─▶ engine ─▶ Outcome, PendingAck
//
// The epoch is read before the write. What is appended afterwards either is of
// that epoch, or the engine's gate has been opened again since, and the outcome
// is unknown: no receipt names an epoch that the write was not written in.
//
// A write that changes nothing waits for its Ack, too, at the end of the log:
// its key may be missing, for example, only because of a delete that is not yet
// committed.
//
// Thread-safety: as that of the port; it has no thread of its own, and does not
// block with OnFull::kRefuse.
// Lifetime: the arguments of the constructor must outlive it.
#ifndef VIGIL_INTERNAL_WRITE_WRITER_H_
#define VIGIL_INTERNAL_WRITE_WRITER_H_

#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "engine/base/clock.h"
#include "engine/engine.h"
#include "vigil/internal/write/ack.h"
#include "vigil/internal/write/command.h"
#include "vigil/internal/write/load_leases.h"
#include "vigil/internal/write/outcome.h"
#include "vigil/internal/write/procedures.h"
#include "vigil/internal/write/replication_port.h"
#include "vigil/internal/write/write_admission.h"

namespace vigil {

struct WriteMode {
  OnFull on_full = OnFull::kRefuse;
  engine::DedupEntry* dedup = nullptr;  // to be stored with the write
  // If set, with Ack::kQuorum the caller calls AskQuorum() on the port. Until
  // then the write is sent like one that nobody waits for.
  bool defer_send = false;
  bool from_source = false;  // of a transaction
};

// A write that was decided. The receipt of `outcome` is known after the wait
// for `ack`.
struct Written {
  Outcome outcome;
  PendingAck ack;
  MonoTime deadline;  // of that wait
};

class Writer {
 public:
  Writer(engine::Engine& engine, ReplicationPort& port, const Clock& clock,
         const WriterOptions& options)
      : engine_(engine),
        port_(port),
        clock_(clock),
        sync_all_(options.sync_all),
        databases_(options.databases),
        admission_(engine, port, clock, options),
        leases_(options.lease_seed) {}

  // Errors are those of WriteCommands; nothing was applied.
  absl::StatusOr<Written> Apply(const Command& command, const WriteMode& mode);
  // Likewise, for a transaction: `command` gives only the Ack, the time-out and all_keys.
  // write(deadline, gate) calls the engine with that TransactionScope::gate, and returns
  // the index of its record, or 0.
  // It may raise command.ack to one that has passed admission().CheckAck().
  absl::StatusOr<Written> Apply(
      const Command& command, const WriteMode& mode,
      absl::FunctionRef<absl::StatusOr<uint64_t>(MonoTime, uint64_t)> write);
  // Prepares the wait for the Ack of a record that is in the log already,
  // whichever master wrote it. Errors are those of a write that was not applied.
  absl::StatusOr<Written> Rejoin(uint64_t index, Ack ack,
                                 absl::Duration timeout);

  PreparedCommand Prepare(const Command& command) const {
    return {command, databases_, clock_};
  }
  AckProgress progress() const;
  std::optional<engine::Entry> ReadDedupEntry(std::string_view key) const {
    return engine_.ReadDedupEntry(key);
  }
  // As Node::CountReplicas.
  int CountReplicas(const Receipt& receipt) const;
  // As in Engine and Replicator.
  uint64_t gate() const { return engine_.gate(); }
  Epoch master_epoch() const { return port_.write_terms().epoch; }
  // A transaction must revoke the leases of its keys itself.
  LoadLeases& leases() { return leases_; }
  Procedures& procedures() { return procedures_; }
  WriteAdmission& admission() { return admission_; }
  const WriteAdmission& admission() const { return admission_; }

 private:
  // What a write passes to the engine, and gets from it.
  struct Admitted {
    MonoTime deadline;
    uint64_t gate;
    Outcome& outcome;
    bool
        is_gated;  // the engine was given the gate, so a record is of the admitted epoch
  };
  template <typename Write>
  absl::StatusOr<Written> AdmitAndWrite(const Command& command,
                                        const WriteMode& mode, Write write);
  // Whether this node's log has the record of `receipt`.
  bool Has(const Receipt& receipt) const;
  absl::StatusOr<Written> Wait(const Command& command);
  absl::StatusOr<Written> Lease(const Command& command);
  Written Touch(const Command& command);
  absl::StatusOr<Written> Fill(const Command& command, const WriteMode& mode);
  absl::StatusOr<Written> Call(const Command& call, const WriteMode& mode);
  // The body of its transaction. Adds the result, and returns the Ack that the call needs.
  absl::StatusOr<Ack> RunProcedure(const Command& call,
                                   absl::Span<const KeyName> keys,
                                   engine::Transaction& transaction);
  // The index whose Ack to wait for if nothing changed.
  absl::StatusOr<uint64_t> IndexIfUnchanged(const Command& command,
                                            const WriteMode& mode,
                                            MonoTime engine_deadline);
  // Counts an error of the engine, and returns it as the caller gets it.
  absl::Status Refusal(const absl::Status& error, const Command& command);
  // Says what the record `index` waits for, and asks the disk and the replicas
  // for it.
  PendingAck RequestAck(Ack ack, const Epoch& epoch, uint64_t index,
                        bool defer_send = false);

  engine::Engine& engine_;
  ReplicationPort& port_;
  const Clock& clock_;
  const bool sync_all_;
  const int databases_;
  WriteAdmission admission_;
  LoadLeases leases_;
  Procedures procedures_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_WRITER_H_
