#include "engine/snapshot/disk_budget.h"

#include <algorithm>

namespace vigil::engine {
namespace {

// About what the row of a short key takes beyond its cell.
constexpr uint64_t kRowOverheadBytes = 40;
// The share of the room that writers get when a pass begins: its pace is not even.
constexpr double kGrantedAtOnce = 0.125;

}  // namespace

LogBudget LogBudget::Of(uint64_t log_disk_bytes, const StorageRoom& room) {
  // However full the volume is, a rewind should find the end of the log.
  const int64_t fits =
      std::max(room.unit_bytes, (room.free_bytes + room.log_bytes) / 2);
  auto wanted = static_cast<int64_t>(
      std::min(log_disk_bytes, static_cast<uint64_t>(fits)));
  // The option counts files, the quota counts records. The files of a short log
  // are mostly dropped records, and say nothing about the ratio.
  const int64_t files = room.log_file_bytes;
  if (files > room.log_bytes && room.log_bytes > 4 * room.unit_bytes) {
    wanted = static_cast<int64_t>(static_cast<double>(wanted) *
                                  static_cast<double>(room.log_bytes) /
                                  static_cast<double>(files));
  }
  const int64_t limit = wanted + room.unit_bytes;
  // A long log is trimmed in large steps, because each costs a sync. The rest of
  // the headroom lets writers go on while a trim waits behind a compaction.
  return {.limit = limit,
          .headroom = std::max(room.unit_bytes, limit / 4),
          .trim_step = std::max(room.unit_bytes / 2, limit / 16)};
}

void DiskBudget::Enforce() {
  enforced_ = true;
  trimmed_ = log_.quota().taken();
  // For all that is known, the whole log is newer than the checkpoint.
  passed_ = checkpointed_ = trimmed_ - Measure().log_bytes;
  // The state still has the keys which that log has deleted.
  data_bytes_ = storage_.size().state_bytes;
  Grant();
}

DiskBudget::Mark DiskBudget::Now() const {
  // Before the index, so that it counts no later record.
  const int64_t position = log_.quota().taken();
  return {.index = log_.last_index(), .position = position};
}

void DiskBudget::BeginPass() {
  data_bytes_begun_ = DataBytes();
  pass_.begun = log_.quota().taken();
  // By its end the checkpoint has moved to where the last pass ended. An eighth
  // is left for the steps in which it gets there.
  const int64_t reached = std::max(checkpointed_, passed_ - budget_.limit / 8);
  pass_.room = reached + budget_.limit - pass_.begun;
  OnProgress(0);
}

void DiskBudget::OnProgress(double share) {
  pass_.progress = share;
  if (enforced_) Grant();
}

void DiskBudget::OnShardWritten(size_t shard_id, const Mark& begun) {
  visits_[shard_id] = begun;
}

absl::Status DiskBudget::FinishPass() {
  pass_.progress = 1;
  passed_ = log_.quota().taken();
  data_bytes_ = data_bytes_begun_;
  return Trim();
}

void DiskBudget::ForgetVisits() {
  visits_.assign(visits_.size(), std::nullopt);
}

std::optional<DiskBudget::Mark> DiskBudget::OldestVisit() const {
  std::optional<Mark> oldest;
  for (const std::optional<Mark>& visit : visits_) {
    if (!visit) return std::nullopt;
    if (!oldest || visit->index < oldest->index) oldest = visit;
  }
  return oldest;
}

bool DiskBudget::IsTrimDue() const {
  if (log_.quota().taken() >= trimmed_ + budget_.trim_step) return true;
  // Writers may be waiting for no more than the record of the checkpoint.
  if (log_.quota().taken() < checkpointed_ + budget_.limit) return false;
  const std::optional<Mark> complete = OldestVisit();
  return complete && complete->position > checkpointed_;
}

absl::StatusOr<bool> DiskBudget::Reclaim() {
  if (!enforced_ || data_.unloaded()) return false;
  if (IsTrimDue()) {
    if (absl::Status s = Trim(); !s.ok()) return s;
  }
  const uint64_t now = DataBytes();
  data_bytes_begun_ = std::max(data_bytes_begun_, now);
  data_bytes_ = std::max(data_bytes_, data_bytes_begun_);
  const absl::StatusOr<bool> more = storage_.CompactState(data_bytes_);
  if (!more.ok()) log_.Fail(more.status());
  return more;
}

absl::Status DiskBudget::Trim() {
  const std::optional<Mark> complete = OldestVisit();
  const uint64_t checkpoint =
      complete ? complete->index : storage_.checkpoint();
  trimmed_ = log_.quota().taken();
  const int64_t log_bytes = Measure().log_bytes;
  if (checkpoint != storage_.checkpoint() ||
      log_bytes > budget_.kept() + budget_.trim_step / 2) {
    // The whole log, not only up to `checkpoint`. A key that was changed before
    // that and deleted during the pass was no longer there to be written. Its
    // row is older than the checkpoint then, and only the record of the
    // deletion makes up for it.
    absl::Status s = log_.AwaitPersisted(log_.last_index());
    if (!s.ok()) return s;
    s = storage_.FinishCheckpoint(checkpoint,
                                  static_cast<uint64_t>(budget_.kept()));
    if (!s.ok()) {
      log_.Fail(s);
      return s;
    }
  }
  if (complete) checkpointed_ = complete->position;
  if (enforced_) Grant();
  return absl::OkStatus();
}

StorageRoom DiskBudget::Measure() {
  const StorageRoom room = storage_.MeasureRoom();
  budget_ = LogBudget::Of(log_disk_bytes_, room);
  // The thread may be asleep for a whole period, if this is another one.
  const bool low = room.free_bytes < 0;
  if (low_.exchange(low) != low) log_.quota().Want();
  return room;
}

void DiskBudget::Grant() {
  // When the log that is kept anyway no longer suffices; but so that writers have
  // room during the pass, also if there were none during the last.
  const int64_t half = budget_.limit / 2;
  checkpoint_due_at_ =
      std::min(checkpointed_ + std::max(budget_.kept(), half), passed_ + half);
  int64_t end =
      std::min(checkpointed_ + budget_.limit, trimmed_ + budget_.headroom);
  if (pass_.progress < 1) {
    const double share = kGrantedAtOnce + (1 - kGrantedAtOnce) * pass_.progress;
    end = std::min(
        end, pass_.begun +
                 static_cast<int64_t>(share * static_cast<double>(pass_.room)));
  }
  log_.GrantQuota(
      std::min(checkpoint_due_at_.load(), trimmed_ + budget_.trim_step), end);
}

uint64_t DiskBudget::DataBytes() const {
  uint64_t bytes = 0;
  for (size_t shard_id = 0; shard_id < data_.shards(); ++shard_id) {
    bytes += data_.Read(shard_id, [](const Shard& shard) {
      return shard.bytes().cells + shard.cells() * kRowOverheadBytes;
    });
  }
  return bytes;
}

}  // namespace vigil::engine
