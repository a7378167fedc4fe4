// The feeds that notify the application of a node's role, its events and its shutdown.
#ifndef VIGIL_INTERNAL_WATCH_FEEDS_H_
#define VIGIL_INTERNAL_WATCH_FEEDS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <utility>

#include "engine/base/exception_barrier.h"
#include "engine/concurrency/executor.h"
#include "engine/concurrency/mutex.h"
#include "vigil/internal/watch/listeners.h"
#include "vigil/options.h"
#include "vigil/status.h"
#include "vigil/subscription.h"

namespace vigil {

// RoleFeed: delivers the role of a node to subscribers.
//
// Level-triggered: each subscriber gets the present view when it subscribes and the latest view
// after that, never an old one after a newer one. A slow subscriber misses views in between, but
// never the last one.
//
// Thread-safe. `executor` must outlive the feed, and be stopped before the feed is destroyed.
// Subscriptions may outlive both.
class RoleFeed {
 public:
  explicit RoleFeed(Executor& executor) : executor_(executor) {}

  void Publish(const RoleView& view);

  Subscription Subscribe(std::function<void(const RoleView&)> listener);

  RoleView latest() const;

 private:
  // Posts a delivery, unless one is already queued. One is enough, because a delivery reads the
  // latest view when it runs.
  void Post() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Deliver();
  // Returns the current view, or nullopt if `seen` is already its version. Sets `seen` to that
  // version.
  std::optional<RoleView> Unseen(uint64_t& seen) const;

  Executor& executor_;
  Listeners<> listeners_;
  mutable Mutex mu_;
  RoleView view_ ABSL_GUARDED_BY(mu_);
  uint64_t version_ ABSL_GUARDED_BY(mu_) = 1;
  bool posted_ ABSL_GUARDED_BY(mu_) = false;
};

// EventFeed: delivers events to the application, in order, on the callback thread.
//
// Unlike RoleFeed, this feed delivers every event, and not only the latest. But an application that
// blocks must not delay the sentinel. So at most kEventsMax events are queued, and a further event
// displaces the oldest. The next event that is delivered says how many events were dropped before
// it.
//
// Thread-safe. `executor` must outlive the feed, and be stopped before the feed is destroyed.
class EventFeed {
 public:
  // This many events take about 1 MiB. A failover causes about twenty events.
  static constexpr size_t kEventsMax = 10'000;
  using Listener = std::function<void(const Event&)>;

  // `listener` may be empty.
  EventFeed(Executor& executor, Listener listener)
      : executor_(executor), of_options_(Subscribe(std::move(listener), "on_event")) {}

  // Implements Node::OnEvent. The subscription may outlive the feed. `name` identifies the listener
  // in the log if it throws.
  Subscription Subscribe(Listener listener, const char* name = "OnEvent");

  void Publish(Event event);

 private:
  // Delivers one event. The next event gets a new task, so that other tasks can run in between.
  void Deliver();

  Executor& executor_;
  Listeners<const Event&> listeners_;
  const Subscription of_options_;
  Mutex mu_;
  // Invariant: while this queue is not empty, one Deliver() task is posted.
  std::deque<Event> events_ ABSL_GUARDED_BY(mu_);
  // The number of events dropped before events_.front().
  uint64_t missed_ ABSL_GUARDED_BY(mu_) = 0;
};

// CloseFeed: the listeners of Store::OnClose.
//
// Thread-safety: thread-safe. Lifetime: a subscription may outlive it.
class CloseFeed {
 public:
  explicit CloseFeed(ExceptionBarrier exceptions) : exceptions_(std::move(exceptions)) {}

  // After Publish(), the listener is called at once.
  Subscription Subscribe(std::function<void()> call);

  // Calls each listener, on this thread. Idempotent.
  void Publish();

 private:
  const ExceptionBarrier exceptions_;
  Listeners<> listeners_;
  Mutex mu_;
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WATCH_FEEDS_H_
