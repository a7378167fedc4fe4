#include "vigil/recipes/rate_limiter.h"

#include <algorithm>

#include "absl/time/clock.h"
#include "vigil/operation.h"
#include "vigil/recipes/checks.h"

namespace vigil {

absl::StatusOr<RateLimiter::Decision> RateLimiter::Take(std::string_view key,
                                                        int64_t cost) const {
  const int64_t limit = options_.limit;
  const absl::Duration window = options_.window;
  if (limit < 1)
    return recipes::InvalidOption("limit", std::to_string(limit), "1 or more");
  if (window <= absl::ZeroDuration())
    return recipes::InvalidOption("window", absl::FormatDuration(window),
                                  "more than 0");
  if (cost < 1 || cost > limit)
    return recipes::InvalidOption("cost", std::to_string(cost),
                                  "1 to the limit");

  const std::string name = "rate:" + prefix_ + std::string(key);
  const auto used = store_->Increment(name, cost,
                                      {.ttl = window,
                                       .max = limit,
                                       .ack = options_.ack,
                                       .timeout = options_.timeout,
                                       .database = kProtectedDatabase});
  if (!used.ok()) return used.status();
  // A limiter with an infinite window has set the counter. This window must end.
  if (used->expires_at == absl::InfiniteFuture() &&
      window != absl::InfiniteDuration()) {
    const auto expired = store_->Expire(name, window,
                                        {.when = ExpireIf::kNever,
                                         .ack = options_.ack,
                                         .timeout = options_.timeout,
                                         .database = kProtectedDatabase});
    if (!expired.ok()) return expired.status();
  }
  // The window may have ended while the answer was under way.
  const absl::Duration rest = std::max(
      std::min(used->expires_at - absl::Now(), window), absl::Milliseconds(1));
  return Decision{
      .allowed = used->applied,
      .remaining = limit - std::clamp<int64_t>(used->value, 0, limit),
      .retry_after = used->applied ? absl::ZeroDuration() : rest};
}

}  // namespace vigil
