// RateLimiter: allows each key so many calls in a window of time, in a whole group.
//
//   vigil::RateLimiter logins(store, "logins:", {.limit = 5, .window = absl::Minutes(1)});
//   auto decision = logins.Take(user);
//   if (decision.ok() && !decision->allowed) return TooMany(decision->retry_after);
//
// A key's window begins with its first call, and ends by the master's wall clock. So up to
// twice the limit can pass around the end of a window. Limiters share their counters if they have
// the same name and the same window. So a limit can change at any time, and limits with
// different windows hold together.
//
// Counters are neither evicted nor flushed (kProtectedDatabase): each takes memory until its
// window ends. Those of all limiters may take about a quarter of Options::max_memory.
// target.h says what all recipes share.
#ifndef VIGIL_RECIPES_RATE_LIMITER_H_
#define VIGIL_RECIPES_RATE_LIMITER_H_

#include <cstdint>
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
  int64_t limit = 1;                   // Range: positive.
  Duration window = absl::Seconds(1);  // Range: positive.
  // The default is kQuorum together with the store's default_ack.
  // kMemory is quicker. But then a failover may forget the last calls, and a master that is cut off
  // allows the limit once more.
  Ack ack = Ack::kDefault;
  Duration timeout = absl::Seconds(5);
};

class AsyncRateLimiter;

class RateLimiter {
 public:
  struct Decision {
    bool allowed = false;
    int64_t remaining = 0;       // in this window
    absl::Duration retry_after;  // until the window ends; zero only if allowed
  };

  RateLimiter(Store& store, std::string_view name, const RateLimiterOptions& options)
      : store_(&store), name_(name), options_(options) {}

  // Takes `cost` from the limit of the key; if less remains, nothing. It is one write.
  //   kInvalidArgument    an option is out of range, or `cost` is not from 1 to the limit
  //   kResourceExhausted  also: the key has no counter, and there is no room for one
  //   others              those of all writes
  absl::StatusOr<Decision> Take(std::string_view key, int64_t cost = 1) const;
  AsyncRateLimiter async() const;

 private:
  friend class AsyncRateLimiter;

  Store* store_;
  std::string name_;
  RateLimiterOptions options_;
};

// The call of a limiter for event loops.
class AsyncRateLimiter {
 public:
  explicit AsyncRateLimiter(RateLimiter limiter) : limiter_(std::move(limiter)) {}
  Deferred<RateLimiter::Decision> Take(std::string_view key, int64_t cost = 1) const;

 private:
  RateLimiter limiter_;
};

inline AsyncRateLimiter RateLimiter::async() const { return AsyncRateLimiter(*this); }

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_RECIPES_RATE_LIMITER_H_
