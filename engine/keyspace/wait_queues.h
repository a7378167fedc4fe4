// WaitQueues: who waits for which keys, and whom a change wakes. To be woken means only:
// look at your keys again.
//
// Waiters that compete for the same elements stand in one queue. Only its first is woken:
// when it becomes the first, and at each change of the key. If that one finds nothing,
// neither would the others. So a push wakes two of a thousand waiters: one that pops and
// leaves, and the next, which finds nothing.
//
// A change is told by the key's name alone, so swapped databases need no bookkeeping.
//
// Pure. Thread-safety: thread-compatible. A Wake must not call this object.
// Invariant: the first of each queue was woken after the last change of its key.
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

  // `queue`: its name; empty: a queue of its own. Whoever has waited since earlier stands
  // further ahead.
  Ticket Join(absl::Span<const KeyName> keys, std::string_view queue, MonoTime since, Wake wake);
  // Calls `left` with each key that was passed to Join().
  void Leave(const Ticket& ticket, absl::FunctionRef<void(std::string_view)> left);

  void OnChange(std::string_view key) const;
  void OnAnyChange() const;

  bool empty() const { return waiters_.empty(); }

 private:
  // The database; and the hash of the name, which may be long, or the only waiter's number.
  using QueueId = std::pair<int, uint64_t>;
  struct Waiter {
    Wake wake;
    std::vector<std::pair<std::string, QueueId>> places;
  };

  void WakeFirst(const std::set<Ticket>& queue) const { waiters_.at(*queue.begin()).wake(); }

  uint64_t numbers_ = 0;
  std::map<Ticket, Waiter> waiters_;
  // By key. No queue is empty.
  std::map<std::string, std::map<QueueId, std::set<Ticket>>, std::less<>> queues_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_WAIT_QUEUES_H_
