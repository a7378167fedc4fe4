// The rule of a rate limiter (vigil/recipes/rate_limiter.h), which counts in fixed windows.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "engine/types/invocation.h"

namespace vigil::engine {
namespace {

// The key is a counter that expires with its window.
// Arguments: cost, limit, window length. Result: whether there was memory for the counter, whether
// the call is allowed, the count, the time left in the window.
void RateTake(Invocation& op) {
  const uint64_t cost = op.in.Unsigned(), limit = op.in.Unsigned();
  const int64_t window_ms = std::clamp<int64_t>(op.in.Integer(), 1, kDurationMsMax);
  const KeyRef key = op.Locate();
  const std::optional<KeyState> counter = op.PeekString(key);
  if (!counter || !op.ok()) return;
  // Counters are never evicted, so they are limited to a quarter of each shard's share of memory.
  const size_t share = op.workspace().max_memory() / 4 / op.workspace().locks().data().shards();
  if (!counter->exists && share != 0 && key.stored.shard->recipe_keys().counter_bytes >= share)
    return op.out.Add(false);
  TupleReader stored(counter->value);
  uint64_t count = stored.Unsigned();
  if (!stored.read_all()) return op.FailAsUnknownFormat("this rate limiter's counter");
  WallTime end{op.now().ms + window_ms};
  if (counter->expires_at != WallTime{}) end = std::min(end, counter->expires_at);
  const bool allowed = count <= limit && cost <= limit - count;
  if (allowed) count += cost;
  if (allowed || (counter->exists && end != counter->expires_at)) op.Set(key, TupleOf(count), end);
  op.out.Add(true, allowed, count, end.ms - op.now().ms);
}

constexpr Rule kRateLimiterRules[] = {
    {"rate.take", "iii", Rule::kTakes, RateTake, OperationKind::kIncrement},
};

}  // namespace

absl::Span<const Rule> RateLimiterRules() { return kRateLimiterRules; }

}  // namespace vigil::engine
