// DataSet: the keys of one node, in shards that are locked one by one. The
// whole data set can be replaced while others read it.
//
// There are two arrays of shards. Replace() puts a new data set, which a full
// sync has built, into the unused array, switches one pointer, and empties the
// old array. A thread that has read the pointer before the switch finds its
// shard retired and tries again.
//
// A change that fails for lack of memory after its record is in the log leaves the data set *torn*.
// From then on it is empty and unloaded: whoever locks a shard first drops its keys.
//
// Thread-safety: thread-safe. A lock is held for one lookup or a small group of
// lookups. A thread that needs several shards at once locks them in ascending
// order, so that it sees a batch whole or not at all.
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
#include "engine/keyspace/database_map.h"
#include "engine/keyspace/shard.h"
#include "engine/keyspace/shard_list.h"
#include "engine/keyspace/shard_set.h"
#include "engine/record/cache_marks.h"
#include "engine/record/hash.h"

namespace vigil::engine {

// Where a key is stored, or would be. Valid while its shard is locked, and the key unchanged.
struct CellRef {
  Shard* shard = nullptr;
  uint64_t hash = 0;
  Cell* cell = nullptr;  // as Shard::FindStored returns it
};
struct KeyRef {
  uint8_t database = 0;  // physical
  std::string_view key;
  CellRef stored;
};

class DataSet {
 public:
  // What ReadMany passes to `use`: the locked shards.
  class At;
  // Applies effects to locked shards. It is the same on a master and on a replica.
  class Commit;

  // `metered`: used_bytes() is kept up to date, which costs a few nanoseconds
  // per write.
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

  // Of the collection `id`, whose head is in the physical `database`.
  size_t ShardOfPages(uint8_t database, uint64_t id) const {
    return ShardOf(Hash(PageDatabaseOf(database), PageKey(id, 0)), shards_);
  }
  // A number that nobody outside can guess. `index`, the end of the log, makes it differ
  // from those before a restart. It reads no device, so a simulation repeats it.
  uint64_t Draw(uint64_t index) const {
    const uint64_t both[] = {index, draws_.fetch_add(1, std::memory_order_relaxed)};
    return Hash(kOwnDatabase, {reinterpret_cast<const char*>(both), sizeof both});
  }
  // Empty shards like those of this data set, to be filled for Replace().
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
  // Likewise, for threads that go through a shard segment by segment in the
  // background: after each segment they let waiting threads lock the shard.
  // (Without this some threads waited for 70 segments, because waking up takes
  // longer than locking again.)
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
  // Finds the shard by the hash of a key. The shard is not const, because a
  // read may record in a cell that it was read.
  template <typename Use>
  auto ReadHash(uint64_t hash, Use use) const {
    return Locked(ShardOf(hash, shards_), use);
  }

  // The location of a key, valid while its shard is locked.
  struct Location {
    uint8_t database;  // physical
    uint64_t hash;
  };
  // Locks the shard of `key` in the application's database `database`, and
  // calls use(shard, location). Databases are not swapped during the call.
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

  // Returns change(), which changes locked shards and cannot be taken back. If it throws, the data
  // set is torn before they are unlocked.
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
  // `call` must not throw. Set it before another thread uses this object.
  void OnTear(std::function<void()> call) { on_tear_ = std::move(call); }

  // Whether a thread is waiting for any shard.
  bool contended() const { return waiting_.load(std::memory_order_relaxed) > 0; }
  std::vector<size_t> AllShards() const {
    std::vector<size_t> all(shards_);
    for (size_t i = 0; i < shards_; ++i) all[i] = i;
    return all;
  }

  // Applies a decoded record. Readers see all of it or nothing. This and the next
  // return false if a patch did not find its base.
  bool Apply(const RecordView& record);
  // Applies records in order, in less time than one by one: it prefetches the
  // memory for the next ones.
  bool ApplyAll(absl::Span<const EncodedRecord> records);
  // A record taken apart: its effects that change keys, and the shards that they concern.
  struct Effects {
    SmallVector<std::pair<RecordView, uint64_t>, 8> with_hashes;
    ShardList shards;
  };
  Effects EffectsOf(const RecordView& record) const;

