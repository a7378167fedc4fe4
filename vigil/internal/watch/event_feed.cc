#include "vigil/internal/watch/event_feed.h"

#include <algorithm>
#include <thread>
#include <vector>

namespace vigil {

struct EventFeed::Listeners {
  using List = std::vector<std::shared_ptr<const Listener>>;

  List Copy() {
    MutexLock lock(mu);
    return list;
  }
  // Unless it has been removed meanwhile.
  void Call(const std::shared_ptr<const Listener>& listener,
            const Event& event) {
    {
      MutexLock lock(mu);
      if (std::ranges::find(list, listener) == list.end()) return;
      calling = listener.get();
      caller = std::this_thread::get_id();
    }
    (*listener)(event);
    MutexLock lock(mu);
    calling = nullptr;
    call_ended.NotifyAll();
  }
  // Waits for a running call, unless the listener removes itself.
  void Remove(const std::shared_ptr<const Listener>& listener) {
    MutexLock lock(mu);
    std::erase(list, listener);
    while (calling == listener.get() && caller != std::this_thread::get_id())
      call_ended.Wait(mu);
  }

  Mutex mu;
  CondVar call_ended;
  List list ABSL_GUARDED_BY(mu);
  const Listener* calling ABSL_GUARDED_BY(mu) = nullptr;
  std::thread::id caller ABSL_GUARDED_BY(mu);
};

EventFeed::EventFeed(Executor& executor, Listener listener)
    : executor_(executor), listeners_(std::make_shared<Listeners>()) {
  if (!listener) return;
  MutexLock lock(listeners_->mu);
  listeners_->list.push_back(std::make_shared<Listener>(
      executor_.exceptions().Around("on_event", std::move(listener))));
}

Subscription EventFeed::Subscribe(Listener listener) {
  if (!listener) return {};
  const auto added = std::make_shared<const Listener>(
      executor_.exceptions().Around("OnEvent", std::move(listener)));
  MutexLock lock(listeners_->mu);
  listeners_->list.push_back(added);
  return Subscription([all = listeners_, added] { all->Remove(added); });
}

void EventFeed::Publish(Event event) {
  if (listeners_->Copy().empty()) return;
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
  for (const auto& listener : listeners_->Copy())
    listeners_->Call(listener, event);
}

}  // namespace vigil
