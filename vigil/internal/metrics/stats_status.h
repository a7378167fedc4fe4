// Converts the statistics of the engine into parts of a NodeStatus.
#ifndef VIGIL_INTERNAL_METRICS_STATS_STATUS_H_
#define VIGIL_INTERNAL_METRICS_STATS_STATUS_H_

#include <cstddef>
#include <vector>

#include "engine/engine.h"
#include "engine/stats/big_keys.h"
#include "engine/stats/operation_timer.h"
#include "vigil/options.h"
#include "vigil/status.h"

namespace vigil {

// Sets operations, hits, misses, slow_log and hot_keys. Takes some 10
// microseconds for each kind of operation that was called.
void ReportStats(const engine::Stats& stats, NodeStatus& status);

// Sets memory, keyspaces and evicted_keys. `forwarding_bytes`: of writes that
// are being forwarded.
void ReportMemory(const engine::EngineStatus& engine, Eviction policy,
                  size_t forwarding_bytes, NodeStatus& status);

std::vector<BigKey> ToBigKeys(std::vector<engine::BigKeys::BigKey> found);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_METRICS_STATS_STATUS_H_
