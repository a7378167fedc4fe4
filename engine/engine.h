// Engine: the data set of one node: keys in memory, the log, and the storage.
//
// It is a facade. Each group of methods names the class that does the work, and that
// class's header has the contracts.
//
// The engine knows indexes but no epochs. Replication decides whether this node
// may write, and opens or closes the write gate. The gate of a new engine is
// closed.
//
// Time: keys expire by the wall clock; waits use the monotonic clock.
// Thread-safety: reads and writes from any thread. The replica's side (Apply,
// staging) and the gate have one caller at a time: the replicator's thread.
// Lifetime: the engine outlives everything that holds a pointer to it. Its
// destructor syncs the log and stops the threads.
// Memory: a full sync builds a second data set beside the present one. With a storage, it
// frees the present one as soon as the two together exceed max_memory.
// Errors: once the storage has failed, `persisted` and `durable` never move
// again, but reads go on. Writes return kInternal with the cause, or go on in
// memory (EngineOptions::on_storage_failure). A full disk is no failure: writes
// wait, and resume (storage/shortage.h). If an allocation fails, a write returns an error
// (write_path.h). Other methods throw std::bad_alloc; after one of the replica's side or of the
// gate has, call FailForLackOfMemory().
#ifndef VIGIL_ENGINE_ENGINE_H_
#define VIGIL_ENGINE_ENGINE_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "engine/base/logger.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/limit.h"
#include "engine/concurrency/signal.h"
#include "engine/log/sync_waiters.h"
#include "engine/options.h"
#include "engine/record/databases.h"
#include "engine/record/digest.h"
#include "engine/record/record.h"
#include "engine/snapshot/snapshot_iterator.h"
#include "engine/stats/shard_bytes.h"
#include "engine/stats/task_registry.h"
#include "engine/storage/storage.h"
#include "engine/transaction/cache_reader.h"
#include "engine/transaction/read_path.h"
#include "engine/transaction/scanner.h"
#include "engine/transaction/write_path.h"
#include "vigil/status.h"

namespace vigil::engine {

class KeyWaiters;

// The sizes, watermarks and counters of an engine. Writers go on meanwhile, so a
// sum over the shards has each of them from another moment.
// The node adds what the engine does not know: in `memory` the policy, the
// warning and forwarded writes, and in `back_pressure` what its group causes.
struct EngineStatus : StoreStatus {
  // What `memory` was computed from.
  ShardBytes bytes;
  size_t idle_page_bytes = 0;  // free pages, kept for reuse
  uint64_t cache_entries = 0;
};

class Engine {
 public:
  // Loads the state from `storage` and replays its log. `storage` may be null:
  // then the data set is in memory only. `clock` outlives the engine.
  // `on_progress` is called during long operations: this load, and later ones.
  // If `limit` is reached, the load ends with its error.
  // kDataLoss: the storage is damaged; nothing was changed on disk.
  static absl::StatusOr<std::unique_ptr<Engine>> Open(const EngineOptions& options,
                                                      std::unique_ptr<Storage> storage,
                                                      const Clock& clock, const Logger& logger,
                                                      TaskRegistry::Listener on_progress = nullptr,
                                                      const Limit& limit = {});
  ~Engine();
  // Syncs the log and ends all threads, the storage's too, but frees nothing:
  // reads go on. For a process that exits.
  void Halt();
  // Takes max_memory, eviction, fsync and slow_log_* from `options`; the others stay. One
  // caller at a time.
  void SetOptions(const EngineOptions& options);
  // As MemoryLimit::Relax.
  void RelaxMemoryLimit(size_t max_memory, bool evicts);
  // Whether it has a memory limit, at which it would evict keys as a master.
  bool evicts() const;
  size_t max_memory() const;  // the limit in force; 0: none
  // The policy of the newest options.
  Eviction eviction() const;
  // The limits in force; at first those of the options. The reference keeps its values.
  const WriteLimits& limits() const { return writes_.limits().get(); }
  // Most calls name database 0, which always exists.
  bool HasDatabase(int64_t database) const {
    return database == 0 || IsDatabase(database, limits().databases);
  }
  absl::Status CheckDatabase(int64_t database) const {
    return engine::CheckDatabase(database, limits().databases);
  }
  // What is stored stays. One caller at a time.
  void SetLimits(int databases, size_t max_key_bytes, size_t max_value_bytes,
                 FormatGate formats = {});
  // The fewest databases that have all keys, whatever the limits are.
  int DatabasesInUse() const;

