// RateLimiter: allows each key so many calls in a window of time, in a whole group.
//
//   vigil::RateLimiter logins(store, "logins:", {.limit = 5, .window = absl::Minutes(1)});
//   auto decision = logins.Take(user);
//   if (decision.ok() && !decision->allowed) return TooMany(decision->retry_after);
//
// A key's window begins with its first call, and ends by the master's wall clock. So up to
// twice the limit can pass around the end of a window.
//
// Counters are neither evicted nor flushed (kProtectedDatabase): each takes memory
// until its window ends. In a store that is full of them, a new key is kResourceExhausted.
//
// Thread-safety: thread-safe. Lifetime: the store outlives it.
#ifndef VIGIL_RECIPES_RATE_LIMITER_H_
#define VIGIL_RECIPES_RATE_LIMITER_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/duration.h"
#include "vigil/store.h"

#pragma GCC visibility push(default)
namespace vigil {

struct RateLimiterOptions {
  int64_t limit = 1;                   // Range: positive.
  Duration window = absl::Seconds(1);  // Range: positive.
  // Below kQuorum, a failover may forget the last calls.
  Ack ack = Ack::Default();
  Duration timeout = absl::Seconds(5);
};

class RateLimiter {
 public:
  struct Decision {
    bool allowed = false;
    int64_t remaining = 0;       // in this window
    absl::Duration retry_after;  // until the window ends; zero only if allowed
  };

  // The counter of a key is stored under "rate:" + `prefix` + key.
  RateLimiter(Store& store, std::string_view prefix,
              const RateLimiterOptions& options)
      : store_(&store), prefix_(prefix), options_(options) {}

  // Takes `cost` from the limit of the key; if less remains, nothing. It is one write.
  //   kInvalidArgument  an option is out of range, or `cost` is not from 1 to the limit
  //   others            those of all writes
  absl::StatusOr<Decision> Take(std::string_view key, int64_t cost = 1) const;

 private:
  Store* store_;
  std::string prefix_;
  RateLimiterOptions options_;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_RECIPES_RATE_LIMITER_H_
