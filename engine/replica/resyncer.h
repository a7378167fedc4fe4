// Resyncer: replaces a replica's data set and log by its master's, with a full
// sync or a rewind.
//
//   BeginFullSync ─┬─▶ AddEntries, AddLog, ... ─┬─▶ Commit
//   BeginRewind ───┘                            └─▶ Drop, or another Begin
//
// The old data set is never given up before the commit, and normally reads see it. In two cases
// a full sync *unloads* it, so that reads find nothing:
//
//   - The two data sets together exceed max_memory, and there is a storage.
//   - The old data set is damaged. Without a storage it then stays in memory, hidden from reads.
//
// If the sync is dropped, the old data set is loaded again.
//
// Thread-safety: one caller at a time; bytes() from any thread.
// Lifetime: what the constructor gets outlives it.
// Errors: those of the input are the sender's fault (resync.h); kInternal means
// that the storage has failed. A load that fails goes to Log::Fail().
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

  // Begins to build a second data set from a snapshot that began at
  // `begin_index`. `keys_estimate`: about how many entries will come; 0:
  // unknown. `hash_seed`: that of the SnapshotIterator; 0: unknown, which costs
  // time.
  absl::Status BeginFullSync(uint64_t begin_index, uint64_t keys_estimate, uint64_t hash_seed);
  // Call it after that if the present data set is damaged. The data set is unloaded, and its
  // files are kept (Storage::KeepAsDamaged). The sync may go on after an error.
  absl::Status SetDamagedAside();
  // Begins a rewind (rewind.h), which replaces only what the records above
  // `common` have changed, and the log from there on. Returns the keys whose
  // entries must be fetched from the master, each as an encoded kDelete, in
  // pieces of about `bytes_max`.
  //   kUnimplemented       the tail flushes or swaps databases (rewind.h)
  //   kResourceExhausted   the tail is too long (rewind.h)
  //   kOutOfRange          the snapshot on disk was taken during the tail or after it
  //   kFailedPrecondition  the data set is unloaded
  absl::StatusOr<std::vector<std::string>> BeginRewind(uint64_t common, size_t bytes_max);
  // See Resync. kFailedPrecondition: nothing was begun.
  absl::Status AddEntries(std::string records, uint64_t floor);
  absl::Status AddLog(std::string_view records);
  // Switches to the staged data, on disk (with `values` for `meta`, in one
  // atomic write) and in memory, where readers see one moment. On error
  // everything stays as it was.
  // REQUIRES: the gate is closed; no SnapshotIterator exists; no reader
  // continues from an earlier ReadLog(), because this begins another log.
  absl::Status Commit(const MetaMap& values, MetaTable& meta);
  // The old data set stays. If it was unloaded, it is loaded again.
  void Drop();

  // Ends the load that Drop() may have begun; the data set may stay unloaded.
  void CancelLoad() {
    stop_load_.request_stop();
    loader_.Join();
  }
  size_t bytes() const { return bytes_; }  // of memory, for what is staged

 private:
  size_t RewindBytesMax() const;
  absl::Status AfterAdding(const absl::Status& added);
  void Reset();
  // REQUIRES, for both: checkpoints are suspended, and no load is running.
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

  std::unique_ptr<Resync> resync_;       // null: nothing is staged
  Checkpointer::Suspension suspension_;  // as long as something is
  bool full_sync_ = false;
  std::optional<TaskRegistry::Task> task_;
  std::atomic<size_t> bytes_{0};
  std::optional<ShardSet> hidden_;  // the unloaded data set, without a storage
  std::stop_source stop_load_;
  Thread loader_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_REPLICA_RESYNCER_H_
