#include "replication/core/unreplicated.h"

#include <algorithm>

namespace vigil::replication {
namespace {

// The maximum number of log segments tracked before adjacent ones are merged. At one sample per
// millisecond they cover a second, and take 24 KiB. A healthy group commits much sooner.
constexpr size_t kUnreplicatedSegmentsMax = 1024;

}  // namespace

Unreplicated::Unreplicated(uint64_t index, uint64_t bytes)
    : from_{.index = index, .bytes = bytes} {}

void Unreplicated::OnAppended(uint64_t last, uint64_t bytes, MonoTime now) {
  const uint64_t seen = segments_.empty() ? from_.index : segments_.back().last;
  if (last <= seen) return;
  if (!segments_.empty() && samples_in_last_ < samples_max_) {
    segments_.back().last = last;
    segments_.back().bytes = bytes;
    ++samples_in_last_;
    return;
  }
  if (segments_.size() == kUnreplicatedSegmentsMax) Halve();
  segments_.push_back({.last = last, .bytes = bytes, .since = now, .backlog = bytes - from_.bytes});
  samples_in_last_ = 1;
  from_.since = segments_.front().since;
}

std::optional<Unreplicated::Segment> Unreplicated::OnCommitted(uint64_t commit) {
  std::optional<Segment> newest;
  from_.index = std::max(from_.index, commit);
  while (!segments_.empty() && segments_.front().last <= commit) {
    newest = segments_.front();
    from_.bytes = newest->bytes;
    segments_.pop_front();
  }
  if (segments_.empty()) samples_max_ = 1;
  from_.since = segments_.empty() ? MonoTime::InfiniteFuture() : segments_.front().since;
  return newest;
}

// Halves the number of segments by merging each pair of adjacent ones. A merged segment keeps the
// older time. From now on, each new segment covers twice as many samples as before.
void Unreplicated::Halve() {
  std::deque<Segment> halved;
  for (size_t i = 0; i < segments_.size(); i += 2) {
    Segment segment = segments_[std::min(i + 1, segments_.size() - 1)];
    segment.since = segments_[i].since;
    segment.backlog = segments_[i].backlog;
    halved.push_back(segment);
  }
  segments_.swap(halved);
  samples_max_ *= 2;
}

}  // namespace vigil::replication
