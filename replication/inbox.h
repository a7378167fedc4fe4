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
  Inbox(size_t bytes_max, Signal& wakeup)
      : bytes_max_(bytes_max), wakeup_(wakeup) {}

  // Far more than a node's readers and sentinels ever have under way.
  static constexpr size_t kEventsMax = 20'000;

  void Put(Event event) {
    if (Insert(std::move(event), 0)) wakeup_.Notify();
  }

  // False: too many events wait, or the inbox is closed.
  bool Ask(Event event) {
    {
      MutexLock lock(mu_);
      if (closed_ || events_.size() >= kEventsMax) return false;
    }
    Put(std::move(event));
    return true;
  }

  // Blocks while more than bytes_max bytes wait. Drops the event once closed.
  // Does not notify `wakeup`: the caller must take the event, or make sure that
  // another thread does.
  void PutData(Event event, size_t bytes) {
    {
      MutexLock lock(mu_);
      while (bytes_ > bytes_max_ && !closed_) room_.Wait(mu_);
    }
    // An acknowledgement has no data, but takes memory, too.
    Insert(std::move(event), bytes + sizeof(Event));
  }

  bool closed() {
    MutexLock lock(mu_);
    return closed_;
  }

  // The number of events that have not been taken.
  size_t waiting() {
    MutexLock lock(mu_);
    return events_.size();
  }

  std::optional<Event> Take() {
    MutexLock lock(mu_);
    if (events_.empty()) return std::nullopt;
    auto [event, bytes] = std::move(events_.front());
    events_.pop_front();
    if (bytes_ > bytes_max_ && bytes_ - bytes <= bytes_max_) room_.NotifyAll();
    bytes_ -= bytes;
    return std::move(event);
  }

  // Drops all events, now and later. Nothing blocks any more.
  void Close() {
    MutexLock lock(mu_);
    closed_ = true;
    events_.clear();
    bytes_ = 0;
    room_.NotifyAll();
  }

 private:
  // False: the inbox is closed.
  bool Insert(Event event, size_t bytes) {
    MutexLock lock(mu_);
    if (closed_) return false;
    events_.emplace_back(std::move(event), bytes);
    bytes_ += bytes;
    return true;
  }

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
