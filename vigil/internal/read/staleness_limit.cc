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

[[gnu::noinline]] bool StalenessLimit::AllowsAfterRenewal() const {
  const MonoTime now = ports_.clock.Mono();
  // The only member counts as confirmed for ever, but it may get company. A group may also come to
  // need a quorum. So neither exemption is remembered for longer than a confirmation.
  const MonoTime confirmed = ports_.needs_quorum() ? std::min(ports_.confirmed_at(), now) : now;
  const MonoTime until = confirmed + absl::Nanoseconds(max_staleness_ns_.load());
  if (confirmed == MonoTime{} || now >= until) return AnyAge::Covers(ports_.store);
  fresh_until_ns_.store(until.ns, std::memory_order_release);
  return true;
}

absl::Status StalenessLimit::Refusal() const {
  const MonoTime now = ports_.clock.Mono();
  const MonoTime confirmed = std::min(ports_.confirmed_at(), now);
  const std::string age =
      confirmed == MonoTime{}
          ? "this node's data may be of any age, because no quorum has confirmed them since it "
            "started (see WaitUntilReady)"
          : absl::StrCat("this node's data may be ",
                         absl::FormatDuration(absl::Ceil(now - confirmed, absl::Milliseconds(100))),
                         " old, because no quorum has confirmed them since");
  return engine::WithReason(
      Reason::kStale,
      absl::UnavailableError(absl::StrCat(
          age, "; max_staleness is ",
          absl::FormatDuration(absl::Nanoseconds(max_staleness_ns_.load())),
          ". Try again or on another node, or accept old data with Freshness::Local()")));
}

}  // namespace vigil
