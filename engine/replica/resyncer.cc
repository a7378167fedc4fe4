#include "engine/replica/resyncer.h"

#include <algorithm>
#include <utility>

#include "engine/base/out_of_memory.h"
#include "engine/record/databases.h"
#include "engine/snapshot/recovery.h"
#include "engine/snapshot/rewind.h"
#include "engine/snapshot/staged_rewind.h"
#include "engine/snapshot/staging.h"

namespace vigil::engine {
namespace {

// How much of the log a rewind reads at a time. A rewind undoes the records that only this node
// has, by fetching their keys from the master.
constexpr size_t kTailReadBytes = 1 << 20;

absl::Status NothingIsStaged() { return absl::FailedPreconditionError("nothing is staged"); }

}  // namespace

absl::Status Resyncer::BeginFullSync(uint64_t begin_index, uint64_t keys_estimate,
                                     uint64_t hash_seed) {
  if (hash_seed == 0) hash_seed = data_.seed();
  CancelLoad();
  Checkpointer::Suspension suspension = persistence_.SuspendCheckpoints();
  Reset();
  Storage* const storage = persistence_.storage();
  if (storage != nullptr) {
    if (absl::Status s = storage->BeginStaging(begin_index, hash_seed); !s.ok())
      return log_.FailWith(s);
  }
  if (absl::Status s = UnloadIfOverLimit(); !s.ok()) return s;
  task_.emplace(tasks_, "full_sync", keys_estimate, 0);
  full_sync_ = true;
  pool_.BeginLoading();
  auto staging = std::make_unique<Staging>(storage, data_.NewShardSet(pool_), begin_index,
                                           options_.log_memory_bytes);
  staging->Expect(keys_estimate);
  resync_ = std::move(staging);
  suspension_ = std::move(suspension);
  return absl::OkStatus();
}

absl::Status Resyncer::QuarantineDamagedData() {
  Storage* const storage = persistence_.storage();
  if (absl::Status s = Unload(); !s.ok() || storage == nullptr) return s;
  return storage->KeepAsDamaged();
}

// Returns the size limit of a rewind. There is a limit because readers wait while a rewind is
// applied. Above the limit the replica takes a full sync, which needs a second copy of the data
// set.
size_t Resyncer::RewindBytesMax() const {
  constexpr size_t kMost = 1 << 30;
  size_t present = 0;
  for (size_t shard_id = 0; shard_id < data_.shards(); ++shard_id) {
    present += data_.Read(shard_id, [](const Shard& shard) { return shard.bytes().used(); });
  }
  return std::max(options_.log_memory_bytes, std::min(present / 3, kMost));
}

absl::StatusOr<std::vector<std::string>> Resyncer::BeginRewind(uint64_t common, size_t bytes_max) {
  Drop();
  if (absl::Status s = data_.CheckLoaded(); !s.ok()) return s;
  Checkpointer::Suspension suspension = persistence_.SuspendCheckpoints();
  Storage* const storage = persistence_.storage();
  if (storage != nullptr && storage->snapshot().end_index > common)
    return absl::OutOfRangeError("the snapshot on disk may have writes that are to be dropped");
  // Persist any records that remain from this node's time as master. The disk needs all records up
  // to `common`, because the new records will follow them.
  if (absl::Status s = persistence_.Persist(); !s.ok()) return s;
  Rewind rewind(log_.RingUpTo(common), options_.log_memory_bytes, RewindBytesMax());
  for (uint64_t next = common + 1; next <= log_.last_index();) {
    const auto tail = persistence_.ReadLog(next, kTailReadBytes);
    if (!tail.ok()) return tail.status();
    if (absl::Status s = rewind.AddTail(tail->records); !s.ok()) return s;
    next = tail->last + 1;
  }
  if (storage != nullptr) {
    if (absl::Status s = storage->BeginTail(common); !s.ok()) return log_.FailWith(s);
  }
  std::vector<std::string> keys = rewind.Keys(bytes_max);
  task_.emplace(tasks_, "rewind", rewind.key_count(), 0);
  resync_ = std::make_unique<StagedRewind>(storage, std::move(rewind));
  suspension_ = std::move(suspension);
  return keys;
}

absl::Status Resyncer::AddEntries(std::string records, uint64_t floor) {
  if (resync_ == nullptr) return NothingIsStaged();
  const size_t bytes = records.size();
  const auto added = resync_->AddEntries(std::move(records), floor);
  if (added.ok()) task_->Add(*added, bytes);
  return AfterAdding(added.status());
}

absl::Status Resyncer::AddLog(std::string_view records) {
  if (resync_ == nullptr) return NothingIsStaged();
  const absl::Status added = resync_->AddLog(records);
  // Count only the bytes of log records as progress, and no keys. The expected number of keys
  // covers just the snapshot, and not the keys that are written during the sync.
  if (added.ok()) task_->Add(0, records.size());
  return AfterAdding(added);
}

// Handles the result of staging more data. Errors for invalid input or a lack of space are returned
// unchanged. Any other error is recorded as a failure of the storage.
absl::Status Resyncer::AfterAdding(const absl::Status& added) {
  bytes_ = resync_->bytes();
  if (added.ok() && full_sync_) return UnloadIfOverLimit();
  if (added.ok() || absl::IsDataLoss(added) || absl::IsOutOfRange(added) ||
      absl::IsResourceExhausted(added)) {
    return added;
  }
  return log_.FailWith(added);
}

absl::Status Resyncer::Commit(const MetaMap& values, MetaTable& meta) {
  if (resync_ == nullptr) return NothingIsStaged();
  if (!persistence_.Persist().ok() || !log_.healthy()) return log_.health();
  if (absl::Status s = resync_->CommitToStorage(values); !s.ok()) return log_.FailWith(s);
  meta.Adopt(values);
  persistence_.OnLogReplaced();
  snapshots_.BeginDataSet();
  log_.MarkVisible(resync_->last_index());
  log_.Replace(resync_->CommitToMemory(data_));
  hidden_.reset();
  Reset();
  return absl::OkStatus();
}

void Resyncer::Drop() {
  if (resync_ == nullptr) return;
  const Checkpointer::Suspension until_dropped = std::move(suspension_);
  Reset();
  Storage* const storage = persistence_.storage();
  if (storage == nullptr) return Unhide();
  if (absl::Status s = storage->DropStaging(); !s.ok()) log_.Fail(s);
  Reload(*storage);
}

void Resyncer::Reset() {
  resync_.reset();
  suspension_.reset();
  if (std::exchange(full_sync_, false)) pool_.EndLoading();
  bytes_ = 0;
  task_.reset();
}

absl::Status Resyncer::UnloadIfOverLimit() {
  const size_t limit = memory_.max_memory();
  const bool fits = limit == 0 || data_.used_bytes() + bytes_ <= limit;
  if (fits || persistence_.storage() == nullptr) return absl::OkStatus();
  return Unload();
}

absl::Status Resyncer::Unload() {
  if (data_.unloaded()) return absl::OkStatus();
  if (absl::Status s = persistence_.Persist(); !s.ok()) return s;
  ShardSet empty = data_.NewShardSet(pool_);
  // Keep the database mapping, because subscribers to changes may still ask for it.
  const std::string map = data_.MapBytes();
  empty.Load({.type = RecordType::kSet,
              .index = data_.MapVersion(),
              .key = kMapKey,
              .value = map,
              .database = kOwnDatabase});
  snapshots_.BeginDataSet();
  ShardSet previous = data_.Replace(std::move(empty), /*unloaded=*/true);
  if (persistence_.storage() == nullptr) hidden_ = std::move(previous);
  return absl::OkStatus();
}

void Resyncer::Unhide() {
  if (!hidden_) return;
  snapshots_.BeginDataSet();
  data_.Replace(*std::exchange(hidden_, std::nullopt));
}

void Resyncer::Reload(Storage& storage) {
  if (!data_.unloaded()) return;
  stop_load_ = std::stop_source();
  const auto load = [this, &storage, limit = Limit{.stop = stop_load_.get_token()}] {
    const absl::Status loaded = CatchOutOfMemory([&] { return Load(storage, limit); });
    // Cancellation is not a failure. It comes from the next full sync or from the engine's
    // shutdown.
    if (!loaded.ok() && !absl::IsCancelled(loaded)) log_.Fail(loaded);
  };
  if (options_.background) {
    loader_ = Thread("vigil-load", load);
  } else {
    load();
  }
}

absl::Status Resyncer::Load(Storage& storage, const Limit& limit) {
  pool_.BeginLoading();
  absl::StatusOr<Recovered> loaded =
      Recover(storage, data_.NewShardSet(pool_), options_.log_memory_bytes, tasks_, limit);
  pool_.EndLoading();
  if (!loaded.ok()) return loaded.status();
  if (loaded->ring.last_index() != log_.last_index())
    return absl::DataLossError("the log on disk is not the one in memory");
  snapshots_.BeginDataSet();
  data_.Replace(std::move(loaded->shard_set));
  return absl::OkStatus();
}

}  // namespace vigil::engine
