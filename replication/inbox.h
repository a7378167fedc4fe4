// Inbox: the events that wait for the replicator.
//
// Its size is bounded, however long a disk holds the replicator up:
//   - requests are refused while too many events wait;
//   - messages wait outside while too many bytes wait inside, so a fast master
//     cannot fill the memory of a slow replica;
//   - that a link has closed is always accepted: it comes once for each link.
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
  // Notifies `wakeup` of every event that is not data. `wakeup` must outlive the
  // inbox.
  Inbox(size_t bytes_max, Signal& wakeup) : bytes_max_(bytes_max), wakeup_(wakeup) {}

  // Far more than a node's readers and sentinels ever have under way.
  static constexpr size_t kEventsMax = 20'000;

  void Put(Event event);

  // False: too many events wait, or the inbox is closed.
  bool Ask(Event event);

  // Blocks while more than bytes_max bytes wait. Drops the event once closed.
  // Does not notify `wakeup`: the caller must take the event, or make sure that
  // another thread does.
  void PutData(Event event, size_t bytes);

  bool closed();

  // The number of events that have not been taken.
  size_t waiting();

  std::optional<Event> Take();

  // Drops all events, now and later. Nothing blocks any more.
  void Close();

 private:
  // False: the inbox is closed.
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
