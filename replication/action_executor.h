// ActionExecutor: executes the actions of the replication core (action.h), in
// order, on the engine, the links and the pending requests.
//
// Thread-compatible. It has no thread and waits for no peer, so the simulation
// runs this very code.
// Lifetime: the references given to the constructor must outlive it.
// Errors: a failed action becomes an event for the core, and the rest of its
// step is skipped.
#ifndef VIGIL_REPLICATION_ACTION_EXECUTOR_H_
#define VIGIL_REPLICATION_ACTION_EXECUTOR_H_

#include <cstddef>
#include <vector>

#include "absl/status/status.h"
#include "engine/base/clock.h"
#include "engine/base/logger.h"
#include "engine/engine.h"
#include "replication/core/replication_core.h"
#include "replication/dropped/dropped_files.h"
#include "replication/net/log_rate_limiter.h"
#include "replication/pending_requests.h"
#include "replication/protocol/action.h"
#include "replication/status_publisher.h"
#include "replication/stream/links.h"

namespace vigil::replication {

// Sees each action. The simulation checks invariants and injects crashes here.
class ActionObserver {
 public:
  virtual ~ActionObserver() = default;
  virtual void BeforeAction(const Action& action) = 0;
  // The payload of `action` may have been moved from.
  virtual void AfterAction(const Action& action, bool succeeded) = 0;
  // True: the process has crashed, and executes nothing more.
  virtual bool crashed() const = 0;
};

class ActionExecutor {
 public:
  // What the actions act on.
  struct Ports {
    engine::Engine& engine;
    const Clock& clock;
    Logger logger;
    Links& links;
    PendingRequests& requests;
    StatusPublisher& publisher;
    ActionObserver* observer = nullptr;
  };
  // `message_bytes`: as in Options.
  ActionExecutor(const Ports& ports, ReplicationCore& core,
                 DroppedFiles& dropped, size_t message_bytes);

  // Executes the actions of one step. Returns their outcomes, which the core
  // must get before any other event.
  [[nodiscard]] std::vector<Event> Run(Actions& actions);
  bool crashed() const { return observer_ != nullptr && observer_->crashed(); }

 private:
  void Execute(Persist& action);
  void Execute(CloseGate& action);
  void Execute(OpenGate& action);
  void Execute(ReopenGate& action);
  void Execute(ReplicateDurably& action);
  void Execute(AppendConfiguration& action);
  void Execute(RequestSync& action);
  void Execute(SyncLog& action);
  void Execute(Apply& action);
  void Execute(KeepDropped& action);
  void Execute(BeginRewind& action);
  void Execute(BeginStaging& action);
  void Execute(StageEntries& action);
  void Execute(StageLog& action);
  void Execute(CommitStaging& action);
  void Execute(DropStaging& action);
  void Execute(SettleDropped& action);
  void Execute(Dial& action);
  void Execute(CloseLink& action);
  void Execute(Feed& action);
  void Execute(FeedKeys& action);
  void Execute(SendKeys& action);
  void Execute(SendAck& action);
  void Execute(AskRound& action);
  void Execute(TellRead& action);
  void Execute(AnswerFence& action);
  void Execute(AnswerPromote& action);
  void Execute(AnswerReplicaOf& action);
  void Execute(AnswerRead& action);
  void Execute(AnswerChange& action);
  void Execute(Report& action);
  void Skip(Action& action);
  // False: the action has failed, and the rest of the step is skipped.
  bool Check(const absl::Status& status, LinkId link);
  bool CheckBarrier(const absl::Status& status);
  MemberView view() const;

  engine::Engine& engine_;
  const Clock& clock_;
  const Logger logger_;
  Links& links_;
  PendingRequests& requests_;
  StatusPublisher& publisher_;
  ActionObserver* const observer_;
  ReplicationCore& core_;
  DroppedFiles& dropped_;
  const size_t message_bytes_;
  LogRateLimiter log_limiter_;
  std::vector<Event> outcomes_;  // of the current step
  bool failed_ = false;          // likewise
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_ACTION_EXECUTOR_H_
