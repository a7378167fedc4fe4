// Executes the actions of the replication core (action.h), in order, on the engine, the links and
// the pending requests.
//
// This code has no thread and never waits for a peer, so the simulation can run it unchanged.
// Errors: a failed action becomes an event for the core, and the remaining actions of that step are
// skipped.
#ifndef VIGIL_REPLICATION_ACTION_EXECUTOR_H_
#define VIGIL_REPLICATION_ACTION_EXECUTOR_H_

#include <vector>

#include "engine/base/logger.h"
#include "engine/concurrency/clock.h"
#include "engine/engine.h"
#include "replication/core/replication_core.h"
#include "replication/dropped/dropped_files.h"
#include "replication/net/log_rate_limiter.h"
#include "replication/pending_requests.h"
#include "replication/protocol/action.h"
#include "replication/status_publisher.h"
#include "replication/stream/links.h"

namespace vigil::replication {

// A hook that is called around each action. The simulation uses it to check invariants and inject
// crashes.
class ActionObserver {
 public:
  virtual ~ActionObserver() = default;
  virtual void BeforeAction(const Action& action) = 0;
  // The payload of `action` may have been moved from.
  virtual void AfterAction(const Action& action, bool succeeded) = 0;
  // True if the simulated process has crashed. No further action is then executed.
  virtual bool crashed() const = 0;
};

// The components on which actions are executed.
struct ActionPorts {
  engine::Engine& engine;
  const Clock& clock;
  Logger logger;
  Links& links;
  PendingRequests& requests;
  StatusPublisher& publisher;
  ActionObserver* observer = nullptr;

  bool crashed() const { return observer != nullptr && observer->crashed(); }
};

// Executes the actions of one step. Returns their outcomes, which the core must get before any
// other event.
[[nodiscard]] std::vector<Event> ExecuteActions(Actions& actions, const ActionPorts& ports,
                                                ReplicationCore& core, DroppedFiles& dropped,
                                                LogRateLimiter& log_limiter);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_ACTION_EXECUTOR_H_
