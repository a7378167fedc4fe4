// Engine::Impl: the parts of an engine. Included by engine*.cc only.
#ifndef VIGIL_ENGINE_ENGINE_IMPL_H_
#define VIGIL_ENGINE_ENGINE_IMPL_H_

#include <atomic>
#include <memory>
#include <optional>
#include <stop_token>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/limit.h"
#include "engine/base/thread.h"
#include "engine/engine.h"
#include "engine/housekeeping/housekeeper.h"
#include "engine/keyspace/data_set.h"
#include "engine/keyspace/exempt_keys.h"
#include "engine/log/blob_writer.h"
#include "engine/log/log.h"
#include "engine/log/log_writer.h"
#include "engine/log/syncer.h"
#include "engine/memory/page_pool.h"
#include "engine/memory/reclaimer.h"
#include "engine/mutation/batch.h"
#include "engine/mutation/memory_need.h"
#include "engine/snapshot/checkpointer.h"
#include "engine/snapshot/recovery.h"
#include "engine/snapshot/rewind.h"
#include "engine/snapshot/snapshot_cache.h"
#include "engine/snapshot/staging.h"
#include "engine/stats/operation_timer.h"
#include "engine/storage/meta_table.h"

namespace vigil::engine {

// A key as a mutation sees it. `cell` is null if there is no such key.
inline KeyState StateOf(const Cell* cell) {
  if (cell == nullptr) return {};
  return {.exists = true,
          .value = cell->value(),
          .version = cell->version(),
          .expires_at = cell->expires_at()};
}

inline Entry CopyOf(const Cell& cell) {
  return {std::string(cell.value()), cell.version(), cell.expires_at()};
}

// Cells with more bytes are copied after the shard's lock is released: a copy of
// 16 MB takes some milliseconds. For smaller ones it is not worth counting
// another reader.
inline constexpr size_t kCopiedLockedMax = 16 << 10;

// The members are in the order in which they need each other. Without a storage
// there are no workers except the housekeeper.
class Engine::Impl {
 public:
  Impl(const EngineOptions& engine_options,
       std::unique_ptr<Storage> engine_storage,
       std::unique_ptr<TaskRegistry> registry, std::unique_ptr<PagePool> pages,
       std::shared_ptr<Reclaimer> large_memory, Recovered recovered,
       MetaMap values, const Clock& engine_clock)
      : options(engine_options),
        clock(engine_clock),
        storage(std::move(engine_storage)),
        tasks(std::move(registry)),
        meta(storage.get(), std::move(values)),
        pool(std::move(pages)),
        reclaimer(std::move(large_memory)),
        data(std::move(recovered.shard_set), options.max_memory > 0),
        log(std::move(recovered.ring), options.log_memory_bytes,
            /*memory_only=*/storage == nullptr,
            options.on_storage_failure == OnStorageFailure::kGoOnInMemory,
            reclaimer.get()) {
    if (storage != nullptr) {
      blobs.emplace(log, *storage);
      syncer.emplace(log, *blobs, *storage, options.fsync);
      checkpointer.emplace(data, log, *storage, options.checkpoint_period,
                           options.log_disk_bytes, tombstone_bytes_max());
    }
    housekeeper.emplace(data, log, *pool, *reclaimer, *tasks, clock,
                        options.housekeeping_period, [this](MonoTime deadline) {
                          return EvictSurplus(deadline);
                        });
    if (options.background) StartWorkers();
  }

  ~Impl() {
    // 1. Stop whatever appends records.
    log.CloseGate();
    housekeeper->Stop();
    StopLoading();
    // From now on whoever releases a large value last also frees it: readers
    // may keep their pins longer than the engine lives.
    reclaimer->Close();
    if (storage == nullptr) return;
    // 2. Stop the checkpointer while the log writer still runs: a checkpoint
    // may be waiting for it.
    checkpointer->Stop();
    // 3. Write the rest of the log to the operating system, ...
    if (log_writer) log_writer->Stop();
    // 4. ... and sync it.
    syncer->Stop();
    if (log.healthy() && log.durable_index() < log.last_index()) {
      // There is no caller to tell of a failure: whoever needed durability has
      // waited for durable_index().
      syncer->SyncNow().IgnoreError();
    }
  }

