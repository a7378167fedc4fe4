#include "vigil/redis/dispatch/ready_clients.h"

namespace vigil::redis {

void ReadyClients::Add(Waiter& waiter) {
  const MutexLock lock(mutex_);
  ready_.push_back(&waiter);
  any_ = true;
}

void ReadyClients::Remove(Waiter& waiter) {
  const MutexLock lock(mutex_);
  std::erase(ready_, &waiter);
}

void ReadyClients::Exclusively(absl::FunctionRef<void()> work) {
  const MutexLock turn(turn_mutex_);
  work();
}

void ReadyClients::ServeAll() {
  const MutexLock turn(turn_mutex_);
  // Serve only as many clients as are queued now, or continuous writes by other threads could keep
  // this thread here forever. But count the queue again whenever a client is unblocked, because
  // that can make more clients ready: the next waiter for the same key, or a waiter for the
  // destination of a BLMOVE.
  for (size_t left = size(); left > 0;) left = Pop().Serve() ? size() : left - 1;
  const MutexLock lock(mutex_);
  any_ = !ready_.empty();
}

size_t ReadyClients::size() {
  const MutexLock lock(mutex_);
  return ready_.size();
}

ReadyClients::Waiter& ReadyClients::Pop() {
  const MutexLock lock(mutex_);
  Waiter& first = *ready_.front();
  ready_.pop_front();
  return first;
}

}  // namespace vigil::redis
