#include "vigil/watch/event_feed.h"

namespace vigil {

void EventFeed::Publish(Event event) {
  if (!listener_) return;
  MutexLock lock(mu_);
  if (events_.size() == kEventsMax) {
    events_.pop_front();
    ++missed_;
  }
  events_.push_back(std::move(event));
  if (std::exchange(posted_, true)) return;
  executor_.Post([this] { Deliver(); });
}

// Delivers one event; then the other tasks of the executor get their turn.
void EventFeed::Deliver() {
  Event event;
  {
    MutexLock lock(mu_);
    event = std::move(events_.front());
    events_.pop_front();
    event.missed = std::exchange(missed_, 0);
    posted_ = !events_.empty();
    if (posted_) executor_.Post([this] { Deliver(); });
  }
  listener_(event);
}

}  // namespace vigil
