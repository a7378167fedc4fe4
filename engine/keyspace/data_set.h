// DataSet holds the keys of one node in shards, each with its own lock. The whole data set can be
// replaced while other threads read it.
//
// There are two arrays of shards. Replace() puts a new data set, which a full sync has built, into
// the unused array, switches one pointer, and empties the old array. A thread that has read the
// pointer before the switch finds its shard retired and tries again.
//
// If a change runs out of memory after its record is in the log, the data set is *torn*. From then
// on it counts as empty and unloaded. The next thread that locks a shard drops that shard's keys.
//
// Thread-safety: thread-safe. A lock is held for one lookup or a small group of lookups. A thread
// that needs several shards at once locks them in ascending order, so that it sees a batch whole or
// not at all.
#ifndef VIGIL_ENGINE_KEYSPACE_DATA_SET_H_
#define VIGIL_ENGINE_KEYSPACE_DATA_SET_H_

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "absl/types/span.h"
#include "engine/concurrency/fair_mutex.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/unique_number.h"
#include "engine/keyspace/database_map.h"
#include "engine/keyspace/shard.h"
#include "engine/keyspace/shard_list.h"
#include "engine/keyspace/shard_set.h"
#include "engine/record/cache_marks.h"
#include "engine/record/hash.h"

namespace vigil::engine {

// The result of looking up a key. It is valid while the shard is locked and the key is unchanged.
struct CellRef {
  Shard* shard = nullptr;
  uint64_t hash = 0;
  Cell* cell = nullptr;  // The result of Shard::FindStored. Null if the key does not exist.
};
struct KeyRef {
  uint8_t database = 0;  // The physical database number (record/databases.h).
  std::string_view key;
  CellRef stored;
};

class DataSet {
 public:
  // Gives access to locked shards. ReadMany() passes an At to its callback.
  class At;
  // Applies effects to locked shards. Masters and replicas use the same code.
  class Commit;

  // If `metered` is true, used_bytes() is kept up to date, which costs a few nanoseconds per write.
  DataSet(ShardSet shard_set, bool metered)
      : shards_(shard_set.size()),
        seed_(shard_set.seed()),
        options_(shard_set[0].options()),
        pool_(shard_set[0].pool()),
        eviction_(options_.eviction),
        metered_(metered),
        arrays_{Array(shards_), Array(shards_)},
        present_(&arrays_[1]) {
    Replace(std::move(shard_set));
  }

  size_t shards() const { return shards_; }
  uint64_t seed() const { return seed_; }
  uint64_t Hash(uint8_t database, std::string_view key) const {
    return HashKey(database, key, seed_);
  }

  // Returns the shard that holds the pages of the collection `id`. `database` is the physical
  // database of the collection's key.
  size_t ShardOfPages(uint8_t database, uint64_t id) const {
    return ShardOf(Hash(PageDatabaseOf(database), PageKey(id, 0)), shards_);
  }
  // Returns a pseudo-random number that clients cannot predict. `index` is the end of the log, and
  // makes the numbers differ after a restart. No system entropy is used, so simulations are
  // repeatable.
  uint64_t Draw(uint64_t index) const {
    const uint64_t both[] = {index, draws_.fetch_add(1, std::memory_order_relaxed)};
    return Hash(kOwnDatabase, {reinterpret_cast<const char*>(both), sizeof both});
  }
  // Returns empty shards with this data set's options, to be filled and passed to Replace().
  ShardSet NewShardSet(PageSource& pool) const {
    ShardOptions options = options_;
    options.eviction = eviction_;
    return {options, shards_, pool};
  }
  // See Shard::Draft().
  CellDraft Draft(const RecordView& effect) const {
    return Shard::Draft(effect, options_.large_memory);
  }

  // Calls use(shard) under the lock of one shard and returns what it returns.
  template <typename Use>
  auto Read(size_t shard_id, Use use) const {
    return Locked(shard_id, [&](const Shard& shard) { return use(shard); });
  }
  template <typename Use>
  auto Write(size_t shard_id, Use use) {
    return Locked(shard_id, [&](Shard& shard) {
      Tally tally(*this);
      return tally.Around(shard, [&] { return use(shard); });
    });
  }
  // These methods are like Read() and Write(), but pause afterwards to let waiting threads lock the
  // shard. Background scans use them for each hash table segment. Without the pause, a scan locks
  // the shard again before a waiting thread has woken up. We saw threads wait for 70 segments in a
  // row.
  template <typename Use>
  auto ReadLowPriority(size_t shard_id, Use use) const {
    const absl::Cleanup afterwards = [&] { BackOff(shard_id); };
    return Read(shard_id, use);
  }
  template <typename Use>
  auto WriteLowPriority(size_t shard_id, Use use) {
    const absl::Cleanup afterwards = [&] { BackOff(shard_id); };
    return Write(shard_id, use);
  }
  // Locks the shard of the key with this `hash`, and calls use(shard). The shard is not const,
  // because a read may update a cell's access bits for the eviction policy.
  template <typename Use>
  auto ReadHash(uint64_t hash, Use use) const {
    return Locked(ShardOf(hash, shards_), use);
  }

