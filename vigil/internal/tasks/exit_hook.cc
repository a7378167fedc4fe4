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
  // Calls `end` and returns true on the first call. Later calls do nothing and return false.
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
  // Links all states into a list that stays reachable. Leak checkers then report neither the states
  // nor the objects that `at_exit` does not free.
  State* previous = nullptr;
};

ExitHook::ExitHook(std::function<void()> at_exit, absl::Duration patience)
    : state_(new State{std::move(at_exit), patience}) {
  static constinit std::atomic<State*> latest{nullptr};
  state_->previous = latest.exchange(state_);
  // Register the handler with __cxa_atexit, because atexit() cannot pass it an argument.
  abi::__cxa_atexit([](void* state) { static_cast<State*>(state)->AtExit(); }, state_,
                    &__dso_handle);
}

void ExitHook::Preempt(absl::FunctionRef<void()> instead) { state_->EndOnce(instead); }

}  // namespace vigil
