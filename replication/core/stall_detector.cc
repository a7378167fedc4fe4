#include "replication/core/stall_detector.h"

#include <algorithm>
#include <utility>

namespace vigil::replication {
namespace {

constexpr absl::Duration kPatienceMin = absl::Seconds(2);
// Much longer than a round of failovers through all members takes.
constexpr absl::Duration kCalmPeriod = absl::Minutes(10);

}  // namespace

absl::Duration FailoverBackOff::ShortestPatience(const Options& options) {
  return std::max(kPatienceMin, 2 * options.link_timeout);
}

void FailoverBackOff::Update(bool asks, const Options& options, MonoTime now) {
  // Only at the end of a request, which a longer patience would otherwise take back.
  if (std::exchange(asks_, asks) && !asks) factor_ *= 2;
  if (asks) asked_at_ = now;
  // The other members may each take as long before it is this node's turn again.
  if (now - asked_at_ > kCalmPeriod + kMembersMax * Patience(options)) factor_ = 1;
}

void StallDetector::Update(const MasterCore* master, const LogProgressed& log, bool may_resign,
                           const Options& options, MonoTime now) {
  const uint64_t commit = master != nullptr ? master->commit() : log.last;
  if (std::exchange(commit_, commit) != commit || commit >= log.last) Restart(now);
  const absl::Duration waited = now - committed_at_;
  const absl::Duration overdue = waited - FailoverBackOff::ShortestPatience(options);
  const bool is_overdue = overdue > absl::ZeroDuration();
  // Later writes are not what holds the commit up, so they must not prolong the wait.
  if (master != nullptr && !is_overdue) waiting_bytes_ = log.bytes - master->unreplicated().bytes;
  stalled_ = is_overdue && (!master->StreamsToQuorum() ||
                            overdue > absl::Seconds(waiting_bytes_ / kReplicatedBytesPerSecondMin));
  // A replica whose Welcome does not arrive says nothing until it dials again.
  const absl::Duration silence_max = 2 * options.first_message_timeout();
  resigns_ = stalled_ && may_resign && waited > back_off_.Patience(options) &&
             master->StreamsFailToMajority(now, silence_max);
  back_off_.Update(resigns_, options, now);
}

}  // namespace vigil::replication
