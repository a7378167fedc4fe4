// ReadyClients: the blocked clients whose keys have changed (Redis' ready keys). Each session
// serves them before its next command, whichever thread they belong to. So a command that is
// sent after a write, or behind it in a pipeline, finds them served.
//
// Thread-safety: thread-safe. One thread serves at a time, and the others wait for it.
#ifndef VIGIL_REDIS_DISPATCH_READY_CLIENTS_H_
#define VIGIL_REDIS_DISPATCH_READY_CLIENTS_H_

#include <atomic>
#include <cstddef>
#include <deque>

#include "absl/functional/function_ref.h"
#include "engine/concurrency/mutex.h"

namespace vigil::redis {

class ReadyClients {
 public:
  class Waiter {
   public:
    // Returns whether it has stopped waiting.
    virtual bool Serve() = 0;

   protected:
    ~Waiter() = default;
  };

  // May be called under the node's locks.
  void Add(Waiter& waiter);
  // REQUIRES: within Exclusively.
  void Remove(Waiter& waiter);
  // Runs `work` while nobody is served.
  void Exclusively(absl::FunctionRef<void()> work);

  // Also true while the last one is being served.
  bool any() const { return any_; }
  // REQUIRES: not within a transaction.
  void Serve() {
    if (any()) ServeAll();
  }

 private:
  void ServeAll();
  size_t size();
  Waiter& Pop();

  std::atomic<bool> any_ = false;
  Mutex turn_mutex_;  // taken before the node's locks
  Mutex mutex_;       // taken after them
  std::deque<Waiter*> ready_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_DISPATCH_READY_CLIENTS_H_
