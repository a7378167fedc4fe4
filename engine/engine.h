// Engine holds the data set of one node: the keys in memory, the log, and the storage.
//
// It is a facade. Each group of methods names the class that does the work, and that class's header
// has the contracts.
//
// The engine knows log indexes but not epochs. Replication decides whether this node may write, and
// opens or closes the *write gate* accordingly. Writes are refused while the gate is closed. The
// gate of a new engine is closed.
//
// Time: keys expire by the wall clock; waits use the monotonic clock.
// Thread-safety: any thread may read and write. The replica's methods (Apply, staging) and the
// gate's methods have one caller at a time, which is the replicator's thread.
// Lifetime: the engine outlives everything that holds a pointer to it. Its destructor syncs the log
// and stops the threads.
// Memory: a full sync builds a second data set beside the current one. An engine with a storage
// frees the current data set as soon as the two together exceed max_memory.
// Errors: once the storage has failed, the persisted and durable indexes never advance again, but
// reads still work. Writes return kInternal with the cause, or continue in memory
// (EngineOptions::on_storage_failure). A full disk is not a failure: writes wait, and resume later
// (storage/shortage.h). If an allocation fails, a write returns an error (write_path.h), and other
// methods throw std::bad_alloc. If a replica method or a gate method throws, the caller must call
// FailForLackOfMemory().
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

// The sizes, watermarks and counters of an engine. Writes continue while the status is collected,
// so each shard is measured at a different moment. The node fills in what the engine does not know:
// the policy, the warning and the forwarded writes in `memory`, and the part of `back_pressure`
// that the group causes.
struct EngineStatus : StoreStatus {
  // The sums over all shards from which `memory` was computed.
  ShardBytes bytes;
  size_t idle_page_bytes = 0;  // free pages, kept for reuse
  uint64_t cache_entries = 0;
  std::vector<StoredCache> stored_caches;
};

class Engine {
 public:
  // Loads the snapshot from `storage` and replays its log. If `storage` is null, the data set is in
  // memory only. `clock` must outlive the engine. `on_progress` is called during this load and
  // during later long operations. If `limit` is reached, returns the limit's error. Returns
  // kDataLoss, and changes nothing on disk, if the storage is damaged.
  static absl::StatusOr<std::unique_ptr<Engine>> Open(const EngineOptions& options,
                                                      std::unique_ptr<Storage> storage,
                                                      const Clock& clock, const Logger& logger,
                                                      TaskRegistry::Listener on_progress = nullptr,
                                                      const Limit& limit = {});
  ~Engine();
  // Syncs the log and stops all threads, including the storage's. Frees nothing, so reads still
  // work. Meant for a process that is exiting.
  void Halt();
  // Applies max_memory, eviction, fsync and slow_log_* from `options`, and ignores the other
  // options. Only one thread at a time may call it.
  void SetOptions(const EngineOptions& options);
  // Raises the memory limit to at least `max_memory` (0 means no limit), and disables eviction if
  // `evicts` is false. See MemoryLimit::Relax.
  void RelaxMemoryLimit(size_t max_memory, bool evicts);
  // Returns true if the engine has a memory limit, and as a master would evict keys at that limit.
  bool evicts() const;
  size_t max_memory() const;  // Returns the current limit, or 0 if there is none.
  // Returns the part of max_memory() that neither the data nor a full sync use.
  size_t free_memory() const;
  // Returns the eviction policy of the most recently set options.
  Eviction eviction() const;
  // Returns the current write limits, which initially come from the options. A later SetLimits()
  // does not change the returned object.
  const WriteLimits& limits() const { return writes_.limits().get(); }
  // Database 0 is checked first, because most calls use it and it always exists.
  bool HasDatabase(int64_t database) const {
    return database == 0 || IsDatabase(database, limits().databases);
  }
  absl::Status CheckDatabase(int64_t database) const {
    return engine::CheckDatabase(database, limits().databases);
  }
  // Changes the limits for future writes. Stored data are kept.
  void SetLimits(int databases, size_t max_key_bytes, size_t max_value_bytes,
                 FormatGate formats = {});
  // Sets the number that future grants of locks add to their log index, to form the fencing token.
  void SetTokenBase(uint64_t base);
  // Returns the highest number of a non-empty database plus one, regardless of the current limits.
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
  // Answers a kInspectRule read. Returns kFailedPrecondition while the data set is not in memory.
  absl::StatusOr<CacheReport> InspectCacheEntry(const internal::Command& read) const;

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
  // Returns the registry of transactions that hold shard locks. This call takes no lock.
  RunningBodies& running_bodies() const;
  // Returns the registry of callers that wait for keys to change. It is shared, because a waiter
  // may unregister after the engine is destroyed.
  const std::shared_ptr<KeyWaiters>& waiters() const;

