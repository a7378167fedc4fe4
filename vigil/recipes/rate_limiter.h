// RateLimiter: limits the number of calls per key in a sliding window, across a whole group.
//
//   vigil::RateLimiter logins(store, "logins:", {.limit = 5, .window = absl::Minutes(1)});
//   auto decision = logins.Take(user);
//   if (decision.ok() && !decision->allowed) return TooMany(decision->retry_after);
//
// A key's window begins with its first call, and ends by the master's wall clock. A call is charged
// against the count of the current window, plus the part of the previous window's count that lies
// less than one window back. That part is estimated as if those calls had been spread evenly.
//
// So at most the limit passes between the beginning and the end of a window, and no second burst
// passes when a window ends. Another period of the same length may admit more, but at most twice the
// limit. That happens if the calls crowd at the end of one window, and go on throughout the next.
//
// Limiters share their counters if they have the same name and the same window. The limit can
// therefore change at any time, and limiters with different windows are enforced independently.
//
// Counters are neither evicted nor flushed (kProtectedDatabase), so each takes memory for up to two
// windows. The counters of all limiters together may take about a quarter of Options::max_memory,
// and the counts of their previous windows an eighth. On a CacheNode, both get half as much.
// Beyond that, a key may be limited by its current window alone. target.h describes what all recipes
// have in common.
#ifndef VIGIL_RECIPES_RATE_LIMITER_H_
#define VIGIL_RECIPES_RATE_LIMITER_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/duration.h"
#include "vigil/recipes/target.h"

#pragma GCC visibility push(default)
namespace vigil {

struct RateLimiterOptions {
  int64_t limit = 1;  // The total cost allowed per key and window. Range: not negative.
  Duration window = absl::Seconds(1);  // Range: positive.
  // What each call waits for. The default is kQuorum, plus any default_ack that the store names. kMemory is
  // faster, but a failover may then forget the last calls. During a partition, the old and the new
  // master may also each allow the full limit.
  Ack ack = Ack::kDefault;
  std::optional<Duration> timeout = {};
};

class AsyncRateLimiter;

class RateLimiter {
 public:
  struct Decision {
    bool allowed = false;
    int64_t remaining = 0;  // What is left of the limit now.
    // Zero if `allowed` is true. Otherwise the time after which this cost is allowed, unless other
    // calls come first. It is infinite if the cost is above the limit.
    absl::Duration retry_after;
  };

  RateLimiter(Store& store, OneString name, const RateLimiterOptions& options)
      : store_(&store), name_(name), options_(options) {}
  RateLimiter(CacheNode& node, OneString name, const RateLimiterOptions& options)
      : RateLimiter(internal::StoreOf(node), name, options) {}

  // Deducts `cost` from the key's remaining limit, in one write. If less than `cost` remains,
  // nothing is deducted and `allowed` is false. A cost above the limit, such as any cost at a limit
  // of 0, is always a denial: if the master does not answer, `remaining` is 0.
  //   kInvalidArgument    an option is out of range, or `cost` is less than 1
  //   kResourceExhausted  the key has no counter, and there is no room for a new counter
  //   others              the errors common to all writes
  absl::StatusOr<Decision> Take(OneString key, int64_t cost = 1) const;
  // Forgets the key's calls, for example after a successful login. It is not an error if there were
  // none. Returns the errors common to all writes.
  absl::Status Reset(OneString key) const;
  AsyncRateLimiter async() const;

 private:
  friend class AsyncRateLimiter;

  Store* store_;
  std::string name_;
  RateLimiterOptions options_;
};

// A non-blocking version of RateLimiter, for event loops (see async.h).
class AsyncRateLimiter {
 public:
  explicit AsyncRateLimiter(RateLimiter limiter) : limiter_(std::move(limiter)) {}
  Deferred<RateLimiter::Decision> Take(OneString key, int64_t cost = 1) const;
  Deferred<Receipt> Reset(OneString key) const;

 private:
  RateLimiter limiter_;
};

inline AsyncRateLimiter RateLimiter::async() const { return AsyncRateLimiter(*this); }

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_RECIPES_RATE_LIMITER_H_
