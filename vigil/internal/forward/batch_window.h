// BatchWindow: tracks the batches that the master has not answered, and decides when the next batch
// may be sent.
//
//   quick network   ├─ 1 ─┤├─ 2 ─┤├─ 3 ─┤       one batch at a time, unless the next is full
//
//   slow network    ├─────── 1 ───────┤         a sliding window, paced over the round trip
//                     ├─────── 2 ───────┤
//                       ├─────── 3 ───────┤
//
// On a quick network the processors are the limit, and few large batches cost less than many small
// ones. On a slow network, a write that waits for the previous answer takes two round trips.
//
// The smallest recent round trip tells the two apart, as in BBR (Cardwell et al., 2016). A busy
// machine makes most round trips long, but only distance makes all of them long. Until the first
// answer has come, the network counts as quick.
//
// Pure. Time: passed by the caller. Thread-safety: thread-compatible.
// Invariant: each batch in flight is among the last kWindowBatches that were sent.
#ifndef VIGIL_INTERNAL_FORWARD_BATCH_WINDOW_H_
#define VIGIL_INTERNAL_FORWARD_BATCH_WINDOW_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "vigil/internal/forward/write_session.h"

namespace vigil {

class BatchWindow {
 public:
  // A batch has at most so many writes, and waits for no answer once it has that many. That is half of
  // the slots, so the master can execute one batch while the sender finishes the other.
  static constexpr size_t kFullBatch = kSessionSlots / 2;

  // Returns the time from which the next batch may be sent. That is the infinite future if an
  // answer must come first. `unsent` counts the writes that have a slot and wait for a batch.
  MonoTime opens_at(size_t unsent) const;
  size_t size() const { return in_flight_.size(); }
  uint64_t next_batch() const { return batches_ + 1; }
  // Returns the latest round-trip time if a batch is in flight or was answered within the last
  // round trip. Otherwise returns zero. The result is sent as ForwardBatch::round_trip.
  absl::Duration RoundTripIfBusy(MonoTime now) const;

  // Records that next_batch() has been sent. REQUIRES: now >= opens_at().
  void OnSent(size_t bytes, MonoTime now, MonoTime repeat_at);
  // Records the answer to `batch`. Ignores a batch that is not in flight.
  void OnAnswered(uint64_t batch, MonoTime now);
  // Records that no answer will come for the batches from `first` to `last`, inclusive.
  void OnLost(uint64_t first, uint64_t last);
  // Forgets the batches in flight, and the minimum round trip to the previous master.
  void OnNewMaster();

  // Returns an unanswered batch whose `repeat_at` has passed, so that the caller can ask the master
  // to repeat its answer. Each batch is returned only once.
  std::optional<uint64_t> TakeOverdue(MonoTime now);
  MonoTime next_repeat() const;

 private:
  struct InFlight {
    uint64_t batch = 0;
    size_t bytes = 0;
    MonoTime sent_at;
    MonoTime repeat_at;  // Set to the infinite future once TakeOverdue() has returned the batch.
  };
  // The smallest round trip of the present period and the period before it.
  struct MinRoundTrip {
    void Add(absl::Duration sample, MonoTime now);

    absl::Duration value;
    absl::Duration in_period;
    MonoTime period_ends;
  };

  uint64_t batches_ = 0;
  std::vector<InFlight> in_flight_;  // Ordered from oldest to newest.
  std::optional<MinRoundTrip> min_round_trip_;
  // The arrival time of the most recent answer, and the round-trip time of its batch.
  MonoTime answered_at_;
  absl::Duration round_trip_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_BATCH_WINDOW_H_
