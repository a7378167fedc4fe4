// Subscription: keeps a callback registered with a node or a client.
#ifndef VIGIL_SUBSCRIPTION_H_
#define VIGIL_SUBSCRIPTION_H_

#include <functional>
#include <utility>

#pragma GCC visibility push(default)
namespace vigil {

// Ends the subscription when destroyed: its callback is never called again. The destructor waits
// for a call that is running, so do not hold a lock that the callback takes. (A subscription that
// is destroyed inside its own callback does not wait; that call is the last one.)
// Thread-safety: thread-compatible. Lifetime: it may outlive the node or client.
class [[nodiscard]] Subscription {
 public:
  Subscription() = default;
  explicit Subscription(std::function<void()> cancel) : cancel_(std::move(cancel)) {}
  ~Subscription() { Cancel(); }
  Subscription(Subscription&& other) noexcept : cancel_(std::exchange(other.cancel_, nullptr)) {}
  Subscription& operator=(Subscription&& other) noexcept {
    if (this != &other) {
      Cancel();
      cancel_ = std::exchange(other.cancel_, nullptr);
    }
    return *this;
  }
  // Ends the subscription now, in the same way as the destructor. Idempotent.
  void Cancel() {
    if (auto cancel = std::exchange(cancel_, nullptr)) cancel();
  }

 private:
  std::function<void()> cancel_;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_SUBSCRIPTION_H_
