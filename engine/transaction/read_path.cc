#include "engine/transaction/read_path.h"

#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "engine/keyspace/data_set.h"
#include "engine/record/databases.h"
#include "engine/record/record.h"

namespace vigil::engine {
namespace {

// Whether the operation counts as an access for the eviction policy. Questions about a key do not,
// as in Redis, whose EXISTS, TTL, TYPE and OBJECT look up with NOTOUCH.
constexpr bool IsUse(OperationKind kind) {
  return kind != OperationKind::kExists && kind != OperationKind::kTtl;
}

// One of several keys that are looked up together.
struct Probe {
  uint64_t hash;
  size_t shard_id;
  Shard* shard;  // valid while the shard is locked
  Cell* likely;  // probably the key's cell; set by PrefetchCell
};

// The probes for all keys of one lookup, and the shards that they need.
struct Probes {
  Probes(absl::Span<const std::string_view> keys, uint8_t physical, const DataSet& data)
      : of(keys.size()) {
    for (size_t i = 0; i < keys.size(); ++i) {
      const uint64_t hash = data.Hash(physical, keys[i]);
      const size_t shard_id = ShardOf(hash, data.shards());
      of[i] = {hash, shard_id, nullptr, nullptr};
      shards.Add(shard_id);
    }
  }

  absl::InlinedVector<Probe, 64> of;
  ShardList shards;
};

// The prefetch distance in keys, first for buckets and then for cells. It is about the number of
// cache misses that a core can have in flight. Meanwhile other keys are looked up and copied, so
// both the memory and the core are busy.
constexpr size_t kAhead = 8;

// Calls found(i, cell) for each stored key. `at` is the shard accessor of a ReadMany that has
// locked the shards of the keys.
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
      Cell* const cell = probe.shard->FindStored(probe.hash, physical, keys[i], probe.likely);
      if (cell != nullptr) found(i, *cell);
    }
  }
}

}  // namespace

// Calls use(shard, cell) under the lock of the key's shard. `cell` is the stored entry, or null if
// the key does not exist. Reads the clock only if the key has an expiry, because a clock read takes
// as long as the lookup of a hot key. This overload takes the `timer` of an operation that
// continues after the call.
template <typename Use>
auto ReadPath::WithCell(OperationTimer& timer, OperationKind kind, std::string_view key,
                        int database, Use use) const {
  const auto read = [&](Shard& shard, auto at) {
    Cell* cell = shard.FindStored(at.hash, at.database, key);
    if (cell != nullptr && cell->expires() && cell->ExpiredAt(clock_.Wall())) cell = nullptr;
    timer.Found(cell != nullptr);
    if (cell != nullptr && timer.timed()) timer.set_value_bytes(cell->value().size());
    if (cell != nullptr && IsUse(kind)) shard.Touch(*cell);
    return use(shard, cell);
  };
  return data_.ReadKey(database, key, read, [&] { timer.MayBeSlow(); });
}

template <typename Use>
auto ReadPath::WithCell(OperationKind kind, std::string_view key, int database, Use use) const {
  OperationTimer timer(stats_, clock_, kind, static_cast<uint8_t>(database), key);
  return WithCell(timer, kind, key, database, use);
}

