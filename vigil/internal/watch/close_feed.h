// CloseFeed: the listeners of Store::OnClose.
//
// Thread-safety: thread-safe. Lifetime: a subscription may outlive it.
#ifndef VIGIL_INTERNAL_WATCH_CLOSE_FEED_H_
#define VIGIL_INTERNAL_WATCH_CLOSE_FEED_H_

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "engine/base/fork.h"
#include "engine/base/mutex.h"
#include "vigil/internal/tasks/callback_gate.h"
#include "vigil/internal/tasks/exception_barrier.h"
#include "vigil/subscription.h"

namespace vigil {

class CloseFeed {
 public:
  Subscription Subscribe(std::function<void()> call) {
    if (!call) return {};
    const auto listener = std::make_shared<Listener>();
    listener->call = std::move(call);
    if (!Add(listener)) listener->call();
    return Subscription([listener, origin = ForkDetector()] {
      if (!origin.forked()) listener->gate.Close();
    });
  }

  // Calls each listener, on this thread. Idempotent.
  void Publish(const ExceptionBarrier& exceptions) {
    std::vector<std::weak_ptr<Listener>> all;
    {
      MutexLock lock(mu_);
      closed_ = true;
      all.swap(listeners_);
    }
    for (const auto& each : all) {
      if (const auto listener = each.lock())
        listener->gate.Pass([&] { exceptions.Run("OnClose", listener->call); });
    }
  }

 private:
  struct Listener {
    CallbackGate gate;
    std::function<void()> call;
  };

  bool Add(const std::shared_ptr<Listener>& listener) {
    MutexLock lock(mu_);
    std::erase_if(listeners_, [](const auto& each) { return each.expired(); });
    if (!closed_) listeners_.push_back(listener);
    return !closed_;
  }

  Mutex mu_;
  std::vector<std::weak_ptr<Listener>> listeners_ ABSL_GUARDED_BY(mu_);
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WATCH_CLOSE_FEED_H_
