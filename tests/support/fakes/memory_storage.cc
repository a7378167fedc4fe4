#include "tests/support/fakes/memory_storage.h"

#include <algorithm>
#include <utility>

#include "engine/record/record.h"
#include "engine/storage/log_collector.h"

namespace vigil::engine {
namespace {

using Generation = MemoryGeneration;
using Image = MemoryImage;

// Drops the blobs that are wholly below both the checkpoint and the newest bytes.
void Trim(Generation& generation, uint64_t bytes_kept) {
  uint64_t bytes = 0;
  auto it = generation.log.end();
  while (it != generation.log.begin() && bytes < bytes_kept) {
    --it;
    bytes += it->second.records.size();
  }
  while (generation.log.begin() != it &&
         generation.log.begin()->second.last <= generation.snapshot.begin_index) {
    generation.log.erase(generation.log.begin());
  }
}

// The blob that holds `index` or, if none does, the next one.
std::map<uint64_t, LogSlice>::const_iterator BlobOf(const Generation& generation, uint64_t index) {
  auto it = generation.log.upper_bound(index);
  if (it == generation.log.begin()) return it;
  const auto before = std::prev(it);
  return before->second.last >= index ? before : it;
}

// The blob that holds `index`, without the records above it. first == 0: there is no such blob.
absl::StatusOr<LogSlice> PrefixOfHolder(const Generation& generation, uint64_t index) {
  const auto it = BlobOf(generation, index);
  if (it == generation.log.end() || it->first > index) return LogSlice{};
  const auto records = PrefixUpTo(it->second.records, index);
  if (!records.ok()) return records.status();
  return LogSlice{it->first, index, std::string(*records)};
}

}  // namespace

// --- MemoryDisk

void MemoryDisk::Kill() {
  MutexLock lock(mu_);
  ++boot_;
  changed_.NotifyAll();
}

void MemoryDisk::PowerCut(size_t survive) {
  MutexLock lock(mu_);
  ++boot_;
  for (size_t i = 0; i < survive && i < unsynced_.size(); ++i) unsynced_[i](synced_);
  unsynced_.clear();
  written_ = synced_;
  changed_.NotifyAll();
}

void MemoryDisk::Hang(bool hang) {
  MutexLock lock(mu_);
  hangs_ = hang;
  changed_.NotifyAll();
}

absl::Status MemoryDisk::Enter(uint64_t boot) {
  while (hangs_ && boot == boot_) changed_.Wait(mu_);
  if (boot == boot_) return absl::OkStatus();
  return absl::AbortedError("the process of this storage is dead");
}

size_t MemoryDisk::unsynced_writes() const {
  MutexLock lock(mu_);
  return unsynced_.size();
}

void MemoryDisk::FailWrites(absl::Status error) {
  MutexLock lock(mu_);
  write_error_ = std::move(error);
}

void MemoryDisk::FailSyncs(absl::Status error) {
  MutexLock lock(mu_);
  sync_error_ = std::move(error);
}

MemoryDisk::Image MemoryDisk::Read() const {
  MutexLock lock(mu_);
  return written_;
}

absl::Status MemoryDisk::Write(uint64_t boot, Change change, bool sync) {
  MutexLock lock(mu_);
  if (absl::Status s = Enter(boot); !s.ok()) return s;
  if (!write_error_.ok()) return write_error_;
  change(written_);
  unsynced_.push_back(std::move(change));
  return sync ? SyncLocked() : absl::OkStatus();
}

absl::Status MemoryDisk::Sync(uint64_t boot) {
  MutexLock lock(mu_);
  if (absl::Status s = Enter(boot); !s.ok()) return s;
  return SyncLocked();
}

absl::Status MemoryDisk::AwaitAnswer(uint64_t boot) {
  MutexLock lock(mu_);
  return Enter(boot);
}

absl::Status MemoryDisk::SyncLocked() {
  if (!sync_error_.ok()) return sync_error_;
  for (const Change& change : unsynced_) change(synced_);
  unsynced_.clear();
  return absl::OkStatus();
}

uint64_t MemoryDisk::boot() const {
  MutexLock lock(mu_);
  return boot_;
}

// --- MemoryStorage

MemoryStorage::MemoryStorage(std::shared_ptr<MemoryDisk> disk)
    : disk_(std::move(disk)), boot_(disk_->boot()) {
  if (disk_->Read().staged.has_value()) DropStaging().IgnoreError();
}

absl::Status MemoryStorage::Write(MemoryDisk::Change change, bool sync) {
  if (failed_) return absl::InternalError("an earlier write failed");
  absl::Status s = disk_->Write(boot_, std::move(change), sync);
  if (!s.ok()) failed_ = true;
  return s;
}

absl::StatusOr<MetaMap> MemoryStorage::ReadMeta() { return disk_->Read().meta; }

absl::Status MemoryStorage::WriteMeta(std::string_view name, std::string_view value) {
  return Write([name = std::string(name),
                value = std::string(value)](Image& image) { image.meta[name] = value; },
               /*sync=*/true);
}

StoredSnapshot MemoryStorage::snapshot() const {
  return disk_->With([](const Image& image) { return image.present.snapshot; });
}

StorageSize MemoryStorage::size() const {
  return disk_->With([](const Image& image) {
    StorageSize size;
    for (const auto& [first, blob] : image.present.log) size.log_bytes += blob.records.size();
    return size;
  });
}

StorageRoom MemoryStorage::MeasureRoom() {
  return disk_->With([](const Image& image) {
    const StoredSnapshot& snapshot = image.present.snapshot;
    StorageRoom room{.snapshot_bytes = static_cast<int64_t>(snapshot.sums.bytes)};
    for (const auto& [first, blob] : image.present.log) {
      room.log_bytes += std::ssize(blob.records.view());
      if (blob.last > snapshot.begin_index) room.replay_bytes += std::ssize(blob.records.view());
    }
    return room;
  });
}

absl::Status MemoryStorage::LoadSnapshot(
    uint64_t begin, uint64_t end, absl::FunctionRef<absl::Status(std::string_view)> on_blob) {
  for (uint64_t number = begin; number < end; ++number) {
    // A copy: no callback under the disk's lock.
    const std::string blob =
        disk_->With([&](const Image& image) { return image.present.blobs.at(number); });
    if (absl::Status s = on_blob(blob); !s.ok()) return s;
  }
  return absl::OkStatus();
}

absl::Status MemoryStorage::LoadLog(absl::FunctionRef<absl::Status(const LogSlice&)> on_log) {
  const Image image = disk_->Read();
  const uint64_t next = image.present.snapshot.begin_index + 1;
  auto it = BlobOf(image.present, next);
  for (; it != image.present.log.end(); ++it) {
    if (absl::Status s = on_log(it->second); !s.ok()) return s;
  }
  return absl::OkStatus();
}

absl::Status MemoryStorage::AppendLog(uint64_t first, uint64_t last, std::string_view records,
                                      bool sync) {
  return Write([blob = LogSlice{first, last, std::string(records)}](
                   Image& image) { image.present.log[blob.first] = blob; },
               sync);
}

absl::Status MemoryStorage::SyncLog() {
  if (failed_) return absl::InternalError("an earlier write failed");
  absl::Status s = disk_->Sync(boot_);
  if (!s.ok()) failed_ = true;
  return s;
}

absl::StatusOr<LogSlice> MemoryStorage::ReadLog(uint64_t from, size_t bytes_max) {
  return disk_->With([&](const Image& image) -> absl::StatusOr<LogSlice> {
    const auto& log = image.present.log;
    LogCollector collector(from, bytes_max);
    auto it = BlobOf(image.present, from);
    if (it != log.end() && it->first > from) it = log.end();
    for (; it != log.end() && !collector.full(); ++it) {
      if (absl::Status s = collector.Add(it->second.records); !s.ok()) return s;
    }
    return collector.Finish();
  });
}

absl::Status MemoryStorage::TrimLog(uint64_t bytes_kept) {
  return Write([bytes_kept](Image& image) { Trim(image.present, bytes_kept); });
}

absl::Status MemoryStorage::Backup(const std::string&, const MetaMap&, TaskRegistry&,
                                   const Limit&) {
  if (absl::Status s = disk_->AwaitAnswer(boot_); !s.ok()) return s;
  return absl::FailedPreconditionError("a disk in memory has no directory to back up to");
}

absl::Status MemoryStorage::BeginStaging(uint64_t begin_index, uint64_t hash_seed) {
  return Write([begin_index, hash_seed](Image& image) {
    image.staged = {
        .snapshot = {.begin_index = begin_index, .hash_seed = hash_seed, .stored_at = absl::Now()}};
  });
}

absl::Status MemoryStorage::StageEntries(std::string_view blob) {
  if (blob.empty()) return absl::OkStatus();
  return Write([blob = std::string(blob)](Image& image) {
    image.staged->snapshot.sums.Add(blob);
    image.staged->blobs.push_back(blob);
  });
}

absl::Status MemoryStorage::StageLog(uint64_t first, uint64_t last, std::string_view records) {
  return Write([blob = LogSlice{first, last, std::string(records)}](Image& image) {
    image.staged->log[blob.first] = blob;
  });
}

absl::Status MemoryStorage::CommitCheckpoint(uint64_t end_index) {
  return Write([end_index](Image& image) {
    image.staged->snapshot.end_index = end_index;
    image.staged->log = std::move(image.present.log);
    image.present = *std::exchange(image.staged, std::nullopt);
  });
}

absl::Status MemoryStorage::CommitStaging(const MetaMap& meta) {
  return Write(
      [meta](Image& image) {
        for (const auto& [name, value] : meta) image.meta[name] = value;
        image.staged->snapshot.end_index = image.staged->last_index();
        image.present = *std::exchange(image.staged, std::nullopt);
      },
      /*sync=*/true);
}

absl::Status MemoryStorage::DropStaging() {
  return Write([](Image& image) { image.staged.reset(); });
}

absl::Status MemoryStorage::BeginTail(uint64_t common) {
  if (common < snapshot().end_index)
    return absl::InternalError("the snapshot may have a part of the tail");
  return BeginStaging(common, /*hash_seed=*/0);
}

absl::Status MemoryStorage::CommitTail(const MetaMap& meta) {
  const auto kept = disk_->With([](const Image& image) {
    return PrefixOfHolder(image.present, image.staged->snapshot.begin_index);
  });
  if (!kept.ok()) return kept.status();
  return Write(
      [kept = *kept, meta](Image& image) {
        MemoryGeneration tail = *std::exchange(image.staged, std::nullopt);
        const uint64_t common = tail.snapshot.begin_index;
        auto& blobs = image.present.log;
        blobs.erase(blobs.upper_bound(common), blobs.end());
        if (kept.first != 0) blobs[kept.first] = kept;
        blobs.merge(tail.log);
        for (const auto& [name, value] : meta) image.meta[name] = value;
      },
      /*sync=*/true);
}

}  // namespace vigil::engine
