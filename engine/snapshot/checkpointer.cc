#include "engine/snapshot/checkpointer.h"

#include <algorithm>
#include <utility>

#include "engine/record/record.h"

namespace vigil::engine {
namespace {

// The size of one write to the storage: this much is in memory twice.
constexpr size_t kBatchBytes = 1 << 20;
// How many keys are looked up without releasing a shard's lock: some tens of
// microseconds.
constexpr size_t kCopiedPerLock = 64;

}  // namespace

Checkpointer::Checkpointer(DataSet& data, Log& log, Storage& storage,
                           absl::Duration period, uint64_t log_bytes_kept,
                           size_t tombstone_bytes_max)
    : data_(data),
      log_(log),
      storage_(storage),
      period_(period),
      log_bytes_kept_(log_bytes_kept),
      tombstone_bytes_max_(tombstone_bytes_max) {}

void Checkpointer::Start() { next_ = SystemClock().Mono() + period_; }

void Checkpointer::Stop() {
  stopping_ = true;
  worker_.Stop();
}

void Checkpointer::Tick() {
  if (IsDue()) worker_.Wake();
}

bool Checkpointer::IsDue() const {
  return !ended_ &&
         (SystemClock().Mono() >= next_.load() || HasTooManyTombstones());
}

MonoTime Checkpointer::Run() {
  if (!IsDue()) return Worker::kIdle;
  const SystemClock clock;
  absl::Status s;
  if (clock.Mono() >= next_.load()) {
    s = RunOnce();
    next_ = clock.Mono() + period_;
  } else {
    const Pause others(*this);
    s = log_.health();
    if (s.ok()) s = BoundTombstones();
  }
  if (s.ok()) return Worker::kIdle;
  ended_ = true;
  // No pass will take the names of deleted keys any more, but writers may go on
  // in memory: stop collecting names.
  for (size_t shard_id = 0; shard_id < data_.shards(); ++shard_id)
    data_.Write(shard_id, [](Shard& shard) { shard.EndTracking(); });
  return Worker::kIdle;
}

void Checkpointer::Enter() {
  MutexLock lock(mu_);
  while (busy_) moved_.Wait(mu_);
  busy_ = true;
}

void Checkpointer::Leave() {
  {
    MutexLock lock(mu_);
    busy_ = false;
  }
  moved_.NotifyAll();
}

absl::Status Checkpointer::RunOnce() {
  const Pause others(*this);
  if (absl::Status health = log_.health(); !health.ok()) return health;
  // The keys that have changed since the last pass are not here to be written:
  // the log on disk must keep them.
  if (data_.unloaded()) return absl::OkStatus();
  const uint64_t complete = log_.last_index();
  for (size_t shard_id = 0; shard_id < data_.shards(); ++shard_id) {
    if (absl::Status s = WriteShard(shard_id); !s.ok()) return s;
    if (absl::Status s = BoundTombstones(); !s.ok()) return s;
  }
  if (complete == storage_.checkpoint()) return absl::OkStatus();
  // Wait for the whole log, not only up to `complete`. A key that was changed
  // before `complete` and deleted during the pass was no longer there to be
  // written. Its row is older than `complete` then, and only the record of the
  // deletion makes up for it.
  if (absl::Status s = log_.AwaitPersisted(log_.last_index()); !s.ok())
    return s;
  absl::Status s = storage_.FinishCheckpoint(complete, log_bytes_kept_);
  if (!s.ok()) log_.Fail(s);
  return s;
}

bool Checkpointer::HasTooManyTombstones() const {
  if (tombstone_bytes_max_ == SIZE_MAX) return false;
  size_t bytes = 0;
  for (size_t shard_id = 0; shard_id < data_.shards(); ++shard_id) {
    bytes += data_.Read(
        shard_id, [](const Shard& shard) { return shard.bytes().tombstones; });
  }
  return bytes > tombstone_bytes_max_;
}

// Also called during a pass, which may take long while evictions go on.
absl::Status Checkpointer::BoundTombstones() {
  if (!HasTooManyTombstones()) return absl::OkStatus();
  for (size_t shard_id = 0; shard_id < data_.shards(); ++shard_id) {
    if (absl::Status s = ApplyTombstones(shard_id); !s.ok()) return s;
  }
  return WritePending();
}

absl::Status Checkpointer::WriteShard(size_t shard_id) {
  if (absl::Status s = ApplyTombstones(shard_id); !s.ok()) return s;
  if (absl::Status s = WriteDirty(shard_id); !s.ok()) return s;
  return WritePending();
}

absl::Status Checkpointer::ApplyTombstones(size_t shard_id) {
  Tombstones tombstones = data_.WriteLowPriority(
      shard_id, [](Shard& shard) { return shard.TakeTombstones(); });
  while (!tombstones.empty()) {
    data_.WriteLowPriority(shard_id, [&](Shard& shard) {
      for (size_t i = 0; i < kCopiedPerLock && !tombstones.empty(); ++i) {
        const auto [database, key] = tombstones.Take();
        const uint64_t hash = data_.Hash(database, key);
        // The key exists again, and the old row is its row now: it will be
        // deleted with the key.
        if (Cell* const cell = shard.FindStored(hash, database, key)) {
          cell->set_stored(true);
          continue;
        }
        pending_.push_back(
            {.hash = HashKey(database, key, storage_.hash_seed()),
             .database = database,
             .key = std::string(key),
             .record = {}});
        pending_bytes_ += key.size();
      }
      // Deleted keys have no version, but the records that deleted them are in
      // the log by now.
      pending_newest_ = log_.last_index();
    });
    if (absl::Status s = WriteIfFull(); !s.ok()) return s;
  }
  return absl::OkStatus();
}

absl::Status Checkpointer::WriteDirty(size_t shard_id) {
  const auto add = [this](const Cell& cell) {
    StateChange& change = pending_.emplace_back();
    change.hash = HashKey(cell.database(), cell.key(), storage_.hash_seed());
    change.database = cell.database();
    change.key = cell.key();
    EncodeRecord(RecordOf(cell), change.record);
    pending_bytes_ += change.key.size() + change.record.size();
  };
  for (uint64_t position = 0; position < Table::kPositionEnd;) {
    std::vector<CellPin> large;
    data_.WriteLowPriority(shard_id, [&](Shard& shard) {
      shard.VisitDirty(position, [&](const Cell& cell) {
        if (IsLarge(cell)) {
          large.emplace_back(cell);
        } else {
          add(cell);
        }
      });
      pending_newest_ = log_.last_index();
    });
    if (absl::Status s = WriteIfFull(); !s.ok()) return s;
    for (CellPin& pin : large) {
      add(*pin.get());
      pin = {};
      if (absl::Status s = WriteIfFull(); !s.ok()) return s;
    }
  }
  return absl::OkStatus();
}

absl::Status Checkpointer::WriteIfFull() {
  return pending_bytes_ < kBatchBytes ? absl::OkStatus() : WritePending();
}

absl::Status Checkpointer::WritePending() {
  const std::vector<StateChange> changes = std::exchange(pending_, {});
  pending_bytes_ = 0;
  if (stopping_) return absl::CancelledError("the engine is closing");
  if (changes.empty()) return absl::OkStatus();
  if (absl::Status s = log_.AwaitPersisted(pending_newest_); !s.ok()) return s;
  absl::Status s = storage_.WriteState(changes);
  if (!s.ok()) log_.Fail(s);
  return s;
}

}  // namespace vigil::engine
