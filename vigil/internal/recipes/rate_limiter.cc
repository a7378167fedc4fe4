#include "vigil/recipes/rate_limiter.h"

#include <utility>

#include "vigil/internal/recipes/limiter_commands.h"

namespace vigil {
namespace {

using Decision = RateLimiter::Decision;

// The answer to a cost above the limit if the master gives none. An error would be wrong, because
// many services admit a request when their limiter fails.
constexpr Decision kNeverAllowed{.retry_after = absl::InfiniteDuration()};

recipes::LimiterCommands LimiterCommandsOf(const Store& store, const std::string& name,
                                           const RateLimiterOptions& options) {
  // A power cut that loses some counts does no harm, so a limiter waits for no disk.
  return {name, recipes::WithDefaultsOf(store, options, Ack::kQuorum)};
}

}  // namespace

absl::StatusOr<Decision> RateLimiter::Take(OneString key, int64_t cost) const {
  const auto call = LimiterCommandsOf(*store_, name_, options_).Take(key, cost);
  if (!call.command.ok() || cost <= options_.limit) return call.Run(*store_);
  return call.Run(*store_).value_or(kNeverAllowed);
}

absl::Status RateLimiter::Reset(OneString key) const {
  return LimiterCommandsOf(*store_, name_, options_).Reset(key).Run(*store_).status();
}

Deferred<Decision> AsyncRateLimiter::Take(OneString key, int64_t cost) const {
  Store* const store = limiter_.store_;
  const auto call = LimiterCommandsOf(*store, limiter_.name_, limiter_.options_).Take(key, cost);
  if (!call.command.ok() || cost <= limiter_.options_.limit) return call.Defer(store);
  return [take = call.Defer(store)](Done<Decision> done) {
    return take.Then([done = std::move(done)](absl::StatusOr<Decision> decision) mutable {
      if (done) done(decision.value_or(kNeverAllowed));
    });
  };
}

Deferred<Receipt> AsyncRateLimiter::Reset(OneString key) const {
  Store* const store = limiter_.store_;
  return LimiterCommandsOf(*store, limiter_.name_, limiter_.options_).Reset(key).Defer(store);
}

}  // namespace vigil
