// The reads of an engine. Most lock one shard, for a lookup and a copy.
#include <bit>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "absl/types/span.h"
#include "engine/base/random.h"
#include "engine/engine_impl.h"
#include "engine/record/glob.h"

namespace vigil::engine {
namespace {

// Whether the operation counts as an access for the eviction policy. Questions
// about a key do not, as in Redis, whose EXISTS, TTL, TYPE and OBJECT look up
// with NOTOUCH.
constexpr bool IsUse(OperationKind kind) {
  return kind != OperationKind::kExists && kind != OperationKind::kTtl;
}

}  // namespace

// Calls use(cell) under the lock of the key's shard; `cell` is null if there is
// no such key. Reads the clock only if the key expires: that takes as long as
// the lookup of a hot key. `timer`: of an operation that goes on after it.
template <typename Use>
auto Engine::Impl::WithCell(OperationTimer& timer, OperationKind kind,
                            std::string_view key, int database, Use use) const {
  const auto read = [&](Shard& shard, auto at) {
    Cell* cell = shard.FindStored(at.hash, at.database, key);
    if (cell != nullptr && cell->expires() && cell->ExpiredAt(clock.Wall()))
      cell = nullptr;
    timer.Found(cell != nullptr);
    if (cell != nullptr && timer.timed())
      timer.set_value_bytes(cell->value().size());
    if (cell != nullptr && IsUse(kind)) shard.Touch(*cell);
    return use(cell);
  };
  return data.ReadKey(database, key, read, [&] { timer.MayBeSlow(); });
}

template <typename Use>
auto Engine::Impl::WithCell(OperationKind kind, std::string_view key,
                            int database, Use use) const {
  OperationTimer timer(stats, clock, kind, static_cast<uint8_t>(database), key);
  return WithCell(timer, kind, key, database, use);
}

std::optional<Entry> Engine::Get(std::string_view key, int database) const {
  constexpr OperationKind kKind = OperationKind::kGet;
  OperationTimer timer(impl_->stats, impl_->clock, kKind,
                       static_cast<uint8_t>(database), key);
  CellPin large;
  std::optional<Entry> entry =
      impl_->WithCell(timer, kKind, key, database,
                      [&](const Cell* cell) -> std::optional<Entry> {
                        if (cell == nullptr) return std::nullopt;
                        if (cell->bytes() <= kCopiedLockedMax)
                          return CopyOf(*cell);
                        large = CellPin(*cell);
                        return Entry{};
                      });
  if (large.get() != nullptr) {
    timer.MayBeSlow();
    timer.set_value_bytes(large.get()->value().size());
    entry = CopyOf(*large.get());
  }
  return entry;
}

std::optional<PinnedEntry> Engine::GetPinned(std::string_view key,
                                             int database) const {
  return impl_->WithCell(OperationKind::kGet, key, database,
                         [](const Cell* cell) -> std::optional<PinnedEntry> {
                           if (cell == nullptr) return std::nullopt;
                           if (!IsLarge(*cell))
                             return PinnedEntry({}, CopyOf(*cell));
                           return PinnedEntry(
                               CellPin(*cell),
                               {{}, cell->version(), cell->expires_at()});
                         });
}

bool Engine::Exists(std::string_view key, int database) const {
  return impl_->WithCell(OperationKind::kExists, key, database,
                         [](const Cell* cell) { return cell != nullptr; });
}

bool Engine::Touch(std::string_view key, int database) const {
  return impl_->WithCell(OperationKind::kTouch, key, database,
                         [](const Cell* cell) { return cell != nullptr; });
}

std::optional<KeyInfo> Engine::Inspect(std::string_view key,
                                       int database) const {
  return impl_->WithCell(OperationKind::kTtl, key, database,
                         [](const Cell* cell) -> std::optional<KeyInfo> {
                           if (cell == nullptr) return std::nullopt;
                           return KeyInfo{
                               .version = cell->version(),
                               .expires_at = cell->expires_at(),
                               .value_bytes = cell->value().size(),
                               .memory_bytes = CellHeap::BytesOf(*cell)};
                         });
}

namespace {

// One of several keys that are looked up together.
struct Probe {
  uint64_t hash;
  size_t shard_id;
  Shard* shard;  // valid while the shard is locked
  Cell* likely;  // probably the key's cell; set by PrefetchCell
};

// All of these keys, and their shards in ascending order.
struct Probes {
  Probes(absl::Span<const std::string_view> keys, uint8_t physical,
         const DataSet& data)
      : of(keys.size()) {
    absl::InlinedVector<uint64_t, 1> wanted((data.shards() + 63) / 64);
    for (size_t i = 0; i < keys.size(); ++i) {
      const uint64_t hash = data.Hash(physical, keys[i]);
      const size_t shard_id = ShardOf(hash, data.shards());
      of[i] = {hash, shard_id, nullptr, nullptr};
      wanted[shard_id / 64] |= uint64_t{1} << shard_id % 64;
    }
    for (size_t i = 0; i < wanted.size(); ++i) {
      for (uint64_t rest = wanted[i]; rest != 0; rest &= rest - 1)
        shards.push_back(64 * i + static_cast<size_t>(std::countr_zero(rest)));
    }
  }

