// Engine: the data set of one node: keys in memory, the log, and the storage.
//
//   Set/Delete ─▶ shard (locked) ─▶ log: next index, encode ─▶ apply
//                                    │
//                         log writer ─▶ storage: persisted, then durable
//
// Watermarks, each the index of a record. They fall only when a full sync or a
// rewind replaces the data set:
//   last       in memory, visible to reads
//   persisted  handed to the operating system: survives a killed process
//   durable    synced: survives a crash of the machine
// Without a storage all three are the same.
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
// Memory: a full sync builds a second data set beside the present one, or, as
// EngineOptions::serve_during_full_sync says, frees the present one first.
// Errors: once the storage has failed, `persisted` and `durable` never move
// again, but reads go on. Writes return kInternal with the cause, or go on in
// memory (EngineOptions::on_storage_failure).
#ifndef VIGIL_ENGINE_ENGINE_H_
#define VIGIL_ENGINE_ENGINE_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "engine/base/clock.h"
#include "engine/base/limit.h"
#include "engine/base/logger.h"
#include "engine/base/signal.h"
#include "engine/base/wait_meter.h"
#include "engine/keyspace/cell_heap.h"
#include "engine/keyspace/shard.h"
#include "engine/log/sync_waiters.h"
#include "engine/mutation/dedup_entry.h"
#include "engine/mutation/mutation.h"
#include "engine/options.h"
#include "engine/record/databases.h"
#include "engine/record/entry.h"
#include "engine/record/record.h"
#include "engine/snapshot/snapshot_cursor.h"
#include "engine/snapshot/snapshot_iterator.h"
#include "engine/stats/big_keys.h"
#include "engine/stats/operation_timer.h"
#include "engine/stats/task_registry.h"
#include "engine/storage/storage.h"

namespace vigil::engine {

// How much writers were held back since the engine was opened.
struct WritePressure {
  size_t unpersisted_bytes = 0;  // of the log: what the disk still has to take
  size_t unpersisted_bytes_max = 0;  // from here on writers wait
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
  // have left: copies of large values, and old parts of the log.
  uint64_t unfreed_values = 0;
  uint64_t unfreed_bytes = 0;
  uint64_t freed_values = 0;
  absl::Status health;  // not OK: why the storage failed
};

// A view of an entry in the store, valid during the callback that gets it.
struct EntryView {
  std::string_view value;
  uint64_t version = 0;
  WallTime expires_at;  // zero: never
};

// An entry whose value is not copied if it is large: the reader shares it with
// the store. Short values are copied, which costs less than counting readers.
// Lifetime: independent of the key and of the engine.
class PinnedEntry {
 public:
  PinnedEntry() = default;
  PinnedEntry(CellPin pin, Entry entry)
      : pin_(std::move(pin)), entry_(std::move(entry)) {}

  std::string_view value() const {
    return pin_.get() != nullptr ? pin_.get()->value()
                                 : std::string_view(entry_.value);
  }
  uint64_t version() const { return entry_.version; }
  WallTime expires_at() const { return entry_.expires_at; }

 private:
  CellPin pin_;
  Entry entry_;  // its value is empty if pin_ is set
};

// What is known of a key, without its value.
struct KeyInfo {
  uint64_t version = 0;
  WallTime expires_at;
  size_t value_bytes = 0;
  size_t memory_bytes = 0;  // of the whole cell, with its allocation
};

struct ScanRequest {
  int database = 0;
  uint64_t cursor = 0;  // 0: begin a new scan
  // Keys must begin with `prefix`, and match `pattern` (glob.h) unless it is empty.
  std::string_view prefix;
  std::string_view pattern;
  size_t count = 10;  // about how many keys to look at
};
struct ScanPage {
  std::vector<std::string> keys;
  uint64_t cursor = 0;  // for the next call; 0: the scan is complete
};

class Engine {
 public:
  // Loads the state from `storage` and replays its log. `storage` may be null:
  // then the data set is in memory only. `clock` outlives the engine.
  // `on_progress` is called during long operations: this load, and later ones.
  // If `limit` is reached, the load ends with its error.
  // kDataLoss: the storage is damaged; nothing was changed on disk.
  static absl::StatusOr<std::unique_ptr<Engine>> Open(
      const EngineOptions& options, std::unique_ptr<Storage> storage,
      const Clock& clock, Logger logger,
      TaskRegistry::Listener on_progress = nullptr, const Limit& limit = {});
  ~Engine();

