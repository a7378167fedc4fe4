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
  // Unblocking a client can make more clients ready: the next client in the same wait queue, and
  // the clients that wait for an element that was moved. So the queue is recounted after each
  // success. Other arrivals do not extend the loop, or a busy application could keep this thread
  // here forever.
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
