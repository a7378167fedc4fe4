// SyncWaiters: wakes each writer that waits for a sync only when its own sync has ended.
//
//   sync 7 covers up to 100 ─▶ wakes ticket 7    sync 8 covers up to 102 ─▶ wakes ticket 8
//       101 and 102 arrive: ticket 8                 103 arrives: ticket 9
//
// A writer that comes while a sync runs has to wait for the next one. With a single signal for all
// writers, the running sync would wake it in vain. With many writers that was a third of all
// wake-ups.
//
// Thread-safety: thread-safe; one thread calls Begin() and End().
#ifndef VIGIL_ENGINE_LOG_SYNC_WAITERS_H_
#define VIGIL_ENGINE_LOG_SYNC_WAITERS_H_

#include <array>
#include <atomic>
#include <cassert>
#include <cstdint>

#include "engine/concurrency/clock.h"
#include "engine/concurrency/signal.h"

namespace vigil::engine {

class SyncWaiters {
 public:
  // Identifies the sync that a writer waits for. Get the ticket before checking whether to wait.
  class Ticket {
   private:
    friend class SyncWaiters;
    uint64_t parity = 0;
    uint64_t seen = 0;
  };
  // The ticket of a writer that waits until `index` is durable.
  Ticket TicketFor(uint64_t index) const {
    // Read the signals first, so that the end of the running or the next sync cannot be missed.
    const std::array<uint64_t, 2> seen = {signals_[0].Seen(), signals_[1].Seen()};
    const uint64_t running = running_;
    Ticket ticket;
    ticket.parity = index <= running >> 1 ? running & 1 : (running & 1) ^ 1;
    ticket.seen = seen[ticket.parity];
    return ticket;
  }
  // Returns true as soon as the ticket's sync has ended or WakeAll() was called. Returns false if
  // `deadline` (on SystemClock) passes first.
  bool Await(const Ticket& ticket, MonoTime deadline) {
    return signals_[ticket.parity].WaitPast(ticket.seen, deadline);
  }

  // Records the start of a sync of all records up to `index`. REQUIRES: the previous sync has
  // ended.
  void Begin(uint64_t index) {
    assert(running_ >> 1 == 0);
    running_ = index << 1 | ((running_ & 1) ^ 1);
  }
  void End() {
    // Record that the running sync covers no index, so that every new writer waits for the next
    // sync.
    const uint64_t parity = running_ & 1;
    running_ = parity;
    signals_[parity].Notify();
  }
  void WakeAll() {
    for (Signal& signal : signals_) signal.Notify();
  }

 private:
  // The upper 63 bits hold the last index that the running sync covers. The lowest bit holds the
  // parity of the sync's number. They share one word so that they change atomically.
  std::atomic<uint64_t> running_{0};
  std::array<Signal, 2> signals_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_LOG_SYNC_WAITERS_H_
