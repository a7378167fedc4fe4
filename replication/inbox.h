// Inbox: the queue of events for the replication core.
//
// The queue stays bounded, however long the disk blocks the core:
//   - Requests are rejected while too many events are queued.
//   - Network threads block while too many bytes are queued, so a fast master cannot fill the
//     memory of a slow replica.
//   - LinkClosed is always accepted, because it occurs only once per link.
#ifndef VIGIL_REPLICATION_INBOX_H_
#define VIGIL_REPLICATION_INBOX_H_

#include <cstddef>
#include <deque>
#include <optional>
#include <utility>

#include "engine/concurrency/mutex.h"
#include "engine/concurrency/signal.h"
#include "replication/protocol/action.h"

namespace vigil::replication {

// Thread-safe.
class Inbox {
 public:
  // Put() and Ask() notify `wakeup`, which must outlive the inbox.
  Inbox(size_t bytes_max, Signal& wakeup) : bytes_max_(bytes_max), wakeup_(wakeup) {}

  // Far more requests than a node's readers and sentinels ever have in flight.
  static constexpr size_t kEventsMax = 20'000;

  void Put(Event event);

  // Queues a request. Returns false if the inbox is full or closed.
  bool Ask(Event event);

  // Queues a message. Blocks while more than `bytes_max` bytes are queued, and drops the event if
  // the inbox is closed. Does not notify `wakeup`, so the caller must take the event or make sure
  // that another thread does.
  void PutData(Event event, size_t bytes);

  bool closed();

  // The number of events that have not been taken.
  size_t waiting();

  std::optional<Event> Take();

  // Drops all current and future events, and wakes all blocked callers.
  void Close();

 private:
  // Returns false if the inbox is closed.
  bool Insert(Event event, size_t bytes);

  const size_t bytes_max_;
  Signal& wakeup_;
  Mutex mu_;
  CondVar room_;
  std::deque<std::pair<Event, size_t>> events_ ABSL_GUARDED_BY(mu_);
  size_t bytes_ ABSL_GUARDED_BY(mu_) = 0;
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_INBOX_H_