  // --- Reads. They never wait for the disk or the network, and do not find
  // expired keys. `database` is the application's number, below
  // options.databases.
  std::optional<Entry> Get(std::string_view key, int database = 0) const;
  std::optional<PinnedEntry> GetPinned(std::string_view key,
                                       int database = 0) const;
  // Returns one answer per key, all from the same moment: a batch is seen whole
  // or not at all. The cache misses of the keys overlap.
  std::vector<std::optional<Entry>> GetMany(
      absl::Span<const std::string_view> keys, int database = 0) const;
  // Like GetMany, without copying: calls found(i, entry) for each keys[i] that
  // exists, in any order. `found` usually runs under the locks of all these
  // keys, so it must only copy what it needs and return.
  void VisitMany(absl::Span<const std::string_view> keys, int database,
                 absl::FunctionRef<void(size_t, const EntryView&)> found) const;
  // Inspect and Exists do not count as accesses for the eviction policy.
  std::optional<KeyInfo> Inspect(std::string_view key, int database = 0) const;
  bool Exists(std::string_view key, int database = 0) const;
  // Like Exists, but counts as an access.
  bool Touch(std::string_view key, int database = 0) const;
  // Returns some keys and a cursor for the next call. A key that exists during
  // the whole scan is returned, perhaps twice. A cursor is only valid on the
  // node that returned it.
  ScanPage Scan(const ScanRequest& request) const;
  std::optional<std::string> RandomKey(int database = 0) const;
  // Counts expired keys until they are deleted.
  uint64_t KeyCount(int database = 0) const;
  // Returns the dedup entry (dedup_entry.h) with this key, if it has not
  // expired.
  std::optional<std::string> ReadDedupEntry(std::string_view key) const;
  // Visits every live entry, a few hundred at a time. While there are writes,
  // the entries are not all from the same moment.
  void ForEach(
      absl::FunctionRef<void(std::string_view key, const Entry&)> visit,
      int database = 0) const;
  EngineStatus status() const;
  const Stats& stats() const;
  std::vector<TaskStatus> tasks() const;  // running long operations
  // The largest keys that the housekeeper found in its last complete survey.
  std::vector<BigKeys::BigKey> big_keys() const;

  // --- Writes. They return when the record is in the log and its effect is
  // visible.
  // kFailedPrecondition  the gate is closed: this node is not the master
  // kInvalidArgument     key empty, key or value too long, value not a number
  // kOutOfRange          the result of an increment is too large
  // kResourceExhausted   memory is full and eviction cannot help; or the disk
  //                      fell behind, and there was no room until `deadline`
  // kInternal            the storage failed
  // On error nothing was applied. `dedup` (dedup_entry.h), if not null, is
  // stored in the same record; an error of its check() is returned. With
  // DedupEntry::always it is stored even if the mutation itself has an error.
  absl::StatusOr<MutationResult> Mutate(const Mutation& mutation,
                                        MonoTime deadline,
                                        DedupEntry* dedup = nullptr);
  // Applies all mutations or none, in one record: in memory, in the log, on
  // disk and on replicas. The results have the index of that record.
  //   kAborted   a condition does not hold
  //   kNotFound  a kRename of a key that does not exist
  //   others     as above
  absl::StatusOr<std::vector<MutationResult>> MutateMany(
      absl::Span<const Mutation> mutations, MonoTime deadline,
      DedupEntry* dedup = nullptr);
  absl::StatusOr<uint64_t> Set(std::string_view key, std::string_view value,
                               WallTime expires_at, MonoTime deadline);
  struct Deleted {
    uint64_t index = 0;  // of the delete record; 0: there was no such key
  };
  absl::StatusOr<Deleted> Delete(std::string_view key, MonoTime deadline);
  // Appends a record that changes nothing, and returns its index. Whoever has
  // this record has all records before it.
  absl::StatusOr<uint64_t> AppendEmpty(MonoTime deadline);
  // Empties databases. Readers see that at once; the memory is freed in the
  // background. Returns the index of the record.
  absl::StatusOr<uint64_t> Flush(absl::Span<const int> databases,
                                 MonoTime deadline,
                                 DedupEntry* dedup = nullptr);
  // Exchanges the keys of two databases. Returns the index of the record.
  absl::StatusOr<uint64_t> SwapDatabases(int a, int b, MonoTime deadline,
                                         DedupEntry* dedup = nullptr);

  // From now on new writes, and those that wait for the disk, return
  // kCancelled; nothing was applied. For a shutdown while other threads may
  // still be writing.
  void EndWrites();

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
  // The number of the current opening of the gate, or of the last one if it is
  // closed. Each opening has a new number, never 0.
  uint64_t gate() const;

  // --- The replica's side.
  // Appends and applies whole, consecutive records, of which the first has the
  // index last_index() + 1. When it returns OK they are persisted, too. Nothing
  // was applied on kDataLoss (not valid records), kOutOfRange (a gap) and
  // kFailedPrecondition (loading()).
  absl::Status Apply(std::string_view records);

