// Monitor: the shell around the sentinel's core. One thread owns the core. It steps the core for
// every event and whenever the core's timer is due, and executes the actions that the core returns.
//
//   questions to Answer() ──┬─▶ queue ─▶ Sentinel::Step ─▶ actions
//   the transport's answers ┘
//
// An action sends a message, calls the local member, saves the state, or announces an event.
//
// Time: that of Ports::clock.
// Thread-safety: all public methods may be called from any thread.
// Lifetime: the ports must outlive it. After Stop() it calls no port any more, and answers every
// question with kUnavailable.
#ifndef VIGIL_SENTINEL_MONITOR_H_
#define VIGIL_SENTINEL_MONITOR_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/pending_calls.h"
#include "engine/concurrency/thread.h"
#include "replication/protocol/member.h"
#include "sentinel/event_queue.h"
#include "sentinel/protocol/options.h"
#include "sentinel/protocol/persistent_state.h"
#include "sentinel/protocol/status.h"
#include "sentinel/protocol/transport.h"
#include "sentinel/sentinel.h"

namespace vigil::sentinel {

class Monitor final : public Answerer {
 public:
  struct Ports {
    Transport& transport;
    replication::MemberPort& member;
    const Clock& clock;
    // Saves the bytes. They are durable when it returns OK. May block.
    std::function<absl::Status(const std::string& bytes)> save;
    // Called on the monitor's thread; must not block or call the monitor.
    std::function<void(const SentinelEvent&)> announce;
    // Called if an allocation fails in a step, after which the sentinel stops voting. May be empty.
    std::function<void()> on_out_of_memory = nullptr;
    // Returns the application's text for each answer to a ping (Pong::note). Called on the
    // monitor's thread; must not block. May be empty.
    std::function<std::string()> note = nullptr;
  };

  // `state` is what was last saved under this identity, {} at the first start.
  Monitor(const Options& options, const PersistentState& state, Ports ports);
  ~Monitor() override { Stop(); }

  void Start();
  void Stop();  // idempotent
  // Changes the options, without waiting for them to take effect. REQUIRES: only quorum,
  // down_after, failover_timeout, profile, join and upstream have changed, and they are in their
  // ranges.
  void SetOptions(const Options& options);

  // Notifies the monitor that the local member has changed, so that it steps the core now.
  void MemberChanged() { queue_->Nudge(); }

  void Answer(Question question,
              std::function<void(absl::StatusOr<sentinel::Answer>)> reply) override;

  // Requests a handover; FailoverAsked describes the arguments. `done` is called once, on any
  // thread. It may be called after the deadline if the monitor's thread is blocked on the disk.
  void AskFailover(std::string target, MonoTime deadline, bool leaving,
                   std::function<void(absl::Status)> done);

  Status status() const;
  // These return members of status() without copying the whole status.
  std::optional<MonoTime> no_quorum_since() const;
  Voters voters() const;

  // The two steps of a forced recovery. Each blocks, at most until `deadline`, and has the errors
  // of Admin::Recover. Recover() returns the name of the new master.
  absl::StatusOr<RecoveryPlan> PlanRecovery(MonoTime deadline);
  absl::StatusOr<std::string> Recover(const RecoveryPlan& plan, MonoTime deadline);
  // Makes this node the master and only member, without a majority (NodeAdmin::TakeOver).
  // REQUIRES: the group is in the available mode, and this node's options ask for that mode.
  absl::Status TakeOver(MonoTime deadline);
  // Makes waiting and future calls of PlanRecovery(), Recover() and TakeOver() return kCancelled.
  void CancelRecovery();

 private:
  using Questions = PendingCalls<absl::StatusOr<sentinel::Answer>>;
  // The limit on unanswered questions. It is far more than a group of seven sentinels can have at
  // once, so only a caller that is not a sentinel reaches it.
  static constexpr size_t kQuestionsMax = 1024;

  void Run();
  void StepAndExecute(const Event& event);
  // One overload for each action.
  void Execute(Ask& action);
  void Execute(SendReply& action);
  void Execute(PassToMember& action);
  void Execute(SaveState& action);
  void Execute(sentinel::Announce& action);
  void Execute(DrainMember& action) { ports_.member.Drain(action.request); }
  void Abandon(const Action& action);
  void AskOwnMember(const Question& question, std::function<void(sentinel::Answer)> done);

  const Options options_;  // The initial options. SetOptions() does not change this copy.
  std::atomic<int64_t> failover_timeout_ms_{absl::ToInt64Milliseconds(options_.failover_timeout)};
  const Ports ports_;
  // Shared with callbacks that may run after the monitor is gone.
  const std::shared_ptr<EventQueue> queue_ = std::make_shared<EventQueue>();
  // The questions without an answer yet. (A member whose disk failed never answers.)
  const std::shared_ptr<Questions> pending_ = std::make_shared<Questions>(kQuestionsMax);

  std::unique_ptr<Sentinel> core_;  // Only the monitor's thread accesses the core.
  std::string save_failure_;        // Set if a save failed in this step. Later actions are skipped.

  mutable Mutex mu_;
  Status status_ ABSL_GUARDED_BY(mu_);
  MonoTime status_at_ ABSL_GUARDED_BY(mu_);
  bool cancelled_ ABSL_GUARDED_BY(mu_) = false;
  CondVar status_changed_;

  Thread thread_;  // Declared last, because it uses all other members.
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_MONITOR_H_
