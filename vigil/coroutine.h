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
// Lifetime: do not destroy a coroutine while it awaits a call. Cancel the call instead.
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

#include "absl/status/statusor.h"
#include "vigil/async.h"

#pragma GCC visibility push(default)
namespace vigil {

// Hands a coroutine to the event loop that is to resume it. It is called on the store's callback
// thread.
using ResumeOn = std::function<void(std::coroutine_handle<>)>;

template <typename T>
class [[nodiscard]] Awaiter {
 public:
  Awaiter(Deferred<T> call, std::stop_token cancel, ResumeOn resume)
      : call_(std::move(call)), cancel_(std::move(cancel)), resume_(std::move(resume)) {}

  bool await_ready() const { return false; }
  bool await_suspend(std::coroutine_handle<> coroutine) {
    auto done = [this, coroutine, resume = resume_](absl::StatusOr<T> result) {
      result_ = std::move(result);
      if (met_.exchange(true)) {
        if (resume) {
          resume(coroutine);
        } else {
          coroutine.resume();
        }
      }
    };
    const AsyncOperation begun = call_.begin_(std::move(done), /*at_once=*/!resume_);
    if (!begun.accepted()) {
      result_ = begun.status();
      return false;
    }
    on_cancel_.emplace(cancel_, [begun] { begun.Cancel(); });
    return !met_.exchange(true);
  }
  absl::StatusOr<T> await_resume() { return std::move(result_); }

 private:
  Deferred<T> call_;
  std::stop_token cancel_;
  ResumeOn resume_;
  absl::StatusOr<T> result_;
  // The result callback and await_suspend both set this flag. Whichever comes second continues the
  // coroutine.
  std::atomic<bool> met_{false};
  std::optional<std::stop_callback<std::function<void()>>> on_cancel_;
};

// Makes `call` awaitable. Without `resume`, the coroutine continues on the callback thread, and
// must obey the rules for callbacks (node.h). However, if a node's cache has a fresh value for each
// key of the call, the coroutine continues at once, on its own thread.
template <typename T>
Awaiter<T> Await(Deferred<T> call, std::stop_token cancel = {}, ResumeOn resume = {}) {
  return {std::move(call), std::move(cancel), std::move(resume)};
}
template <typename T>
Awaiter<T> operator co_await(Deferred<T> call) {
  return Await(std::move(call));
}

// The overload for asio and Boost.Asio 1.19 or later, whose functions are found by
// argument-dependent lookup on `token`. The coroutine continues on its own executor, and its
// cancellation slot cancels the call.
template <typename T, typename Token>
requires(!std::is_convertible_v<Token, std::stop_token>) auto Await(Deferred<T> call, Token token) {
  const auto begin = [call](auto handler) {
    const auto begun = std::make_shared<AsyncOperation>();
    if (auto slot = get_associated_cancellation_slot(handler); slot.is_connected())
      slot.assign([begun](auto) { begun->Cancel(); });
    const auto work = make_work_guard(handler);
    const auto resume = std::make_shared<decltype(handler)>(std::move(handler));
    const auto done = [work, resume](absl::StatusOr<T> result) {
      post(work.get_executor(),
           [resume, result = std::move(result)]() mutable { (*resume)(std::move(result)); });
    };
    *begun = call.Then(done);
    if (!begun->accepted()) done(begun->status());
  };
  return async_initiate<Token, void(absl::StatusOr<T>)>(begin, token);
}

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_COROUTINE_H_
