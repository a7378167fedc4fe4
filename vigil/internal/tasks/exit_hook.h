// ExitHook: ends an object at exit(), unless its owner has ended it before.
//
// exit() destroys static objects in the reverse order of their construction,
// while other threads run on. RocksDB and OpenSSL construct theirs at their first
// use. So these are gone before a global of the application that came first, and
// under the threads of an object that is never destroyed. A hook that is
// constructed after that first use runs while they are still there.
//
// Thread-safety: thread-safe. A forked child does not run the hook.
// Memory: exit handlers cannot be taken back, so some 200 bytes stay.
#ifndef VIGIL_INTERNAL_TASKS_EXIT_HOOK_H_
#define VIGIL_INTERNAL_TASKS_EXIT_HOOK_H_

#include <functional>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"

namespace vigil {

class ExitHook {
 public:
  // If another thread is in Preempt(), exit() waits `patience` for it.
  ExitHook(std::function<void()> at_exit, absl::Duration patience);
  ExitHook(const ExitHook&) = delete;
  ExitHook& operator=(const ExitHook&) = delete;

  // Calls `instead`, and `at_exit` is never called; or does nothing, if `at_exit`
  // has been called already.
  void Preempt(absl::FunctionRef<void()> instead);

 private:
  struct State;
  State* const state_;  // never freed
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_TASKS_EXIT_HOOK_H_