  // Makes new writes, and writes that are waiting for the disk, return kCancelled without being
  // applied. Meant for a shutdown while other threads may still be writing.
  void EndWrites();

  // Drops all keys from memory, and refuses writes for good (see Log::FailForLackOfMemory).
  void FailForLackOfMemory();

  // --- The write gate.
  // A marker is a record that changes no key, such as the start of an epoch. OpenGate() appends
  // `markers` in order, then admits writers, and returns the last index of the log.
  struct Marker {
    RecordType type;
    std::string value;
  };
  uint64_t OpenGate(const std::vector<Marker>& markers);
  // Appends `marker` between the records of writers. Returns its index, or 0 if the gate is closed.
  uint64_t AppendMarker(const Marker& marker);
  // When this returns, no writer can append a record any more. Returns the last index of the log.
  uint64_t CloseGate();
  // Returns the gate's generation, which increases whenever the gate opens. It is never 0.
  uint64_t gate() const;

  // --- The replica's side (applier.h, resyncer.h).
  absl::Status Apply(std::string_view records);
  absl::Status BeginStaging(uint64_t begin_index, uint64_t keys_estimate = 0,
                            uint64_t hash_seed = 0);
  absl::Status QuarantineDamagedData();
  absl::StatusOr<std::vector<std::string>> BeginRewind(uint64_t common, size_t bytes_max);
  absl::Status StageEntries(std::string records, uint64_t floor = 0);
  absl::Status StageLog(std::string_view records);
  absl::Status CommitStaging(const MetaMap& meta);
  void DropStaging();
  // Returns true while a full sync has unloaded the data set (resyncer.h), or while the data are
  // being reloaded after an abandoned sync. Reads then find nothing, and this node must not write
  // or apply records.
  bool loading() const;
  // The next two methods return references to atomics, so that each read of a key can check the
  // values without a function call.
  const std::atomic<int>& absent() const;  // Nonzero while loading() is true.
  const std::atomic<ExternalReplicaPhase>& external_replica_phase() const;

  // --- Digests (housekeeping/digester.h).
  void RequestDigest(DigestRequest request);
  std::optional<TakenDigest> TakeDigest();
  // Appends the result of a digest comparison to the log, from which the replicas receive it. Does
  // nothing if the gate is closed.
  void AppendCheckResult(std::string_view check_result);
  std::optional<std::string> TakeCheckResult();
  Digest::Bucket DigestNow() const;
  // Starts a requested digest, or completes a started one, on the caller's thread. Meant for an
  // engine without background threads.
  void RunDigests();

  // --- Snapshots, for the full sync of a replica.
  // Begins a snapshot, or resumes one. Iterators that run at the same time share the chunks that
  // they encode.
  std::unique_ptr<SnapshotIterator> NewSnapshotIterator(
      const std::optional<SnapshotResume>& resume = std::nullopt) const;
  uint64_t shared_snapshot_chunks() const;  // Counts the reused chunks since the start.

