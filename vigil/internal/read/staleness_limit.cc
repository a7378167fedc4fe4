#include "vigil/internal/read/staleness_limit.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"

namespace vigil {

absl::Duration MaxStalenessOf(const Options& options) {
  if (options.is_private()) return absl::InfiniteDuration();
  // A failover takes little more than down_after, and must make no read fail.
  return options.max_staleness.value_or(
      std::max<absl::Duration>(absl::Seconds(10), 3 * options.sentinel.down_after));
}

void StalenessLimit::Set(absl::Duration max_staleness) {
  max_staleness_ns_ = absl::ToInt64Nanoseconds(max_staleness);
  fresh_until_ns_ = max_staleness_ns_ == INT64_MAX ? INT64_MAX : INT64_MIN;
}

void StalenessLimit::OnMissedQuorum() {
  if (max_staleness_ns_ == INT64_MAX) return;
  const int64_t now = ports_.clock.Mono().ns;
  missed_quorum_at_ns_ = now;
  fresh_until_ns_ = now;
}

[[gnu::noinline]] bool StalenessLimit::AllowsAfterRenewal() const {
  int64_t renewed = fresh_until_ns_;
  const MonoTime now = ports_.clock.Mono();
  const MonoTime confirmed = ConfirmedAt(now);
  const MonoTime until = confirmed + absl::Nanoseconds(max_staleness_ns_.load());
  if (confirmed == MonoTime{} || now >= until) return AnyAge::Covers(ports_.store);
  if (confirmed.ns < missed_quorum_at_ns_)
    return !IsCutOff(confirmed, now) || AnyAge::Covers(ports_.store);
  // A plain store could undo a concurrent OnMissedQuorum().
  fresh_until_ns_.compare_exchange_strong(renewed, until.ns);
  return true;
}

// The only member counts as confirmed for ever, but it may get company. A group may also come to
// need a quorum. So neither exemption is remembered for longer than a confirmation.
MonoTime StalenessLimit::ConfirmedAt(MonoTime now) const {
  return ports_.needs_quorum() ? std::min(ports_.confirmed_at(), now) : now;
}

// Only a master knows that it is isolated. A replica goes by the confirmations that it has missed.
bool StalenessLimit::IsCutOff(MonoTime confirmed, MonoTime now) const {
  constexpr absl::Duration kTwoMissedConfirmations = absl::Seconds(3);
  return ports_.isolated() || now - confirmed >= kTwoMissedConfirmations;
}

absl::Status StalenessLimit::Refusal() const {
  const MonoTime now = ports_.clock.Mono();
  const MonoTime confirmed = std::min(ports_.confirmed_at(), now);
  const absl::Duration max_staleness = absl::Nanoseconds(max_staleness_ns_.load());
  constexpr char kRemedy[] =
      ". Try again or on another node, or accept old data with Freshness::Local()";
  if (confirmed.ns < missed_quorum_at_ns_ && now - confirmed < max_staleness) {
    return engine::WithReason(
        Reason::kStale,
        absl::UnavailableError(absl::StrCat(
            "this node is cut off from its group, and holds a write that a failover may undo",
            kRemedy)));
  }
  const std::string age =
      confirmed == MonoTime{}
          ? "this node's data may be of any age, because no quorum has confirmed them since it "
            "started (see WaitUntilReady)"
          : absl::StrCat("this node's data may be ",
                         absl::FormatDuration(absl::Ceil(now - confirmed, absl::Milliseconds(100))),
                         " old, because no quorum has confirmed them since");
  return engine::WithReason(Reason::kStale, absl::UnavailableError(absl::StrCat(
                                                age, "; max_staleness is ",
                                                absl::FormatDuration(max_staleness), kRemedy)));
}

}  // namespace vigil
