// EngineOptions: the options of one node's engine. Each is explained, with its range, in
// vigil/options.h. Node::Open() has validated them.
#ifndef VIGIL_ENGINE_OPTIONS_H_
#define VIGIL_ENGINE_OPTIONS_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/time/time.h"
#include "engine/base/thread_sanitizer.h"
#include "vigil/policies.h"

namespace vigil::engine {

struct LogSlice;  // engine/storage/storage.h

struct EngineOptions {
  Fsync fsync = Fsync::kEverySecond;
  // The number of shards, which must be a power of two. With 64 shards, two writers need different
  // locks in 98 of 100 cases. ThreadSanitizer builds use fewer shards, because FLUSHDB locks all
  // shards, and ThreadSanitizer ends a process in which a thread holds more than 64 locks.
  int shards = kThreadSanitizer ? 16 : 64;
  int databases = 16;
  size_t max_key_bytes = 64 << 10;
  size_t max_value_bytes = 16 << 20;
  // For a value longer than this, Append, SetRange and Expire log only the change. A shorter value
  // is cheap to log in full, and subscribers then receive the full value.
  size_t patch_above_bytes = 2 << 10;
  // A page of a collection is split when it exceeds this size. With the default, a page and its key
  // still fit into a slab slot. Must be at least 64, and the same on all nodes of a group.
  size_t page_bytes_max = 2016;
  // The seed for hashing keys. Ignored if there is a storage, which keeps its own seed. Zero picks
  // a random seed, which is needed if untrusted clients choose the keys.
  uint64_t hash_seed = 0;
  // Limit for the memory of all keys, overhead included; 0: no limit.
  size_t max_memory = 0;
  Eviction eviction = Eviction::kNoEviction;
  // If true, half of max_memory is kept for the caches. Of the rest, tables may take 8 parts of 16,
  // rate limiters 6, and locks 2. So none of them can keep the others from writing.
  bool of_cache_node = false;
  OnStorageFailure on_storage_failure = OnStorageFailure::kRefuseWrites;
  // If false, the engine starts no threads. Background work then happens only in calls of
  // Persist(), Sync(), Checkpoint() and DeleteExpired(). Simulations use this mode.
  bool background = true;
  // The slow log keeps the newest operations that took at least this long. Zero logs every
  // operation, and an infinite duration disables the slow log.
  absl::Duration slow_log_threshold = absl::Milliseconds(10);
  size_t slow_log_length = 128;
  // Size of the log in memory. Writers wait while this much of it is
  // not on disk yet.
  size_t log_memory_bytes = 64 << 20;
  // If true, the log in memory is dropped when most of the data set is gone (log_shrinker.h).
  bool log_shrinks = false;
  // If not null, receives the records that are trimmed from the log in memory. Simulations use it,
  // because their checks need every record. REQUIRES: !background.
  std::vector<LogSlice>* trimmed_log = nullptr;
  // Size of the log on disk, which is kept for replicas that were disconnected
  // (snapshot/disk_budget.h).
  uint64_t log_disk_bytes = uint64_t{1} << 30;
  absl::Duration checkpoint_period = absl::Hours(24);
  // How often the housekeeper looks for expired keys and unused memory.
  absl::Duration housekeeping_period = absl::Milliseconds(100);
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_OPTIONS_H_
