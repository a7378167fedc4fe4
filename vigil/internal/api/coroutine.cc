#include "vigil/coroutine.h"

#include <map>

#include "absl/cleanup/cleanup.h"
#include "engine/concurrency/mutex.h"

namespace vigil::internal {
namespace {

class PendingHandlersImpl final : public PendingHandlers,
                                  public std::enable_shared_from_this<PendingHandlersImpl> {
 public:
  Complete Add(std::shared_ptr<void> handler, std::shared_ptr<AsyncOperation> call) override {
    const auto ticket = std::make_shared<Ticket>(shared_from_this());
    {
      const MutexLock lock(mu_);
      if (!is_shut_down_) waiters_[ticket.get()] = {std::move(handler), std::move(call)};
    }
    return [ticket](absl::FunctionRef<void(void*)> post) { ticket->owner->Remove(*ticket, post); };
  }

  void Shutdown() override {
    Waiters abandoned;
    {
      const MutexLock lock(mu_);
      is_shut_down_ = true;
      abandoned.swap(waiters_);
      while (completing_ > 0) idle_.Wait(mu_);
    }
    for (const auto& [ticket, waiter] : abandoned) waiter.call->Cancel();
  }

 private:
  // Identifies a waiter. A handler that is never completed would keep its event loop running.
  struct Ticket {
    explicit Ticket(std::shared_ptr<PendingHandlersImpl> of) : owner(std::move(of)) {}
    ~Ticket() {
      owner->Remove(*this, [](void*) {});
    }

    const std::shared_ptr<PendingHandlersImpl> owner;
  };
  struct Waiter {
    std::shared_ptr<void> handler;
    std::shared_ptr<AsyncOperation> call;
  };
  using Waiters = std::map<const Ticket*, Waiter>;

  void Remove(const Ticket& ticket, absl::FunctionRef<void(void*)> post) {
    Waiters::node_type taken;
    {
      const MutexLock lock(mu_);
      taken = waiters_.extract(&ticket);
      if (taken.empty()) return;
      ++completing_;
    }
    const absl::Cleanup end = [&] {
      taken = {};  // The handler's destructor uses the event loop, too.
      const MutexLock lock(mu_);
      if (--completing_ == 0) idle_.NotifyAll();
    };
    post(taken.mapped().handler.get());
  }

  Mutex mu_;
  CondVar idle_;
  Waiters waiters_ ABSL_GUARDED_BY(mu_);
  int completing_ ABSL_GUARDED_BY(mu_) = 0;
  bool is_shut_down_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace

std::shared_ptr<PendingHandlers> PendingHandlers::Create() {
  return std::make_shared<PendingHandlersImpl>();
}

}  // namespace vigil::internal
