// max_memory: whether a write fits, and making room for one that does not.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "engine/base/back_pressure.h"
#include "engine/engine_impl.h"

namespace vigil::engine {
namespace {

// About the least that an eviction frees; and how many steps are always taken
// before the deadline counts.
constexpr size_t kBytesPerStep = 32;
constexpr size_t kStepsMin = 1000;
// Evictions of EvictSurplus in one call. The memory that they leave in the
// table and in pages counts until the sweeper has compacted them, so it must
// have its turn in between: otherwise far more keys go than have to.
constexpr size_t kSurplusEvictionsMax = 1000;

ExemptKeys::Keys KeysNamedBy(absl::Span<const Mutation> mutations,
                             const DataSet& data) {
  ExemptKeys::Keys keys;
  const auto add = [&](uint8_t database, std::string_view name) {
    const uint64_t hash = data.Hash(database, name);
    keys.push_back({hash, ShardOf(hash, data.shards()), database, name});
  };
  for (const Mutation& mutation : mutations) {
    const uint8_t database = data.Physical(mutation.database);
    add(database, mutation.key);
    if (mutation.kind == Mutation::Kind::kRename) add(database, mutation.value);
  }
  return keys;
}

}  // namespace

absl::Status Engine::Impl::Admit(MonoTime deadline) {
  if (absl::Status s = log.Admit(deadline); !s.ok()) return s;
  return reclaimer->HasCapacity() ? absl::OkStatus()
                                  : reclaimer->AwaitCapacity(deadline);
}

bool Engine::Impl::Fits(const MemoryNeed& need) const {
  return options.max_memory == 0 || need.growth() == 0 ||
         data.used_bytes() + need.growth() <= memory_limit;
}

bool Engine::Impl::CanMakeRoom(const MemoryNeed& need,
                               const ExemptKeys& exempt) const {
  size_t bytes = 0;
  const auto suffices = [&](auto evictable_in) {
    // Not always the same shard first: all writers would meet there.
    const size_t first = eviction_shard;
    bytes = 0;
    for (size_t i = 0; i < data.shards(); ++i) {
      bytes += evictable_in((first + i) % data.shards());
      if (data.used_bytes() + need.growth() <= memory_limit + bytes)
        return true;
    }
    return false;
  };
  const auto lock_and_count = [&](size_t shard_id) {
    return data.Read(shard_id, [&](const Shard& shard) {
      return exempt.EvictableBytes(shard_id, shard);
    });
  };
  if (options.eviction == EvictionPolicy::kNoEviction) return Fits(need);
  if (suffices(lock_and_count)) return true;  // usually after one shard
  // A store that refuses all writes must not stop its readers for each of them.
  if (bytes == 0) return false;
  // Other writers may have filled shards that were counted already.
  return data.ReadMany(data.AllShards(), [&](auto at) {
    return suffices([&](size_t shard_id) {
      return exempt.EvictableBytes(shard_id, at(shard_id));
    });
  });
}

absl::Status Engine::Impl::MemoryIsFull(const MemoryNeed& need) {
  ++refused_for_memory;
  return absl::ResourceExhaustedError(
      absl::StrCat("memory is full: the write needs ", need.growth(),
                   " bytes, ", data.used_bytes(), " are in use, max_memory is ",
                   options.max_memory, ", and not enough can be evicted"));
}

void Engine::Impl::AcceptSurplus() {
  memory_limit = std::max(options.max_memory, data.used_bytes());
}

bool Engine::Impl::EvictSurplus(MonoTime deadline) {
  size_t limit = memory_limit;
  if (limit <= options.max_memory) return true;
  const SystemClock stopwatch;
  size_t fruitless = 0;
  size_t steps = 0;
  bool late = false;
  while (data.used_bytes() > options.max_memory && fruitless < data.shards() &&
         log.gate_open() && log.HasCapacity() && reclaimer->HasCapacity()) {
    late = ++steps > kSurplusEvictionsMax || stopwatch.Mono() >= deadline;
    if (late) break;
    fruitless =
        EvictOne(eviction_shard++ % data.shards(), {}) ? 0 : fruitless + 1;
  }
  // Unless the gate was opened again meanwhile, and another surplus accepted.
  memory_limit.compare_exchange_strong(
      limit, std::min(limit, std::max(options.max_memory, data.used_bytes())));
  return !late;  // the next round does what is not possible now
}

absl::Status Engine::Impl::MakeRoom(const MemoryNeed& need,
                                    absl::Span<const Mutation> mutations,
                                    MonoTime deadline) {
  // Also while a surplus is allowed.
  if (need.after > options.max_memory && !Fits(need)) return MemoryIsFull(need);
  // More steps than this room takes, however little each eviction frees. Beyond
  // them, other writers take the room as fast as it is made.
  const size_t patience = kStepsMin + need.growth() / kBytesPerStep;
  const ExemptKeys exempt(KeysNamedBy(mutations, data));
  bool possible = false;
  size_t shard_id = 0;
  size_t fruitless = 0;
  for (size_t steps = 0; !Fits(need); ++steps) {
    if (steps > patience && clock.Mono() >= deadline) {
      ++refused_for_memory;
      return BackPressureError(
          "other writers take the memory as fast as evictions free it");
    }
    // Erase flushed keys before refusing the write or evicting a key.
    if (data.flushed_cells() > 0) {
      data.Write(eviction_shard++ % data.shards(),
                 [](Shard& shard) { shard.EraseSomeFlushed(); });
      continue;
    }
    if (!log.gate_open()) return NotMaster();
    // Like any write, an eviction appends a record and leaves memory to be
    // freed.
    if (!log.HasCapacity() || !reclaimer->HasCapacity()) {
      if (absl::Status s = Admit(deadline); !s.ok()) return s;
    }
    possible = possible || CanMakeRoom(need, exempt);
    if (!possible || fruitless == data.shards()) return MemoryIsFull(need);
    // A search must see every shard, whichever other writers take meanwhile.
    const size_t next = eviction_shard++;
    shard_id = (fruitless == 0 ? next : shard_id + 1) % data.shards();
    fruitless = EvictOne(shard_id, exempt) ? 0 : fruitless + 1;
  }
  return absl::OkStatus();
}

bool Engine::Impl::EvictOne(size_t shard_id, const ExemptKeys& exempt) {
  bool recorded = false;
  bool searching = false;
  const auto evict = [&](Shard& shard) {
    searching = false;
    // There was a flush meanwhile: its keys must not become victims.
    if (shard.flushed_cells() > 0) {
      shard.EraseSomeFlushed();
      return true;
    }
    const Cell* const victim = shard.VictimExcept(exempt.hashes());
    // SIEVE would go round for ever if only spared keys are left.
    searching = victim == nullptr && shard.searching_victim() &&
                exempt.EvictableBytes(shard_id, shard) > 0;
    if (victim == nullptr) return false;
    RecordView record{.type = RecordType::kDelete,
                      .key = victim->key(),
                      .database = victim->database(),
                      .cause = Cause::kEvicted};
    record.index = log.Append(record);
    if (record.index == 0) return false;
    recorded = true;
    return shard.Apply(shard.HashOf(*victim), record);
  };
  bool gone = false;
  do {
    gone = data.Write(shard_id, evict);
  } while (searching);
  if (!recorded) return gone;
  ++evicted;
  log.Announce();
  return gone;
}

}  // namespace vigil::engine
