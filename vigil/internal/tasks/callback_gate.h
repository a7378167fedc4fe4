// CallbackGate: lets callbacks through to the application until the gate is closed. This allows a
// subscription to end while its callback is running. It also keeps a thread that was abandoned on a
// hung disk from calling the application later.
//
// Thread-safety: thread-safe. No lock is held during a call.
#ifndef VIGIL_INTERNAL_TASKS_CALLBACK_GATE_H_
#define VIGIL_INTERNAL_TASKS_CALLBACK_GATE_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "engine/concurrency/mutex.h"

namespace vigil {

class CallbackGate {
 public:
  // Returns a function that calls `call` if `gate` is open. Returns an empty function if `call` is
  // empty.
  template <typename... Args>
  static std::function<void(Args...)> Guard(std::shared_ptr<CallbackGate> gate,
                                            std::function<void(Args...)> call) {
    if (!call) return {};
    return [gate = std::move(gate), call = std::move(call)](Args... args) {
      gate->Pass([&] { call(std::forward<Args>(args)...); });
    };
  }

  // Calls `call` if the gate is open.
  template <typename Call>
  void Pass(Call call) {
    Passage passage{this};
    if (!Enter(passage)) return;
    const absl::Cleanup leave = [&] { Leave(passage); };
    call();
  }

  // Lets no more calls through. Waits for the running calls, unless Close() is called from inside
  // one of them. Idempotent.
  void Close() {
    MutexLock lock(mu_);
    closed_ = true;
    while (calls_ > 0 && !IsInside()) left_.Wait(mu_);
  }

  // Returns true if this thread is in a call that the gate has let through.
  bool IsInside() const {
    for (const Passage* each = innermost_; each != nullptr; each = each->outer) {
      if (each->gate == this) return true;
    }
    return false;
  }

 private:
  // An entry in this thread's stack of entered gates. A stack is needed because a callback may
  // enter other gates, and close an outer gate from there.
  struct Passage {
    const CallbackGate* gate;
    const Passage* outer = nullptr;
  };
  static inline constinit thread_local const Passage* innermost_ = nullptr;

  // These two are never inlined. A compiler may compute the address of a thread_local variable once
  // for a whole function, but a fiber may move to another thread between two passages.
  [[gnu::noinline]] bool Enter(Passage& passage) {
    MutexLock lock(mu_);
    if (closed_) return false;
    ++calls_;
    passage.outer = std::exchange(innermost_, &passage);
    return true;
  }
  [[gnu::noinline]] void Leave(const Passage& passage) {
    innermost_ = passage.outer;
    MutexLock lock(mu_);
    if (--calls_ == 0) left_.NotifyAll();
  }

  Mutex mu_;
  CondVar left_;
  size_t calls_ ABSL_GUARDED_BY(mu_) = 0;
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_TASKS_CALLBACK_GATE_H_
