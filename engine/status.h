// EngineStatus: the sizes, watermarks and counters of an engine. Writers go on
// meanwhile, so a sum over the shards has each of them from another moment.
#ifndef VIGIL_ENGINE_STATUS_H_
#define VIGIL_ENGINE_STATUS_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "engine/base/wait_meter.h"
#include "engine/keyspace/shard.h"
#include "engine/storage/storage.h"

namespace vigil::engine {

// How much writers were held back since the engine was opened.
struct WritePressure {
  size_t unpersisted_bytes = 0;  // of the log: what the disk still has to take
  Waits delays;  // for the disk, or for memory of large values to be freed
  // Refused writes, of which nothing was applied: the disk did not catch up in
  // time, or there was no memory.
  uint64_t refused_log_full = 0;
  uint64_t refused_memory = 0;
};

struct EngineStatus {
  uint64_t keys = 0;  // in all databases; expired ones until deleted
  // By the application's database number.
  std::vector<Shard::Database> databases;
  ShardBytes bytes;
  // As bytes.used(). With a max_memory it is of one moment: the very number that
  // writers compare with the limit.
  size_t used_bytes = 0;
  size_t idle_page_bytes = 0;  // free pages, kept for reuse
  size_t staging_bytes = 0;    // of a running full sync or rewind
  size_t max_memory = 0;
  uint64_t last_index = 0;
  uint64_t persisted_index = 0;
  uint64_t durable_index = 0;
  uint64_t checkpoint_index = 0;
  uint64_t log_first_index = 0;  // oldest record still in memory
  size_t log_memory_bytes = 0;
  StorageSize storage;
  // Keys that this node deleted because they had expired, or to free memory.
  uint64_t expired_keys = 0;
  uint64_t evicted_keys = 0;
  WritePressure pressure;
  // Large values that were deleted or replaced: their memory still has to be
  // freed (unfreed), or has been (freed). unfreed_bytes includes what writers
  // have left: copies of large values.
  uint64_t unfreed_values = 0;
  uint64_t unfreed_bytes = 0;
  uint64_t freed_values = 0;
  absl::Status health;  // not OK: why the storage failed, or what it lacks
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_STATUS_H_
