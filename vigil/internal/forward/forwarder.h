// Forwarder: sends the writes of this node to its master. The shell of
// ForwardCore.
//
//         CommandExecutor ─▶ Begin ─▶ ForwardCore ─▶ ForwardTransport ─▶ the master
//                                        ▲  ▲  │                            │
//        roles, vigil-forward: the time ─┘  └──│── the answer, and the log ◀┘
//                                              └─▶ done
//
// One thread at a time carries out the core's actions, in their order; so the
// writes of one thread reach the master in the order of the calls. A thread
// that finds nobody doing this does it itself, for a limited number of actions,
// and leaves the rest to the forwarder's own thread. So the caller sends a lone write, and the thread
// that brings the answer wakes the callers and sends the next batch. A thread that has the replicator's turn
// never carries out any.
//
// Thread-safety: thread-safe. `done` is called under no lock, on any thread.
// Lifetime: the arguments of the constructor must outlive it. Before it is
// destroyed, `transport` must be closed, and `own_server` and `replica`
// must have no callback left.
// Invariant: each write that has begun is answered exactly once, by Stop() at
// the latest.
#ifndef VIGIL_INTERNAL_FORWARD_FORWARDER_H_
#define VIGIL_INTERNAL_FORWARD_FORWARDER_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <unordered_map>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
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
  // Asked for each write, on any thread.
  std::function<size_t()> command_bytes_max = [] { return size_t{32} << 20; };
  // Whether several batches may be in flight (kProtocolWithBatchWindow). Asked before each batch,
  // under a lock.
  std::function<bool()> pipelining = [] { return true; };
  ForwardCoreOptions core;
  // Called once, if an allocation has failed. All writes then end as unknown. It must not throw.
  std::function<void()> on_out_of_memory = {};
};

class Forwarder final : public Cancellable, private ForwardTransport::Listener {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<Outcome>)>;

  // `replica` and `own_server` are null for a client. `own_server` takes the writes that wait
  // when this node becomes master. It is not called before the first write, nor after Stop().
  Forwarder(const ForwarderOptions& options, ForwardTransport& transport,
            replication::Replicator* replica, ForwardHandler* own_server, const Clock& clock);
  ~Forwarder() override { Stop(); }

  // Whether to forward a write that this node has refused with `refused`: yes,
  // if it is not the master and the caller has time to wait.
  bool Takes(const absl::Status& refused, absl::Duration timeout) const {
    return options_.enabled && absl::IsFailedPrecondition(refused) &&
           timeout > absl::ZeroDuration();
  }
  // Only stores the route; the thread or the next write applies it.
  void SetRoute(std::optional<ForwardRoute> route);

  // For Replicator's `on_attachment`.
  void OnAttachment(std::string_view attachment);

  // Sends the command and waits for the result, no longer than its timeout.
  absl::StatusOr<Outcome> Await(const Command& command);
  // Sends a copy of the command. `done` is called exactly once, perhaps before this
  // returns. Returns the number for Cancel(). REQUIRES: the caller bounds the
  // number of writes under way.
  // With a `slot` it is sent in that one, or not at all.
  uint64_t Begin(const Command& command, OnFull on_full, Done done,
                 std::optional<uint32_t> slot = {});
  void Cancel(uint64_t write) override;
  // Answers kCancelled to all writes that begin from now on, and waits until the
  // others have ended, but not beyond `deadline`.
  void Drain(MonoTime deadline);
  bool draining() const { return draining_; }
  // Answers kCancelled to the writes that wait, and to all that begin later.
  // Idempotent.
  void Stop();

  ForwardingStatus counters() const;
  // The size of the writes that are being forwarded.
  size_t bytes() const;

 private:
  // A combined Ack is not sent, because a master of version 0.4 would ignore its replicas. The
  // write is sent with the level alone, and then a Wait for the replicas takes its place.
  struct CombinedWait {
    // Returns the result of the write, given the result of the Wait.
    ForwardReply Conclude(const absl::StatusOr<ForwardReply>& waited) &&;

    Ack ack;
    MonoTime deadline;
    bool cancelled = false;
    // These are set when the master has confirmed the write.
    uint64_t number = 0;  // that Begin() has returned
    std::shared_ptr<const Command> write = {};
    ForwardReply reply = {};
  };
  struct Pending {
    std::shared_ptr<const Command> command;
    Done done;
    std::unique_ptr<CombinedWait> combined = {};
  };

  // --- Listener
  void OnAnswer(ForwardAnswer answer) override;
  void OnBroken(uint64_t batch, const absl::Status& why) override;

  enum class Then { kCarryOut, kLeaveIt };
  void Step(absl::FunctionRef<void(MonoTime now)> change, Then then = Then::kCarryOut);
  // Carries out at most `actions_max` actions, and leaves the rest to the
  // thread.
  void CarryOut(size_t actions_max);
  // Moves the core's actions here; if it has none, the next batch. Returns whether there are any.
  bool TakeActions() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Fail();
  void LeaveToThread() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Execute(ForwardCore::Send& send);
  void Execute(ForwardCore::AwaitCommit& wait);
  void Execute(ForwardCore::CatchUp& wait);
  void Execute(ForwardCore::Finish& finish);
  void Execute(ForwardCore::KeepOnly& keep);
  // If the write of `finish` has reached the level of a combined Ack, begins the Wait for its
  // replicas. Returns whether the Wait has begun; if it cannot, `finish` gets the error.
  bool BeginCombinedWait(ForwardCore::Finish& finish) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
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
  std::deque<ForwardCore::Action> actions_ ABSL_GUARDED_BY(mu_);
  bool carrying_out_ ABSL_GUARDED_BY(mu_) = false;  // or about to
  bool by_thread_ ABSL_GUARDED_BY(mu_) = false;     // left to worker_
  std::optional<ForwardRoute> route_ ABSL_GUARDED_BY(mu_);
  bool route_is_new_ ABSL_GUARDED_BY(mu_) = false;
  bool used_ ABSL_GUARDED_BY(mu_) = false;  // a write has begun
  std::atomic<bool> draining_{false};       // set under mu_
  std::atomic<bool> failed_{false};         // likewise
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  MonoTime sleeps_until_ ABSL_GUARDED_BY(mu_) = MonoTime::InfiniteFuture();
  // Held by each pending write. Last: it uses the rest.
  Worker worker_{"vigil-forward", [this] { return Run(); }};
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_FORWARDER_H_
