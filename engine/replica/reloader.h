// Reloader: frees the data set for a full sync that must not hold two of them
// (EngineOptions::serve_during_full_sync), and loads it from the storage again
// if the sync is dropped.
//
// Thread-safety: one caller at a time.
// Lifetime: what the constructor gets outlives it.
// Errors: a load that fails goes to Log::Fail().
#ifndef VIGIL_ENGINE_REPLICA_RELOADER_H_
#define VIGIL_ENGINE_REPLICA_RELOADER_H_

#include <stop_token>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "engine/base/limit.h"
#include "engine/base/thread.h"
#include "engine/keyspace/data_set.h"
#include "engine/log/log.h"
#include "engine/memory/page_pool.h"
#include "engine/options.h"
#include "engine/record/databases.h"
#include "engine/snapshot/recovery.h"
#include "engine/snapshot/snapshot_cache.h"
#include "engine/stats/task_registry.h"
#include "engine/storage/storage.h"

namespace vigil::engine {

class Reloader {
 public:
  Reloader(const EngineOptions& options, DataSet& data, Log& log,
           PagePool& pool, SnapshotCache& snapshots, TaskRegistry& tasks)
      : options_(options),
        data_(data),
        log_(log),
        pool_(pool),
        snapshots_(snapshots),
        tasks_(tasks) {}
  ~Reloader() { Cancel(); }

  // Frees all keys. REQUIRES: the whole log is persisted, checkpoints are
  // paused, and no load is running.
  void Unload() {
    if (data_.unloaded()) return;
    ShardSet empty = data_.NewShardSet(pool_);
    // Subscribers to changes may still ask for the numbers of the databases.
    const std::string map = data_.MapBytes();
    empty.Load({.type = RecordType::kSet,
                .index = data_.MapVersion(),
                .key = kMapKey,
                .value = map,
                .database = kOwnDatabase});
    snapshots_.BeginDataSet();
    data_.Replace(std::move(empty), /*unloaded=*/true);
  }

  // Loads an unloaded data set again, in the background if the options allow.
  void Reload(Storage& storage) {
    if (!data_.unloaded()) return;
    stop_ = std::stop_source();
    const auto load = [this, &storage,
                       limit = Limit{.stop = stop_.get_token()}] {
      const absl::Status loaded = Load(storage, limit);
      // Cancelled: by the next full sync, or because the engine ends.
      if (!loaded.ok() && !absl::IsCancelled(loaded)) log_.Fail(loaded);
    };
    if (options_.background) {
      thread_ = Thread("vigil-load", load);
    } else {
      load();
    }
  }

  // Ends a running load; the data set may stay unloaded.
  void Cancel() {
    stop_.request_stop();
    thread_.Join();
  }

 private:
  absl::Status Load(Storage& storage, const Limit& limit) {
    pool_.BeginLoading();
    absl::StatusOr<Recovered> loaded =
        Recover(storage, data_.NewShardSet(pool_), options_.log_memory_bytes,
                tasks_, limit);
    pool_.EndLoading();
    if (!loaded.ok()) return loaded.status();
    if (loaded->ring.last_index() != log_.last_index())
      return absl::DataLossError("the log on disk is not the one in memory");
    snapshots_.BeginDataSet();
    data_.Replace(std::move(loaded->shard_set));
    return absl::OkStatus();
  }

  const EngineOptions& options_;
  DataSet& data_;
  Log& log_;
  PagePool& pool_;
  SnapshotCache& snapshots_;
  TaskRegistry& tasks_;
  std::stop_source stop_;
  Thread thread_;  // last: it uses all of the above
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_REPLICA_RELOADER_H_
