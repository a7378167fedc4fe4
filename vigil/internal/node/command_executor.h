// CommandExecutor: the one entry point for all writes of a node.
//
//   Execute ─┬▶ Writer ─ applied ─┬▶ this thread waits for the Ack
//   Begin ───┘    │               └▶ AckWaiter ─▶ callback thread
//                 └ not the master ─▶ Forwarder ─▶ ForwardServer of the master
//
// When the node becomes master, a thread goes on forwarding until the node has executed all the
// writes that this thread has forwarded (forward/write_order.h).
//
// A command with a `wait`, such as a blocking pop, takes this path once per attempt (wait_loop.h).
//
// Thread-safety: thread-safe.
// Lifetime: everything that `Ports` refers to must outlive the CommandExecutor. Close the transport
// and stop the replicator before destroying the CommandExecutor, because both call into it.
#ifndef VIGIL_INTERNAL_NODE_COMMAND_EXECUTOR_H_
#define VIGIL_INTERNAL_NODE_COMMAND_EXECUTOR_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>

#include "absl/status/statusor.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/executor.h"
#include "engine/engine.h"
#include "replication/replicator.h"
#include "vigil/async.h"
#include "vigil/internal/forward/forward_server.h"
#include "vigil/internal/forward/forwarder.h"
#include "vigil/internal/node/replicator_port.h"
#include "vigil/internal/read/data_presence.h"
#include "vigil/internal/read/recent_reads.h"
#include "vigil/internal/tasks/in_flight_counter.h"
#include "vigil/internal/write/ack_waiter.h"
#include "vigil/internal/write/writer.h"

namespace vigil {

class TurnWaiter;

class CommandExecutor {
 public:
  struct Ports {
    engine::Engine& engine;
    replication::Replicator& replicator;
    ForwardTransport& transport;
    Executor& callbacks;
    const Clock& clock;
    std::function<absl::Status()> not_master;  // Returns the error that names the master.
    const DataPresence& presence;
    StalenessLimit& staleness;
  };
  struct Options {
    WriterOptions writer;
    ForwarderOptions forwarder;
    size_t max_async_operations = 0;
    Ack default_ack = Ack::kMemory;
    absl::Duration default_timeout = internal::kFallbackTimeout;
  };
  CommandExecutor(const Ports& ports, const Options& options);

  // Execute() runs a command and blocks, like the methods of WriteCommands. Begin() runs a command
  // asynchronously, like HookedAsync::Execute.
  // REQUIRES: command.ack is not Ack::kDefault.
  absl::Status Execute(const Command& command, Outcome& outcome);
  absl::StatusOr<Outcome> Execute(const Command& command);
  AsyncOperation Begin(const Command& command, Done<Outcome> done,
                       AckDelivery delivery = AckDelivery::kPosted);

  // Like Begin(), but does not count towards max_async_operations, and waits for no Ack. Replicas
  // use it to report recently read keys to the master. Caches use it to store loaded values, and to
  // ask for the exclusive right to load a key. `done` may run on any thread, and must not block.
  void Send(const Command& command, Forwarder::Done done);
  // Calls `done` when a write that was applied on this node has reached its Ack. This is the last
  // step of Begin().
  // REQUIRES: `permit` is from acks().
  AsyncOperation AnswerAtAck(AckWaiter::Permit permit, const Written& written, Done<Receipt> done,
                             AckDelivery delivery = AckDelivery::kPosted);

  // Replaces the limits of the max_unreplicated_* options. Writes that a limit has blocked are
  // checked again.
  void SetBounds(const WriteBounds& bounds);
  void Suspend(std::string reason) { writer_.admission().Suspend(std::move(reason)); }

  // Completes the asynchronous and forwarded writes whose wait for an Ack has ended. Call this when
  // the commit index or the epoch has changed.
  void OnCommitMoved();
  // Refuses new asynchronous calls, forwarded writes and default pops. Waits until those that were
  // forwarded, and the pops that await their fate, have ended, or until `deadline`.
  void Drain(MonoTime deadline);
  // Refuses new writes, and ends blocking and forwarded writes with kCancelled. The error has a
  // receipt if the write was applied. This unblocks a callback that is waiting in a write. Does not
  // wait for the callback thread. Idempotent.
  void Close();

  const WriteAdmission& admission() const { return writer_.admission(); }
  Forwarder& forwarder() { return *forwarder_; }
  RecentReads& recent_reads() { return recent_reads_; }
  ForwardServer& server() { return server_; }
  // The AckWaiter issues the permits for all asynchronous operations, including reads.
  const std::shared_ptr<AckWaiter>& acks() { return acks_; }
  const std::shared_ptr<TurnWaiter>& turns() { return turns_; }

  // These methods expose the steps of Execute() to the class Transactions.
  Ack default_ack() const { return default_ack_; }
  absl::Duration default_timeout() const { return default_timeout_; }
  Writer& writer() { return writer_; }
  // Returns the WriteMode::gate for the calling thread's next write. Returns nullopt if the write
  // must be forwarded, because it would overtake an earlier write of the thread.
  std::optional<uint64_t> GateForThisThread() const {
    return forwarder_->has_predecessors() ? GateAfterPredecessor() : 0;
  }
  absl::StatusOr<Receipt> AwaitAck(Written& written);
  absl::Status NotMaster() const { return port_.NotMaster(); }

 private:
  std::optional<uint64_t> GateAfterPredecessor() const;
  // Like Writer::Apply(), but obeys GateForThisThread().
  absl::StatusOr<Written> ApplyInOrder(const Command& command, WriteMode mode, Outcome& outcome);
  // Completes Execute() by waiting for the Ack, or by forwarding a write that this node has refused.
  absl::Status AwaitOrForward(const Command& command, absl::StatusOr<Written>&& written,
                              Outcome& outcome);
  absl::StatusOr<Receipt> BlockFor(PendingAck& ack, MonoTime deadline);
  // Like AnswerAtAck(), but for a pop that awaits its fate (AwaitsFate()).
  void AnswerAtFate(AckWaiter::Permit permit, InFlightCounter::Token counted, const Command& pop,
                    const Written& written, Outcome outcome, Done<Outcome> done);
  // Call this before checking whether the node drains. Drain() then waits for each pop that may have
  // been applied.
  InFlightCounter::Token CountIfAwaitsFate(const Command& command) {
    return AwaitsFate(command) ? pops_.Add() : nullptr;
  }
  absl::Status Read(const Command& command, Outcome& outcome);
  // Implements Execute() for a command that waits for an element, such as a blocking pop.
  absl::Status AwaitElement(const Command& command, Outcome& outcome);

  engine::Engine& engine_;
  replication::Replicator& replicator_;
  const Clock& clock_;
  const Ack default_ack_;
  const absl::Duration default_timeout_;
  const DataPresence& presence_;
  StalenessLimit& staleness_;
  const absl::Status to_forward_ = absl::FailedPreconditionError("not the master");
  ReplicatorPort port_;
  Writer writer_;
  // The default pops that have begun on this node, and may still have to await their fate.
  InFlightCounter pops_;
  // These three objects are shared with the AsyncOperation handles that can cancel an operation.
  const std::shared_ptr<Forwarder> forwarder_;
  const std::shared_ptr<AckWaiter> acks_;
  const std::shared_ptr<TurnWaiter> turns_;
  ForwardServer server_;
  RecentReads recent_reads_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_NODE_COMMAND_EXECUTOR_H_
