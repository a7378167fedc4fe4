// Replaces redis_sentinel.cc if hiredis was not found at build time.
#include "tests/benchmarks/peers/redis_sentinel.h"

namespace vigil::bench {

absl::StatusOr<absl::Duration> RedisFailoverPause(const std::string&, Stop, absl::Duration) {
  return absl::UnavailableError("built without hiredis (libhiredis-dev)");
}

}  // namespace vigil::bench
