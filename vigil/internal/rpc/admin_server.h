// AdminServer: serves the requests of clients, and keeps them off the threads that the group
// depends on.
//
//   Serve ─┬─ health ─▶ answered at once
//          ├─ poll ───▶ LongPolls
//          ├─ await ──▶ TurnWaiter
//          ├─ changes ▶ ChangeStream
//          └─ others ─▶ Executor ─▶ NodeCalls ─▶ Node
//
// Thread-safety: thread-safe.
// Lifetime: the node is used from Open() to Stop(). `report` and `ready` are used until Close() and
// every Serve() have returned.
// Invariant: each request is answered exactly once, by Close() at the latest.
#ifndef VIGIL_INTERNAL_RPC_ADMIN_SERVER_H_
#define VIGIL_INTERNAL_RPC_ADMIN_SERVER_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/concurrency/executor.h"
#include "engine/concurrency/pending_calls.h"
#include "engine/engine.h"
#include "vigil/internal/rpc/admin_message.h"
#include "vigil/internal/rpc/long_polls.h"
#include "vigil/internal/rpc/reply_budget.h"
#include "vigil/internal/tasks/callback_gate.h"
#include "vigil/node.h"

namespace vigil {
class ChangeStream;
class TurnWaiter;
}  // namespace vigil

namespace vigil::admin {

class SuspendedTransactions;

class AdminServer {
 public:
  using Answer = std::function<void(absl::StatusOr<Reply>)>;
  using SharedReservation = std::shared_ptr<ReplyBudget::Reservation>;

  // The internal parts of the node, for requests that its public API cannot serve.
  struct Parts {
    TurnWaiter* turns = nullptr;
    ChangeStream* changes = nullptr;
    engine::Engine* engine = nullptr;
    // These two must outlive the server. The executor has one thread.
    Executor* executor = nullptr;
    const Clock* clock = nullptr;
    bool is_cache_node = false;
  };

  // `report` returns the node's view of its group. `live` and `ready` answer health checks for the
  // service names "" and "ready". None of the functions may block.
  AdminServer(std::function<NodeReport()> report, std::function<bool()> live,
              std::function<bool()> ready);
  ~AdminServer();

  // Begins to serve requests, which get kUnavailable before this call. `parts.turns` must be
  // stopped before this object is stopped.
  void Open(Node& node, const Parts& parts);
  // Does not block. `answer` is called on any thread, under no lock.
  void Serve(Request request, absl::Duration timeout, Answer answer,
             SharedReservation reservation = nullptr);
  // Like Serve(), but one thread of each pool executes its share of `reads`. That saves a wake-up
  // for each read.
  // REQUIRES: IsShortRead() is true for each request.
  struct Read {
    Request request;
    absl::Duration timeout;
    Answer answer;
    SharedReservation reservation;
  };
  void ServeReads(std::vector<Read> reads);
  // Returns an empty share of the memory budget for unsent replies, to be passed to Serve(). A
  // transport keeps the share until the reply has been sent.
  SharedReservation NewReservation() const;
  LongPolls& polls() { return polls_; }

  // Answers the requests that wait, and refuses later ones. Idempotent.
  void Close();
  // Calls Close(), and waits for the running calls into the node. Cancel those calls first.
  void Stop();

 private:
  Executor& PoolFor(const Request& request);
  // Returns the task that executes `request` on `node`, and answers `call`.
  std::function<void()> TaskFor(uint64_t call, Request request, Node& node, absl::Duration timeout,
                                SharedReservation reservation);
  absl::StatusOr<Reply> CheckHealth(const HealthRequest& request) const;
  template <Access kAccess>
  bool Await(uint64_t call, const AwaitRequest<kAccess>& request, absl::Duration timeout);
  absl::Status Poll(uint64_t call, ChangesRequest request, const Node& node);

  const uint64_t run_;
  const std::function<NodeReport()> report_;
  const std::function<bool()> live_;
  const std::function<bool()> ready_;
  std::atomic<Node*> node_{nullptr};  // Null before Open() and after Close().
  PendingCalls<absl::StatusOr<Reply>> calls_;
  Parts parts_;  // Set before node_ is set, and so is suspended_.
  std::unique_ptr<SuspendedTransactions> suspended_;
  // Guards the callbacks from the ChangeStream, which is stopped later than this server.
  CallbackGate from_changes_;
  std::atomic<size_t> awaiting_bytes_{0};
  ReplyBudget replies_;
  LongPolls polls_;
  // The thread pools are separate, so that reads cannot starve an operator's requests. reports_
  // runs the requests that never wait, and changes_ runs the requests that need admin access.
  Executor reports_{{.thread = "vigil-admin", .threads_max = 8, .queues = false}};
  Executor reads_{{.thread = "vigil-admin", .threads_max = 32, .queues = false}};
  Executor changes_{{.thread = "vigil-admin", .threads_max = 8, .queues = false}};
  // Runs the reads whose result size is not known in advance, so that no memory can be reserved for
  // them. Having few threads limits how many such results are built at once.
  Executor queries_{{.thread = "vigil-admin", .threads_max = 3}};
};

}  // namespace vigil::admin

#endif  // VIGIL_INTERNAL_RPC_ADMIN_SERVER_H_
