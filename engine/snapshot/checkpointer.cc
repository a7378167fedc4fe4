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
// The period while the volume is low: a pass frees the space of deleted keys,
// and notices that somebody else has freed some.
constexpr absl::Duration kPeriodWhileLow = absl::Milliseconds(250);
// Lets a thread in that waits for a Pause.
constexpr absl::Duration kBetweenCompactions = absl::Milliseconds(5);

}  // namespace

void Checkpointer::Start() {
  log_.quota().OnWanted([this] { worker_.Wake(); });
  budget_.Enforce();
  next_ = SystemClock().Mono() + Period();
  worker_.Wake();  // the last run may have left something to compact
}

void Checkpointer::Stop() {
  stopping_ = true;
  worker_.Stop();
}

void Checkpointer::Tick() { IsDue() ? worker_.Wake() : worker_.Retry(); }

bool Checkpointer::IsDue() const {
  return !ended_ &&
         (SystemClock().Mono() >= next_.load() || HasTooManyTombstones());
}

MonoTime Checkpointer::Run() {
  if (ended_) return Worker::kIdle;
  const SystemClock clock;
  absl::Status passed;
  if (clock.Mono() >= next_.load() || budget_.checkpoint_due()) {
    passed = RunOnce();
    const bool lacks_space = absl::IsResourceExhausted(passed);
    if (lacks_space) passed = absl::OkStatus();
    next_ = clock.Mono() + (lacks_space ? kPeriodWhileLow : period_);
  }
  const absl::StatusOr<bool> more = passed.ok() ? Tidy() : passed;
  if (more.ok()) {
    const MonoTime now = clock.Mono();
    next_ = std::min(next_.load(), now + Period());
    return *more ? now + kBetweenCompactions : Worker::kIdle;
  }
  ended_ = true;
  // No pass will take the names of deleted keys any more, but writers may go on
  // in memory: stop collecting names.
  for (size_t shard_id = 0; shard_id < data_.shards(); ++shard_id)
    data_.Write(shard_id, [](Shard& shard) { shard.EndTracking(); });
  return Worker::kIdle;
}

absl::StatusOr<bool> Checkpointer::Tidy() {
  const MutexLock turn(turn_);
  if (absl::Status s = log_.health(); !s.ok()) return s;
  if (absl::Status s = BoundTombstones(); !s.ok()) return s;
  return budget_.Reclaim();
}

absl::Duration Checkpointer::Period() const {
  return budget_.low() ? std::min(period_, kPeriodWhileLow) : period_;
}

absl::Status Checkpointer::RunOnce() {
  const MutexLock turn(turn_);
  if (absl::Status health = log_.health(); !health.ok()) return health;
  // The keys that have changed since the last pass are not here to be written:
  // the log on disk must keep them.
  if (data_.unloaded()) return absl::OkStatus();
  budget_.BeginPass();
  for (size_t shard_id = 0; shard_id < data_.shards(); ++shard_id) {
    // A pass writes before it frees. On a volume that others have filled, each start of the
    // node would use up more of the space that the next start needs.
    if (storage_.MeasureRoom().at_floor) {
      return absl::ResourceExhaustedError(
          "the volume of data_dir is too full for a checkpoint; free some "
          "space");
    }
    if (absl::Status s = WriteShard(shard_id); !s.ok()) return s;
    if (absl::Status s = BoundTombstones(); !s.ok()) return s;
  }
  return budget_.FinishPass();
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
  const DiskBudget::Mark begun = budget_.Now();
  if (absl::Status s = ApplyTombstones(shard_id); !s.ok()) return s;
  if (absl::Status s = WriteDirty(shard_id); !s.ok()) return s;
  if (absl::Status s = WritePending(); !s.ok()) return s;
  budget_.OnShardWritten(shard_id, begun);
  return absl::OkStatus();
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
        pending_bytes_ += sizeof(StateChange) + key.size();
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
    pending_bytes_ += sizeof(change) + change.key.size() + change.record.size();
  };
  for (uint64_t position = 0; position < HashTable::kPositionEnd;) {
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
    const double of_shard =
        static_cast<double>(position) / HashTable::kPositionEnd;
    budget_.OnProgress((static_cast<double>(shard_id) + of_shard) /
                       static_cast<double>(data_.shards()));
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
  return s.ok() ? budget_.Reclaim().status() : s;
}

}  // namespace vigil::engine
