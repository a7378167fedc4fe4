// Listeners: functions of the application that are called together, each for as long as its
// Subscription lives. A subscription may end at any time, also within its own call.
//
// Thread-safety: thread-safe. No lock is held during a call.
// Lifetime: a subscription owns its function, and may outlive the list.
#ifndef VIGIL_INTERNAL_WATCH_LISTENERS_H_
#define VIGIL_INTERNAL_WATCH_LISTENERS_H_

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "engine/concurrency/fork.h"
#include "engine/concurrency/mutex.h"
#include "vigil/internal/tasks/callback_gate.h"
#include "vigil/subscription.h"

namespace vigil {

template <typename... Args>
class Listeners {
 public:
  Subscription Add(std::function<void(Args...)> call) {
    const auto added = std::make_shared<Listener>();
    added->call = std::move(call);
    const MutexLock lock(mu_);
    Prune();
    list_.push_back(added);
    return Subscription([added, origin = ForkDetector()] {
      if (!origin.forked()) added->gate.Close();
    });
  }

  // Calls each listener on this thread, the oldest first.
  void Call(Args... args) {
    for (const std::weak_ptr<Listener>& each : Copy()) {
      if (const auto listener = each.lock()) listener->gate.Pass([&] { listener->call(args...); });
    }
  }

  bool empty() { return Copy().empty(); }

 private:
  struct Listener {
    CallbackGate gate;
    std::function<void(Args...)> call;
  };

  std::vector<std::weak_ptr<Listener>> Copy() {
    const MutexLock lock(mu_);
    Prune();
    return list_;
  }
  void Prune() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    std::erase_if(list_, [](const auto& each) { return each.expired(); });
  }

  Mutex mu_;
  std::vector<std::weak_ptr<Listener>> list_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WATCH_LISTENERS_H_
