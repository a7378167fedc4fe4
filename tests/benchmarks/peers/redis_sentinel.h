// Redis with Sentinel: a master, two replicas and three Sentinels, each a process on the loopback
// device.
#ifndef VIGIL_TESTS_BENCHMARKS_PEERS_REDIS_SENTINEL_H_
#define VIGIL_TESTS_BENCHMARKS_PEERS_REDIS_SENTINEL_H_

#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace vigil::bench {

enum class Stop { kKill, kPause };

// Starts such a group with its files in `dir`, stops its master, and returns the time between the
// last write that a replica had before, and the first after. The client asks a Sentinel for the
// master after each failure.
// kUnavailable: there is no redis-server, or this program was built without hiredis.
absl::StatusOr<absl::Duration> RedisFailoverPause(const std::string& dir, Stop stop,
                                                  absl::Duration down_after);

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_PEERS_REDIS_SENTINEL_H_
