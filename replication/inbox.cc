#include "replication/inbox.h"

namespace vigil::replication {

void Inbox::Put(Event event) {
  if (Insert(std::move(event), 0)) wakeup_.Notify();
}

bool Inbox::Ask(Event event) {
  {
    MutexLock lock(mu_);
    if (closed_ || events_.size() >= kEventsMax) return false;
  }
  Put(std::move(event));
  return true;
}

void Inbox::PutData(Event event, size_t bytes) {
  {
    MutexLock lock(mu_);
    while (bytes_ > bytes_max_ && !closed_) room_.Wait(mu_);
  }
  // Count the event itself, so that messages without a payload, such as acknowledgements, are
  // limited too.
  Insert(std::move(event), bytes + sizeof(Event));
}

bool Inbox::closed() {
  MutexLock lock(mu_);
  return closed_;
}

size_t Inbox::waiting() {
  MutexLock lock(mu_);
  return events_.size();
}

std::optional<Event> Inbox::Take() {
  MutexLock lock(mu_);
  if (events_.empty()) return std::nullopt;
  auto [event, bytes] = std::move(events_.front());
  events_.pop_front();
  if (bytes_ > bytes_max_ && bytes_ - bytes <= bytes_max_) room_.NotifyAll();
  bytes_ -= bytes;
  return std::move(event);
}

void Inbox::Close() {
  MutexLock lock(mu_);
  closed_ = true;
  events_.clear();
  bytes_ = 0;
  room_.NotifyAll();
}

bool Inbox::Insert(Event event, size_t bytes) {
  MutexLock lock(mu_);
  if (closed_) return false;
  events_.emplace_back(std::move(event), bytes);
  bytes_ += bytes;
  return true;
}

}  // namespace vigil::replication
