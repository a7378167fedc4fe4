// LimiterCommands builds the commands of one rate limiter, which
// engine/types/recipes/rate_limiter.cc executes.
//
// Pure.
#ifndef VIGIL_INTERNAL_RECIPES_LIMITER_COMMANDS_H_
#define VIGIL_INTERNAL_RECIPES_LIMITER_COMMANDS_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "vigil/internal/recipes/calls.h"
#include "vigil/recipes/rate_limiter.h"

namespace vigil::recipes {

// REQUIRES: the Ack and the time-out of `options` have been resolved by WithDefaultsOf().
struct LimiterCommands {
  OneCall<RateLimiter::Decision> Take(std::string_view key, int64_t cost) const;
  OneCall<Receipt> Reset(std::string_view key) const;

  std::string name;
  RateLimiterOptions options;
};

}  // namespace vigil::recipes

#endif  // VIGIL_INTERNAL_RECIPES_LIMITER_COMMANDS_H_
