#include "replication/protocol/fill_window.h"

#include <algorithm>

namespace vigil::replication {
namespace {

// A tenth of the time after which a replica that delays an invalidation is out of sync.
constexpr absl::Duration kDelayMax = absl::Milliseconds(25);
// The commit of a larger backlog measures the bandwidth, and not the round trip.
constexpr uint64_t kRoundTripBacklogMax = 4 * FillWindow::kBytesMin;

}  // namespace

void FillWindow::OnCommitted(uint64_t backlog, MonoTime appended_at, MonoTime now) {
  if (appended_at < began_at_) return;
  const absl::Duration took = now - appended_at;
  // The earlier commits were all delayed, if this one is so much faster.
  if (took + kDelayMax < round_trip_) undelayed_bytes_ = 0;
  if (backlog <= kRoundTripBacklogMax || round_trip_ != absl::InfiniteDuration())
    round_trip_ = std::min(round_trip_, took);
  if (round_trip_ == absl::InfiniteDuration()) return;

  const absl::Duration allowed = round_trip_ + kDelayMax;
  if (took <= allowed) {
    undelayed_bytes_ = std::max(undelayed_bytes_, backlog);
  } else {
    const double in_time = static_cast<double>(backlog) * absl::FDivDuration(allowed, took);
    undelayed_bytes_ = std::min(undelayed_bytes_, static_cast<uint64_t>(in_time));
  }
}

}  // namespace vigil::replication
