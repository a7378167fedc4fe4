// ExitHook: shuts an object down at exit(), unless its owner has already done so.
//
// exit() destroys static objects in the reverse order of their construction, while other threads
// keep running. RocksDB and OpenSSL construct their static objects on first use. Those objects are
// therefore destroyed before an older global of the application, which may own a node. They are
// also destroyed while the threads of a leaked node still use them. A hook that is constructed
// after the libraries' first use runs while their static objects still exist.
//
// Thread-safety: thread-safe. A forked child does not run the hook.
// Memory: an exit handler cannot be unregistered, so each hook leaks about 200 bytes.
#ifndef VIGIL_INTERNAL_TASKS_EXIT_HOOK_H_
#define VIGIL_INTERNAL_TASKS_EXIT_HOOK_H_

#include <functional>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"

namespace vigil {

class ExitHook {
 public:
  // Registers `at_exit`. If another thread is in Preempt(), exit() waits up to `patience` for it.
  ExitHook(std::function<void()> at_exit, absl::Duration patience);
  ExitHook(const ExitHook&) = delete;
  ExitHook& operator=(const ExitHook&) = delete;

  // Calls `instead`, and ensures that `at_exit` is never called. Does nothing if `at_exit` has
  // already been called.
  void Preempt(absl::FunctionRef<void()> instead);

 private:
  struct State;
  State* const state_;  // Never freed, because the exit handler refers to it.
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_TASKS_EXIT_HOOK_H_