  // The physical database that an application's number means now.
  uint8_t Physical(int logical) const {
    return present_.load(std::memory_order_acquire)->map.Get(logical);
  }
  // The mapping of all numbers, never in the middle of a swap.
  std::string MapBytes() const;
  // The value of a key of kOwnDatabase; empty if there is none.
  static std::string OwnValueIn(ShardSet& shard_set, std::string_view key);
  // The index of the last swap; 0: there was none.
  uint64_t MapVersion() const;
  // Returns the index of the newest flush of any database, or 0 if there was none.
  uint64_t LastFlushIndex() const;
  // Returns the index of the first flush that was applied since the previous call, or 0.
  uint64_t TakeUnreportedFlush() { return unreported_flush_.exchange(0); }

  // Returns an index that is not below the last Clear of the cache with this MarkId::hash. It
  // spares most reads of an entry the lookup of that mark. REQUIRES: the entry's shard is locked.
  uint64_t LastClearBound(uint64_t cache) const { return clear_bounds_[cache % kClearBuckets]; }

  // A record changes it only while all shards are locked.
  const std::atomic<ExternalReplicaPhase>& external_replica_phase() const {
    return external_replica_phase_;
  }
  bool is_external_replica() const { return external_replica_phase_ != ExternalReplicaPhase::kOff; }

  // Locks one shard after the other, each for a visit of all its cells.
  void SetEviction(Eviction policy);
  // From now on used_bytes() is kept up to date. Idempotent.
  void BeginMetering();

  // Bytes in use by all shards; 0 if not metered.
  size_t used_bytes() const { return AtLeastZero(used_); }
  // Cells in all shards that were flushed but are not erased yet.
  size_t flushed_cells() const { return AtLeastZero(flushed_); }

  // Deleted collections whose pages are not all freed yet.
  size_t orphans() const { return AtLeastZero(orphans_); }

  // Replaces the whole data set, and returns the previous one. `unloaded`: the new one only
  // stands in for keys that are kept elsewhere. REQUIRES: the same number of shards and the
  // same seed; one caller at a time.
  ShardSet Replace(ShardSet shard_set, bool unloaded = false) {
    std::vector<Shard> previous;
    previous.reserve(shards_);
    const MutexLock replacing(replace_mu_);
    // The policy may have changed while the new data set was built.
    for (size_t i = 0; i < shards_; ++i) shard_set[i].SetEviction(eviction_);
    // Set before any reader finds the new data set, and reset when none finds
    // the old one any more.
    if (unloaded) absent_ |= kUnloaded;
    const std::string map = OwnValueIn(shard_set, kMapKey);
    const ExternalReplicaPhase phase =
        ExternalReplicaPhaseOf(OwnValueIn(shard_set, kExternalReplicaKey));
    if (phase == ExternalReplicaPhase::kLoading) external_replica_phase_ = phase;
    // The bounds must hold for both data sets while readers may find either.
    const std::array<uint64_t, kClearBuckets> cleared = ClearVersionsIn(shard_set);
    for (size_t i = 0; i < kClearBuckets; ++i) RaiseClearBound(i, cleared[i]);
    Array& old = *present_.load();
    Array& next = &old == &arrays_[0] ? arrays_[1] : arrays_[0];
    next.map.Set(map);
    int64_t used = 0;
    int64_t flushed = 0;
    for (size_t i = 0; i < shards_; ++i) {
      used += static_cast<int64_t>(shard_set[i].bytes().used());
      flushed += static_cast<int64_t>(shard_set[i].flushed_cells());
      orphans_ += std::ssize(shard_set[i].orphans());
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
      flushed -= static_cast<int64_t>(guarded.shard->flushed_cells());
      orphans_ -= std::ssize(guarded.shard->orphans());
      previous.push_back(std::move(*guarded.shard));
      guarded.shard.reset();
    }
    std::ranges::copy(cleared, clear_bounds_.begin());
    if (metered_) used_ += used;
    flushed_ += flushed;
    external_replica_phase_ = phase;
    if (!unloaded) absent_ &= ~kUnloaded;
    options_.observer->OnAnyChange();
    return ShardSet(shard_set.seed(), std::move(previous));
  }
  bool unloaded() const { return absent_ != 0; }
  // Not 0 while it is unloaded: then a key that is not found may exist.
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
    std::atomic<bool> live{false};             // neither retired nor torn
    bool emptied ABSL_GUARDED_BY(mu) = false;  // since it was torn
    std::optional<Shard> shard ABSL_GUARDED_BY(mu);
  };
  struct Array {
    explicit Array(size_t size) : shards(std::make_unique<GuardedShard[]>(size)) {}
    const std::unique_ptr<GuardedShard[]> shards;
    DatabaseMap map;
  };

