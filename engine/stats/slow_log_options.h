// SlowLogOptions: what the slow log keeps.
#ifndef VIGIL_ENGINE_STATS_SLOW_LOG_OPTIONS_H_
#define VIGIL_ENGINE_STATS_SLOW_LOG_OPTIONS_H_

#include <cstddef>

#include "absl/time/time.h"

namespace vigil::engine {

struct SlowLogOptions {
  // Operations that take this long are logged. Zero logs all, infinity none. As
  // Redis' slowlog-log-slower-than, with its default.
  absl::Duration threshold = absl::Milliseconds(10);
  size_t max_length = 128;  // the oldest entry goes first
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_STATS_SLOW_LOG_OPTIONS_H_