  // The location of a key, valid while its shard is locked.
  struct Location {
    uint8_t database;  // The physical database number.
    uint64_t hash;
  };
  // Locks the shard of `key` in the application's database `database`, and calls use(shard,
  // location). Databases are not swapped during the call.
  // on_wait() is called first if another thread holds the lock.
  template <typename Use, typename OnWait>
  auto ReadKey(int database, std::string_view key, Use use, OnWait on_wait) const {
    for (;;) {
      Array& array = *present_.load(std::memory_order_acquire);
      const uint8_t physical = array.map.Get(database);
      const uint64_t hash = Hash(physical, key);
      GuardedShard& guarded = array.shards[ShardOf(hash, shards_)];
      LockOne(guarded.mu, on_wait);
      FairLock lock(guarded.mu, FairLock::Held());
      if (!IsUsable(array, guarded) || array.map.Get(database) != physical) continue;
      return use(*guarded.shard, Location{physical, hash});
    }
  }
  template <typename Use>
  auto ReadKey(int database, std::string_view key, Use use) const {
    return ReadKey(database, key, use, [] {});
  }

  // Runs change(), which modifies locked shards irreversibly, and returns its result. If change()
  // throws, the data set is marked as torn before the shards are unlocked.
  template <typename Change>
  auto MustFinish(Change change) {
    try {
      return change();
    } catch (...) {
      Tear();
      throw;
    }
  }
  void Tear();
  bool torn() const { return (absent_ & kTorn) != 0; }
  // Sets a callback for Tear(). `call` must not throw. Set it before other threads use this object.
  void OnTear(std::function<void()> call) { on_tear_ = std::move(call); }

  // Whether a thread is waiting for any shard.
  bool contended() const { return waiting_.load(std::memory_order_relaxed) > 0; }
  std::vector<size_t> AllShards() const {
    std::vector<size_t> all(shards_);
    for (size_t i = 0; i < shards_; ++i) all[i] = i;
    return all;
  }

  // Applies a decoded record atomically. Apply() and ApplyAll() return false if a patch did not
  // find the version of the value that it was made for.
  bool Apply(const RecordView& record);
  // Applies records in order. It is faster than calling Apply() for each, because it prefetches.
  bool ApplyAll(absl::Span<const EncodedRecord> records);
  // The effects of a record that change keys, and the shards that must be locked to apply them.
  struct Effects {
    SmallVector<std::pair<RecordView, uint64_t>, 8> with_hashes;
    ShardList shards;
  };
  Effects EffectsOf(const RecordView& record) const;

  // Returns the physical database to which the application's number `logical` currently maps.
  uint8_t Physical(int logical) const {
    return present_.load(std::memory_order_acquire)->map.Get(logical);
  }
  // Returns a consistent copy of the database mapping, with one byte for each logical number.
  std::string MapBytes() const;
  // The value of a key of kOwnDatabase; empty if there is none.
  static std::string OwnValueIn(ShardSet& shard_set, std::string_view key);
  // Returns the log index of the last swap of databases, or 0 if there was none.
  uint64_t MapVersion() const;
  // Returns the index of the newest flush of any database, or 0 if there was none.
  uint64_t LastFlushIndex() const;
  // Returns the index of the first flush that was applied since the previous call, or 0.
  uint64_t TakeUnreportedFlush() { return unreported_flush_.exchange(0); }

  // Returns an upper bound of the log index at which a cache was last cleared (Cache::Clear).
  // `cache` is the hash of the cache's name (MarkId::hash). An entry that is newer than the bound
  // cannot have been cleared, so most reads need not look up the exact index.
  // REQUIRES: the shard of the entry that is being read is locked.
  uint64_t LastClearBound(uint64_t cache) const { return clear_bounds_[cache % kClearBuckets]; }

  // Returns whether the data are being replicated from an external system, and in which phase. A
  // record changes the phase only while all shards are locked.
  const std::atomic<ExternalReplicaPhase>& external_replica_phase() const {
    return external_replica_phase_;
  }
  bool is_external_replica() const { return external_replica_phase_ != ExternalReplicaPhase::kOff; }

