#include "vigil/internal/tasks/exit_hook.h"

#include <cxxabi.h>

#include <atomic>
#include <utility>
#include <variant>

#include "engine/concurrency/fork.h"
#include "engine/concurrency/limit.h"
#include "vigil/internal/tasks/one_shot.h"

// Names the program or shared library that this code is in.
extern "C" [[gnu::visibility("hidden")]] void* __dso_handle;

namespace vigil {

struct ExitHook::State {
  // Calls `end` if nobody has begun to end the object.
  bool EndOnce(absl::FunctionRef<void()> end) {
    if (begun.exchange(true)) return false;
    end();
    return ended.Set({});
  }

  void AtExit() {
    if (!origin.forked() && !EndOnce(at_exit)) ended.Await(Limit::In(patience));
  }

  const std::function<void()> at_exit;
  const absl::Duration patience;
  const ForkDetector origin{};
  std::atomic<bool> begun{false};
  OneShot<std::monostate> ended{};
  // All states stay reachable, so that leak checkers report neither them nor
  // what `at_exit` has left.
  State* previous = nullptr;
};

ExitHook::ExitHook(std::function<void()> at_exit, absl::Duration patience)
    : state_(new State{std::move(at_exit), patience}) {
  static constinit std::atomic<State*> latest{nullptr};
  state_->previous = latest.exchange(state_);
  // atexit() with an argument: what the compiler calls for a static object.
  abi::__cxa_atexit([](void* state) { static_cast<State*>(state)->AtExit(); }, state_,
                    &__dso_handle);
}

void ExitHook::Preempt(absl::FunctionRef<void()> instead) { state_->EndOnce(instead); }

}  // namespace vigil
