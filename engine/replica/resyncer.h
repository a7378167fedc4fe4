// Resyncer replaces a replica's data set and log by the master's, through a full sync or a rewind.
//
//   BeginFullSync ─┬─▶ AddEntries, AddLog, ... ─┬─▶ Commit
//   BeginRewind ───┘                            └─▶ Drop, or another Begin
//
// The old data set is never given up before the commit, and normally reads see it. In two cases a
// full sync *unloads* it, so that reads find nothing:
//
//   - The two data sets together exceed max_memory, and there is a storage.
//   - The old data set is damaged. Without a storage it then stays in memory, hidden from reads.
//
// If the sync is dropped, the old data set is loaded again.
//
// Thread-safety: one caller at a time, except that any thread may call bytes().
// Lifetime: the constructor's arguments must outlive this object.
// Errors: resync.h lists the errors for invalid input from the sender. kInternal means that the
// storage has failed. A failed reload is reported to Log::Fail().
#ifndef VIGIL_ENGINE_REPLICA_RESYNCER_H_
#define VIGIL_ENGINE_REPLICA_RESYNCER_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/concurrency/limit.h"
#include "engine/concurrency/thread.h"
#include "engine/keyspace/data_set.h"
#include "engine/log/log.h"
#include "engine/memory/page_pool.h"
#include "engine/options.h"
#include "engine/snapshot/persistence.h"
#include "engine/snapshot/resync.h"
#include "engine/snapshot/snapshot_cache.h"
#include "engine/stats/task_registry.h"
#include "engine/storage/meta_table.h"
#include "engine/transaction/memory_limit.h"

namespace vigil::engine {

class Resyncer {
 public:
  Resyncer(const EngineOptions& options, DataSet& data, Log& log, Persistence& persistence,
           PagePool& pool, SnapshotCache& snapshots, TaskRegistry& tasks, const MemoryLimit& memory)
      : options_(options),
        data_(data),
        log_(log),
        persistence_(persistence),
        pool_(pool),
        snapshots_(snapshots),
        tasks_(tasks),
        memory_(memory) {}
  ~Resyncer() { CancelLoad(); }

  // Begins to build a second data set from a snapshot that began at `begin_index`. `keys_estimate`
  // is the approximate number of entries, or 0 if unknown. `hash_seed` is the seed of the sender's
  // SnapshotIterator, or 0 if unknown, which makes loading slower.
  absl::Status BeginFullSync(uint64_t begin_index, uint64_t keys_estimate, uint64_t hash_seed);
  // Call this after BeginFullSync() if the current data set is damaged. Unloads the data set, and
  // preserves its files (Storage::KeepAsDamaged). The sync may continue even if this call fails.
  absl::Status QuarantineDamagedData();
  // Begins a rewind (rewind.h), which replaces only the *tail* (the records above `common`) and the
  // keys that the tail changed. Returns the keys whose entries must be fetched from the master,
  // each as an encoded kDelete, in chunks of about `bytes_max`. Errors:
  //   kUnimplemented       the tail flushes or swaps databases (rewind.h)
  //   kResourceExhausted   the tail is too long (rewind.h)
  //   kOutOfRange          the snapshot on disk was taken during the tail or after it
  //   kFailedPrecondition  the data set is unloaded
  absl::StatusOr<std::vector<std::string>> BeginRewind(uint64_t common, size_t bytes_max);
  // These methods forward to Resync (resync.h). They return kFailedPrecondition if no full sync or
  // rewind is in progress.
  absl::Status AddEntries(std::string records, uint64_t floor);
  absl::Status AddLog(std::string_view records);
  // Switches to the staged data, atomically on disk and atomically for readers in memory. The same
  // disk write stores `values`, which are then added to `meta`. On error, nothing changes.
  // REQUIRES: this node accepts no writes, and no SnapshotIterator exists. No reader may continue
  // from an earlier ReadLog(), because the log is replaced.
  absl::Status Commit(const MetaMap& values, MetaTable& meta);
  // Discards the staged data and keeps the old data set. Reloads the old data set if it was
  // unloaded.
  void Drop();

  // Cancels a reload that Drop() has started. The data set may then stay unloaded.
  void CancelLoad() {
    stop_load_.request_stop();
    loader_.Join();
  }
  size_t bytes() const { return bytes_; }  // Returns the memory that the staged data take.

 private:
  size_t RewindBytesMax() const;
  absl::Status AfterAdding(const absl::Status& added);
  void Reset();
  // The next two methods REQUIRE that checkpoints are suspended and that no load is running.
  absl::Status UnloadIfOverLimit();
  absl::Status Unload();
  void Unhide();
  // Loads an unloaded data set again, in the background if the options allow.
  void Reload(Storage& storage);
  absl::Status Load(Storage& storage, const Limit& limit);

  const EngineOptions& options_;
  DataSet& data_;
  Log& log_;
  Persistence& persistence_;
  PagePool& pool_;
  SnapshotCache& snapshots_;
  TaskRegistry& tasks_;
  const MemoryLimit& memory_;

  std::unique_ptr<Resync> resync_;       // Null if nothing is staged.
  Checkpointer::Suspension suspension_;  // Suspends checkpoints while data are staged.
  bool full_sync_ = false;
  std::optional<TaskRegistry::Task> task_;
  std::atomic<size_t> bytes_{0};
  std::optional<ShardSet> hidden_;  // Holds the unloaded data set if there is no storage.
  std::stop_source stop_load_;
  Thread loader_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_REPLICA_RESYNCER_H_