  // Changes the eviction policy. Locks each shard in turn while it visits all of the shard's cells.
  void SetEviction(Eviction policy);
  // Starts keeping used_bytes() up to date. Idempotent.
  void BeginMetering();

  // Bytes in use by all shards; 0 if not metered.
  size_t used_bytes() const { return AtLeastZero(used_); }
  // Cells in all shards that were flushed but are not erased yet.
  size_t flushed_cells() const { return AtLeastZero(flushed_); }

  // Returns the number of deleted collections whose pages are not all freed yet.
  size_t orphans() const { return AtLeastZero(orphans_); }
  // Returns the memory of all job queues, including deleted ones that are not freed yet. Like
  // used_bytes(), it is 0 if not metered.
  size_t queue_bytes() const { return AtLeastZero(queue_bytes_); }

  // Replaces the whole data set, and returns the previous one. `unloaded` means that `shard_set` is
  // only a placeholder, and the real keys are kept elsewhere. REQUIRES: `shard_set` has the same
  // number of shards and the same seed, and there is one caller at a time.
  ShardSet Replace(ShardSet shard_set, bool unloaded = false) {
    std::vector<Shard> previous;
    previous.reserve(shards_);
    const MutexLock replacing(replace_mu_);
    // Apply the current eviction policy, which may have changed while `shard_set` was built.
    for (size_t i = 0; i < shards_; ++i) shard_set[i].SetEviction(eviction_);
    // kUnloaded is set before any reader can see a placeholder. It is cleared below, once no reader
    // can see the old data set.
    if (unloaded) absent_ |= kUnloaded;
    const std::string map = OwnValueIn(shard_set, kMapKey);
    const ExternalReplicaPhase phase =
        ExternalReplicaPhaseOf(OwnValueIn(shard_set, kExternalReplicaKey));
    if (phase == ExternalReplicaPhase::kLoading) external_replica_phase_ = phase;
    // Raise LastClearBound() to cover the caches that were cleared in the new data set, too,
    // because readers may see either data set during the switch.
    const std::array<uint64_t, kClearBuckets> cleared = ClearVersionsIn(shard_set);
    for (size_t i = 0; i < kClearBuckets; ++i) RaiseClearBound(i, cleared[i]);
    Array& old = *present_.load();
    Array& next = &old == &arrays_[0] ? arrays_[1] : arrays_[0];
    next.map.Set(map);
    int64_t used = 0;
    int64_t queued = 0;
    int64_t flushed = 0;
    for (size_t i = 0; i < shards_; ++i) {
      used += static_cast<int64_t>(shard_set[i].bytes().used());
      queued += static_cast<int64_t>(shard_set[i].recipe_keys().queue_bytes);
      flushed += static_cast<int64_t>(shard_set[i].flushed_cells());
      orphans_ += std::ssize(shard_set[i].orphans());
      shard_set[i].set_generation(UniqueNumber());
      FairLock lock(next.shards[i].mu);
      next.shards[i].shard.emplace(std::move(shard_set[i]));
      next.shards[i].live = true;
    }
    present_ = &next;
    for (size_t i = 0; i < shards_; ++i) {
      GuardedShard& guarded = old.shards[i];
      FairLock lock(guarded.mu);
      guarded.live = guarded.emptied = false;
      if (!guarded.shard.has_value()) continue;
      used -= static_cast<int64_t>(guarded.shard->bytes().used());
      queued -= static_cast<int64_t>(guarded.shard->recipe_keys().queue_bytes);
      flushed -= static_cast<int64_t>(guarded.shard->flushed_cells());
      orphans_ -= std::ssize(guarded.shard->orphans());
      previous.push_back(std::move(*guarded.shard));
      guarded.shard.reset();
    }
    std::ranges::copy(cleared, clear_bounds_.begin());
    if (metered_) used_ += used;
    if (metered_) queue_bytes_ += queued;
    flushed_ += flushed;
    external_replica_phase_ = phase;
    if (!unloaded) absent_ &= ~kUnloaded;
    options_.observer->OnAnyChange();
    return ShardSet(shard_set.seed(), std::move(previous));
  }
  bool unloaded() const { return absent_ != 0; }
  // Nonzero while the data set is unloaded. A key that is not found may then still exist.
  const std::atomic<int>& absent() const { return absent_; }
  absl::Status CheckLoaded() const {
    if (!unloaded()) return absl::OkStatus();
    return absl::FailedPreconditionError("the data set is on disk only, or being loaded");
  }

