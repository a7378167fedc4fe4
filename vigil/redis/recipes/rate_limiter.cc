// The command RATE.TAKE, which exposes vigil::RateLimiter.
#include "vigil/recipes/rate_limiter.h"

#include "engine/command/acks.h"
#include "vigil/redis/recipes/groups.h"
#include "vigil/redis/recipes/recipe_call.h"

namespace vigil::redis {
namespace {

void ReplyDecision(Reply& reply, const RateLimiter::Decision& decision) {
  reply.Map(3);
  reply.Field("allowed", decision.allowed);
  reply.Field("remaining", decision.remaining);
  reply.Field("retry-after", absl::ToInt64Milliseconds(decision.retry_after));
}

// RATE.TAKE name key limit window [COST n]
void RateTake(Call& call) {
  RateLimiterOptions options;
  int64_t cost = 1;
  if (!ParseArgument(call, 3, &options.limit) || !ParseArgument(call, 4, &options.window) ||
      !ParseKeywords(call, 5, {{"cost", &cost}}) || !AdmitWrite(call, options))
    return;
  options.ack = internal::WithoutOffer(options.ack);  // Like RateLimiter, wait for no disk.
  const RateLimiter limiter(*call.service().node(), call[1], options);
  Await(call, limiter.async().Take(call[2], cost),
        [](absl::StatusOr<RateLimiter::Decision> decision) {
          return ReplyTo(std::move(decision), ReplyDecision);
        });
}

}  // namespace

void AddRateCommands(CommandTable& table) {
  constexpr uint32_t kFlags = kRecipeWrite | kNoMulti | kDenyOom;
  table.Add("", {{"rate.take", -5, kFlags, RateTake, {1, 1, 1}}});
}

}  // namespace vigil::redis
