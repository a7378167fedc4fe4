// CloseFeed: the listeners of Store::OnClose.
//
// Thread-safety: thread-safe. Lifetime: a subscription may outlive it.
#ifndef VIGIL_INTERNAL_WATCH_CLOSE_FEED_H_
#define VIGIL_INTERNAL_WATCH_CLOSE_FEED_H_

#include <functional>
#include <utility>

#include "engine/base/exception_barrier.h"
#include "engine/base/mutex.h"
#include "vigil/internal/watch/listeners.h"
#include "vigil/subscription.h"

namespace vigil {

class CloseFeed {
 public:
  explicit CloseFeed(ExceptionBarrier exceptions)
      : exceptions_(std::move(exceptions)) {}

  // After Publish(), the listener is called at once.
  Subscription Subscribe(std::function<void()> call) {
    if (!call) return {};
    if (const MutexLock lock(mu_); !closed_)
      return listeners_.Add(exceptions_.Around("OnClose", std::move(call)));
    call();
    return {};
  }

  // Calls each listener, on this thread. Idempotent.
  void Publish() {
    if (const MutexLock lock(mu_); std::exchange(closed_, true)) return;
    listeners_.Call();
  }

 private:
  const ExceptionBarrier exceptions_;
  Listeners<> listeners_;
  Mutex mu_;
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WATCH_CLOSE_FEED_H_
