#include "vigil/internal/forward/batch_window.h"

#include <algorithm>
#include <cassert>

#include "vigil/internal/forward/forward_transport.h"

namespace vigil {
namespace {

// A network counts as slow from this round-trip time on. It is typical between two zones of a
// region. A round trip over loopback is several times shorter.
constexpr absl::Duration kSlowRoundTrip = absl::Milliseconds(1);

// Writes gather at least this long between two batches, because each message costs processor time.
constexpr absl::Duration kBatchGapMin = absl::Microseconds(250);

// The number of batches sent per round trip on a slow network. A write then waits about a sixth of
// a round trip for the next batch. More batches would only cost processor time.
constexpr int kBatchesPerRoundTrip = 6;

// No further batch is sent while this many bytes are in flight. This bounds the transport's queue
// for a master that does not read.
constexpr size_t kWindowBytes = 512 << 10;

// The period over which the minimum round trip is measured. It is long enough to contain a moment
// without queueing. BBR uses the same period.
constexpr absl::Duration kRoundTripPeriod = absl::Seconds(10);

}  // namespace

void BatchWindow::MinRoundTrip::Add(absl::Duration sample, MonoTime now) {
  if (now >= period_ends) {
    value = in_period;
    in_period = sample;
    period_ends = now + kRoundTripPeriod;
  }
  in_period = std::min(in_period, sample);
  value = std::min(value, sample);
}

MonoTime BatchWindow::opens_at(size_t unsent) const {
  constexpr MonoTime kAtOnce{INT64_MIN};
  const bool is_full = unsent >= kFullBatch;
  if (in_flight_.empty()) return kAtOnce;
  if (!is_full && (!min_round_trip_ || min_round_trip_->value < kSlowRoundTrip))
    return MonoTime::InfiniteFuture();
  size_t bytes = 0;
  for (const InFlight& each : in_flight_) bytes += each.bytes;
  if (bytes >= kWindowBytes || next_batch() - in_flight_.front().batch >= kWindowBatches)
    return MonoTime::InfiniteFuture();
  if (is_full) return kAtOnce;
  // Leave a gap after the previous batch. Otherwise a burst of writes would fill the window with
  // batches of one write each, and the rest of the burst would wait for a whole round trip.
  return in_flight_.back().sent_at +
         std::max(kBatchGapMin, min_round_trip_->value / kBatchesPerRoundTrip);
}

absl::Duration BatchWindow::RoundTripIfBusy(MonoTime now) const {
  // The sender counts as busy if a batch is in flight, or the last answer came less than one round
  // trip ago.
  const bool busy = !in_flight_.empty() || now - answered_at_ < round_trip_;
  return busy ? round_trip_ : absl::ZeroDuration();
}

void BatchWindow::OnSent(size_t bytes, MonoTime now, MonoTime repeat_at) {
  assert(now >= opens_at(kFullBatch));
  in_flight_.push_back({++batches_, bytes, now, repeat_at});
}

void BatchWindow::OnAnswered(uint64_t batch, MonoTime now) {
  // Search all batches in flight. Answers may arrive out of order, because only some of them travel
  // on the replication stream.
  const auto it = std::ranges::find(in_flight_, batch, &InFlight::batch);
  if (it == in_flight_.end()) return;
  answered_at_ = now;
  round_trip_ = now - it->sent_at;
  in_flight_.erase(it);
  if (!min_round_trip_) min_round_trip_ = {round_trip_, round_trip_, now};
  min_round_trip_->Add(round_trip_, now);
}

void BatchWindow::OnLost(uint64_t first, uint64_t last) {
  std::erase_if(in_flight_,
                [&](const InFlight& each) { return each.batch >= first && each.batch <= last; });
}

void BatchWindow::OnNewMaster() {
  in_flight_.clear();
  min_round_trip_.reset();
}

std::optional<uint64_t> BatchWindow::TakeOverdue(MonoTime now) {
  for (InFlight& each : in_flight_) {
    if (each.repeat_at > now) continue;
    each.repeat_at = MonoTime::InfiniteFuture();
    return each.batch;
  }
  return std::nullopt;
}

MonoTime BatchWindow::next_repeat() const {
  MonoTime next = MonoTime::InfiniteFuture();
  for (const InFlight& each : in_flight_) next = std::min(next, each.repeat_at);
  return next;
}

}  // namespace vigil
