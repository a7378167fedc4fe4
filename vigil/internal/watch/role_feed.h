// RoleFeed: delivers the role of a node to subscribers.
//
// Level-triggered: each subscriber gets the present view when it subscribes and
// the latest view after that, never an old one after a newer one. A slow
// subscriber misses views in between, but never the last one.
#ifndef VIGIL_INTERNAL_WATCH_ROLE_FEED_H_
#define VIGIL_INTERNAL_WATCH_ROLE_FEED_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "engine/base/executor.h"
#include "engine/base/mutex.h"
#include "vigil/internal/watch/listeners.h"
#include "vigil/status.h"
#include "vigil/subscription.h"

namespace vigil {

// Thread-safe. `executor` must outlive the feed, and be stopped before the feed
// is destroyed. Subscriptions may outlive both.
class RoleFeed {
 public:
  explicit RoleFeed(Executor& executor) : executor_(executor) {}

  void Publish(const RoleView& view) {
    const MutexLock lock(mu_);
    if (view == view_) return;
    view_ = view;
    ++version_;
    Post();
  }

  Subscription Subscribe(std::function<void(const RoleView&)> listener) {
    auto call = executor_.exceptions().Around("OnRole", std::move(listener));
    Subscription added = listeners_.Add(
        [this, call = std::move(call), seen = uint64_t{0}]() mutable {
          if (const std::optional<RoleView> view = Unseen(seen)) call(*view);
        });
    const MutexLock lock(mu_);
    Post();
    return added;
  }

  RoleView latest() const {
    const MutexLock lock(mu_);
    return view_;
  }

 private:
  // A delivery that has not begun yet will deliver the latest view, so one at a
  // time is enough.
  void Post() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    if (listeners_.empty() || std::exchange(posted_, true)) return;
    executor_.Post([this] { Deliver(); });
  }
  void Deliver() {
    {
      const MutexLock lock(mu_);
      posted_ = false;
    }
    listeners_.Call();
  }
  // The view, unless `seen` is its version, as it is afterwards.
  std::optional<RoleView> Unseen(uint64_t& seen) const {
    const MutexLock lock(mu_);
    if (std::exchange(seen, version_) == version_) return std::nullopt;
    return view_;
  }

  Executor& executor_;
  Listeners<> listeners_;
  mutable Mutex mu_;
  RoleView view_ ABSL_GUARDED_BY(mu_);
  uint64_t version_ ABSL_GUARDED_BY(mu_) = 1;
  bool posted_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WATCH_ROLE_FEED_H_
