#include "vigil/internal/metrics/stats_status.h"

#include <cstdint>
#include <string>
#include <utility>

#include "vigil/internal/option_table.h"

namespace vigil {
namespace {

// As many as fit on a screen.
constexpr size_t kHotKeysReported = 16;

std::vector<LatencyBucket> BucketsOf(const engine::Histogram::Snapshot& times) {
  std::vector<LatencyBucket> buckets;
  for (size_t i = 0; i < times.buckets.size(); ++i) {
    if (times.buckets[i] == 0) continue;
    const uint64_t end =
        engine::Histogram::LowestIn(i) + engine::Histogram::WidthOf(i);
    buckets.push_back(
        {.below = absl::Nanoseconds(end), .count = times.buckets[i]});
  }
  // The last bucket also counts everything that took longer.
  if (!buckets.empty() && times.buckets.back() != 0)
    buckets.back().below = absl::InfiniteDuration();
  return buckets;
}

OperationStatus ToStatus(const engine::OperationStats& stats,
                         engine::OperationKind kind) {
  const engine::Histogram::Snapshot times = stats.times(kind);
  return {.name = std::string(engine::NameOf(kind)),
          .calls = stats.calls(kind),
          .timed = times.count,
          .mean = times.Mean(),
          .p50 = times.Percentile(50),
          .p99 = times.Percentile(99),
          .p999 = times.Percentile(99.9),
          .max = absl::Nanoseconds(times.max_ns),
          .buckets = BucketsOf(times),
          .total = absl::Nanoseconds(times.sum_ns)};
}

}  // namespace

void ReportMemory(const engine::EngineStatus& engine, Eviction policy,
                  size_t forwarding_bytes, NodeStatus& status) {
  const engine::ShardBytes& bytes = engine.bytes;
  status.memory = {.policy = NameOf(policy),
                   .limit_bytes = engine.max_memory,
                   .used_bytes = engine.used_bytes,
                   .entries_bytes = bytes.cells,
                   .table_bytes = bytes.table + bytes.directory,
                   .overhead_bytes = bytes.policy,
                   .log_bytes = engine.log_memory_bytes,
                   .gone_keys_bytes = bytes.tombstones,
                   .free_bytes = bytes.empty_pages() + engine.idle_page_bytes,
                   .storage_bytes = engine.storage.memory_bytes,
                   .staging_bytes = engine.staging_bytes,
                   .forwarding_bytes = forwarding_bytes,
                   .unfreed_values = engine.unfreed_values,
                   .unfreed_bytes = engine.unfreed_bytes,
                   .freed_values = engine.freed_values};
  MemoryStatus& memory = status.memory;
  memory.total_bytes = memory.used_bytes + memory.log_bytes +
                       memory.gone_keys_bytes + memory.free_bytes +
                       memory.storage_bytes + memory.staging_bytes +
                       memory.forwarding_bytes + memory.unfreed_bytes;
  if (bytes.small_cells > 0) {
    status.memory.fragmentation =
        static_cast<double>(bytes.pages + engine.idle_page_bytes) /
        static_cast<double>(bytes.small_cells + bytes.table);
  }
  status.evicted_keys = engine.evicted_keys;
  for (size_t i = 0; i < engine.databases.size(); ++i) {
    const engine::Shard::Database& database = engine.databases[i];
    if (database.keys == 0) continue;
    status.keyspaces.push_back({.database = static_cast<int>(i),
                                .keys = database.keys,
                                .expires = database.expiring});
  }
}

void ReportStats(const engine::Stats& stats, NodeStatus& status) {
  status.hits = stats.operations.hits();
  status.misses = stats.operations.misses();
  status.operations.clear();
  for (size_t i = 0; i < engine::kOperationKinds; ++i) {
    const auto kind = static_cast<engine::OperationKind>(i);
    if (stats.operations.calls(kind) == 0) continue;
    status.operations.push_back(ToStatus(stats.operations, kind));
  }
  status.slow_log.clear();
  for (engine::SlowLog::Entry& slow : stats.slow.Newest(SIZE_MAX)) {
    status.slow_log.push_back(
        {.id = slow.id,
         .ended = absl::FromUnixMillis(slow.ended.ms),
         .took = slow.took,
         .operation = std::string(engine::NameOf(slow.kind)),
         .key = std::move(slow.key),
         .key_bytes = slow.key_bytes,
         .value_bytes = slow.value_bytes});
  }
  status.hot_keys.clear();
  for (engine::HotKeys::HotKey& hot : stats.hot.Top(kHotKeysReported)) {
    status.hot_keys.push_back({.database = hot.database,
                               .key = std::move(hot.key),
                               .share = hot.share,
                               .share_max = hot.share_max});
  }
}

std::vector<BigKey> ToBigKeys(std::vector<engine::BigKeys::BigKey> found) {
  std::vector<BigKey> keys;
  for (engine::BigKeys::BigKey& big : found) {
    keys.push_back({.database = big.database,
                    .key = std::move(big.key),
                    .bytes = big.bytes});
  }
  return keys;
}

}  // namespace vigil
