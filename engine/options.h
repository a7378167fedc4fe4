// EngineOptions: the options of one node's engine. Each is explained, with its
// range, in vigil/options.h. Node::Open() has validated them.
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
  // A power of two. With 64 shards, two writers need different locks in
  // 98 of 100 cases. A flush locks them all, and ThreadSanitizer ends a process in
  // which a thread holds more than 64 locks.
  int shards = kThreadSanitizer ? 16 : 64;
  int databases = 16;
  size_t max_key_bytes = 64 << 10;
  size_t max_value_bytes = 16 << 20;
  // Append, SetRange and Expire of a longer value log only the change. Up to here a
  // value is cheap to log whole, and subscribers get it whole.
  size_t patch_above_bytes = 2 << 10;
  // A larger page of a collection is split. With its key it is then still a cell in a
  // slab. The same on all nodes of a group; at least 64.
  size_t page_bytes_max = 2016;
  // Without a storage, which has its own; 0: a random one, as keys of strangers need.
  uint64_t hash_seed = 0;
  // Limit for the memory of all keys, overhead included; 0: no limit.
  size_t max_memory = 0;
  Eviction eviction = Eviction::kNoEviction;
  OnStorageFailure on_storage_failure = OnStorageFailure::kRefuseWrites;
  // False: the engine has no threads. Their work is done only when the caller
  // calls Persist(), Sync(), Checkpoint() or DeleteExpired(). For simulations.
  bool background = true;
  // The slow log keeps the newest operations that took this long. Zero logs all,
  // infinity none.
  absl::Duration slow_log_threshold = absl::Milliseconds(10);
  size_t slow_log_length = 128;
  // Size of the log in memory. Writers wait while this much of it is
  // not on disk yet.
  size_t log_memory_bytes = 64 << 20;
  // Whether it is dropped when most of the data set is gone (log_shrinker.h).
  bool log_shrinks = false;
  // If not null, the records that leave the log in memory are appended to it. For
  // simulations, whose checks need every record. REQUIRES: !background.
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
