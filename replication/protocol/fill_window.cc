#include "replication/protocol/fill_window.h"

#include <algorithm>

namespace vigil::replication {
namespace {

constexpr uint64_t kBytesMin = 4 << 10;
constexpr uint64_t kHeldBytesMax = 128 << 10;
// A link may pass a short burst faster than a long one. So a commit in time vouches for at most this
// multiple of its backlog.
constexpr double kGrowthMax = 8;
// A commit can be early because the quorum was served before the other replicas. So one commit
// raises the window by only this part of what it vouches for, like the gain of TCP's SRTT.
constexpr uint64_t kGainDivisor = 8;
// Up to this multiple of its backlog, a commit raises the window at once. On a long round trip, a
// commit vouches for little more, and the gain alone would need hundreds of round trips.
constexpr double kUndampedGrowthMax = 1.25;
// The commit of a larger backlog measures the bandwidth, and not the round trip.
constexpr uint64_t kRoundTripBacklogMax = 512 << 10;
// A commit that exceeds the round trip by at most this time shows that the round trip still holds.
constexpr absl::Duration kJitterMax = absl::Milliseconds(5);

}  // namespace

void FillWindow::OnCommitted(uint64_t backlog, MonoTime appended_at, MonoTime now) {
  if (appended_at < began_at_) return;
  const absl::Duration took = now - appended_at;
  // The earlier commits were all delayed, if this one is so much faster.
  if (took + kDelayMax < round_trip_) bytes_ = std::min(bytes_, kInitialBytes);
  if (backlog <= kRoundTripBacklogMax || round_trip_ != absl::InfiniteDuration())
    round_trip_ = std::min(round_trip_, took);
  if (round_trip_ == absl::InfiniteDuration()) return;
  if (took <= round_trip_ + kJitterMax) round_trip_seen_at_ = now;

  const double factor = std::min(absl::FDivDuration(round_trip_ + kDelayMax, took), kGrowthMax);
  const auto times_backlog = [&](double multiple) {
    return static_cast<uint64_t>(static_cast<double>(backlog) * multiple);
  };
  const uint64_t in_time = times_backlog(factor);
  if (factor < 1) {
    // A small backlog is usually late only because the master has held it.
    if (backlog < held_bytes_max()) return;
    bytes_ = std::clamp(in_time, kBytesMin, bytes_);
    // An expired round trip does no harm until it makes a commit seem late.
    if (now - round_trip_seen_at_ < kRoundTripLifetime) return;
    *this = FillWindow(now);
    bytes_ = kBytesMin;
  } else if (in_time > bytes_) {
    bytes_ = std::max(bytes_ + (in_time - bytes_) / kGainDivisor,
                      times_backlog(std::min(factor, kUndampedGrowthMax)));
  }
}

uint64_t FillWindow::held_bytes_max() const { return std::min(bytes_ / 2, kHeldBytesMax); }

}  // namespace vigil::replication
