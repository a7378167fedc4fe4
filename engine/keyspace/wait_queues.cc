#include "engine/keyspace/wait_queues.h"

#include "absl/cleanup/cleanup.h"

namespace vigil::engine {

WaitQueues::Ticket WaitQueues::Join(absl::Span<const KeyName> keys, std::string_view queue,
                                    MonoTime since, Wake wake) {
  const Ticket ticket{since, ++numbers_};
  const uint64_t name = queue.empty() ? ticket.number : std::hash<std::string_view>()(queue);
  Waiter& waiter = waiters_[ticket];
  waiter.wake = std::move(wake);
  // Remove the waiter if an allocation fails, because the caller then has no ticket for Leave().
  absl::Cleanup undo = [&] { Leave(ticket, [](std::string_view) {}); };
  bool is_first = false;
  for (const KeyName& each : keys) {
    const auto& [key, id] = waiter.places.emplace_back(each.name, QueueId(each.database, name));
    std::set<Ticket>& tickets = queues_[key][id];
    tickets.insert(ticket);
    is_first |= *tickets.begin() == ticket;
  }
  if (is_first) waiter.wake();
  std::move(undo).Cancel();
  return ticket;
}

void WaitQueues::Leave(const Ticket& ticket, absl::FunctionRef<void(std::string_view)> left) {
  const auto waiter = waiters_.extract(ticket);
  for (const auto& [key, id] : waiter.mapped().places) {
    left(key);
    const auto of_key = queues_.find(key);
    // Skip a queue that is already gone, as happens if the waiter named the same key twice.
    if (of_key == queues_.end() || !of_key->second.contains(id)) continue;
    std::set<Ticket>& tickets = of_key->second[id];
    tickets.erase(ticket);
    if (tickets.empty()) {
      of_key->second.erase(id);
    } else if (ticket < *tickets.begin()) {
      WakeFirst(tickets);
    }
    if (of_key->second.empty()) queues_.erase(of_key);
  }
}

void WaitQueues::OnChange(std::string_view key) const {
  const auto of_key = queues_.find(key);
  if (of_key == queues_.end()) return;
  for (const auto& [id, tickets] : of_key->second) WakeFirst(tickets);
}

void WaitQueues::OnAnyChange() const {
  for (const auto& [key, of_key] : queues_) OnChange(key);
}

}  // namespace vigil::engine
