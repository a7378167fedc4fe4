// Forwarder: sends the writes of this node to its master. ForwardCore makes the decisions, and this
// class adds the locking, the thread and the I/O.
//
//   CommandExecutor ─▶ Begin() ─▶ ForwardCore ─▶ ForwardTransport ─▶ the master
//
// The Forwarder also tells the core about the master's answers, the progress of this node's log,
// changes of master, and the time. When the core finishes a write, the Forwarder calls the write's
// `done` callback.
//
// One thread at a time executes the core's actions, in order. The writes of one thread therefore
// reach the master in the order of the calls. If no thread is executing actions, the calling thread
// executes a limited number of them, and leaves the rest to the forwarder's own thread. As a
// result, a lone write is sent by its caller, and the thread that receives an answer wakes the
// callers and sends the next batch. A thread that is running a step of the replicator never
// executes actions.
//
// Consecutive actions of one kind form a *run*, such as those for the writes of one answer. A run
// shares its locks and its look at this node's log.
//
// Thread-safety: thread-safe. `done` is called under no lock, on any thread.
// Lifetime: the arguments of the constructor must outlive it. Before it is destroyed, `transport`
// must be closed, and `own_server` and `replica` must have no callback left.
// Invariant: each write that has begun is answered exactly once, by Stop() at the latest.
#ifndef VIGIL_INTERNAL_FORWARD_FORWARDER_H_
#define VIGIL_INTERNAL_FORWARD_FORWARDER_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/worker.h"
#include "replication/replicator.h"
#include "vigil/internal/forward/forward_core.h"
#include "vigil/internal/forward/forward_transport.h"
#include "vigil/internal/steps.h"
#include "vigil/internal/write/command.h"
#include "vigil/internal/write/write_admission.h"
#include "vigil/status.h"

namespace vigil {

struct ForwarderOptions {
  bool enabled = true;
  SessionId session;
  uint64_t seed = 0;
  // Returns the size limit for a forwarded command. Called for each write, on any thread.
  std::function<size_t()> command_bytes_max = [] { return size_t{32} << 20; };
  ForwardCoreOptions core;
  // Called once if an allocation fails. All writes then end with an unknown outcome. Must not
  // throw.
  std::function<void()> on_out_of_memory = {};
  // If false, a write does not wait for its record to reach a replica that no quorum has confirmed
  // yet. That suits a node that is not read until then. A Wait command waits all the same.
  bool catches_up_unconfirmed = true;
  // Called before a write ends for which HasMissedQuorum() holds. Runs on any thread, under no lock.
  std::function<void()> on_missed_quorum = [] {};
};

class Forwarder final : public Cancellable, private ForwardTransport::Listener {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<Outcome>)>;

  // `replica` and `own_server` are null for a client. If this node becomes master, the pending
  // writes are sent to `own_server`. `own_server` is not called before the first write or after
  // Stop().
  Forwarder(const ForwarderOptions& options, ForwardTransport& transport,
            replication::Replicator* replica, ForwardHandler* own_server, const Clock& clock);
  ~Forwarder() override { Stop(); }

  // Returns true if a write that this node has refused with `refused` should be forwarded. That is
  // the case if this node is not the master and the caller has time to wait.
  bool Takes(const absl::Status& refused, absl::Duration timeout) const {
    return options_.enabled && absl::IsFailedPrecondition(refused) &&
           timeout > absl::ZeroDuration();
  }
  // Stores the route to the master. The forwarder's thread or the next write passes it to the core.
  void SetRoute(std::optional<ForwardRoute> route);

  // Handles the master's answer to forwarded writes, if the master has attached the answer to its
  // replication stream (Replicator's `on_attachment`).
  void OnAttachment(std::string_view attachment);

  // Sends the command and waits for the result, no longer than its timeout.
  absl::StatusOr<Outcome> Await(const Command& command);
  // Copies the command, begins to forward it, and returns the write's number for Cancel(). Calls
  // `done` exactly once, possibly before Begin() returns. Each write in flight occupies a numbered
  // slot, under which the master stores its result (write_session.h). If `slot` is given, the write
  // uses that slot, or fails if the slot is in use.
  // REQUIRES: the caller bounds the number of writes in flight.
  uint64_t Begin(const Command& command, OnFull on_full, Done done,
                 std::optional<uint32_t> slot = {});
  void Cancel(uint64_t write) override;
  // These ask the group about a pop that this node has applied as master (AwaitsFate()). `missed` is
  // the error with which the wait for the pop's Ack has ended. The result is `popped` if the group has
  // kept the pop, or if the Forwarder stops first. It is kUnavailable if a failover has undone the pop.
  absl::StatusOr<Outcome> AwaitFate(const Command& pop, const Outcome& popped,
                                    const absl::Status& missed);
  void BeginAwaitingFate(const Command& pop, const Outcome& popped, const absl::Status& missed,
                         Done done);
  // Call this regularly once the node has failed (ForwardCore::OnNodeFailed). Does not block.
  void OnNodeFailed();
  // Returns the write that the calling thread's next write must not overtake (write_order.h).
  std::optional<WriteId> PredecessorForThisThread() const;
  // If this returns false, PredecessorForThisThread() would return nullopt. Takes no lock.
  bool has_predecessors() const { return has_predecessors_.load(std::memory_order_acquire); }
  const SessionId& session() const { return options_.session; }
  // Answers kCancelled to all writes that begin from now on, and waits until the others have ended,
  // but not beyond `deadline`.
  void Drain(MonoTime deadline);
  bool draining() const { return draining_; }
  // Answers kCancelled to the writes that wait, and to all that begin later.
  // Idempotent.
  void Stop();

