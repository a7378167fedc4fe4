#include "vigil/internal/recipes/limiter_commands.h"

#include <algorithm>
#include <tuple>

#include "absl/strings/str_cat.h"

namespace vigil::recipes {
namespace {

absl::Status CheckLimiterOptions(const RateLimiterOptions& options) {
  if (options.limit < 0) return InvalidOption("limit", std::to_string(options.limit), "0 or more");
  if (options.window <= absl::ZeroDuration())
    return InvalidOption("window", absl::FormatDuration(options.window), "more than 0");
  return absl::OkStatus();
}

// The names of a key's counter and of its history. They include the length of the limiter's name,
// so that different pairs of name and key cannot collide.
struct LimiterKeys {
  LimiterKeys(const LimiterCommands& limiter, std::string_view key) {
    const std::string window = internal::kRatePrefix + absl::FormatDuration(limiter.options.window);
    const std::string rest = absl::StrCat(limiter.name.size(), ":", limiter.name).append(key);
    counter = window + ":" + rest;
    history = window + "/" + rest;
  }

  std::string counter;
  std::string history;
};

}  // namespace

OneCall<RateLimiter::Decision> LimiterCommands::Take(std::string_view key, int64_t cost) const {
  if (absl::Status s = CheckLimiterOptions(options); !s.ok()) return {s, nullptr};
  if (cost < 1) return {InvalidOption("cost", std::to_string(cost), "1 or more"), nullptr};
  const LimiterKeys keys(*this, key);
  internal::Request request({.rule = "rate.take",
                             .key = {keys.counter, {kProtectedDatabase}},
                             .ack = options.ack,
                             .timeout = options.timeout.value()},
                            cost, options.limit, options.window);
  request.AddKey({keys.history, {kProtectedDatabase}});
  const auto convert = [cost, limit = options.limit](
                           const Outcome& outcome) -> absl::StatusOr<RateLimiter::Decision> {
    const auto [has_room, allowed, used, wait] =
        outcome.As<std::tuple<bool, bool, uint64_t, absl::Duration>>();
    if (!has_room) {
      return absl::ResourceExhaustedError(
          "the counters of rate limiters take a quarter of max_memory (on a CacheNode an eighth), "
          "so this key gets none until other windows end; nothing was applied");
    }
    RateLimiter::Decision decision;
    decision.allowed = allowed;
    decision.remaining = limit - static_cast<int64_t>(std::min<uint64_t>(used, limit));
    if (!allowed) decision.retry_after = cost > limit ? absl::InfiniteDuration() : wait;
    return decision;
  };
  return {CopyCommand(request.command()), convert};
}

OneCall<Receipt> LimiterCommands::Reset(std::string_view key) const {
  if (absl::Status s = CheckLimiterOptions(options); !s.ok()) return {s, nullptr};
  const LimiterKeys keys(*this, key);
  internal::Request request = internal::DeleteManyRequest(
      {keys.counter, keys.history},
      {.ack = options.ack, .timeout = options.timeout, .database = kProtectedDatabase});
  return {CopyCommand(request.command()), &Outcome::As<Receipt>};
}

}  // namespace vigil::recipes