  absl::InlinedVector<Probe, 64> of;
  absl::InlinedVector<size_t, 64> shards;
};

// How many keys ahead of the lookups their buckets, and then their cells, are
// prefetched: about as many cache lines as a core can wait for at once.
// Meanwhile other keys are looked up and copied, so memory and core are both
// busy.
constexpr size_t kAhead = 8;

// Calls found(i, cell) for each stored key; `at` is that of a ReadMany over the
// shards of the keys.
template <typename At, typename Found>
void VisitStored(absl::Span<const std::string_view> keys, uint8_t physical,
                 absl::Span<Probe> probes, At at, Found found) {
  const size_t count = keys.size();
  for (size_t step = 0; step < count + 2 * kAhead; ++step) {
    if (step < count) {
      Probe& probe = probes[step];
      probe.shard = &at(probe.shard_id);
      probe.shard->PrefetchBucket(probe.hash);
    }
    if (const size_t i = step - kAhead; i < count)
      probes[i].likely = probes[i].shard->PrefetchCell(probes[i].hash);
    if (const size_t i = step - 2 * kAhead; i < count) {
      const Probe& probe = probes[i];
      Cell* const cell =
          probe.shard->FindStored(probe.hash, physical, keys[i], probe.likely);
      if (cell != nullptr) found(i, *cell);
    }
  }
}

}  // namespace

void Engine::VisitMany(
    absl::Span<const std::string_view> keys, int database,
    absl::FunctionRef<void(size_t, const EntryView&)> found) const {
  const Impl& impl = *impl_;
  OperationTimer timer(impl.stats, impl.clock, OperationKind::kGetMany,
                       static_cast<uint8_t>(database), {});
  uint64_t hits = 0;
  std::vector<std::pair<size_t, CellPin>> large;
  const auto report = [&](size_t i, const Cell& cell) {
    found(i, {cell.value(), cell.version(), cell.expires_at()});
  };
  // Read once, so that keys which expire together are gone together.
  WallTime now;
  for (bool read = false; !read;) {
    const uint8_t physical = impl.data.Physical(database);
    Probes probes(keys, physical, impl.data);
    read = impl.data.ReadMany(probes.shards, [&](auto at) {
      // The databases were swapped before the locks were taken: these are the
      // shards of other keys.
      if (at.Physical(database) != physical) return false;
      const auto visit = [&](size_t i, Cell& cell) {
        if (cell.expires()) {
          if (now == WallTime{}) now = impl.clock.Wall();
          if (cell.ExpiredAt(now)) return;
        }
        probes.of[i].shard->Touch(cell);
        ++hits;
        if (cell.bytes() <= kCopiedLockedMax) {
          report(i, cell);
        } else {
          large.emplace_back(i, CellPin(cell));
        }
      };
      VisitStored(keys, physical, absl::MakeSpan(probes.of), at, visit);
      return true;
    });
    if (read && timer.sampled() && !keys.empty()) {
      // Sample a random one of them: a caller may read the same keys again and
      // again.
      const auto drawn = static_cast<uint64_t>(impl.clock.Mono().ns);
      impl.stats.hot.Sample(static_cast<uint8_t>(database),
                            keys[drawn % keys.size()]);
    }
  }
  for (const auto& [i, pin] : large) report(i, *pin.get());
  impl.stats.operations.CountHits(hits);
  impl.stats.operations.CountMisses(keys.size() - hits);
}

std::vector<std::optional<Entry>> Engine::GetMany(
    absl::Span<const std::string_view> keys, int database) const {
  std::vector<std::optional<Entry>> entries(keys.size());
  VisitMany(keys, database, [&](size_t i, const EntryView& entry) {
    Entry& found = entries[i].emplace();
    found.value.assign(entry.value);
    found.version = entry.version;
    found.expires_at = entry.expires_at;
  });
  return entries;
}

// --- Many keys. A cursor is the number of a shard and a position in it.

namespace {

constexpr int kShardShift = 48;

// Visits one segment. Returns the cursor behind it, or 0 after the last one.
// `low_priority`: lets waiting threads lock the shard after it; for callers
// that visit all segments.
template <typename Visit>
uint64_t VisitAt(const DataSet& data, uint64_t cursor, Visit visit,
                 bool low_priority = false) {
  const size_t shard_id = cursor >> kShardShift;
  if (shard_id >= data.shards()) return 0;  // not a cursor of this engine
  uint64_t position = cursor & (Table::kPositionEnd - 1);
  const auto read = [&](const Shard& shard) {
    shard.VisitSome(position, visit);
  };
  low_priority ? data.ReadLowPriority(shard_id, read)
               : data.Read(shard_id, read);
  if (position < Table::kPositionEnd)
    return uint64_t{shard_id} << kShardShift | position;
  return shard_id + 1 < data.shards() ? uint64_t{shard_id + 1} << kShardShift
                                      : 0;
}

}  // namespace

ScanPage Engine::Scan(const ScanRequest& request) const {
  // Segments without a key also take time, above all if they are full of
  // flushed keys that are not erased yet: some microseconds each.
  constexpr int kEmptyMax = 128;
  const OperationTimer timer(impl_->stats, impl_->clock, OperationKind::kScan,
                             static_cast<uint8_t>(request.database), {});
  const uint8_t physical = impl_->data.Physical(request.database);
  const WallTime now = impl_->clock.Wall();
  ScanPage page{.cursor = request.cursor};
  size_t seen = 0;
  int empty = 0;
  do {
    const size_t before = seen;
    page.cursor = VisitAt(impl_->data, page.cursor, [&](const Cell& cell) {
      ++seen;
      const std::string_view key = cell.key();
      if (cell.database() != physical || cell.ExpiredAt(now)) return;
      if (key.substr(0, request.prefix.size()) != request.prefix) return;
      if (!request.pattern.empty() && !GlobMatches(request.pattern, key))
        return;
      page.keys.emplace_back(key);
    });
    if (seen == before) ++empty;
  } while (seen < request.count && empty < kEmptyMax && page.cursor != 0);
  return page;
}

namespace {

// Returns a random key of one shard: it begins at a random segment and stops at
// the first one with a key of this database.
std::optional<std::string> RandomKeyIn(const DataSet& data, size_t shard_id,
                                       uint8_t physical, WallTime now,
                                       Random& random) {
  const uint64_t middle = random.Uniform(Table::kPositionEnd);
  std::string chosen;
  uint64_t seen = 0;
  const auto choose = [&](const Cell& cell) {
    if (cell.database() != physical || cell.ExpiredAt(now)) return;
    // Each of n with probability 1/n (reservoir sampling).
    if (random.Uniform(++seen) == 0) chosen = cell.key();
  };
  for (const auto& [from, to] : {std::pair(middle, Table::kPositionEnd),
                                 std::pair(uint64_t{0}, middle)}) {
    for (uint64_t position = from; position < to;) {
      data.Read(shard_id,
                [&](const Shard& shard) { shard.VisitSome(position, choose); });
      if (seen > 0) return chosen;
    }
  }
  return std::nullopt;
}

uint64_t KeysIn(const Shard& shard, uint8_t physical) {
  const auto& databases = shard.databases();
  return physical < databases.size() ? databases[physical].keys : 0;
}

}  // namespace

std::optional<std::string> Engine::RandomKey(int database) const {
  const OperationTimer timer(impl_->stats, impl_->clock,
                             OperationKind::kRandomKey,
                             static_cast<uint8_t>(database), {});
  const DataSet& data = impl_->data;
  const uint8_t physical = data.Physical(database);
  std::vector<uint64_t> keys(data.shards());
  uint64_t all = 0;
  for (size_t shard_id = 0; shard_id < keys.size(); ++shard_id) {
    all += keys[shard_id] = data.Read(
        shard_id, [&](const Shard& shard) { return KeysIn(shard, physical); });
  }
  if (all == 0) return std::nullopt;
  Random random(RandomFromSystem());
  size_t first = 0;
  for (uint64_t drawn = random.Uniform(all); drawn >= keys[first]; ++first)
    drawn -= keys[first];
  // Try the next shard if all keys of this one have expired, or were deleted
  // meanwhile.
  for (size_t i = 0; i < keys.size(); ++i) {
    const size_t shard_id = (first + i) % keys.size();
    if (keys[shard_id] == 0) continue;
    if (auto key =
            RandomKeyIn(data, shard_id, physical, impl_->clock.Wall(), random))
      return key;
  }
  return std::nullopt;
}

// All shards at once, or a batch that moves a key could count twice, or not at
// all.
uint64_t Engine::KeyCount(int database) const {
  const std::vector<size_t> shards = impl_->data.AllShards();
  return impl_->data.ReadMany(shards, [&](auto at) {
    const uint8_t physical = at.Physical(database);
    uint64_t keys = 0;
    for (const size_t shard_id : shards) keys += KeysIn(at(shard_id), physical);
    return keys;
  });
}

std::optional<std::string> Engine::ReadDedupEntry(std::string_view key) const {
  const uint64_t hash = impl_->data.Hash(kOwnDatabase, key);
  const WallTime now = impl_->clock.Wall();
  return impl_->data.ReadHash(
      hash, [&](const Shard& shard) -> std::optional<std::string> {
        const Cell* const cell = shard.Find(hash, kOwnDatabase, key, now);
        if (cell == nullptr) return std::nullopt;
        return std::string(cell->value());
      });
}

void Engine::ForEach(
    absl::FunctionRef<void(std::string_view, const Entry&)> visit,
    int database) const {
  const uint8_t physical = impl_->data.Physical(database);
  const WallTime now = impl_->clock.Wall();
  uint64_t cursor = 0;
  do {
    std::vector<std::pair<std::string, Entry>> copies;
    std::vector<CellPin> large;
    cursor = VisitAt(
        impl_->data, cursor,
        [&](const Cell& cell) {
          if (cell.database() != physical || cell.ExpiredAt(now)) return;
          if (IsLarge(cell)) {
            large.emplace_back(cell);
          } else {
            copies.emplace_back(cell.key(), CopyOf(cell));
          }
        },
        /*low_priority=*/true);
    for (const auto& [key, entry] : copies) visit(key, entry);
    for (CellPin& pin : large) {
      const CellPin freed_afterwards = std::move(pin);
      visit(freed_afterwards.get()->key(), CopyOf(*freed_afterwards.get()));
    }
  } while (cursor != 0);
}

namespace {

void AddTo(ShardBytes& sum, const ShardBytes& more) {
  sum.cells += more.cells;
  sum.table += more.table;
  sum.directory += more.directory;
  sum.policy += more.policy;
  sum.tombstones += more.tombstones;
  sum.pages += more.pages;
  sum.small_cells += more.small_cells;
}

}  // namespace

const Stats& Engine::stats() const { return impl_->stats; }

std::vector<BigKeys::BigKey> Engine::big_keys() const {
  const DatabaseNumbers numbers(impl_->data.MapBytes());
  std::vector<BigKeys::BigKey> largest = impl_->housekeeper->big_keys().Top();
  for (BigKeys::BigKey& big : largest)
    big.database = numbers.Logical(big.database);
  return largest;
}

EngineStatus Engine::status() const {
  const Impl& impl = *impl_;
  EngineStatus status;
  status.databases.resize(static_cast<size_t>(impl.options.databases));
  const std::string map = impl.data.MapBytes();
  for (size_t shard_id = 0; shard_id < impl.data.shards(); ++shard_id) {
    impl.data.Read(shard_id, [&](const Shard& shard) {
      AddTo(status.bytes, shard.bytes());
      for (size_t i = 0; i < status.databases.size(); ++i) {
        const auto physical = static_cast<uint8_t>(map[i]);
        if (physical >= shard.databases().size()) continue;
        const Shard::Database& part = shard.databases()[physical];
        status.databases[i].keys += part.keys;
        status.databases[i].expiring += part.expiring;
        status.keys += part.keys;
      }
    });
  }
  status.idle_page_bytes = impl.pool->idle_bytes() + impl.pool->ready_bytes();
  status.staging_bytes = impl.staging_bytes;
  status.max_memory = impl.options.max_memory;
  // Read the lowest index first, so that they are in order although writers go
  // on.
  status.checkpoint_index = memory_only() ? 0 : impl.storage->checkpoint();
  status.durable_index = durable_index();
  status.persisted_index = persisted_index();
  status.last_index = last_index();
  status.log_first_index = impl.log.first_index();
  status.log_memory_bytes = impl.log.bytes();
  if (!memory_only()) status.storage = impl.storage->size();
  status.expired_keys = impl.housekeeper->expired();
  status.evicted_keys = impl.evicted;
  const Log::Pressure log = impl.log.pressure();
  const Reclaimer::Counts freeing = impl.reclaimer->counts();
  status.pressure = {
      .unpersisted_bytes = log.unpersisted_bytes,
      .unpersisted_bytes_max = impl.options.log_memory_bytes,
      .delays = log.delays + freeing.delays,
      .refused_log_full = log.refused,
      .refused_memory = impl.refused_for_memory + freeing.refused};
  status.unfreed_values = freeing.waiting;
  status.unfreed_bytes = freeing.waiting_bytes;
  status.freed_values = freeing.freed;
  status.health = impl.log.health();
  return status;
}

}  // namespace vigil::engine
