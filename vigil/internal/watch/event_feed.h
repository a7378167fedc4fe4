// EventFeed: delivers events to the application, in order, on the callback
// thread.
//
// Every event counts, not only the latest. But an application that blocks must
// not hold up the sentinel. So at most kEventsMax events wait; a further one
// pushes out the oldest, and the next event that is delivered says how many are
// missing before it.
#ifndef VIGIL_INTERNAL_WATCH_EVENT_FEED_H_
#define VIGIL_INTERNAL_WATCH_EVENT_FEED_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <utility>

#include "engine/base/mutex.h"
#include "vigil/internal/tasks/executor.h"
#include "vigil/node.h"
#include "vigil/options.h"

namespace vigil {

// Thread-safe. `executor` must outlive the feed, and be stopped before the feed
// is destroyed.
class EventFeed {
 public:
  // About 1 MiB. A failover causes some twenty events.
  static constexpr size_t kEventsMax = 10'000;
  using Listener = std::function<void(const Event&)>;

  // `listener` may be empty.
  EventFeed(Executor& executor, Listener listener);

  // As Node::OnEvent. The subscription may outlive the feed.
  Subscription Subscribe(Listener listener);
  void Publish(Event event);

 private:
  struct Listeners;

  void Deliver();

  Executor& executor_;
  const std::shared_ptr<Listeners> listeners_;
  Mutex mu_;
  std::deque<Event> events_ ABSL_GUARDED_BY(mu_);
  uint64_t missed_ ABSL_GUARDED_BY(mu_) = 0;  // before the first event
  bool posted_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WATCH_EVENT_FEED_H_
