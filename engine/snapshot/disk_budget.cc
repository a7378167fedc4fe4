#include "engine/snapshot/disk_budget.h"

#include <algorithm>

namespace vigil::engine {
namespace {

// About what the row of a short key takes beyond its cell.
constexpr uint64_t kRowOverheadBytes = 40;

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
  // A long log is trimmed in large steps: each costs a sync, and writers should
  // not notice a slow one.
  return {.limit = limit, .headroom = std::max(room.unit_bytes, limit / 8)};
}

void DiskBudget::Enforce() {
  enforced_ = true;
  trimmed_ = log_.quota().taken();
  // For all that is known, the whole log is newer than the checkpoint.
  checkpointed_ = trimmed_ - Measure().log_bytes;
  // The state still has the keys which that log has deleted.
  data_bytes_ = storage_.size().state_bytes;
  Grant();
}

uint64_t DiskBudget::BeginCheckpoint() {
  data_bytes_begun_ = DataBytes();
  // Before the index, so that it counts no later record.
  begun_ = log_.quota().taken();
  return log_.last_index();
}

absl::Status DiskBudget::FinishCheckpoint(uint64_t index) {
  checkpointed_ = begun_;
  data_bytes_ = data_bytes_begun_;
  return Trim(index);
}

absl::StatusOr<bool> DiskBudget::Reclaim() {
  if (!enforced_ || data_.unloaded()) return false;
  if (log_.quota().taken() >= trimmed_ + budget_.headroom / 2) {
    if (absl::Status s = Trim(storage_.checkpoint()); !s.ok()) return s;
  }
  const uint64_t now = DataBytes();
  data_bytes_begun_ = std::max(data_bytes_begun_, now);
  data_bytes_ = std::max(data_bytes_, data_bytes_begun_);
  const absl::StatusOr<bool> more = storage_.CompactState(data_bytes_);
  if (!more.ok()) log_.Fail(more.status());
  return more;
}

absl::Status DiskBudget::Trim(uint64_t checkpoint) {
  trimmed_ = log_.quota().taken();
  const int64_t log_bytes = Measure().log_bytes;
  if (checkpoint != storage_.checkpoint() ||
      log_bytes > budget_.kept() + budget_.headroom / 4) {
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
  checkpoint_due_at_ = checkpointed_ + budget_.limit / 2;
  const int64_t oldest = std::min(checkpointed_, trimmed_ - budget_.kept());
  log_.GrantQuota(
      std::min(checkpoint_due_at_.load(), trimmed_ + budget_.headroom / 2),
      oldest + budget_.limit);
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
