// The rule of a rate limiter (vigil/recipes/rate_limiter.h): a sliding window counter.
//
//     previous window          current window
//   ├────────░░░░░░░░┤      ├░░░░░░────────────┤
//            └──── one window ────┘ now
//
// A call is charged against the current count, plus the shaded share of the previous count.
//
// Key 0 is the *counter*: the current count, which expires with its window. Key 1 is the *history*:
// a copy of that count and the window before it. It expires one window later. A command that names
// no history counts in fixed windows. The sliding windows begin at the same calls as those fixed
// windows, even if the call is denied. So sliding never admits more calls than fixed windows do.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "engine/types/invocation.h"

namespace vigil::engine {
namespace {

// The calls of one window. Times are in milliseconds.
struct RateWindow {
  // Returns the share of `count` that lies less than `length` before `now`, rounded down.
  // REQUIRES: the window has ended.
  uint64_t WeightAt(int64_t now, int64_t length) const {
    if (end <= now - length) return 0;
    const auto overlap = static_cast<uint64_t>(end + length - now - 1);
    return static_cast<uint64_t>(__uint128_t{count} * overlap / static_cast<uint64_t>(length));
  }
  // Returns the first time at which the window has ended and weighs at most `room`.
  int64_t FadesTo(uint64_t room, int64_t length) const {
    if (count <= room) return end;
    const __uint128_t overlap = (__uint128_t{room + 1} * static_cast<uint64_t>(length) - 1) / count;
    return end + length - 1 - static_cast<int64_t>(overlap);
  }

  uint64_t count = 0;
  int64_t end = 0;
};

// Returns the window before the current one. `counts` is true if the counter exists. Fails the rule
// if the history has an unknown format.
RateWindow PreviousWindow(Invocation& op, const KeyState& history, bool counts, int64_t length) {
  if (!history.exists) return {};
  TupleReader in(history.value);
  const RateWindow last{in.Unsigned(), history.expires_at.ms - length};
  const RateWindow before_last{in.Unsigned(), in.Integer()};
  if (!in.read_all()) op.FailAsUnknownFormat("this rate limiter's counter");
  RateWindow previous = counts && last.end > op.now().ms ? before_last : last;
  previous.end = std::min(previous.end, op.now().ms);  // The clock may have gone back.
  return previous;
}

// Counters are never evicted, so they are limited to a quarter of each shard's share of memory, or to
// an eighth on a CacheNode.
// Histories have half as much of their own, because a call that gets no counter is not limited at all.
bool HasRoom(Invocation& op, const KeyRef& key, bool is_history) {
  const size_t share = op.workspace().max_memory() / (op.limits().of_cache_node ? 8 : 4) /
                       op.workspace().locks().data().shards();
  const RecipeKeys& used = key.stored.shard->recipe_keys();
  return share == 0 || (is_history ? used.history_bytes < share / 2 : used.counter_bytes < share);
}

// Arguments: cost, limit, window length. Result: whether there was memory for the counter; whether
// the call is allowed; how much of the limit is used; the time until a denied cost is allowed, or
// else until the window ends.
void RateTake(Invocation& op) {
  const uint64_t cost = op.in.Unsigned(), limit = op.in.Unsigned();
  const int64_t length = std::clamp<int64_t>(op.in.Integer(), 1, kDurationMsMax);
  const int64_t now = op.now().ms;
  const bool slides = op.key_count() > 1;
  const KeyRef counter_key = op.Locate(0), history_key = op.Locate(1);
  const std::optional<KeyState> counter = op.PeekString(counter_key);
  const std::optional<KeyState> history = slides ? op.PeekString(history_key) : KeyState{};
  if (!counter || !history || !op.ok()) return;
  TupleReader stored(counter->value);
  RateWindow current{stored.Unsigned(), now + length};
  if (!stored.read_all()) return op.FailAsUnknownFormat("this rate limiter's counter");
  if (counter->expires_at != WallTime{})
    current.end = std::min(current.end, counter->expires_at.ms);
  const RateWindow previous = PreviousWindow(op, *history, counter->exists, length);
  const uint64_t weight = previous.WeightAt(now, length);

  const bool fits_window = current.count <= limit && cost <= limit - current.count;
  const bool allowed = fits_window && weight <= limit - current.count - cost;
  const bool has_room = counter->exists || HasRoom(op, counter_key, /*is_history=*/false);
  if (allowed && !has_room) return op.out.Add(false);
  int64_t until = current.end;
  if (allowed) {
    current.count += cost;
  } else if (fits_window) {
    until = previous.FadesTo(limit - current.count - cost, length);
  } else if (slides && cost <= limit) {
    until = current.FadesTo(limit - cost, length);
  }
  op.out.Add(true, allowed, current.count + weight, until - now);

  const bool moves_end =
      counter->exists ? current.end != counter->expires_at.ms : fits_window && has_room;
  if (!allowed && !moves_end) return;
  op.Set(counter_key, TupleOf(current.count), {current.end});
  // A single call weighs nothing later, so a flood of keys that call once needs no histories.
  if (history->exists ||
      (slides && current.count > 1 && HasRoom(op, history_key, /*is_history=*/true))) {
    op.Set(history_key, TupleOf(current.count, previous.count, previous.end),
           {current.end + length});
  }
}

constexpr Rule kRateLimiterRules[] = {
    {"rate.take", "iii", Rule::kTakes, RateTake, OperationKind::kIncrement},
};

}  // namespace

absl::Span<const Rule> RateLimiterRules() { return kRateLimiterRules; }

}  // namespace vigil::engine
