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

#include "absl/status/status.h"
#include "engine/base/limit.h"
#include "engine/base/thread.h"
#include "engine/keyspace/data_set.h"
#include "engine/log/log.h"
#include "engine/memory/page_pool.h"
#include "engine/options.h"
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
  void Unload();
  // Loads an unloaded data set again, in the background if the options allow.
  void Reload(Storage& storage);
  // Ends a running load; the data set may stay unloaded.
  void Cancel();

 private:
  absl::Status Load(Storage& storage, const Limit& limit);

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
