// Executes the actions of the replication core (action.h), in order, on the
// engine, the links and the pending requests.
//
// It has no thread and waits for no peer, so the simulation runs this very code.
// Errors: a failed action becomes an event for the core, and the rest of its
// step is skipped.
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

// What the actions act on.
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

// Executes the actions of one step. Returns their outcomes, which the core
// must get before any other event.
[[nodiscard]] std::vector<Event> ExecuteActions(Actions& actions, const ActionPorts& ports,
                                                ReplicationCore& core, DroppedFiles& dropped,
                                                LogRateLimiter& log_limiter);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_ACTION_EXECUTOR_H_
