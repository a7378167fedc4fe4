#include "replication/core/stall_detector.h"

#include <algorithm>
#include <utility>

namespace vigil::replication {
namespace {

constexpr absl::Duration kPatienceMin = absl::Seconds(2);
// The back-off is reset after this long without a request for a failover. It is much longer than
// failing over to each member in turn takes.
constexpr absl::Duration kCalmPeriod = absl::Minutes(10);

}  // namespace

absl::Duration FailoverBackOff::ShortestPatience(const Options& options) {
  return std::max(kPatienceMin, 2 * options.link_timeout);
}

void FailoverBackOff::Update(bool asks, const Options& options, MonoTime now) {
  // Double the time that this master waits before requesting a failover, but only once its current
  // request has ended. Doubling it earlier would withdraw that request.
  if (std::exchange(asks_, asks) && !asks) factor_ *= 2;
  if (asks) asked_at_ = now;
  // Reset the back-off after kCalmPeriod without a request, plus the time that every member would
  // need to become master and give up in turn.
  if (now - asked_at_ > kCalmPeriod + kMembersMax * Patience(options)) factor_ = 1;
}

void StallDetector::Update(const MasterCore* master, const LogProgressed& log, bool may_resign,
                           const Options& options, MonoTime now) {
  const uint64_t commit = master != nullptr ? master->commit() : log.last;
  if (std::exchange(commit_, commit) != commit || commit >= log.last) Restart(now);
  const absl::Duration waited = now - committed_at_;
  const absl::Duration overdue = waited - FailoverBackOff::ShortestPatience(options);
  const bool is_overdue = overdue > absl::ZeroDuration();
  // Stop counting bytes once the commit is overdue. Later writes did not cause the delay, so they
  // must not extend the timeout.
  if (master != nullptr && !is_overdue) waiting_bytes_ = log.bytes - master->unreplicated().bytes;
  stalled_ = is_overdue && (!master->StreamsToQuorum() ||
                            overdue > absl::Seconds(waiting_bytes_ / kReplicatedBytesPerSecondMin));
  // Count a replica as reachable for up to two handshake timeouts after its last message. If its
  // Hello gets no answer, it sends nothing until it dials again.
  const absl::Duration silence_max = 2 * options.first_message_timeout();
  resigns_ = stalled_ && may_resign && waited > back_off_.Patience(options) &&
             master->StreamsFailToMajority(now, silence_max);
  back_off_.Update(resigns_, options, now);
}

}  // namespace vigil::replication
