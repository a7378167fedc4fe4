// CommandExecutor: the one entry point for all writes of a node.
//
//   Execute ─┬▶ Writer ─ applied ─┬▶ this thread waits for the Ack
//   Begin ───┘    │               └▶ AckWaiter ─▶ callback thread
//                 └ not the master ─▶ Forwarder ─▶ ForwardServer of the master
//
// A command with a `wait` passes here once for each attempt (wait_loop.h).
//
// Thread-safety: thread-safe.
// Lifetime: all that `Ports` refers to must outlive it. Before it is destroyed,
// the transport must be closed and the replicator stopped: both call back.
#ifndef VIGIL_INTERNAL_NODE_COMMAND_EXECUTOR_H_
#define VIGIL_INTERNAL_NODE_COMMAND_EXECUTOR_H_

#include <cstddef>
#include <functional>
#include <memory>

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
    std::function<absl::Status()> not_master;  // the error that names the master
    const DataPresence& presence;
  };
  struct Options {
    WriterOptions writer;
    ForwarderOptions forwarder;
    size_t max_async_operations = 0;
    Ack default_ack = Ack::kMemory;
  };
  CommandExecutor(const Ports& ports, const Options& options);

  // As the methods of WriteCommands, and as HookedAsync::Execute. REQUIRES: the Ack is
  // resolved.
  absl::Status Execute(const Command& command, Outcome& outcome);
  absl::StatusOr<Outcome> Execute(const Command& command);
  AsyncOperation Begin(const Command& command, Async::Done<Outcome> done,
                       AckDelivery delivery = AckDelivery::kPosted);

  // For touches, and the fills and claims of caches: as Begin, but it takes no permit and waits for no Ack. `done`
  // runs on any thread, and must not block.
  void Send(const Command& command, Forwarder::Done done);
  // The end of Begin, for a write that was applied here. REQUIRES: a permit.
  AsyncOperation AnswerAtAck(const Written& written, Async::Done<Receipt> done,
                             AckDelivery delivery = AckDelivery::kPosted);

  // Writes that wait at a bound are judged again.
  void SetBounds(const WriteBounds& bounds);
  void Suspend(std::string reason) { writer_.admission().Suspend(std::move(reason)); }

  // As AckWaiter::Moved.
  void OnCommitMoved();
  // Begins no more writes, and ends blocking and forwarded ones with kCancelled
  // (with a receipt if the write was applied). So a callback that is waiting in
  // a write returns. Does not wait for the callback thread. Idempotent.
  void Close();

  const WriteAdmission& admission() const { return writer_.admission(); }
  Forwarder& forwarder() { return *forwarder_; }
  RecentReads& recent_reads() { return recent_reads_; }
  ForwardServer& server() { return server_; }
  // Has the permits of all asynchronous operations, not only of writes.
  const std::shared_ptr<AckWaiter>& acks() { return acks_; }
  const std::shared_ptr<TurnWaiter>& turns() { return turns_; }

  // For Transactions: the steps of Execute().
  Ack default_ack() const { return default_ack_; }
  Writer& writer() { return writer_; }
  absl::StatusOr<Receipt> AwaitAck(Written& written);
  absl::Status NotMaster() const { return port_.NotMaster(); }

 private:
  absl::Status Read(const Command& command, Outcome& outcome);
  // Execute() for a command that waits for an element.
  absl::Status AwaitElement(const Command& command, Outcome& outcome);

  engine::Engine& engine_;
  replication::Replicator& replicator_;
  const Clock& clock_;
  const Ack default_ack_;
  const DataPresence& presence_;
  ReplicatorPort port_;
  Writer writer_;
  // Shared with the handles of asynchronous operations.
  const std::shared_ptr<Forwarder> forwarder_;
  const std::shared_ptr<AckWaiter> acks_;
  const std::shared_ptr<TurnWaiter> turns_;
  ForwardServer server_;
  RecentReads recent_reads_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_NODE_COMMAND_EXECUTOR_H_
