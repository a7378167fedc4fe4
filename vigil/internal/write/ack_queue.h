// AckQueue: the writes that wait for their Ack, sorted by index for each watermark (ack.h), and by
// deadline.
//
//   disk        41 42 43 | 50 51       Advance() removes all writes up to the
//   quorum      40 44    | 47          watermark, which is drawn as "|"
//   ...
//   deadlines   ...
//
// The cost of Advance() depends on the number of writes that it completes, not on the number that
// wait. Advance() visits all writes only when the epoch changes or the storage fails.
//
// Pure. Time: passed by the caller. Thread-safety: thread-compatible.
// Invariant: each waiting write is in exactly one of the sets sorted by index, and in the set
// sorted by deadline. Exactly one call of Advance, Cancel or CancelAll removes the write.
#ifndef VIGIL_INTERNAL_WRITE_ACK_QUEUE_H_
#define VIGIL_INTERNAL_WRITE_ACK_QUEUE_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "engine/concurrency/clock.h"
#include "vigil/internal/steps.h"
#include "vigil/internal/write/ack.h"

namespace vigil {

class AckQueue {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<Receipt>)>;
  struct Answer {
    Done done;
    absl::StatusOr<Receipt> result;
    AckDelivery delivery = AckDelivery::kPosted;
    bool has_missed_quorum = false;  // See HasMissedQuorum().
  };

  // Adds a waiting write, and returns its number for Cancel(), which is never 0.
  // REQUIRES: !ack.reached().
  uint64_t Add(const PendingAck& ack, MonoTime deadline, Done done,
               AckDelivery delivery = AckDelivery::kPosted);

  // Answers the writes whose Ack is reached or can no longer be reached, and then those whose
  // deadline has passed. Writes that wait for the same watermark are answered in the order of the
  // log.
  // REQUIRES: `progress` was read after the last Add().
  std::vector<Answer> Advance(const AckProgress& progress, MonoTime now);

  // Removes the write and returns a kCancelled answer. Returns nullopt if it is no longer waiting.
  std::optional<Answer> Cancel(uint64_t waiter);
  std::vector<Answer> CancelAll();

  // Returns the earliest deadline, or the infinite future if no write is waiting.
  MonoTime next_deadline() const;
  bool awaits_disk() const { return !orders_[kDiskWatermark].empty(); }
  bool empty() const { return waiters_.empty(); }
  size_t size() const { return waiters_.size(); }

 private:
  struct Waiter {
    PendingAck ack;
    MonoTime deadline;
    Done done;
    AckDelivery delivery;
  };
  // Each pair holds the log index and the number of a waiting write.
  using ByIndex = std::set<std::pair<uint64_t, uint64_t>>;

  ByIndex& OrderOf(const PendingAck& ack) { return orders_[WatermarkOf(ack)]; }
  std::vector<uint64_t> AffectedWaiters(const AckProgress& progress) const;
  Answer Take(uint64_t waiter, absl::StatusOr<Receipt> result);

  std::unordered_map<uint64_t, Waiter> waiters_;
  std::array<ByIndex, kWatermarks> orders_;
  std::set<std::pair<MonoTime, uint64_t>> deadlines_;
  uint64_t numbers_ = 0;
  // The epoch of all waiting writes, or nullopt if their epochs may differ.
  std::optional<Epoch> epoch_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_ACK_QUEUE_H_