  void StartWorkers() {
    if (storage != nullptr) {
      syncer->Start();
      log_writer.emplace(log, *blobs, *syncer,
                         options.fsync == FsyncPolicy::kAlways);
      checkpointer->Start();
    }
    housekeeper->Start();
  }

  // Persists everything in the log. False: the storage failed.
  bool PersistAll() {
    // Without a log writer nobody else does it.
    if (!log_writer && blobs) blobs->WriteAll().IgnoreError();
    return log.AwaitPersisted(log.last_index());
  }

  // See engine_reads.cc.
  template <typename Use>
  auto WithCell(OperationTimer& timer, OperationKind kind, std::string_view key,
                int database, Use use) const;
  template <typename Use>
  auto WithCell(OperationKind kind, std::string_view key, int database,
                Use use) const;

  // See engine_writes.cc. The copies of a large value that a Set needs, made
  // before its shard is locked.
  struct Drafts {
    LogRing::Draft record;
    CellDraft cell;
  };
  // Empty if the value is not large, or if the mutation is not a Set that will
  // probably be applied.
  Drafts DraftsOf(const Mutation& mutation) const;
  // False: nothing was applied, because there is no memory for `need`, or
  // because the databases were swapped meanwhile. `drafts` are those of the
  // mutation.
  absl::StatusOr<bool> TryOne(const Mutation& mutation, Drafts& drafts,
                              MutationResult& result, MemoryNeed& need);
  struct Try {
    explicit Try(Reclaimer& frees) : reclaimer(frees) {}
    ~Try() {
      reclaimer.FreeLater(batch, need.after);
      reclaimer.FreeLater(effects, effects.capacity());
    }
    Try(const Try&) = delete;
    Try& operator=(const Try&) = delete;

    Reclaimer& reclaimer;
    Batch batch;
    std::string effects;  // of the batch, encoded
    uint64_t index = 0;
    MemoryNeed need;
    // OK, or the error of the mutations themselves; then none of them was
    // applied.
    absl::Status verdict;
  };
  // `one`: there is a single mutation, whose condition may fail without an
  // error.
  absl::StatusOr<bool> TryMany(absl::Span<const Mutation> mutations, bool one,
                               DedupEntry* dedup, Try& attempt);
  absl::StatusOr<std::vector<MutationResult>> WriteMany(
      absl::Span<const Mutation> mutations, bool one, MonoTime deadline,
      DedupEntry* dedup);
  std::vector<size_t> ShardsOf(absl::Span<const Mutation> mutations,
                               const DedupEntry* dedup) const;
  // Appends the effect of the note to the effects of its write.
  static void AddDedupEntry(const DedupEntry& dedup, std::string value,
                            std::string& effects);
  // See engine_memory.cc. Waits until the log has room for another write, and
  // until enough memory of old large values has been freed; at most until
  // `deadline`.
  absl::Status Admit(MonoTime deadline);
  bool Fits(const MemoryNeed& need) const;
  // Whether evicting other keys than `exempt` can free enough.
  bool CanMakeRoom(const MemoryNeed& need, const ExemptKeys& exempt) const;
  // Counts a write as refused, and returns its error.
  absl::Status MemoryIsFull(const MemoryNeed& need);
  // When the gate opens, more than max_memory may be in use: it was loaded, or
  // this node was a replica, which does not evict. AcceptSurplus allows that
  // for now, so that the next writer makes room for its own write only. The
  // housekeeper evicts the surplus with EvictSurplus, which works until
  // `deadline` and returns whether there is nothing more to do.
  void AcceptSurplus();
  bool EvictSurplus(MonoTime deadline);
  // Evicts nothing if that cannot make enough room, and never a key that
  // `mutations` name.
  absl::Status MakeRoom(const MemoryNeed& need,
                        absl::Span<const Mutation> mutations,
                        MonoTime deadline);
  bool EvictOne(size_t shard, const ExemptKeys& exempt);
  // See engine_rewind.cc. How much memory a rewind may take.
  size_t RewindBytesMax() const;
  absl::Status StageTail(std::string_view records);
  std::vector<StateChange> TailChanges() const;
  absl::Status CommitRewind(const MetaMap& values);
  // See engine_loading.cc. HasData: kFailedPrecondition while the keys are on
  // disk only. FreeData leaves them there; LoadData loads them again, in the
  // background, and StopLoading gives that up.
  absl::Status HasData() const;
  void FreeData();
  void LoadData();
  absl::Status LoadDataNow(const Limit& limit);
  void StopLoading();
  // See engine_databases.cc. Locks all shards, and appends and applies, as one
  // record, what effects(at) returns: effects on the engine's own database.
  template <typename Effects>
  absl::StatusOr<uint64_t> WriteOwn(MonoTime deadline, DedupEntry* dedup,
                                    Effects effects);

