// Awaits any asynchronous call in a C++20 coroutine. The result is an absl::StatusOr.
//
//   auto job = co_await queue.async().Pop(absl::Minutes(1));
//   auto size = co_await vigil::Await(store.async().List("l").Size(), stop_token);
//   auto set = co_await store.async().Set("k", "v", {.ttl = 30s});
//
// In a coroutine of asio, pass its completion token:
//
//   auto job = co_await vigil::Await(queue.async().Pop(wait), asio::use_awaitable);
//
// g++ 12 has two bugs in co_await expressions that a library cannot work around. It does not
// compile a braced list, such as {"a", "b"}. It also destroys a lambda's by-value captures twice,
// which matters for types such as std::string. In both cases, make the call first and await it in
// the next statement:
//
//   auto update = store.async().Update({"a", "b"}, [text](vigil::Transaction& t) { ... });
//   auto receipt = co_await update;
//
// Cancellation works as described at AsyncOperation::Cancel.
// Lifetime: do not destroy a coroutine while it awaits a call, except by destroying its io_context.
// Cancel the call instead.
#ifndef VIGIL_COROUTINE_H_
#define VIGIL_COROUTINE_H_

#include <atomic>
#include <coroutine>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <type_traits>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "vigil/async.h"

#pragma GCC visibility push(default)
namespace vigil {

// Hands a coroutine to the event loop that is to resume it. It is called on the store's callback
// thread, at the latest while the store closes. So the event loop must outlive the store's Close().
using ResumeOn = std::function<void(std::coroutine_handle<>)>;

template <typename T>
class [[nodiscard]] Awaiter {
 public:
  Awaiter(Deferred<T> call, std::stop_token cancel, ResumeOn resume)
      : call_(std::move(call)), cancel_(std::move(cancel)), resume_(std::move(resume)) {}

  bool await_ready() const { return false; }
  bool await_suspend(std::coroutine_handle<> coroutine) {
    // These two captures fit into a Done, so a call that ends at once allocates nothing here.
    auto done = [this, coroutine](absl::StatusOr<T> result) {
      result_ = std::move(result);
      if (!met_.exchange(true)) return;
      // The coroutine may destroy this Awaiter before `resume` has returned.
      if (const ResumeOn resume = std::move(resume_)) {
        resume(coroutine);
      } else {
        coroutine.resume();
      }
    };
    const AsyncOperation begun = call_.begin_(std::move(done), /*at_once=*/!resume_);
    if (!begun.accepted()) {
      result_ = begun.status();
      return false;
    }
    on_cancel_.emplace(cancel_, CancelCall{begun});
    return !met_.exchange(true);
  }
  absl::StatusOr<T> await_resume() { return std::move(result_); }

 private:
  struct CancelCall {
    void operator()() const { call.Cancel(); }

    AsyncOperation call;
  };

  Deferred<T> call_;
  std::stop_token cancel_;
  ResumeOn resume_;
  absl::StatusOr<T> result_;
  // The result callback and await_suspend both set this flag. Whichever comes second continues the
  // coroutine.
  std::atomic<bool> met_{false};
  std::optional<std::stop_callback<CancelCall>> on_cancel_;
};

// Makes `call` awaitable. Without `resume`, the coroutine continues on the callback thread, and
// must obey the rules for callbacks (node.h). However, if each key of the call is a hit in a node's
// cache, the coroutine continues at once, on its own thread. On the callback thread, one such hit
// in 256 first lets the waiting callbacks run.
template <typename T>
Awaiter<T> Await(Deferred<T> call, std::stop_token cancel = {}, ResumeOn resume = {}) {
  return {std::move(call), std::move(cancel), std::move(resume)};
}
template <typename T>
Awaiter<T> operator co_await(Deferred<T> call) {
  return Await(std::move(call));
}

namespace internal {

// Owns the handlers that wait for results on behalf of one event loop. A node may outlive that loop,
// and must then post nothing to it.
// Thread-safety: thread-safe.
class PendingHandlers {
 public:
  static std::shared_ptr<PendingHandlers> Create();
  virtual ~PendingHandlers() = default;

  // Passes a handler to `post`, and then destroys the handler. Does nothing after Shutdown(). If no
  // copy of this function is called, the last copy destroys the handler.
  using Complete = std::function<void(absl::FunctionRef<void(void* handler)> post)>;

  // Keeps `handler`, which waits for `call`.
  virtual Complete Add(std::shared_ptr<void> handler, std::shared_ptr<AsyncOperation> call) = 0;
  // Cancels the calls, destroys their handlers, and waits for each Complete that is running.
  virtual void Shutdown() = 0;
};

// An asio service, by which an execution_context reports its destruction.
template <typename ExecutionContext>
struct AsioService final : ExecutionContext::service {
  explicit AsioService(ExecutionContext& context) : ExecutionContext::service(context) {}
  void shutdown() override { pending->Shutdown(); }

  static inline typename ExecutionContext::id id;
  const std::shared_ptr<PendingHandlers> pending = PendingHandlers::Create();
};

template <typename Executor>
std::shared_ptr<PendingHandlers> PendingHandlersOf(const Executor& executor) {
  if constexpr (requires { executor.context(); }) {
    // This header includes no part of asio. The context of a service is asio::execution_context.
    using Service = typename std::remove_reference_t<decltype(executor.context())>::service;
    using Context = std::remove_reference_t<decltype(std::declval<Service&>().context())>;
    return use_service<AsioService<Context>>(static_cast<Context&>(executor.context())).pending;
  } else {
    return PendingHandlers::Create();
  }
}

}  // namespace internal

// The overload for asio and Boost.Asio 1.19 or later, whose functions are found by
// argument-dependent lookup on `token`. The coroutine continues on its own executor, and its
// cancellation slot cancels the call. If the executor's io_context is destroyed first, the call is
// cancelled, and the coroutine is destroyed as with asio's own operations. That needs the executor's
// context(), which ASIO_NO_TS_EXECUTORS removes; with that macro, close the store first.
template <typename T, typename Token>
requires(!std::is_convertible_v<Token, std::stop_token>) auto Await(Deferred<T> call, Token token) {
  const auto begin = [call](auto handler) {
    const auto begun = std::make_shared<AsyncOperation>();
    if (auto slot = get_associated_cancellation_slot(handler); slot.is_connected())
      slot.assign([begun](auto) { begun->Cancel(); });
    auto work = make_work_guard(handler);
    const auto pending = internal::PendingHandlersOf(work.get_executor());
    using Waiter = std::pair<decltype(work), decltype(handler)>;
    const auto complete =
        pending->Add(std::make_shared<Waiter>(std::move(work), std::move(handler)), begun);
    const auto done = [complete](absl::StatusOr<T> result) {
      complete([&](void* erased) {
        Waiter& waiter = *static_cast<Waiter*>(erased);
        post(waiter.first.get_executor(),
             [resume = std::move(waiter.second), result = std::move(result)]() mutable {
               resume(std::move(result));
             });
      });
    };
    *begun = call.Then(done);
    if (!begun->accepted()) done(begun->status());
  };
  return async_initiate<Token, void(absl::StatusOr<T>)>(begin, token);
}

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_COROUTINE_H_
