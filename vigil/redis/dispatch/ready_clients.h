// ReadyClients is the queue of blocked clients whose keys have changed (Redis' "ready keys").
// Before each command, a session serves all queued clients, including the clients of other threads.
// So the clients that a write unblocks are served before any later command, even in the same
// pipeline.
//
// Thread-safety: thread-safe. One thread serves the queue at a time, and other threads wait.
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
    // Retries the blocked command. Returns true if the client is no longer blocked.
    virtual bool Serve() = 0;

   protected:
    ~Waiter() = default;
  };

  // Queues `waiter`. May be called while the node's locks are held.
  void Add(Waiter& waiter);
  // REQUIRES: the caller is running inside Exclusively().
  void Remove(Waiter& waiter);
  // Runs `work` while no thread is serving clients.
  void Exclusively(absl::FunctionRef<void()> work);

  // Returns true if a client is queued, or if the last client is still being served.
  bool any() const { return any_; }
  // Serves all queued clients.
  // REQUIRES: the caller is not within a transaction.
  void Serve() {
    if (any()) ServeAll();
  }

 private:
  void ServeAll();
  size_t size();
  Waiter& Pop();

  std::atomic<bool> any_ = false;
  Mutex turn_mutex_;  // Acquired before the node's locks.
  Mutex mutex_;       // Acquired after the node's locks.
  std::deque<Waiter*> ready_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_DISPATCH_READY_CLIENTS_H_