 private:
  enum Absence { kUnloaded = 1, kTorn = 2 };

  // Each shard has its own cache line: neighbours would slow each other down.
  struct alignas(64) GuardedShard {
    FairMutex mu;
    std::atomic<bool> live{false};  // False if the shard is retired or the data set is torn.
    bool emptied ABSL_GUARDED_BY(mu) = false;  // True once a torn shard has dropped its keys.
    std::optional<Shard> shard ABSL_GUARDED_BY(mu);
  };
  struct Array {
    explicit Array(size_t size) : shards(std::make_unique<GuardedShard[]>(size)) {}
    const std::unique_ptr<GuardedShard[]> shards;
    DatabaseMap map;
  };

  // Updates the sums over all shards after changes, while the shards are still locked. It
  // updates used_ only once, because a value that moves between shards would otherwise count twice.
  class Tally {
   public:
    explicit Tally(DataSet& data) : data_(data) {}
    ~Tally() { Publish(bytes_, data_.used_); }
    Tally(const Tally&) = delete;

    // Runs change(), which modifies `shard`, and accounts for the difference. Returns its result.
    template <typename Change>
    auto Around(const Shard& shard, Change change) {
      const bool metered = data_.metered_;
      const size_t flushed = shard.flushed_cells(), orphans = shard.orphans().size();
      const size_t queued = shard.recipe_keys().queue_bytes;
      if (metered) bytes_ -= shard.bytes().used();
      const absl::Cleanup after = [&] {
        if (metered) {
          bytes_ += shard.bytes().used();
          Publish(shard.recipe_keys().queue_bytes - queued, data_.queue_bytes_);
        }
        Publish(shard.flushed_cells() - flushed, data_.flushed_);
        Publish(shard.orphans().size() - orphans, data_.orphans_);
      };
      return change();
    }

   private:
    static void Publish(size_t change, std::atomic<int64_t>& sum) {
      if (change != 0) sum.fetch_add(static_cast<int64_t>(change), std::memory_order_relaxed);
    }

    DataSet& data_;
    size_t bytes_ = 0;  // The change of used_. A negative difference wraps around modulo 2^64.
  };

  static const Cell* OwnCellIn(ShardSet& shard_set, std::string_view key);
  static std::array<uint64_t, kClearBuckets> ClearVersionsIn(ShardSet& shard_set);
  // Raises LastClearBound() of the caches in `bucket` to `index`. Only one thread at a time may
  // call it for a bucket.
  void RaiseClearBound(size_t bucket, uint64_t index) {
    if (index > clear_bounds_[bucket]) clear_bounds_[bucket] = index;
  }

  static size_t AtLeastZero(const std::atomic<int64_t>& sum) {
    return static_cast<size_t>(std::max<int64_t>(0, sum.load(std::memory_order_relaxed)));
  }

  // Returns false if Replace() has retired the shard. REQUIRES: the shard is locked.
  bool IsUsable(const Array& array, GuardedShard& guarded) const {
    return guarded.live.load(std::memory_order_relaxed) || EmptyIfTorn(array, guarded);
  }
  bool EmptyIfTorn(const Array& array, GuardedShard& guarded) const;
  // If the data set is torn, empties `shards` and returns true. If the shards are retired, unlocks
  // them and returns false.
  bool EmptyIfTorn(const At& at, absl::Span<const size_t> shards) const;

  void BackOff(size_t shard_id) const {
    constexpr std::chrono::microseconds kPollInterval{20};
    constexpr int kPollsMax = 20;
    const GuardedShard& guarded = present_.load()->shards[shard_id];
    // Sleep instead of yielding, because the thread that waits for the shard may need this core to
    // run.
    for (int i = 0; i < kPollsMax && guarded.mu.Contended(); ++i)
      std::this_thread::sleep_for(kPollInterval);
  }

  template <typename OnWait>
  void LockOne(FairMutex& mu, OnWait on_wait) const ABSL_EXCLUSIVE_LOCK_FUNCTION(mu) {
    if (mu.TryLock()) [[likely]]
      return;
    on_wait();
    ++waiting_;
    mu.Lock();
    --waiting_;
  }

  template <typename Use>
  auto Locked(size_t number, Use use) const {
    for (;;) {
      Array& array = *present_.load(std::memory_order_acquire);
      GuardedShard& guarded = array.shards[number];
      LockOne(guarded.mu, [] {});
      FairLock lock(guarded.mu, FairLock::Held());
      if (!IsUsable(array, guarded)) continue;
      return use(*guarded.shard);
    }
  }

