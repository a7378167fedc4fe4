// WaitQueues tracks which callers wait for which keys, and decides which of them a change wakes. A
// wake-up only means that the waiter should check its keys again.
//
// Waiters that compete for the same elements share a queue. Only the first waiter of a queue is
// woken: when it reaches the front, and at each change of the key. If the first waiter finds
// nothing, the others would find nothing either. So a push wakes only two of a thousand waiters:
// the first pops the element and leaves, and the second finds nothing.
//
// Changes are matched by key name alone, so swapping databases needs no bookkeeping.
//
// Pure. Thread-safety: thread-compatible. A Wake callback must not call this object.
// Invariant: the first waiter of each queue was woken after the last change of its key.
#ifndef VIGIL_ENGINE_KEYSPACE_WAIT_QUEUES_H_
#define VIGIL_ENGINE_KEYSPACE_WAIT_QUEUES_H_

#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "engine/concurrency/clock.h"
#include "vigil/operation.h"

namespace vigil::engine {

class WaitQueues {
 public:
  using Wake = std::function<void()>;
  struct Ticket {
    MonoTime since;
    uint64_t number = 0;
    friend auto operator<=>(const Ticket&, const Ticket&) = default;
  };

  // Adds a waiter for `keys` to the queue named `queue`. An empty name gives the waiter a private
  // queue. Waiters are ordered by `since`, earliest first.
  Ticket Join(absl::Span<const KeyName> keys, std::string_view queue, MonoTime since, Wake wake);
  // Removes a waiter. Calls `left` with each key that was passed to Join().
  void Leave(const Ticket& ticket, absl::FunctionRef<void(std::string_view)> left);

  void OnChange(std::string_view key) const;
  void OnAnyChange() const;

  bool empty() const { return waiters_.empty(); }

 private:
  // The database, and the hash of the queue's name (which may be long). A private queue has its
  // waiter's ticket number in place of the hash.
  using QueueId = std::pair<int, uint64_t>;
  struct Waiter {
    Wake wake;
    std::vector<std::pair<std::string, QueueId>> places;
  };

  void WakeFirst(const std::set<Ticket>& queue) const { waiters_.at(*queue.begin()).wake(); }

  uint64_t numbers_ = 0;
  std::map<Ticket, Waiter> waiters_;
  // The queues of each key. No queue is empty.
  std::map<std::string, std::map<QueueId, std::set<Ticket>>, std::less<>> queues_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_WAIT_QUEUES_H_