  // --- Reads by key (transaction/read_path.h).
  std::optional<Entry> Get(std::string_view key, int database = 0) const {
    return reads_.Get(key, database);
  }
  std::optional<PinnedEntry> GetPinned(std::string_view key, int database = 0) const {
    return reads_.GetPinned(key, database);
  }
  void VisitMany(absl::Span<const std::string_view> keys, int database,
                 absl::FunctionRef<void(size_t, const EntryView&)> found) const {
    reads_.VisitMany(keys, database, found);
  }
  std::optional<KeyInfo> Inspect(std::string_view key, int database = 0) const {
    return reads_.Inspect(key, database);
  }
  bool Exists(std::string_view key, int database = 0) const { return reads_.Exists(key, database); }
  bool Touch(std::string_view key, int database = 0) const { return reads_.Touch(key, database); }
  void MarkUsed(const KeyName& key) const { reads_.MarkUsed(key); }
  std::optional<Entry> ReadDedupEntry(std::string_view key) const {
    return reads_.ReadDedupEntry(key);
  }
  absl::Status LookUp(std::string_view keys, size_t bytes_max,
                      absl::FunctionRef<bool(std::string records)> send) const {
    return reads_.LookUp(keys, bytes_max, send);
  }

  const CacheReader& caches() const { return caches_; }

  // --- Reads of a whole database (transaction/scanner.h).
  ScanPage Scan(const ScanOptions& options) const { return scanner_.Scan(options); }
  uint64_t ScanStored(const ScanOptions& options, Scanner::Visitor visit) const {
    return scanner_.ScanStored(options, visit);
  }
  std::optional<std::string> RandomKey(int database = 0) const {
    return scanner_.RandomKey(database);
  }
  uint64_t KeyCount(int database = 0) const { return scanner_.KeyCount(database); }
  void ForEach(absl::FunctionRef<void(std::string_view key, const Entry&)> visit,
               int database = 0) const {
    scanner_.ForEach(visit, database);
  }

  // --- Writes (transaction/write_path.h).
  absl::StatusOr<uint64_t> Execute(const internal::Command& command, internal::Outcome& outcome,
                                   const TransactionScope& scope = kPlainWrite,
                                   const Deadline& deadline = {}, DedupEntry* dedup = nullptr) {
    return writes_.Execute(command, outcome, scope, deadline, dedup);
  }
  absl::StatusOr<uint64_t> Transact(const TransactionScope& scope, TransactionBody body,
                                    const Deadline& deadline = {}, DedupEntry* dedup = nullptr) {
    return writes_.Transact(scope, body, deadline, dedup);
  }
  absl::StatusOr<uint64_t> AppendEmpty(MonoTime deadline) { return writes_.AppendEmpty(deadline); }
  // The transactions that hold locks. It takes none itself.
  RunningBodies& running_bodies() const;
  // Those who wait for keys to change. They may leave after the engine has ended.
  const std::shared_ptr<KeyWaiters>& waiters() const;

  // From now on new writes, and those that wait for the disk, return
  // kCancelled; nothing was applied. For a shutdown while other threads may
  // still be writing.
  void EndWrites();

  // Drops the keys, and fails as Log::FailForLackOfMemory says.
  void FailForLackOfMemory();

  // --- The write gate.
  // Appends `markers`, in order, as the next records, and then lets writers in.
  // Returns the last index of the log.
  struct Marker {
    RecordType type;
    std::string value;
  };
  uint64_t OpenGate(const std::vector<Marker>& markers);
  // Appends `marker` between the records of writers. Returns its index, or 0 if
  // the gate is closed.
  uint64_t AppendMarker(const Marker& marker);
  // When this returns, no writer can append a record any more. Returns the last
  // index of the log.
  uint64_t CloseGate();
  // The generation of the gate: it grows whenever the gate opens. Never 0.
  uint64_t gate() const;

  // --- The replica's side (applier.h, resyncer.h).
  absl::Status Apply(std::string_view records);
  absl::Status BeginStaging(uint64_t begin_index, uint64_t keys_estimate = 0,
                            uint64_t hash_seed = 0);  // a full sync
  absl::Status SetDamagedAside();
  absl::StatusOr<std::vector<std::string>> BeginRewind(uint64_t common, size_t bytes_max);
  absl::Status StageEntries(std::string records, uint64_t floor = 0);
  absl::Status StageLog(std::string_view records);
  absl::Status CommitStaging(const MetaMap& meta);
  void DropStaging();
  // A full sync has unloaded the data set (resyncer.h), and has not ended; or the sync
  // was dropped, and the data are still being loaded. Reads then find nothing, and this
  // node must not write or apply records.
  bool loading() const;
  // These two are references, so that each read can ask without a call.
  const std::atomic<int>& absent() const;  // not 0: loading()
  const std::atomic<ExternalReplicaPhase>& external_replica_phase() const;