  // Begins a full sync, which builds a second data set from a snapshot that
  // began at `begin_index`; reads see the old one until the commit, or nothing
  // (loading()). `keys_estimate`: about how many entries will come; 0: unknown.
  // `hash_seed`: that of the snapshot (SnapshotIterator); 0: unknown, which
  // costs time.
  absl::Status BeginStaging(uint64_t begin_index, uint64_t keys_estimate = 0,
                            uint64_t hash_seed = 0);
  // Begins a rewind (rewind.h), which replaces only what the records above
  // `common` have changed, and the log from there on. Returns the keys whose
  // entries must be fetched from the master, each as an encoded kDelete, in
  // pieces of about `bytes_max`.
  //   kUnimplemented       the tail flushes or swaps databases (rewind.h)
  //   kResourceExhausted   the tail is too long (rewind.h)
  //   kOutOfRange          the log no longer holds the whole tail
  //   kFailedPrecondition  loading()
  absl::StatusOr<std::vector<std::string>> BeginRewind(uint64_t common,
                                                       size_t bytes_max);
  // These two add to the full sync or the rewind, whichever was begun last.
  // `floor`: entries still to come were read when the log had reached this
  // index (SnapshotIterator).
  absl::Status StageEntries(std::string records, uint64_t floor = 0);
  absl::Status StageLog(std::string_view records);
  // Switches to the staged data, on disk (with `meta`, in one atomic write) and
  // in memory, where readers see one moment. On error everything stays as it
  // was. REQUIRES: the gate is closed; no SnapshotIterator exists; no reader continues
  // from an earlier ReadLog(), because this begins another log.
  absl::Status CommitStaging(const MetaMap& meta);
  // The old data set stays. If a full sync had freed its memory, it is loaded
  // again in the background.
  void DropStaging();
  // The data set is on disk only: a full sync has freed its memory, and has not
  // ended, or was dropped and the data are still being loaded. Reads then find
  // nothing, and this node must not write or apply records.
  bool loading() const;

  // The current mapping of the application's database numbers (databases.h).
  std::string database_map() const;
  // The index of the record that made this mapping; 0: nothing was swapped.
  uint64_t last_swap_index() const;

  // --- The log.
  uint64_t last_index() const;
  uint64_t persisted_index() const;
  uint64_t durable_index() const;
  // No read that returned before this call has seen a later record. On a
  // replica it may be above last_index() for a moment, because records are
  // applied before they enter the log.
  uint64_t visible_index() const;
  // The bytes of all records that writers have appended since the start. If it
  // is read before last_index(), it counts no record above that index.
  uint64_t appended_bytes() const;
  // Has the log persisted at once, without the pause of a millisecond in which
  // records gather. For threads that wait for persisted_index().
  void PersistNow();
  // See Log::SetProgressWakeups: for the thread that follows progress().
  void SetProgressWakeups(bool wake);
  // Asks for the log up to `index` to be synced as soon as the disk can. Does
  // not wait.
  void RequestSync(uint64_t index);
  // Returns about `bytes_max` of records from `from` on, from memory or else
  // from disk. An empty slice: `from` is not written yet. kOutOfRange: the log
  // no longer holds it.
  absl::StatusOr<LogSlice> ReadLog(uint64_t from, size_t bytes_max) const;
  // Likewise, but never reads the disk: nullopt if the next record is only
  // there, or is larger than `bytes_max`.
  std::optional<LogSlice> ReadRecentLog(uint64_t from, size_t bytes_max) const;
  // Begins a snapshot, or resumes one. Snapshots that run at the same time
  // share their work where they can.
  std::unique_ptr<SnapshotIterator> NewSnapshotIterator(
      const std::optional<SnapshotResume>& resume = std::nullopt) const;
  // How many pieces snapshots have taken from each other instead of encoding
  // them.
  uint64_t shared_snapshot_chunks() const;
  // Looks up `keys` (encoded kDeletes, as BeginRewind returns them). Calls
  // send(records) with their entries as encoded kSets, about `bytes_max` at a
  // time, until it returns false. Keys that do not exist are left out.
  // kDataLoss: `keys` is not valid.
  absl::Status LookUp(std::string_view keys, size_t bytes_max,
                      absl::FunctionRef<bool(std::string records)> send) const;

  // Signals that watermarks or health have changed.
  Signal& appended() const;   // last_index
  Signal& persisted() const;  // persisted_index, durable_index, health
  Signal& progress() const;   // the same, for one thread
  Signal& durable() const;    // durable_index, health
  // For many threads that each wait for an index to be durable.
  SyncWaiters& sync_waiters() const;

  // --- Named values, synced by every write; only in memory without a storage.
  absl::Status WriteMeta(std::string_view name, std::string_view value);
  std::string ReadMeta(std::string_view name) const;  // empty: never written

  // Not OK: the storage failed, and writes are refused.
  absl::Status health() const;
  // Not OK: the storage failed, and nothing becomes durable any more. Writes
  // may still be accepted (OnStorageFailure::kGoOnInMemory).
  absl::Status storage_health() const;
  bool memory_only() const;

  // --- The work of the background threads, done now, by the caller's thread.
  absl::Status Persist();  // everything in the log is persisted on return
  absl::Status Sync();     // ... and durable
  // Copies the persisted data to the new directory `dir`, while reads and
  // writes go on. Adds the approximate number of keys to `labels` (kKeysLabel).
  // Takes no longer than `limit`, unless the disk does not answer. Errors: as
  // Storage::Backup, and kFailedPrecondition without a storage.
  absl::Status Backup(const std::string& dir, const MetaMap& labels,
                      const Limit& limit = {});
  // The state on disk gets all records up to now. Does nothing while loading().
  absl::Status Checkpoint();
  size_t DeleteExpired();  // and other housekeeping; returns their number

 private:
  class Impl;
  explicit Engine(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ENGINE_H_