  static absl::Status NotMaster() {
    return absl::FailedPreconditionError("this node is not the master");
  }

  // The answer to a staging call. Errors of the input are the sender's fault
  // and are returned as they are; any other error means that the storage
  // failed.
  absl::Status Staged(const absl::Status& s) {
    staging_bytes = rewind ? rewind->bytes() : staging->bytes();
    if (s.ok() || absl::IsDataLoss(s) || absl::IsOutOfRange(s) ||
        absl::IsResourceExhausted(s)) {
      return s;
    }
    log.Fail(s);
    return log.health();
  }

  ShardOptions shard_options() const {
    return {.hash_seed = data.seed(),
            .track_changes = storage != nullptr,
            .eviction = options.eviction,
            .large_memory = reclaimer};
  }
  // How much memory the names of deleted keys may take until their rows on disk
  // are deleted: a share of max_memory that no cache will miss.
  size_t tombstone_bytes_max() const {
    return options.max_memory == 0 ? SIZE_MAX : options.max_memory / 32;
  }
  MutationLimits limits() const {
    return {.key_bytes_max = options.key_bytes_max,
            .value_bytes_max = options.value_bytes_max};
  }

  const EngineOptions options;
  const Clock& clock;
  mutable Stats stats{options.slow_log, clock};
  const std::unique_ptr<Storage> storage;  // null: memory only
  const std::unique_ptr<TaskRegistry> tasks;
  // max_memory, or more while a surplus is being evicted.
  std::atomic<size_t> memory_limit{options.max_memory};
  MetaTable meta;
  const std::unique_ptr<PagePool> pool;
  const std::shared_ptr<Reclaimer> reclaimer;  // shared with the cells
  DataSet data;
  mutable SnapshotCache snapshot_cache;
  Log log;
  std::optional<BlobWriter> blobs;
  std::optional<Syncer> syncer;
  std::optional<LogWriter> log_writer;
  std::optional<Checkpointer> checkpointer;
  std::optional<Housekeeper> housekeeper;
  // Used by the replica's side only.
  std::optional<Staging> staging;
  std::optional<Rewind> rewind;
  std::optional<TaskRegistry::Task> sync_task;
  std::stop_source stop_loading;
  Thread loader;                         // of LoadData
  std::atomic<size_t> staging_bytes{0};  // of these; read by any thread
  // The last record that Apply has begun to apply. Read by any thread.
  std::atomic<uint64_t> applying{0};

  // The shard that the next eviction tries first: all shards take turns.
  std::atomic<size_t> eviction_shard{0};
  std::atomic<uint64_t> evicted{0};
  std::atomic<uint64_t> refused_for_memory{0};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ENGINE_IMPL_H_
