#include "vigil/recipes/rate_limiter.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "vigil/internal/recipes/calls.h"

namespace vigil {
namespace {

using recipes::InvalidOption;
using Decision = RateLimiter::Decision;

// A power cut that loses some counts does no harm, so a limiter waits for no disk.
constexpr Ack kLimiterAck = Ack::kQuorum;

recipes::OneCall<Decision> TakeCall(const std::string& name, const RateLimiterOptions& options,
                                    std::string_view key, int64_t cost) {
  const int64_t limit = options.limit;
  const std::string window = absl::FormatDuration(options.window);
  if (limit < 1) return {InvalidOption("limit", std::to_string(limit), "1 or more"), nullptr};
  if (options.window <= absl::ZeroDuration())
    return {InvalidOption("window", window, "more than 0"), nullptr};
  if (cost < 1 || cost > limit)
    return {InvalidOption("cost", std::to_string(cost), "1 to the limit"), nullptr};

  // The counter's key includes the length of the name, so that different (name, key) pairs cannot
  // collide.
  const std::string counter =
      absl::StrCat(internal::kRatePrefix, window, ":", name.size(), ":", name).append(key);
  internal::Request request({.rule = "rate.take",
                             .key = {counter, {kProtectedDatabase}},
                             .ack = options.ack,
                             .timeout = options.timeout.value()},
                            cost, limit, options.window);
  const auto convert = [limit](const internal::Outcome& outcome) -> absl::StatusOr<Decision> {
    const auto [has_room, allowed, used, rest] =
        outcome.As<std::tuple<bool, bool, int64_t, absl::Duration>>();
    if (!has_room) {
      return absl::ResourceExhaustedError(
          "the counters of rate limiters take a quarter of max_memory, so this key gets none until "
          "other windows end; nothing was applied");
    }
    return Decision{allowed, limit - std::min(used, limit), allowed ? absl::ZeroDuration() : rest};
  };
  return {CopyCommand(request.command()), convert};
}

}  // namespace

absl::StatusOr<Decision> RateLimiter::Take(OneString key, int64_t cost) const {
  return TakeCall(name_, recipes::WithDefaultsOf(*store_, options_, kLimiterAck), key, cost)
      .Run(*store_);
}

Deferred<Decision> AsyncRateLimiter::Take(OneString key, int64_t cost) const {
  return TakeCall(limiter_.name_,
                  recipes::WithDefaultsOf(*limiter_.store_, limiter_.options_, kLimiterAck), key,
                  cost)
      .Defer(limiter_.store_);
}

}  // namespace vigil
