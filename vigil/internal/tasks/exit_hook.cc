#include "vigil/internal/tasks/exit_hook.h"

#include <cxxabi.h>

#include <atomic>
#include <utility>

#include "engine/base/clock.h"
#include "engine/base/fork.h"
#include "engine/base/mutex.h"

// Names the program or shared library that this code is in.
extern "C" [[gnu::visibility("hidden")]] void* __dso_handle;

namespace vigil {

struct ExitHook::State {
  // Calls `end` if nobody has begun to end the object.
  bool EndOnce(absl::FunctionRef<void()> end) {
    {
      MutexLock lock(mu);
      if (std::exchange(begun, true)) return false;
    }
    end();
    MutexLock lock(mu);
    ended = true;
    changed.NotifyAll();
    return true;
  }

  void AtExit() {
    if (origin.forked() || EndOnce(at_exit)) return;
    const MonoTime deadline = SystemClock().Mono() + patience;
    MutexLock lock(mu);
    while (!ended && changed.WaitUntil(mu, deadline)) continue;
  }

  const std::function<void()> at_exit;
  const absl::Duration patience;
  const ForkDetector origin{};
  Mutex mu{};
  CondVar changed{};
  bool begun ABSL_GUARDED_BY(mu) = false;
  bool ended ABSL_GUARDED_BY(mu) = false;
  // All states stay reachable, so that leak checkers report neither them nor
  // what `at_exit` has left.
  State* previous = nullptr;
};

ExitHook::ExitHook(std::function<void()> at_exit, absl::Duration patience)
    : state_(new State{std::move(at_exit), patience}) {
  static constinit std::atomic<State*> latest{nullptr};
  state_->previous = latest.exchange(state_);
  // atexit() with an argument: what the compiler calls for a static object.
  abi::__cxa_atexit([](void* state) { static_cast<State*>(state)->AtExit(); },
                    state_, &__dso_handle);
}

void ExitHook::Preempt(absl::FunctionRef<void()> instead) {
  state_->EndOnce(instead);
}

}  // namespace vigil
