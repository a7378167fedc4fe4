// NodeCallbacks: all the ways in which a node calls the application.
//
// Thread-safe. It is built before the other parts of a node, and outlives them.
#ifndef VIGIL_INTERNAL_NODE_NODE_CALLBACKS_H_
#define VIGIL_INTERNAL_NODE_NODE_CALLBACKS_H_

#include <memory>

#include "engine/base/executor.h"
#include "engine/base/logger.h"
#include "vigil/internal/tasks/callback_gate.h"
#include "vigil/internal/watch/close_feed.h"
#include "vigil/internal/watch/dropped_feed.h"
#include "vigil/internal/watch/event_feed.h"
#include "vigil/internal/watch/reporter.h"
#include "vigil/internal/watch/role_feed.h"
#include "vigil/options.h"

namespace vigil {

struct NodeCallbacks {
  explicit NodeCallbacks(const Options& options)
      : reporter(options),
        on_dropped_writes(CallbackGate::Guard(gate, options.on_dropped_writes)),
        events(executor, CallbackGate::Guard(gate, options.on_event)) {}

  // Once it is closed, on_event and on_dropped_writes are not called.
  const std::shared_ptr<CallbackGate> gate = std::make_shared<CallbackGate>();
  const Reporter reporter;
  const Logger logger = reporter.logger();
  const decltype(Options::on_progress) on_progress = reporter.on_progress();
  const DroppedListener on_dropped_writes;
  // Begins to run callbacks when the node is open.
  Executor executor{{.begun = false, .exceptions = reporter.exceptions()}};
  RoleFeed roles{executor};
  EventFeed events;
  CloseFeed closing{reporter.exceptions()};
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_NODE_NODE_CALLBACKS_H_