std::optional<Entry> ReadPath::Get(std::string_view key, int database) const {
  constexpr OperationKind kKind = OperationKind::kGet;
  OperationTimer timer(stats_, clock_, kKind, static_cast<uint8_t>(database), key);
  CellPin large;
  std::optional<Entry> entry = WithCell(
      timer, kKind, key, database, [&](const Shard&, const Cell* cell) -> std::optional<Entry> {
        if (cell == nullptr) return std::nullopt;
        if (cell->bytes() <= kCopiedLockedMax) return CopyOf(*cell);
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

std::optional<PinnedEntry> ReadPath::GetPinned(std::string_view key, int database) const {
  return WithCell(
      OperationKind::kGet, key, database,
      [](const Shard&, const Cell* cell) -> std::optional<PinnedEntry> {
        if (cell == nullptr) return std::nullopt;
        if (!IsLarge(*cell)) return PinnedEntry({}, CopyOf(*cell));
        return PinnedEntry(CellPin(*cell), {{}, cell->version(), cell->expires_at(), cell->type()});
      });
}

bool ReadPath::Exists(std::string_view key, int database) const {
  return WithCell(OperationKind::kExists, key, database,
                  [](const Shard&, const Cell* cell) { return cell != nullptr; });
}

bool ReadPath::Touch(std::string_view key, int database) const {
  return WithCell(OperationKind::kTouch, key, database,
                  [](const Shard&, const Cell* cell) { return cell != nullptr; });
}

void ReadPath::MarkUsed(const KeyName& key) const {
  data_.ReadKey(key.database, key.name, [&](Shard& shard, auto at) {
    Cell* const cell = shard.FindStored(at.hash, at.database, key.name);
    if (cell != nullptr) shard.Touch(*cell);
    return cell != nullptr;
  });
}

KeyInfo InfoOf(const KeyState& key, size_t cell_bytes) {
  const size_t pages = key.type == ValueType::kString ? 0 : Head::Decode(key.value).page_bytes;
  return {.type = key.type,
          .version = key.version,
          .expires_at = ToTime(key.expires_at),
          .size = key.value.size() + pages,
          .memory_bytes = cell_bytes + pages};
}

KeyInfo InfoOf(const Shard& shard, const Cell& cell) {
  KeyInfo info = InfoOf(StateOf(&cell), CellHeap::BytesOf(cell));
  const Usage usage = shard.UsageOf(cell);
  info.idle = usage.idle;
  info.frequency = usage.frequency;
  return info;
}

std::optional<KeyInfo> ReadPath::Inspect(std::string_view key, int database) const {
  return WithCell(OperationKind::kTtl, key, database,
                  [](const Shard& shard, const Cell* cell) -> std::optional<KeyInfo> {
                    if (cell == nullptr) return std::nullopt;
                    return InfoOf(shard, *cell);
                  });
}

void ReadPath::VisitMany(absl::Span<const std::string_view> keys, int database,
                         absl::FunctionRef<void(size_t, const EntryView&)> found) const {
  OperationTimer timer(stats_, clock_, OperationKind::kGetMany, static_cast<uint8_t>(database), {});
  uint64_t hits = 0;
  std::vector<std::pair<size_t, CellPin>> large;
  const auto report = [&](size_t i, const Cell& cell) {
    found(i, {cell.value(), cell.version(), cell.expires_at()});
  };
  // The clock is read at most once, so that keys which expire together disappear together.
  WallTime now;
  for (bool read = false; !read;) {
    const uint8_t physical = data_.Physical(database);
    Probes probes(keys, physical, data_);
    read = data_.ReadMany(probes.shards.Sorted(), [&](auto at) {
      // If the databases were swapped before the locks were taken, the wrong shards are locked.
      // Retry.
      if (at.Physical(database) != physical) return false;
      const auto visit = [&](size_t i, Cell& cell) {
        if (cell.type() != ValueType::kString) return;
        if (cell.expires()) {
          if (now == WallTime{}) now = clock_.Wall();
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
      // Sample a random key, because a caller may read the same list of keys again and again.
      const auto drawn = static_cast<uint64_t>(clock_.Mono().ns);
      stats_.hot.Sample(static_cast<uint8_t>(database), keys[drawn % keys.size()]);
    }
  }
  for (const auto& [i, pin] : large) report(i, *pin.get());
  stats_.operations.CountHits(hits);
  stats_.operations.CountMisses(keys.size() - hits);
}

std::optional<Entry> ReadPath::ReadDedupEntry(std::string_view key) const {
  const uint64_t hash = data_.Hash(kOwnDatabase, key);
  const WallTime now = clock_.Wall();
  return data_.ReadHash(hash, [&](const Shard& shard) -> std::optional<Entry> {
    const Cell* const cell = shard.Find(hash, kOwnDatabase, key, now);
    if (cell == nullptr) return std::nullopt;
    return CopyOf(*cell);
  });
}

absl::Status ReadPath::LookUp(std::string_view keys, size_t bytes_max,
                              absl::FunctionRef<bool(std::string records)> send) const {
  const auto decoded = DecodeRecords(keys);
  if (!decoded.ok()) return decoded.status();
  std::string found;
  for (const EncodedRecord& each : *decoded) {
    const RecordView& asked = each.record;
    const bool of_databases = asked.database == kOwnDatabase && ConcernsDatabases(asked.key);
    if (asked.type != RecordType::kDelete || of_databases)
      return absl::DataLossError("the request names an invalid key");
    const uint64_t hash = data_.Hash(asked.database, asked.key);
    CellPin large;  // encoded after the lock is released
    data_.ReadHash(hash, [&](const Shard& shard) {
      const Cell* const cell = shard.FindStored(hash, asked.database, asked.key);
      if (cell == nullptr) return;
      if (IsLarge(*cell)) {
        large = CellPin(*cell);
      } else {
        EncodeRecord(RecordOf(*cell), found);
      }
    });
    if (large.get() != nullptr) EncodeRecord(RecordOf(*large.get()), found);
    if (found.size() >= bytes_max && !send(std::exchange(found, {}))) return absl::OkStatus();
  }
  if (!found.empty()) send(std::move(found));
  return absl::OkStatus();
}

}  // namespace vigil::engine
