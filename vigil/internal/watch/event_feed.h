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
#include <utility>

#include "engine/base/executor.h"
#include "engine/base/mutex.h"
#include "vigil/internal/watch/listeners.h"
#include "vigil/options.h"
#include "vigil/subscription.h"

namespace vigil {

// Thread-safe. `executor` must outlive the feed, and be stopped before the feed
// is destroyed.
class EventFeed {
 public:
  // About 1 MiB. A failover causes some twenty events.
  static constexpr size_t kEventsMax = 10'000;
  using Listener = std::function<void(const Event&)>;

  // `listener` may be empty.
  EventFeed(Executor& executor, Listener listener)
      : executor_(executor),
        of_options_(Subscribe(std::move(listener), "on_event")) {}

  // As Node::OnEvent. The subscription may outlive the feed. `name` is for the log.
  Subscription Subscribe(Listener listener, const char* name = "OnEvent") {
    if (!listener) return {};
    return listeners_.Add(
        executor_.exceptions().Around(name, std::move(listener)));
  }

  void Publish(Event event) {
    if (listeners_.empty()) return;
    MutexLock lock(mu_);
    if (events_.empty()) executor_.Post([this] { Deliver(); });
    events_.push_back(std::move(event));
    if (events_.size() <= kEventsMax) return;
    events_.pop_front();
    ++missed_;
  }

 private:
  // Delivers one event; then the other tasks of the executor get their turn.
  void Deliver() {
    Event event;
    {
      MutexLock lock(mu_);
      event = std::move(events_.front());
      events_.pop_front();
      event.missed = std::exchange(missed_, 0);
      if (!events_.empty()) executor_.Post([this] { Deliver(); });
    }
    listeners_.Call(event);
  }

  Executor& executor_;
  Listeners<const Event&> listeners_;
  const Subscription of_options_;
  Mutex mu_;
  // While there are any, one task is posted.
  std::deque<Event> events_ ABSL_GUARDED_BY(mu_);
  uint64_t missed_ ABSL_GUARDED_BY(mu_) = 0;  // before the first event
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WATCH_EVENT_FEED_H_