  // --- The log (log/log.h, log/watermarks.h).
  uint64_t visible_index() const;
  uint64_t last_index() const;
  uint64_t persisted_index() const;
  uint64_t durable_index() const;
  // Returns the size of all records that writers have appended since the start. A value that is
  // read before last_index() includes no record above that index.
  uint64_t appended_bytes() const;
  void PersistNow();  // Wakes the log writer, but does not wait for it.
  void ArmFollower();
  void WakeFollower();
  void WakeOnPersisted(uint64_t index);
  // Calls `listener` on the sync thread after each requested sync. If it returns true, it has handled
  // the new durable_index(), and progress() is not notified. The listener must not wait for another
  // requested sync. Replacing the listener waits for a running call.
  void OnSync(std::function<bool()> listener);
  std::optional<LogSlice> ReadRecentLog(uint64_t from, size_t bytes_max) const;
  // Each of these signals is notified when one of the values named beside it changes.
  Signal& appended() const;   // last_index
  Signal& persisted() const;  // persisted_index, durable_index, health
  Signal& progress() const;   // last_index and the watermarks, on request (Log::progress)
  Signal& durable() const;    // durable_index, health
  // Lets many threads each wait for their own index to become durable.
  SyncWaiters& sync_waiters() const;

  // --- The storage (persistence.h).
  absl::Status Persist();
  absl::Status Sync();
  void RequestSync(uint64_t index);
  absl::Status Checkpoint();
  absl::StatusOr<LogSlice> ReadLog(uint64_t from, size_t bytes_max) const;
  // Returns the lowest index in (after, end) that ReadLog can read, or `end` if there is none.
  uint64_t FirstReadable(uint64_t after, uint64_t end) const;
  // Copies the persisted data to the new directory `dir`, while reads and writes continue. Adds the
  // approximate number of keys to `labels` (kKeysLabel). Stops at `limit`, unless the disk hangs.
  // Returns the errors of Storage::Backup, or kFailedPrecondition if there is no storage.
  absl::Status Backup(const std::string& dir, const MetaMap& labels, const Limit& limit = {});
  // Returns kResourceExhausted if a backup in `dir` would leave the storage too little space.
  absl::Status CheckRoomForBackup(const std::string& dir, const Limit& limit);
  // Stores a named value and syncs it. Without a storage, the value is kept only in memory.
  absl::Status WriteMeta(std::string_view name, std::string_view value);
  std::string ReadMeta(std::string_view name) const;  // Empty if `name` was never written.

  // --- Status.
  EngineStatus status() const;
  const Stats& stats() const;
  std::vector<TaskStatus> tasks() const;  // long operations that are running
  // The largest keys that the housekeeper found in its last complete scan.
  std::vector<BigKey> big_keys() const;
  // Returns the first `count` names of the queues or locks whose keys begin with `prefix`. The
  // names do not include the prefix.
  std::set<std::string> RecipeNames(std::string_view prefix, size_t count) const;
  // The current mapping of the application's database numbers (databases.h).
  std::string database_map() const;
  // Returns the index of the record that last swapped databases, or 0 if there was no swap.
  uint64_t last_swap_index() const;
  // Returns the index of the first FLUSHDB or FLUSHALL that was applied since the previous call, or
  // 0. Those that were replayed at start-up or in a full sync do not count.
  uint64_t TakeUnreportedFlush();
  // Returns an error if the storage has failed and writes are refused.
  absl::Status health() const;
  // Returns an error if the storage has failed, so that nothing becomes durable any more. Writes
  // may still be accepted (OnStorageFailure::kContinueInMemory).
  absl::Status storage_health() const;
  // Returns true if the storage has failed, but the flag that records this on disk (the failure
  // mark) is not written yet. The engine keeps trying to write it, so that the next Open learns of
  // the failure.
  bool owes_failure_mark() const;
  void TryFailureMark();  // Tries once more to write the mark, on the caller's thread.
  // Returns true if the storage failed while an earlier engine used it. Call it right after Open.
  bool HasFailureMark() const;
  absl::Status ClearFailureMark();
  // Returns an error while the storage temporarily lacks space or descriptors.
  absl::Status shortage() const;
  bool memory_only() const;

  // Runs one round of housekeeping on the caller's thread. Returns the number of expired keys.
  size_t DeleteExpired();

 private:
  void StopThreads();

  struct Parts;
  explicit Engine(std::unique_ptr<Parts> parts);

  const std::unique_ptr<Parts> parts_;
  const ReadPath reads_;
  const CacheReader caches_;
  const Scanner scanner_;
  WritePath& writes_;  // Owned by parts_, because the housekeeper uses it, too.
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ENGINE_H_