  // Brings used_, flushed_ and orphans_ up to date after changes, still under the locks. It
  // changes used_ in one step, or a value that moves between shards would count twice.
  class Tally {
   public:
    explicit Tally(DataSet& data) : data_(data) {}
    ~Tally() { Publish(bytes_, data_.used_); }
    Tally(const Tally&) = delete;

    // Returns change(), which changes `shard`.
    template <typename Change>
    auto Around(const Shard& shard, Change change) {
      const bool metered = data_.metered_;
      const size_t flushed = shard.flushed_cells(), orphans = shard.orphans().size();
      if (metered) bytes_ -= shard.bytes().used();
      const absl::Cleanup after = [&] {
        if (metered) bytes_ += shard.bytes().used();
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
    size_t bytes_ = 0;  // modulo 2^64, as are the other differences
  };

  static const Cell* OwnCellIn(ShardSet& shard_set, std::string_view key);
  static std::array<uint64_t, kClearBuckets> ClearVersionsIn(ShardSet& shard_set);
  // One caller at a time for each bucket.
  void RaiseClearBound(size_t bucket, uint64_t index) {
    if (index > clear_bounds_[bucket]) clear_bounds_[bucket] = index;
  }

  static size_t AtLeastZero(const std::atomic<int64_t>& sum) {
    return static_cast<size_t>(std::max<int64_t>(0, sum.load(std::memory_order_relaxed)));
  }

  // False: it is retired. REQUIRES: it is locked.
  bool IsUsable(const Array& array, GuardedShard& guarded) const {
    return guarded.live.load(std::memory_order_relaxed) || EmptyIfTorn(array, guarded);
  }
  bool EmptyIfTorn(const Array& array, GuardedShard& guarded) const;
  // Unlocks them unless it returns true.
  bool EmptyIfTorn(const At& at, absl::Span<const size_t> shards) const;

  void BackOff(size_t shard_id) const {
    constexpr std::chrono::microseconds kPollInterval{20};
    constexpr int kPollsMax = 20;
    const GuardedShard& guarded = present_.load()->shards[shard_id];
    // Sleep, do not yield: the woken thread may be waiting for this core.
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

  // Locks all of `shards` and calls use(at). at(shard_id) is the shard of one
  // of them, and at.Physical(database) the physical database of an
  // application's number. Compare it with the one from which you computed the
  // shards: databases may have been swapped before the locks were taken.
  // REQUIRES: `shards` are ascending, none twice.
  // To change them, use a Commit.
  template <typename Use>
  auto ReadMany(absl::Span<const size_t> shards, Use use) const {
    const At at = Lock(shards, [] {});
    const absl::Cleanup unlock = [&] { at.Unlock(shards); };
    return use(at);
  }
  // Likewise, until At::Unlock(). The thread-safety analysis cannot follow a number of
  // locks that is known only at run time.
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

  // An effect that ConcernsDatabases() needs all shards locked. The results are as those
  // of DataSet::Apply; `large` is null, or one for each effect, as for Shard::Apply.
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
    // As Shard::Restore, by a kSet or a kDelete.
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
  const ShardOptions options_;  // but for the eviction policy
  PageSource& pool_;
  std::function<void()> on_tear_;
  // Keeps Replace() and changes of the next two apart. Taken before any shard.
  Mutex replace_mu_;
  std::atomic<Eviction> eviction_;
  bool metered_;  // changes only with all shards locked
  std::atomic<int64_t> used_{0};
  std::atomic<int64_t> flushed_{0};
  std::atomic<int64_t> orphans_{0};
  Array arrays_[2];
  std::atomic<Array*> present_;
  std::atomic<int> absent_{0};
  std::atomic<ExternalReplicaPhase> external_replica_phase_{ExternalReplicaPhase::kOff};
  std::array<std::atomic<uint64_t>, kClearBuckets> clear_bounds_{};
  std::atomic<uint64_t> unreported_flush_{0};
  uint64_t applied_flush_ = 0;  // It changes only while all shards are locked.
  alignas(64) mutable std::atomic<uint64_t> draws_{0};
  mutable std::atomic<int> waiting_{0};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_DATA_SET_H_