  // --- Digests (housekeeping/digester.h).
  void AskDigest(DigestRequest request);
  std::optional<TakenDigest> TakeDigest();
  // Appends it for all nodes to take, unless the gate is closed.
  void AppendVerdict(std::string_view verdict);
  std::optional<std::string> TakeVerdict();
  Digest::Bucket DigestNow() const;
  // Without background threads: begins what was asked, or takes it. On the caller's thread.
  void RunDigests();

  // --- Snapshots, for the full sync of a replica.
  // Begins a snapshot, or resumes one. Iterators that run at the same time
  // share the chunks that they encode.
  std::unique_ptr<SnapshotIterator> NewSnapshotIterator(
      const std::optional<SnapshotResume>& resume = std::nullopt) const;
  uint64_t shared_snapshot_chunks() const;  // since the start

  // --- The log (log/log.h, log/watermarks.h).
  uint64_t visible_index() const;
  uint64_t last_index() const;
  uint64_t persisted_index() const;
  uint64_t durable_index() const;
  // The bytes of all records that writers have appended since the start. If it
  // is read before last_index(), it counts no record above that index.
  uint64_t appended_bytes() const;
  void PersistNow();  // does not wait
  void ArmFollower();
  void WakeFollower();
  void WakeOnPersisted(uint64_t index);
  std::optional<LogSlice> ReadRecentLog(uint64_t from, size_t bytes_max) const;
  // Signals that watermarks or health have changed.
  Signal& appended() const;   // last_index
  Signal& persisted() const;  // persisted_index, durable_index, health
  Signal& progress() const;   // for the follower only
  Signal& durable() const;    // durable_index, health
  // For many threads that each wait for an index to be durable.
  SyncWaiters& sync_waiters() const;

  // --- The storage (persistence.h).
  absl::Status Persist();
  absl::Status Sync();
  void RequestSync(uint64_t index);
  absl::Status Checkpoint();
  absl::StatusOr<LogSlice> ReadLog(uint64_t from, size_t bytes_max) const;
  // The oldest index above `after` and below `end` that ReadLog finds; else `end`.
  uint64_t FirstReadable(uint64_t after, uint64_t end) const;
  // Copies the persisted data to the new directory `dir`, while reads and
  // writes go on. Adds the approximate number of keys to `labels` (kKeysLabel).
  // Takes no longer than `limit`, unless the disk does not answer. Errors: as
  // Storage::Backup, and kFailedPrecondition without a storage.
  absl::Status Backup(const std::string& dir, const MetaMap& labels, const Limit& limit = {});
  // Named values, synced by every write; only in memory without a storage.
  absl::Status WriteMeta(std::string_view name, std::string_view value);
  std::string ReadMeta(std::string_view name) const;  // empty: never written

  // --- Status.
  EngineStatus status() const;
  const Stats& stats() const;
  std::vector<TaskStatus> tasks() const;  // long operations that are running
  // The largest keys that the housekeeper found in its last complete scan.
  std::vector<BigKey> big_keys() const;
  // The first `count` names of the queues or locks whose keys begin with `prefix`, without that.
  std::set<std::string> RecipeNames(std::string_view prefix, size_t count) const;
  // The current mapping of the application's database numbers (databases.h).
  std::string database_map() const;
  // The index of the record that made this mapping; 0: nothing was swapped.
  uint64_t last_swap_index() const;
  // Returns the index of the first flush that was applied since the previous call, or 0. Flushes
  // that a start or a full sync has loaded do not count.
  uint64_t TakeUnreportedFlush();
  // Not OK: the storage failed, and writes are refused.
  absl::Status health() const;
  // Not OK: the storage failed, and nothing becomes durable any more. Writes
  // may still be accepted (OnStorageFailure::kContinueInMemory).
  absl::Status storage_health() const;
  // After a failure the engine sets the storage's failure mark (storage.h) as soon as the disk
  // takes it. Until then, the next opening would not learn of the failure.
  bool owes_failure_mark() const;
  void TryFailureMark();  // once more, on the caller's thread
  // Right after Open: whether the storage has failed while an earlier engine used it.
  bool HasFailureMark() const;
  absl::Status ClearFailureMark();
  // Not OK: the storage lacks space or descriptors for the time being.
  absl::Status shortage() const;
  bool memory_only() const;

  // One round of housekeeping, on the caller's thread. Returns how many keys
  // have expired.
  size_t DeleteExpired();

 private:
  void StopThreads();

  struct Parts;
  explicit Engine(std::unique_ptr<Parts> parts);

  const std::unique_ptr<Parts> parts_;
  const ReadPath reads_;
  const CacheReader caches_;
  const Scanner scanner_;
  WritePath& writes_;  // in parts_, where the housekeeper uses it, too
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ENGINE_H_
