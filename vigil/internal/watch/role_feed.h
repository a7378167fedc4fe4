// RoleFeed: delivers the role of a node to subscribers.
//
// Level-triggered: each subscriber gets the present view when it subscribes and
// the latest view after that, never an old one after a newer one. A slow
// subscriber misses views in between, but never the last one.
#ifndef VIGIL_INTERNAL_WATCH_ROLE_FEED_H_
#define VIGIL_INTERNAL_WATCH_ROLE_FEED_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "engine/base/mutex.h"
#include "vigil/internal/tasks/executor.h"
#include "vigil/node.h"
#include "vigil/status.h"

namespace vigil {

// Thread-safe. Subscriptions may outlive the feed. After the executor has
// stopped, nothing is delivered.
class RoleFeed {
 public:
  // `executor` outlives the feed.
  explicit RoleFeed(Executor& executor);

  void Publish(const RoleView& view);
  Subscription Subscribe(std::function<void(const RoleView&)> listener);
  RoleView latest() const;

 private:
  struct Listener;
  struct State;

  void Post();
  static void Deliver(State& state);

  Executor& executor_;
  const std::shared_ptr<State> state_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WATCH_ROLE_FEED_H_
