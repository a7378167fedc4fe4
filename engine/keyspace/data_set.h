// DataSet: the keys of one node, in shards that are locked one by one. The
// whole data set can be replaced while others read it.
//
// There are two arrays of shards. Replace() puts a new data set, which a full
// sync has built, into the unused array, switches one pointer, and empties the
// old array. A thread that has read the pointer before the switch finds its
// shard retired and tries again.
//
// Thread-safety: thread-safe. A lock is held for one lookup or a small group of
// lookups. A thread that needs several shards at once locks them in ascending
// order, so that it sees a batch whole or not at all.
#ifndef VIGIL_ENGINE_KEYSPACE_DATA_SET_H_
#define VIGIL_ENGINE_KEYSPACE_DATA_SET_H_

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "engine/base/fair_mutex.h"
#include "engine/base/mutex.h"
#include "engine/keyspace/database_map.h"
#include "engine/keyspace/shard.h"
#include "engine/keyspace/shard_set.h"
#include "engine/record/hash.h"

namespace vigil::engine {

class DataSet {
 public:
  // What WriteMany and ReadMany pass to `use`: the locked shards.
  class At;

  // `metered`: used_bytes() is kept up to date, which costs a few nanoseconds
  // per write.
  DataSet(ShardSet shard_set, bool metered)
      : shards_(shard_set.size()),
        seed_(shard_set.seed()),
        options_(shard_set[0].options()),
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
    const uint64_t both[] = {index,
                             draws_.fetch_add(1, std::memory_order_relaxed)};
    return Hash(kOwnDatabase,
                {reinterpret_cast<const char*>(both), sizeof both});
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
      const Written after(*this, [&] { return SumsOf(shard); });
      return use(shard);
    });
  }
  // Likewise, for threads that go through a shard segment by segment in the
  // background: after each segment they let waiting threads lock the shard.
  // (Without this some threads waited for 70 segments, because waking up takes
  // longer than locking again.)
  template <typename Use>
  auto ReadLowPriority(size_t shard_id, Use use) const {
    const BackOff afterwards(*this, shard_id);
    return Read(shard_id, use);
  }
  template <typename Use>
  auto WriteLowPriority(size_t shard_id, Use use) {
    const BackOff afterwards(*this, shard_id);
    return Write(shard_id, use);
  }
  // These two find the shard by the hash of a key. The shard is not const
  // for reads either, because a read may record in a cell that it was read.
  template <typename Use>
  auto ReadHash(uint64_t hash, Use use) const {
    return Locked(ShardOf(hash, shards_), use);
  }
  template <typename Use>
  auto WriteHash(uint64_t hash, Use use) {
    return Write(ShardOf(hash, shards_), use);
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
  auto ReadKey(int database, std::string_view key, Use use,
               OnWait on_wait) const {
    return LockedKey(database, key, use, on_wait);
  }
  template <typename Use>
  auto ReadKey(int database, std::string_view key, Use use) const {
    return LockedKey(database, key, use, [] {});
  }
  template <typename Use>
  auto WriteKey(int database, std::string_view key, Use use) {
    const auto write = [&](Shard& shard, Location location) {
      const Written after(*this, [&] { return SumsOf(shard); });
      return use(shard, location);
    };
    return LockedKey(database, key, write, [] {});
  }

  // Locks all of `shards` and calls use(at). at(shard_id) is the shard of one
  // of them, and at.Physical(database) the physical database of an
  // application's number. Compare it with the one from which you computed the
  // shards: databases may have been swapped before the locks were taken.
  // REQUIRES: `shards` are ascending, none twice.
  template <typename Use>
  auto WriteMany(absl::Span<const size_t> shards, Use use) {
    return LockedMany(shards, [&](auto at) {
      const Written after(*this, [&] { return SumsOf(at, shards); });
      return use(at);
    });
  }
  template <typename Use>
  auto ReadMany(absl::Span<const size_t> shards, Use use) const {
    return LockedMany(shards, use);
  }
  std::vector<size_t> AllShards() const {
    std::vector<size_t> all(shards_);
    for (size_t i = 0; i < shards_; ++i) all[i] = i;
    return all;
  }

  // Applies a decoded record. Readers see all of it or nothing. This and the next
  // two return false if a patch did not find its base.
  bool Apply(const RecordView& record);
  // Applies records in order, in less time than one by one: it prefetches the
  // memory for the next ones.
  bool ApplyAll(absl::Span<const EncodedRecord> records);
  // Applies a record to shards that the caller has locked: `at` is that of a
  // WriteMany over at least ShardsOf(record).
  template <typename At>
  bool ApplyLocked(const RecordView& record, At at) {
    bool found_bases = true;
    ForEachEffect(record, [&](const RecordView& effect) {
      found_bases &= ApplyTo(effect, seed_, shards_, at);
      if (effect.database != kOwnDatabase) return;
      if (effect.key == kMapKey) at.SetMap(effect.value);
      if (effect.key == kExternalReplicaKey)
        external_replica_phase_ = ExternalReplicaPhaseOf(effect.value);
    });
    return found_bases;
  }
  // Likewise, but `at` is that of a ReadMany of `held`: for a transaction, which may lock
  // many more shards than it changes.
  void ApplyHeld(const RecordView& record, absl::Span<const size_t> held,
                 At at);
  // The shards that the record concerns, in ascending order.
  std::vector<size_t> ShardsOf(const RecordView& record) const;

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

  // A record changes it only while all shards are locked.
  const std::atomic<ExternalReplicaPhase>& external_replica_phase() const {
    return external_replica_phase_;
  }
  bool is_external_replica() const {
    return external_replica_phase_ != ExternalReplicaPhase::kOff;
  }

  // Locks one shard after the other, each for a visit of all its cells.
  void SetEviction(Eviction policy);
  // From now on used_bytes() is kept up to date. Idempotent.
  void BeginMetering();

  // Bytes in use by all shards; 0 if not metered.
  size_t used_bytes() const {
    return static_cast<size_t>(
        std::max<int64_t>(0, used_.load(std::memory_order_relaxed)));
  }
  // Cells in all shards that were flushed but are not erased yet.
  size_t flushed_cells() const {
    return static_cast<size_t>(
        std::max<int64_t>(0, flushed_.load(std::memory_order_relaxed)));
  }

  // Deleted collections whose pages are not all freed yet.
  size_t orphans() const {
    return static_cast<size_t>(
        std::max<int64_t>(0, orphans_.load(std::memory_order_relaxed)));
  }

  // Replaces the whole data set. `unloaded`: the keys of the new one are on
  // disk only. REQUIRES: the same number of shards and the same seed; one
  // caller at a time.
  void Replace(ShardSet shard_set, bool unloaded = false) {
    const MutexLock replacing(replace_mu_);
    // The policy may have changed while the new data set was built.
    for (size_t i = 0; i < shards_; ++i) shard_set[i].SetEviction(eviction_);
    // Set before any reader finds the new data set, and reset when none finds
    // the old one any more.
    if (unloaded) unloaded_ = true;
    const ExternalReplicaPhase phase =
        ExternalReplicaPhaseOf(OwnValueIn(shard_set, kExternalReplicaKey));
    if (phase == ExternalReplicaPhase::kLoading)
      external_replica_phase_ = phase;
    Array& old = *present_.load();
    Array& next = &old == &arrays_[0] ? arrays_[1] : arrays_[0];
    next.map.Set(OwnValueIn(shard_set, kMapKey));
    int64_t used = 0;
    int64_t flushed = 0;
    for (size_t i = 0; i < shards_; ++i) {
      used += static_cast<int64_t>(shard_set[i].bytes().used());
      flushed += static_cast<int64_t>(shard_set[i].flushed_cells());
      orphans_ += std::ssize(shard_set[i].orphans());
      FairLock lock(next.shards[i].mu);
      next.shards[i].shard.emplace(std::move(shard_set[i]));
    }
    present_ = &next;
    for (size_t i = 0; i < shards_; ++i) {
      std::optional<Shard> freed;  // destroyed after the lock is released
      GuardedShard& guarded = old.shards[i];
      FairLock lock(guarded.mu);
      if (!guarded.shard.has_value()) continue;
      used -= static_cast<int64_t>(guarded.shard->bytes().used());
      flushed -= static_cast<int64_t>(guarded.shard->flushed_cells());
      orphans_ -= std::ssize(guarded.shard->orphans());
      freed.emplace(std::move(*guarded.shard));
      guarded.shard.reset();
    }
    if (metered_) used_ += used;
    flushed_ += flushed;
    external_replica_phase_ = phase;
    if (!unloaded) unloaded_ = false;
    if (options_.observer != nullptr) options_.observer->OnAnyChange();
  }
  bool unloaded() const { return unloaded_; }
  absl::Status CheckLoaded() const {
    if (!unloaded_) return absl::OkStatus();
    return absl::FailedPreconditionError(
        "the data set is on disk only, or being loaded");
  }

 private:
  // Each shard has its own cache line: neighbours would slow each other down.
  struct alignas(64) GuardedShard {
    FairMutex mu;
    // None: retired.
    std::optional<Shard> shard ABSL_GUARDED_BY(mu);
  };
  struct Array {
    explicit Array(size_t size)
        : shards(std::make_unique<GuardedShard[]>(size)) {}
    const std::unique_ptr<GuardedShard[]> shards;
    DatabaseMap map;
  };

  // The part that some shards have in used_, flushed_ and orphans_.
  struct Sums {
    int64_t bytes = 0;
    int64_t flushed = 0;
    int64_t orphans = 0;
  };
  Sums SumsOf(const Shard& shard) const {
    return {metered_ ? static_cast<int64_t>(shard.bytes().used()) : 0,
            static_cast<int64_t>(shard.flushed_cells()),
            std::ssize(shard.orphans())};
  }
  Sums SumsOf(const At& at, absl::Span<const size_t> shards) const;

  // Updates the sums over all shards after a change, still under the locks. It
  // does so in one step, or a value that moves between shards would count twice.
  template <typename Measure>
  class Written {
   public:
    Written(DataSet& data, Measure measure)
        : data_(data), measure_(measure), before_(measure()) {}
    ~Written() {
      const Sums after = measure_();
      Add(after.bytes - before_.bytes, data_.used_);
      Add(after.flushed - before_.flushed, data_.flushed_);
      Add(after.orphans - before_.orphans, data_.orphans_);
    }
    Written(const Written&) = delete;
    Written& operator=(const Written&) = delete;

   private:
    static void Add(int64_t change, std::atomic<int64_t>& sum) {
      if (change != 0) sum.fetch_add(change, std::memory_order_relaxed);
    }
    DataSet& data_;
    const Measure measure_;
    const Sums before_;
  };

  class BackOff {
   public:
    BackOff(const DataSet& data, size_t shard_id)
        : data_(data), shard_id_(shard_id) {}
    ~BackOff() {
      const GuardedShard& guarded = data_.present_.load()->shards[shard_id_];
      // Sleep, do not yield: the woken thread may be waiting for this core.
      for (int i = 0; i < kPollsMax && guarded.mu.Contended(); ++i)
        std::this_thread::sleep_for(kPollInterval);
    }
    BackOff(const BackOff&) = delete;
    BackOff& operator=(const BackOff&) = delete;

   private:
    static constexpr std::chrono::microseconds kPollInterval{20};
    static constexpr int kPollsMax = 20;
    const DataSet& data_;
    const size_t shard_id_;
  };

  template <typename Use>
  auto Locked(size_t number, Use use) const {
    for (;;) {
      GuardedShard& guarded =
          present_.load(std::memory_order_acquire)->shards[number];
      FairLock lock(guarded.mu);
      if (!guarded.shard.has_value()) continue;
      return use(*guarded.shard);
    }
  }

  template <typename Use, typename OnWait>
  auto LockedKey(int database, std::string_view key, Use use,
                 OnWait on_wait) const {
    for (;;) {
      Array& array = *present_.load(std::memory_order_acquire);
      const uint8_t physical = array.map.Get(database);
      const uint64_t hash = Hash(physical, key);
      GuardedShard& guarded = array.shards[ShardOf(hash, shards_)];
      FairLock lock(guarded.mu, on_wait);
      if (!guarded.shard.has_value() || array.map.Get(database) != physical)
        continue;
      return use(*guarded.shard, Location{physical, hash});
    }
  }

 public:
  class At {
   public:
    explicit At(Array& array) : array_(array) {}
    Shard& operator()(size_t shard_id) const ABSL_NO_THREAD_SAFETY_ANALYSIS {
      return *array_.shards[shard_id].shard;
    }
    uint8_t Physical(int logical) const { return array_.map.Get(logical); }
    std::string MapBytes() const { return array_.map.Bytes(); }
    // REQUIRES: all shards are locked.
    void SetMap(std::string_view bytes) const { array_.map.Set(bytes); }

   private:
    Array& array_;
  };

 private:
  // The thread-safety analysis cannot follow a number of locks that is known
  // only at run time.
  template <typename Use>
  auto LockedMany(absl::Span<const size_t> numbers,
                  Use use) const ABSL_NO_THREAD_SAFETY_ANALYSIS {
    class Locks {
     public:
      Locks(GuardedShard* shards, absl::Span<const size_t> of)
          : shards_(shards), of_(of) {
        for (const size_t i : of_) shards_[i].mu.Lock();
      }
      ~Locks() {
        for (const size_t i : of_) shards_[i].mu.Unlock();
      }
      bool Retired() const ABSL_NO_THREAD_SAFETY_ANALYSIS {
        for (const size_t i : of_) {
          if (!shards_[i].shard.has_value()) return true;
        }
        return false;
      }

     private:
      GuardedShard* const shards_;
      const absl::Span<const size_t> of_;
    };
    for (;;) {
      Array& array = *present_.load(std::memory_order_acquire);
      const Locks locks(array.shards.get(), numbers);
      if (locks.Retired()) continue;
      return use(At(array));
    }
  }

  const size_t shards_;
  const uint64_t seed_;
  const ShardOptions options_;  // but for the eviction policy
  // Keeps Replace() and changes of the next two apart. Taken before any shard.
  Mutex replace_mu_;
  std::atomic<Eviction> eviction_;
  bool metered_;  // changes only with all shards locked
  std::atomic<int64_t> used_{0};
  std::atomic<int64_t> flushed_{0};
  std::atomic<int64_t> orphans_{0};
  Array arrays_[2];
  std::atomic<Array*> present_;
  std::atomic<bool> unloaded_{false};
  std::atomic<ExternalReplicaPhase> external_replica_phase_{
      ExternalReplicaPhase::kOff};
  alignas(64) mutable std::atomic<uint64_t> draws_{0};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_DATA_SET_H_
