#include "vigil/internal/watch/feeds.h"

namespace vigil {

void RoleFeed::Publish(const RoleView& view) {
  const MutexLock lock(mu_);
  if (view == view_) return;
  view_ = view;
  ++version_;
  Post();
}

Subscription RoleFeed::Subscribe(std::function<void(const RoleView&)> listener) {
  auto call = executor_.exceptions().Around("OnRole", std::move(listener));
  Subscription added = listeners_.Add([this, call = std::move(call), seen = uint64_t{0}]() mutable {
    if (const std::optional<RoleView> view = Unseen(seen)) call(*view);
  });
  const MutexLock lock(mu_);
  Post();
  return added;
}

RoleView RoleFeed::latest() const {
  const MutexLock lock(mu_);
  return view_;
}

void RoleFeed::Post() {
  if (listeners_.empty() || std::exchange(posted_, true)) return;
  executor_.Post([this] { Deliver(); });
}

void RoleFeed::Deliver() {
  {
    const MutexLock lock(mu_);
    posted_ = false;
  }
  listeners_.Call();
}

std::optional<RoleView> RoleFeed::Unseen(uint64_t& seen) const {
  const MutexLock lock(mu_);
  if (std::exchange(seen, version_) == version_) return std::nullopt;
  return view_;
}

Subscription EventFeed::Subscribe(Listener listener, const char* name) {
  if (!listener) return {};
  return listeners_.Add(executor_.exceptions().Around(name, std::move(listener)));
}

void EventFeed::Publish(Event event) {
  if (listeners_.empty()) return;
  MutexLock lock(mu_);
  if (events_.empty()) executor_.Post([this] { Deliver(); });
  events_.push_back(std::move(event));
  if (events_.size() <= kEventsMax) return;
  events_.pop_front();
  ++missed_;
}

void EventFeed::Deliver() {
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

Subscription CloseFeed::Subscribe(std::function<void()> call) {
  if (!call) return {};
  if (const MutexLock lock(mu_); !closed_)
    return listeners_.Add(exceptions_.Around("OnClose", std::move(call)));
  call();
  return {};
}

void CloseFeed::Publish() {
  if (const MutexLock lock(mu_); std::exchange(closed_, true)) return;
  listeners_.Call();
}

}  // namespace vigil
