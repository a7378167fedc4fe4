#include "engine/rocksdb/log_history.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/base/descriptor.h"
#include "engine/rocksdb/backup.h"
#include "engine/rocksdb/blobs.h"
#include "engine/rocksdb/files/schema.h"
#include "engine/rocksdb/old_format.h"
#include "engine/rocksdb/snapshot_tables.h"
#include "engine/rocksdb/storage.h"
#include "engine/rocksdb/wal/synced_mark.h"

namespace vigil::engine {
namespace {

// Takes a shared lock on `dir`, which keeps any node from acquiring its DirectoryLock. Unlike
// DirectoryLock, this function writes nothing to the directory.
absl::StatusOr<Descriptor> LockForReading(const std::string& dir) {
  Descriptor lock(open(dir.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (lock.get() >= 0 && faccessat(lock.get(), "CURRENT", R_OK, 0) == 0 &&
      flock(lock.get(), LOCK_SH | LOCK_NB) == 0)
    return lock;
  const int error = errno;
  if (error == EWOULDBLOCK) {
    return absl::FailedPreconditionError(absl::StrCat(
        "'", dir, "' is in use by a node. Stop the node, or make a backup and use the backup"));
  }
  return absl::FailedPreconditionError(absl::StrCat(
      "'", dir,
      "' cannot be read as a backup or a data_dir: ", std::generic_category().message(error)));
}

bool LiesWithin(const std::string& path, const std::string& dir) {
  namespace fs = std::filesystem;
  // An error is ignored here. The later attempt to create `path` reports it.
  std::error_code unknown;
  const fs::path relative = fs::relative(fs::absolute(path, unknown), dir, unknown);
  return !relative.empty() && *relative.begin() != "..";
}

class RocksDbHistory final : public LogHistory {
 public:
  RocksDbHistory(std::string dir, Descriptor lock, std::unique_ptr<RocksDb> db,
                 Superblock superblock, uint64_t last_index, bool has_old_format)
      : dir_(std::move(dir)),
        lock_(std::move(lock)),
        db_(std::move(db)),
        superblock_(std::move(superblock)),
        last_index_(last_index),
        has_old_format_(has_old_format) {}

  uint64_t oldest_index() const override { return superblock_.snapshot.end_index; }
  uint64_t last_index() const override { return last_index_; }
  const MetaMap& meta() const override { return superblock_.meta; }
  bool has_old_format() const override { return has_old_format_; }
  absl::Status Verify(const Limit& limit) const override;
  absl::Status ForEachChange(uint32_t kinds,
                             absl::FunctionRef<void(const ChangeView&)> visit) const override;
  absl::Status CopyUpTo(uint64_t index, const std::string& data_dir, const MetaMap& meta,
                        const Limit& limit) const override;

 private:
  // VisitSnapshot() and VisitLog() return kDataLoss for missing or damaged data. They stop at the
  // first error that `visit` returns.
  absl::Status VisitSnapshot(absl::FunctionRef<absl::Status(std::string_view)> visit) const;
  // Visits exactly the records after the checkpoint and up to `last`.
  absl::Status VisitLog(uint64_t last,
                        absl::FunctionRef<absl::Status(const LogSlice&)> visit) const;
  bool WasRewound(const Blob& blob) const;

  const std::string dir_;
  const Descriptor lock_;
  const std::unique_ptr<RocksDb> db_;
  const Superblock superblock_;
  const uint64_t last_index_;
  const bool has_old_format_;
};

absl::Status RocksDbHistory::VisitSnapshot(
    absl::FunctionRef<absl::Status(std::string_view)> visit) const {
  if (has_old_format_) return old_format::VisitState(*db_, superblock_, visit);
  const SnapshotSums& stored = superblock_.snapshot.sums;
  SnapshotSums found;
  const absl::Status read = ReadSnapshot(*db_, superblock_.snapshot_generation, 0, stored.blobs,
                                         [&](std::string_view blob) {
                                           found.Add(blob);
                                           return visit(blob);
                                         });
  if (!read.ok() || found == stored) return read;
  return absl::DataLossError(absl::StrCat("the snapshot in '", dir_, "' is damaged"));
}

// Returns true if `blob` belongs to a log tail that was truncated after a failover. Such a blob was
// deleted, but reappears if the RocksDB file that holds the tombstone is lost.
bool RocksDbHistory::WasRewound(const Blob& blob) const {
  return std::ranges::any_of(superblock_.rewinds, [&](const auto& rewind) {
    const auto& [generation, last_kept] = rewind;
    return blob.generation < generation && blob.last > last_kept;
  });
}

absl::Status RocksDbHistory::VisitLog(
    uint64_t last, absl::FunctionRef<absl::Status(const LogSlice&)> visit) const {
  uint64_t next = superblock_.snapshot.begin_index + 1;
  if (next > last) return absl::OkStatus();
  absl::Status status;
  const absl::Status read = BlobCursor(*db_, superblock_).VisitFrom(next, [&](const Blob& blob) {
    const auto run = DecodeRun(blob.records, blob.first);
    if (!run.ok() || WasRewound(blob)) return false;
    const uint64_t first = next;
    std::string records;
    for (const EncodedRecord& each : *run) {
      if (each.record.index != next || next > last) continue;
      records += each.bytes;
      ++next;
    }
    if (records.empty()) return false;
    status = visit({first, next - 1, std::move(records)});
    return status.ok() && next <= last;
  });
  status.Update(read);
  if (!status.ok() || next > last) return status;
  return absl::DataLossError(
      absl::StrCat("record ", next, " in '", dir_, "' is missing or damaged"));
}

absl::Status RocksDbHistory::Verify(const Limit& limit) const {
  old_format::Obstacles obstacles;
  const auto add = [&](std::string_view records) {
    const absl::Status added = has_old_format_ ? obstacles.Add(records) : absl::OkStatus();
    return added.ok() ? limit.Check() : added;
  };
  absl::Status status = VisitSnapshot(add);
  if (status.ok())
    status = VisitLog(last_index_, [&](const LogSlice& slice) { return add(slice.records); });
  return status.ok() ? obstacles.Check(dir_) : status;
}

absl::Status RocksDbHistory::ForEachChange(uint32_t kinds,
                                           absl::FunctionRef<void(const ChangeView&)> visit) const {
  // Load the mapping of database numbers from the snapshot. Each SWAPDB changes that mapping, and
  // the swaps before the snapshot are not in the part of the log that is read here.
  DatabaseNumbers numbers;
  const absl::Status read = VisitSnapshot([&](std::string_view blob) {
    ForEachOfType(blob, RecordType::kSet, [&](const RecordView& entry) {
      if (entry.database == kOwnDatabase && entry.key == kMapKey) numbers.Set(entry.value);
    });
    return absl::OkStatus();
  });
  if (!read.ok()) return read;
  // Two filters are needed to get all changes. One filter matches either the ordinary databases or
  // the protected database (which cannot be flushed), but never both.
  const ChangeFilter filters[] = {{.kinds = kinds},
                                  {.kinds = kinds & kAllChanges, .database = kProtectedDatabase}};
  return VisitLog(last_index_, [&](const LogSlice& slice) {
    std::vector<ChangeView> changes;
    for (const ChangeFilter& filter : filters) {
      const auto passed = FilterChanges(slice, slice.last, filter, numbers);
      if (!passed.ok()) return passed.status();
      changes.insert(changes.end(), passed->begin(), passed->end());
    }
    std::ranges::stable_sort(changes, {}, &ChangeView::index);
    for (const ChangeView& change : changes) {
      if (change.index > oldest_index()) visit(change);
    }
    return absl::OkStatus();
  });
}

// Builds a new database from the snapshot and the records up to `index`, as a replica does in a
// full sync. No file is copied, so the new directory holds no trace of later records.
absl::Status RocksDbHistory::CopyUpTo(uint64_t index, const std::string& data_dir,
                                      const MetaMap& meta, const Limit& limit) const {
  if (index < oldest_index() || index > last_index_) {
    return absl::OutOfRangeError(absl::StrCat(
        "'", dir_, "' can be restored to an index from ", oldest_index(), " to ", last_index_,
        ", but not to ", index, ". Nothing was restored. Try another node, or another backup"));
  }
  if (LiesWithin(data_dir, dir_)) {
    return absl::FailedPreconditionError(
        absl::StrCat("'", data_dir, "' lies within the source: choose another directory"));
  }
  if (has_old_format_) {
    if (absl::Status s = Verify(limit); !s.ok()) return s;
  }
  return CreateDataDir(data_dir, limit, [&](const std::string& scratch) {
    const auto opened = OpenRocksDbStorage(scratch);
    if (!opened.ok()) return opened.status();
    Storage& copy = **opened;
    const auto stage_entries = [&](std::string_view blob) {
      const absl::Status staged = copy.StageEntries(blob);
      return staged.ok() ? limit.Check() : staged;
    };
    const auto stage_log = [&](const LogSlice& slice) {
      const absl::Status staged = copy.StageLog(slice.first, slice.last, slice.records);
      return staged.ok() ? limit.Check() : staged;
    };
    const StoredSnapshot& snapshot = superblock_.snapshot;
    absl::Status status = copy.BeginStaging(snapshot.begin_index, snapshot.hash_seed);
    if (status.ok()) status = VisitSnapshot(stage_entries);
    if (status.ok()) status = VisitLog(index, stage_log);
    return status.ok() ? copy.CommitStaging(meta) : status;
  });
}

}  // namespace

absl::StatusOr<std::unique_ptr<LogHistory>> LogHistory::Open(const std::string& dir) {
  auto lock = LockForReading(dir);
  if (!lock.ok()) return lock.status();
  auto db = OpenRocksDbReadOnly(dir);
  if (!db.ok()) return db.status();
  std::string format;
  const rocksdb::Status got = (**db)->Get({}, (*db)->main(), schema::kFormat, &format);
  if (!got.ok()) return schema::ToStatus(got);
  const bool is_old = schema::IsOldFormat(format);
  if (format != schema::kFormatNow && !is_old) {
    return absl::FailedPreconditionError(absl::StrCat("'", dir, "' is of format ", format,
                                                      ": use the version of Vigil that wrote it"));
  }
  auto superblock = is_old ? old_format::ReadAsSuperblock(**db) : ReadSuperblock(**db);
  if (!superblock.ok()) return superblock.status();
  const auto last_index = LastIndexOf(**db, *superblock);
  if (!last_index.ok()) return last_index.status();
  // Check against the file SYNCED, which says how far the log was synced. A backup has no such
  // file. In the old formats, the file has only RocksDB's sequence number.
  const SyncedMark::Value mark = SyncedMark::Read(dir).value_or(SyncedMark::Value{});
  if (is_old ? (**db)->GetLatestSequenceNumber() < mark.sequence
             : SyncedMark::Content{superblock->serial, *last_index} < mark.content)
    return absl::DataLossError(absl::StrCat("'", dir, "' is damaged: it lacks synced writes"));
  if (absl::Status s = IsDataDir(dir) ? CheckLogIsWhole(dir) : absl::OkStatus(); !s.ok()) return s;
  return std::make_unique<RocksDbHistory>(dir, *std::move(lock), *std::move(db),
                                          *std::move(superblock), *last_index, is_old);
}

}  // namespace vigil::engine
