// The RATE.* commands, which expose vigil::RateLimiter.
#include "vigil/recipes/rate_limiter.h"

#include <optional>

#include "engine/command/acks.h"
#include "vigil/redis/recipes/groups.h"
#include "vigil/redis/recipes/recipe_call.h"

namespace vigil::redis {
namespace {

void ReplyDecision(Reply& reply, const RateLimiter::Decision& decision) {
  reply.Map(3);
  reply.Field("allowed", decision.allowed);
  reply.Field("remaining", decision.remaining);
  const bool never = decision.retry_after == absl::InfiniteDuration();
  reply.Field("retry-after", never ? -1 : absl::ToInt64Milliseconds(decision.retry_after));
}

std::optional<AsyncRateLimiter> LimiterToWrite(Call& call, RateLimiterOptions options) {
  if (!AdmitWrite(call, options)) return std::nullopt;
  options.ack = internal::WithoutOffer(options.ack);  // Like RateLimiter, wait for no disk.
  return RateLimiter(*call.service().store(), call[1], options).async();
}

// RATE.TAKE name key limit window [COST n]
void RateTake(Call& call) {
  RateLimiterOptions options;
  int64_t cost = 1;
  if (!ParseArgument(call, 3, &options.limit) || !ParseArgument(call, 4, &options.window) ||
      !ParseKeywords(call, 5, {{"cost", &cost}}))
    return;
  const std::optional<AsyncRateLimiter> limiter = LimiterToWrite(call, options);
  if (!limiter) return;
  Await(call, limiter->Take(call[2], cost), [](absl::StatusOr<RateLimiter::Decision> decision) {
    return ReplyTo(std::move(decision), ReplyDecision);
  });
}

// RATE.RESET name key window
void RateReset(Call& call) {
  RateLimiterOptions options;
  if (!ParseArgument(call, 3, &options.window)) return;
  const std::optional<AsyncRateLimiter> limiter = LimiterToWrite(call, options);
  if (!limiter) return;
  Await(call, limiter->Reset(call[2]), [](absl::StatusOr<Receipt> result) {
    return ReplyTo(std::move(result), [](Reply& reply, auto&) { reply.Ok(); });
  });
}

}  // namespace

void AddRateCommands(CommandTable& table) {
  constexpr KeySpec kName{1, 1, 1};
  constexpr uint32_t kAlone = kRecipeWrite | kNoMulti;
  table.Add("", {
                    {"rate.reset", 4, kAlone, RateReset, kName},
                    {"rate.take", -5, kAlone | kDenyOom, RateTake, kName},
                });
}

}  // namespace vigil::redis
