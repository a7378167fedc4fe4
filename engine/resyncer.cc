// Rewinding (rewind.h): the master looks up the keys that a replica asks for;
// the replica replaces the tail of its log by the group's.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "engine/engine_impl.h"
#include "engine/keyspace/cell_heap.h"

namespace vigil::engine {
namespace {

// How much of the tail is read at a time: it takes memory beside what is kept
// of it.
constexpr size_t kReadBytes = 1 << 20;

RecordView EntryOf(const Cell& cell) {
  return {.type = RecordType::kSet,
          .index = cell.version(),
          .expires_at = cell.expires_at(),
          .key = cell.key(),
          .value = cell.value(),
          .database = cell.database()};
}

}  // namespace

// --- The master's side

absl::Status Engine::LookUp(
    std::string_view keys, size_t bytes_max,
    absl::FunctionRef<bool(std::string records)> send) const {
  const auto decoded = DecodeRecords(keys);
  if (!decoded.ok()) return decoded.status();
  std::string found;
  for (const EncodedRecord& each : *decoded) {
    const RecordView& asked = each.record;
    const bool of_databases =
        asked.database == kOwnDatabase && ConcernsDatabases(asked.key);
    if (asked.type != RecordType::kDelete || of_databases)
      return absl::DataLossError("the request names an invalid key");
    const uint64_t hash = impl_->data.Hash(asked.database, asked.key);
    CellPin large;  // encoded after the lock is released
    impl_->data.ReadHash(hash, [&](const Shard& shard) {
      const Cell* const cell =
          shard.FindStored(hash, asked.database, asked.key);
      if (cell == nullptr) return;
      if (IsLarge(*cell)) {
        large = CellPin(*cell);
      } else {
        EncodeRecord(EntryOf(*cell), found);
      }
    });
    if (large.get() != nullptr) EncodeRecord(EntryOf(*large.get()), found);
    if (found.size() >= bytes_max && !send(std::exchange(found, {})))
      return absl::OkStatus();
  }
  if (!found.empty()) send(std::move(found));
  return absl::OkStatus();
}

// --- The replica's side

// A rewind is applied in one go, while readers wait. So it is limited; if it
// needs more, there is a full sync instead, which holds the whole data set a
// second time.
size_t Engine::Impl::RewindBytesMax() const {
  constexpr size_t kMost = 1 << 30;
  size_t present = 0;
  for (size_t shard_id = 0; shard_id < data.shards(); ++shard_id) {
    present += data.Read(
        shard_id, [](const Shard& shard) { return shard.bytes().used(); });
  }
  return std::max(options.log_memory_bytes, std::min(present / 3, kMost));
}

absl::StatusOr<std::vector<std::string>> Engine::BeginRewind(uint64_t common,
                                                             size_t bytes_max) {
  DropStaging();
  if (absl::Status s = impl_->HasData(); !s.ok()) return s;
  // What this node wrote as a master may still be on its way to the disk, where
  // the new records will follow the common ones.
  if (!impl_->PersistAll()) return impl_->log.health();
  Rewind rewind(impl_->log.RingUpTo(common), impl_->options.log_memory_bytes,
                impl_->RewindBytesMax());
  for (uint64_t next = common + 1; next <= last_index();) {
    const absl::StatusOr<LogSlice> tail = ReadLog(next, kReadBytes);
    if (!tail.ok()) return tail.status();
    if (absl::Status s = rewind.AddTail(tail->records); !s.ok()) return s;
    next = tail->last + 1;
  }
  if (impl_->storage != nullptr) {
    if (absl::Status s = impl_->storage->BeginTail(common); !s.ok()) {
      impl_->log.Fail(s);
      return impl_->log.health();
    }
  }
  std::vector<std::string> keys = rewind.Keys(bytes_max);
  impl_->sync_task.emplace(*impl_->tasks, "rewind", rewind.key_count(), 0);
  impl_->rewind.emplace(std::move(rewind));
  return keys;
}

// The log goes to the disk as it arrives, so that the switch has little to
// write.
absl::Status Engine::Impl::StageTail(std::string_view records) {
  const uint64_t first = rewind->last_index() + 1;
  if (absl::Status s = rewind->AddLog(records); !s.ok()) return s;
  const uint64_t last = rewind->last_index();
  return storage == nullptr || last < first
             ? absl::OkStatus()
             : storage->StageLog(first, last, records);
}

// The present entries of the keys that the tail touched.
std::vector<StateChange> Engine::Impl::TailChanges() const {
  std::vector<StateChange> changes;
  rewind->ForEach([&](const RecordView& effect, bool of_tail) {
    if (!of_tail) return;
    StateChange& change = changes.emplace_back();
    change.hash = HashKey(effect.database, effect.key, storage->hash_seed());
    change.database = effect.database;
    change.key = effect.key;
    if (effect.type == RecordType::kSet) EncodeRecord(effect, change.record);
  });
  return changes;
}

absl::Status Engine::Impl::CommitRewind(const MetaMap& values) {
  if (!PersistAll() || !log.healthy()) return log.health();
  // No checkpoint may run between the switch on disk and that in memory.
  std::optional<Checkpointer::Pause> pause;
  if (storage != nullptr) {
    pause.emplace(*checkpointer);
    const absl::Status s = storage->ReplaceTail(TailChanges(), values);
    if (!s.ok()) {
      log.Fail(s);
      return log.health();
    }
  }
  meta.Adopt(values);
  snapshot_cache.BeginDataSet();
  // Set before readers see any of the new data: see visible_index().
  applying = std::max<uint64_t>(applying, rewind->last_index());
  // With all shards locked, so that no reader sees half a batch.
  data.WriteMany(data.AllShards(), [&](auto at) {
    rewind->ForEach([&](const RecordView& effect, bool of_tail) {
      if (!of_tail) return data.ApplyLocked(effect, at);
      const uint64_t hash = data.Hash(effect.database, effect.key);
      at(ShardOf(hash, data.shards()))
          .Restore(hash, effect.database, effect.key,
                   effect.type == RecordType::kSet ? &effect : nullptr);
    });
  });
  log.Replace(rewind->TakeRing());
  applying = log.last_index();
  rewind.reset();
  staging_bytes = 0;
  sync_task.reset();
  return absl::OkStatus();
}

}  // namespace vigil::engine