  ForwardingStatus counters() const;
  // Returns the total size of the writes that are being forwarded.
  size_t bytes() const;

 private:
  struct Pending {
    std::shared_ptr<const Command> command;
    Done done;
  };

  // --- Listener
  void OnAnswer(ForwardAnswer answer) override;
  void OnBroken(uint64_t batch, const absl::Status& why) override;

  enum class Then { kExecuteNow, kLeaveToThread };
  void Step(absl::FunctionRef<void(MonoTime now)> change, Then then = Then::kExecuteNow);
  // Executes runs until it has executed `actions_max` actions, and leaves the rest to the forwarder's thread.
  void ExecuteActions(size_t actions_max);
  // Replaces actions_ by the core's actions. If the core has none, first lets it build the next
  // batch. Returns true if there are actions. REQUIRES: all earlier actions have been executed.
  bool TakeActions() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Fail();
  void LeaveToThread() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Consecutive actions of the type T.
  template <typename T>
  struct RunOf {
    T& operator[](size_t i) const { return std::get<T>(actions[i]); }
    size_t size() const { return actions.size(); }

    absl::Span<ForwardCore::Action> actions;
  };
  template <typename T>
  void Execute(RunOf<T> run) {
    for (size_t i = 0; i < run.size(); ++i) Execute(run[i]);
  }
  void Execute(RunOf<ForwardCore::CatchUp> run);
  void Execute(RunOf<ForwardCore::Finish> run);
  void Execute(ForwardCore::Send& send);
  void Execute(ForwardCore::AwaitCommit& wait);
  void Execute(ForwardCore::KeepAlive& keep);
  void Execute(ForwardCore::KeepOnly& keep);
  void AwaitRecord(const ForwardCore::CatchUp& wait);
  void OnCaughtUp(absl::Span<const ForwardCore::CatchUp> waits, bool has_records);
  void ApplyRoute(MonoTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool TakeLeftActions();
  MonoTime Run();

  const ForwarderOptions options_;
  ForwardTransport& transport_;
  replication::Replicator* const replica_;
  ForwardHandler* const own_server_;
  const Clock& clock_;
  const absl::Status out_of_memory_;

  mutable Mutex mu_;
  CondVar changed_;
  ForwardCore core_ ABSL_GUARDED_BY(mu_);
  std::unordered_map<uint64_t, Pending> pending_ ABSL_GUARDED_BY(mu_);
  // Only the thread that executes actions changes the vector, so it uses the elements without mu_.
  std::vector<ForwardCore::Action> actions_ ABSL_GUARDED_BY(mu_);
  size_t next_action_ ABSL_GUARDED_BY(mu_) = 0;
  // True while a thread is executing actions, or is about to.
  bool executing_ ABSL_GUARDED_BY(mu_) = false;
  bool by_thread_ ABSL_GUARDED_BY(mu_) = false;  // True if the actions were left to worker_.
  std::optional<ForwardRoute> route_ ABSL_GUARDED_BY(mu_);
  bool route_is_new_ ABSL_GUARDED_BY(mu_) = false;
  bool used_ ABSL_GUARDED_BY(mu_) = false;  // True once any write has begun.
  std::atomic<bool> draining_{false};       // Written only with mu_ held.
  std::atomic<bool> failed_{false};  // True after an allocation failed. Written only with mu_ held.
  std::atomic<bool> has_predecessors_{false};  // A copy from core_. Written only with mu_ held.
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  MonoTime sleeps_until_ ABSL_GUARDED_BY(mu_) = MonoTime::InfiniteFuture();
  // Each pending write keeps this thread alive with Hold(). Declared last, because the thread uses
  // the other members.
  Worker worker_{"vigil-forward", [this] { return Run(); }};
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_FORWARDER_H_