 public:
  class At {
   public:
    At() = default;
    At(Array& array, size_t shards) : array_(&array), shards_(shards) {}
    Shard& operator()(size_t shard_id) const ABSL_NO_THREAD_SAFETY_ANALYSIS {
      return *array_->shards[shard_id].shard;
    }
    CellRef Find(uint64_t hash, uint8_t database, std::string_view key) const {
      Shard& shard = (*this)(ShardOf(hash, shards_));
      return {&shard, hash, shard.FindStored(hash, database, key)};
    }
    uint8_t Physical(int logical) const { return array_->map.Get(logical); }
    std::string MapBytes() const { return array_->map.Bytes(); }
    void Unlock(absl::Span<const size_t> shards) const ABSL_NO_THREAD_SAFETY_ANALYSIS {
      for (const size_t i : shards) array_->shards[i].mu.Unlock();
    }

   private:
    friend class Commit;
    friend class DataSet;
    Array* array_ = nullptr;
    size_t shards_ = 0;
  };

  // Locks all of `shards` and calls use(at). at(shard_id) returns a locked shard. Databases may
  // have been swapped before the locks were taken, so compare at.Physical(database) with the
  // physical number from which you computed `shards`. To change the shards, use a Commit.
  // REQUIRES: `shards` is in ascending order, without duplicates.
  template <typename Use>
  auto ReadMany(absl::Span<const size_t> shards, Use use) const {
    const At at = Lock(shards, [] {});
    const absl::Cleanup unlock = [&] { at.Unlock(shards); };
    return use(at);
  }
  // Like ReadMany(), but the shards stay locked until At::Unlock(). The thread-safety analysis is
  // off, because it cannot follow a number of locks that is known only at run time.
  template <typename OnWait>
  At Lock(absl::Span<const size_t> shards, OnWait on_wait) const ABSL_NO_THREAD_SAFETY_ANALYSIS {
    for (;;) {
      Array& array = *present_.load(std::memory_order_acquire);
      bool retired = false;
      for (const size_t i : shards) {
        LockOne(array.shards[i].mu, on_wait);
        retired |= !array.shards[i].live.load(std::memory_order_relaxed);
      }
      const At at(array, shards_);
      if (!retired || EmptyIfTorn(at, shards)) return at;
    }
  }

  // All shards must be locked to apply an effect whose key ConcernsDatabases(). The Apply() methods
  // return the same as DataSet::Apply. `large` is null, or an array with one CellDraft for each
  // effect (see Shard::Apply).
  class Commit {
   public:
    Commit(DataSet& data, At at) : data_(data), at_(at), tally_(data) {}

    bool Apply(const RecordView& effect, const CellRef& stored, CellDraft* large = nullptr) {
      const bool changed = tally_.Around(*stored.shard, [&] {
        return stored.shard->Apply(stored.hash, effect, stored.cell, large);
      });
      if (effect.database == kOwnDatabase) ApplyToDatabases(effect);
      return changed || effect.type != RecordType::kPatch;
    }
    bool Apply(const Effects& effects, uint64_t index, CellDraft* large = nullptr);
    // Calls Shard::Restore for the key of `entry`, which must be a kSet or a kDelete.
    void Restore(const RecordView& entry);

   private:
    void ApplyToDatabases(const RecordView& own);
    void NoteClear(const RecordView& own);

    DataSet& data_;
    const At at_;
    Tally tally_;
  };

 private:
  const size_t shards_;
  const uint64_t seed_;
  const ShardOptions options_;  // options_.eviction may be outdated. Use eviction_ instead.
  PageSource& pool_;
  std::function<void()> on_tear_;
  // Serializes Replace() with changes of eviction_ and metered_. Acquired before any shard lock.
  Mutex replace_mu_;
  std::atomic<Eviction> eviction_;
  bool metered_;  // changes only with all shards locked
  std::atomic<int64_t> used_{0};
  std::atomic<int64_t> flushed_{0};
  std::atomic<int64_t> orphans_{0};
  std::atomic<int64_t> queue_bytes_{0};
  Array arrays_[2];
  std::atomic<Array*> present_;
  std::atomic<int> absent_{0};
  std::atomic<ExternalReplicaPhase> external_replica_phase_{ExternalReplicaPhase::kOff};
  std::array<std::atomic<uint64_t>, kClearBuckets> clear_bounds_{};
  std::atomic<uint64_t> unreported_flush_{0};
  // The index of the last flush that was applied. It changes only while all shards are locked.
  uint64_t applied_flush_ = 0;
  alignas(64) mutable std::atomic<uint64_t> draws_{0};
  mutable std::atomic<int> waiting_{0};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_DATA_SET_H_
