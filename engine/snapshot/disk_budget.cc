#include "engine/snapshot/disk_budget.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "engine/storage/shortage.h"

namespace vigil::engine {
namespace {

// A small data set gets a snapshot only after this much log, which is replayed in a fraction of a
// second. Redis' equivalent is auto-aof-rewrite-min-size.
constexpr int64_t kSnapshotAtMin = 64 << 20;
// An entry's record is at most this much larger than its cell (its form in memory), as long as
// indexes are below 2^42.
constexpr size_t kRecordOverheadBytes = 3;
// The share of their quota that writers get as soon as a snapshot begins, because a snapshot does
// not progress evenly.
constexpr double kGrantedAtOnce = 0.125;

// Estimates how many bytes of records fit into `bytes` of RocksDB table files, from the ratio
// between the present log's records and its files. For a short log the ratio is taken to be 1,
// because its files mostly hold records that are trimmed but not deleted yet.
int64_t RecordsInFiles(int64_t bytes, const StorageRoom& room) {
  if (room.log_file_bytes <= room.log_bytes || room.log_bytes <= 4 * room.unit_bytes) return bytes;
  return static_cast<int64_t>(static_cast<double>(bytes) * static_cast<double>(room.log_bytes) /
                              static_cast<double>(room.log_file_bytes));
}

int64_t NextSnapshotBytes(const DataSet& data) {
  size_t bytes = 0;
  for (size_t shard_id = 0; shard_id < data.shards(); ++shard_id) {
    bytes += data.Read(shard_id, [](const Shard& shard) {
      return shard.bytes().cells + shard.cells() * kRecordOverheadBytes;
    });
  }
  return static_cast<int64_t>(bytes);
}

}  // namespace

DiskPlan DiskPlan::Of(uint64_t log_disk_bytes, int64_t data_bytes, const StorageRoom& room,
                      std::optional<Flushed> flushed) {
  const int64_t unit = room.unit_bytes;
  // `spare` is the space left for the log beside the present snapshot and the next one. With less
  // than `spare_min`, the node would do little but write snapshots.
  const int64_t spare = room.free_bytes + room.log_bytes - data_bytes;
  const int64_t spare_min = std::max(2 * unit, data_bytes / 4);
  // The log may use half of the spare space. The other half is for writes during a snapshot, which
  // take space both in the log and in the snapshot.
  const int64_t half = std::max(spare, spare_min) / 2;

  const int64_t for_replicas =
      unit + RecordsInFiles(
                 static_cast<int64_t>(std::min(log_disk_bytes, static_cast<uint64_t>(half))), room);
  const int64_t rare =
      std::max(RecordsInFiles(data_bytes, room), std::min(kSnapshotAtMin, for_replicas / 2));
  DiskPlan plan{.kept = for_replicas - std::max(unit, for_replicas / 4),
                .snapshot_at = std::min(rare, half)};
  plan.limit = std::max(for_replicas, plan.snapshot_at + plan.snapshot_at / 2);
  // A long log is trimmed in large steps, because each costs a sync.
  plan.trim_step = std::max(unit / 2, plan.limit / 16);
  plan.headroom = std::max(unit, plan.limit / 4);
  plan.room_min = unit / 2;

  const int64_t shrunk = room.snapshot_bytes - data_bytes;
  plan.due = room.replay_bytes + std::max<int64_t>(shrunk, 0) >= plan.snapshot_at;
  // Check whether the next snapshot fits if it also uses the reserved space. `unit` allows for the
  // overhead of the table files.
  const int64_t beyond_floor = data_bytes + unit - (room.free_bytes + room.reserve_bytes);
  plan.fits = beyond_floor <= 0;
  if (!plan.fits) plan.kept = 0;
  // Compute how much space the volume lacks. If the data have grown since the last snapshot, the
  // next snapshot will permanently take that much more space than the one it replaces. So the
  // growth does not count as spare space.
  plan.missing =
      std::max({spare_min - spare - std::min<int64_t>(shrunk, 0), beyond_floor, int64_t{0}});
  if (!flushed || plan.missing > 0) return plan;

  // A database was flushed (FLUSHDB or FLUSHALL) since the last snapshot. An operator needs that
  // snapshot to undo the flush, so the next snapshot is postponed. This is called a *hold*.
  // Meanwhile the log may grow to the size of the data before the flush, plus `log_disk_bytes`. The
  // limit for writers stays raised after the hold has ended, or they would stall during the
  // postponed snapshot.
  const int64_t held_until = std::min(std::max(rare, flushed->peak_bytes) + for_replicas, half);
  plan.limit = std::max(plan.limit, held_until + plan.snapshot_at / 2);
  plan.held = flushed->is_recent && room.replay_bytes < held_until;
  if (plan.held) {
    plan.snapshot_at = held_until;
    plan.due = false;
  }
  return plan;
}

absl::Status CheckBackupFits(const DataSet& data, Storage& storage, const std::string& dir) {
  const int64_t backup_bytes = storage.BackupBytes(dir);
  if (backup_bytes == 0) return absl::OkStatus();
  StorageRoom room = storage.MeasureRoom();
  // Plan for the time when the storage has dropped its present log.
  room.free_bytes += std::exchange(room.log_bytes, 0) - backup_bytes;
  // The free space swings by a few units, because tables and write-ahead logs are deleted only
  // as a whole. This measurement may be from the best moment, and the plan must hold at the worst.
  room.free_bytes -= 4 * room.unit_bytes;
  const int64_t data_bytes = data.unloaded() ? room.snapshot_bytes : NextSnapshotBytes(data);
  const int64_t missing = DiskPlan::Of(/*log_disk_bytes=*/0, data_bytes, room).missing;
  if (missing == 0) return absl::OkStatus();
  return absl::ResourceExhaustedError(absl::StrCat(
      "a backup in '", dir, "' would fill the volume of data_dir, which needs ",
      (missing >> 10) + 1,
      " KiB more; remove older backups, or choose another volume. No backup was made"));
}

void DiskBudget::Enforce() {
  enforced_ = true;
  stored_hold_ = FlushHold::Decode(storage_.ReadMeta().value_or(MetaMap{})[FlushHold::kMetaName]);
  if (stored_hold_.flush_index != 0) hold_ = stored_hold_;
  Measure();
  StoreHold().IgnoreError();  // The next write reports a failure of the storage.
  Grant();
}

absl::Status DiskBudget::Renew() {
  StorageRoom room = Measure();
  if (plan_.missing > 0 && storage_.RemoveDamaged()) room = Measure();
  const bool is_new = std::exchange(checkpoint_, storage_.checkpoint()) != storage_.checkpoint();
  if (is_new || room.log_bytes > std::max(plan_.kept, room.replay_bytes) + room.unit_bytes / 4) {
    if (absl::Status s = storage_.TrimLog(static_cast<uint64_t>(plan_.kept)); !s.ok()) return s;
    Measure();
  }
  Grant();
  return StoreHold();
}

void DiskBudget::BeginSnapshot() {
  const int64_t now = log_.quota().taken();
  // Decide how much log may be written during the snapshot. Allow at most half of plan_.limit, or
  // the log would already be at its limit when the next snapshot is due.
  const int64_t room =
      std::max(std::min(checkpoint_at_ + plan_.limit - now, plan_.limit / 2), plan_.room_min);
  snapshot_ = {.begun_at = now, .room = room, .expected_bytes = std::max<int64_t>(data_bytes_, 1)};
  Grant();
}

absl::Status DiskBudget::OnSnapshotGrew(size_t bytes) {
  snapshot_->bytes += static_cast<int64_t>(bytes);
  if (log_.quota().taken() >= measured_at_ + plan_.trim_step) return Renew();
  Grant();
  return absl::OkStatus();
}

StorageRoom DiskBudget::Measure() {
  data_bytes_ = NextSnapshotBytes(data_);
  measured_at_ = log_.quota().taken();
  const auto unpersisted = static_cast<int64_t>(log_.back_pressure().backlog_bytes);
  StorageRoom room = storage_.MeasureRoom();
  room.replay_bytes += unpersisted;
  checkpoint_at_ = measured_at_ - room.replay_bytes;
  plan_ = DiskPlan::Of(log_disk_bytes_, data_bytes_, room, UpdateHold(room));
  return room;
}

// Checks whether a database was flushed since the last snapshot, and returns nullopt if not. Call
// it after measuring data_bytes_. In the other order, a flush between the two steps would shrink
// the data without starting a hold, and a snapshot could become due at once.
std::optional<DiskPlan::Flushed> DiskBudget::UpdateHold(const StorageRoom& room) {
  if (!enforced_) return std::nullopt;
  const uint64_t snapshot_index = storage_.snapshot().end_index;
  if (!hold_ || hold_->snapshot_index != snapshot_index) {
    // Estimate the peak size of the data from the snapshot and the log on disk. The size in memory
    // would be too low if a FLUSHDB has already happened.
    hold_ = {.snapshot_index = snapshot_index,
             .peak_bytes = std::max(room.snapshot_bytes, room.replay_bytes)};
  }
  const absl::Time now = absl::Now();
  hold_->Update(data_.LastFlushIndex(), data_bytes_, now);
  if (hold_->flush_index == 0) return std::nullopt;
  return DiskPlan::Flushed{hold_->peak_bytes, hold_->IsYoungerThan(hold_duration_, now)};
}

absl::Status DiskBudget::StoreHold() {
  if (!hold_ || hold_->flush_index == 0 || hold_ == stored_hold_ || plan_.missing > 0)
    return absl::OkStatus();
  stored_hold_ = *hold_;
  return storage_.WriteMeta(FlushHold::kMetaName, stored_hold_.Encode());
}

void DiskBudget::Grant() {
  if (!enforced_) return;
  if (Shortage* const shortage = storage_.shortage()) {
    shortage->SetLow(
        plan_.missing == 0
            ? ""
            : absl::StrCat("the volume of data_dir is full: its log and its next snapshot need ",
                           (plan_.missing >> 10) + 1,
                           " KiB more; free some space, or delete keys"));
  }
  int64_t warning = measured_at_ + plan_.trim_step;
  int64_t end = measured_at_ + plan_.headroom;
  if (snapshot_) {
    const double progress = std::min(1.0, static_cast<double>(snapshot_->bytes) /
                                              static_cast<double>(snapshot_->expected_bytes));
    const double share = kGrantedAtOnce + (1 - kGrantedAtOnce) * progress;
    end = std::min(end, snapshot_->begun_at +
                            static_cast<int64_t>(share * static_cast<double>(snapshot_->room)));
  } else if (plan_.fits) {
    warning = std::min(warning, checkpoint_at_ + plan_.snapshot_at);
    end = std::min(end, checkpoint_at_ + plan_.limit);
  }
  log_.GrantQuota(warning, end);
}

}  // namespace vigil::engine
