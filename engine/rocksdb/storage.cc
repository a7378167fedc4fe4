#include "engine/rocksdb/storage.h"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "engine/base/descriptor.h"
#include "engine/concurrency/mutex.h"
#include "engine/rocksdb/backup.h"
#include "engine/rocksdb/blobs.h"
#include "engine/rocksdb/files/directory.h"
#include "engine/rocksdb/files/schema.h"
#include "engine/rocksdb/files/volume.h"
#include "engine/rocksdb/log_tables.h"
#include "engine/rocksdb/open.h"
#include "engine/rocksdb/own_files.h"
#include "engine/rocksdb/snapshot_tables.h"
#include "engine/rocksdb/stored_log.h"
#include "engine/rocksdb/superblock.h"
#include "engine/rocksdb/writer.h"
#include "engine/storage/shortage.h"
#include "rocksdb/convenience.h"

namespace vigil::engine {
namespace {

// Adds the directory to an error and, if data are damaged, what the operator can do.
absl::Status Explain(const std::string& dir, const absl::Status& s) {
  if (s.ok()) return s;
  if (absl::IsDataLoss(s)) return DirectoryDamaged(dir, std::string(s.message()));
  return absl::Status(s.code(), absl::StrCat("data_dir '", dir, "': ", s.message()));
}

void SetMeta(const MetaMap& values, Superblock& superblock) {
  for (const auto& [name, value] : values) superblock.meta[name] = value;
}

// The Storage on RocksDB. One row, the superblock, names the current snapshot and holds the node's
// metadata.
//
// The log and the superblock go through RocksDB's one write-ahead log, so whatever a crash leaves
// is a prefix of their writes: no superblock names a snapshot that is ahead of the log. (When
// RocksDB writes a memtable to a file, it first syncs the older write-ahead logs, for the same
// reason.) The tables of a snapshot bypass the write-ahead log. They are made durable before a
// superblock names them.
class RocksDbStorage final : public Storage {
 public:
  RocksDbStorage(const std::string& dir, DirectoryLock lock, std::unique_ptr<RocksDb> db,
                 std::shared_ptr<Shortage> shortage, Superblock superblock, uint64_t last_index,
                 Logger logger)
      : dir_(dir),
        lock_(std::move(lock)),
        db_(std::move(db)),
        shortage_(std::move(shortage)),
        writer_(dir, *db_, std::move(superblock), last_index),
        damaged_(dir, std::move(logger)) {}

  // Drops what was staged or replaced when the last process ended.
  absl::Status Init();

  absl::StatusOr<MetaMap> ReadMeta() override { return writer_.superblock()->meta; }
  absl::Status WriteMeta(std::string_view name, std::string_view value) override {
    return writer_.Commit([&](Superblock& next) { next.meta[std::string(name)] = value; });
  }
  StoredSnapshot snapshot() const override { return writer_.superblock()->snapshot; }
  StorageSize size() const override;
  absl::Status LoadSnapshot(uint64_t begin, uint64_t end,
                            absl::FunctionRef<absl::Status(std::string_view)> on_blob) override;
  absl::Status LoadLog(absl::FunctionRef<absl::Status(const LogSlice&)> on_log) override;
  absl::Status AppendLog(uint64_t first, uint64_t last, std::string_view records,
                         bool sync) override {
    volume_.AwaitRoom(records.size(), *shortage_);
    const absl::Status written = log_.Append(first, last, records);
    return written.ok() && sync ? SyncLog() : written;
  }
  absl::Status SyncLog() override { return writer_.Sync(); }
  absl::StatusOr<LogSlice> ReadLog(uint64_t from, size_t bytes_max) override {
    absl::StatusOr<LogSlice> read = log_.Read(from, bytes_max);
    if (read.ok() || absl::IsOutOfRange(read.status())) return read;
    // Name the directory in the error, but do not advise the operator as Explain() does. The
    // replica that asked for the damaged record simply takes a full sync instead.
    return absl::Status(read.status().code(),
                        absl::StrCat("data_dir '", dir_, "': ", read.status().message()));
  }
  absl::Status TrimLog(uint64_t bytes_kept) override { return log_.Trim(bytes_kept); }
  StorageRoom MeasureRoom() override;
  bool IsLow() const override {
    // The storage counts as low with fewer free file descriptors than this. A write may need one
    // for a new file, and the rest is a margin for other files that the process opens meanwhile.
    constexpr size_t kDescriptorsMin = 8;
    return volume_.FreeBytes() < 0 || FreeDescriptors(kDescriptorsMin) < kDescriptorsMin;
  }
  Shortage* shortage() override { return shortage_.get(); }
  absl::Status Backup(const std::string& dir, const MetaMap& labels, TaskRegistry& tasks,
                      const Limit& limit) override;
  int64_t BackupBytes(const std::string& dir) override;
  absl::Status KeepAsDamaged() override;
  bool RemoveDamaged() override {
    // The superblock that shows the repair as complete may not be durable yet, so sync it before
    // the old files are removed.
    return !damaged_.empty() && damaged_.AreReplaced(writer_.superblock()->meta) &&
           writer_.Sync().ok() && damaged_.Remove("space is short");
  }
  void JudgeRepairsBy(RepairJudge judge) override { damaged_.set_judge(judge); }
  absl::Status SetFailureMark(bool set) override {
    return set ? lock_.CreateEmptyFile(schema::kFailureMarkFile)
               : lock_.RemoveFile(schema::kFailureMarkFile);
  }
  bool HasFailureMark() const override { return lock_.MayHaveFile(schema::kFailureMarkFile); }
  void Halt() override {
    // Release the compactions that are still held back since opening (files/jobs.h). Otherwise
    // CancelAllBackgroundWork() would wait for them for ever.
    db_->jobs().Begin();
    rocksdb::CancelAllBackgroundWork(db_->get(), /*wait=*/true);
    MutexLock lock(halted_mu_);
    halted_ = true;
  }
  absl::Status BeginStaging(uint64_t begin_index, uint64_t hash_seed) override;
  absl::Status StageEntries(std::string_view blob) override;
  absl::Status StageLog(uint64_t first, uint64_t last, std::string_view records) override {
    const absl::Status room = CheckRoomToStage(records.size());
    return room.ok() ? log_.Stage(first, last, records) : room;
  }
  absl::Status CommitCheckpoint(uint64_t end_index) override;
  absl::Status CommitStaging(const MetaMap& meta) override;
  absl::Status BeginTail(uint64_t common) override;
  absl::Status CommitTail(const MetaMap& meta) override {
    return log_.CommitTail([&](Superblock& next) { SetMeta(meta, next); });
  }
  absl::Status DropStaging() override {
    tables_.reset();
    staged_bytes_ = 0;
    damaged_.set_replacement_is_staged(false);
    return log_.DropStaged();
  }

 private:
  // Drops any staged data, and returns a new generation. The counter is synced, so that no
  // generation is ever used twice.
  absl::StatusOr<uint64_t> BeginGeneration();
  absl::Status CheckRoomToStage(size_t bytes) {
    const absl::Status room = volume_.CheckRoom(bytes);
    return room.ok() || !RemoveDamaged() ? room : volume_.CheckRoom(bytes);
  }
  absl::Status IngestSnapshot(uint64_t end_index);
  void NameSnapshot(Superblock& next) const {
    next.snapshot_generation = staged_generation_;
    next.snapshot = staged_;
  }
  void DeleteOldSnapshot();

  const std::string dir_;
  const DirectoryLock lock_;  // outlives db_
  const std::unique_ptr<RocksDb> db_;
  const std::shared_ptr<Shortage> shortage_;
  Volume volume_{dir_};
  RocksDbWriter writer_;
  StoredLog log_{*db_, writer_};
  DamagedFolders damaged_;

  // The snapshot that is being staged. These fields are meaningful only while tables_ is set.
  std::optional<SnapshotWriter> tables_;
  uint64_t staged_generation_ = 0;
  StoredSnapshot staged_;
  std::atomic<uint64_t> staged_bytes_{0};

  // After Halt(), size() no longer asks RocksDB for its properties. The application may call size()
  // while the process exits, but exit() destroys the static table in which RocksDB looks up
  // property names.
  mutable Mutex halted_mu_;
  bool halted_ ABSL_GUARDED_BY(halted_mu_) = false;
};

absl::Status RocksDbStorage::Init() {
  if (absl::Status s = log_.Init(); !s.ok()) return s;
  if (rocksdb::Status s = DeleteOtherSnapshots(dir_, *db_, *writer_.superblock()); !s.ok())
    return schema::ToStatus(s);
  if (volume_.FreeBytes() >= 0) MergeSmallLogTables(*db_);
  return absl::OkStatus();
}

StorageRoom RocksDbStorage::MeasureRoom() {
  uint64_t table_bytes = 0;
  (*db_)->GetIntProperty(db_->log(), rocksdb::DB::Properties::kLiveSstFilesSize, &table_bytes);
  return {.free_bytes = volume_.FreeBytes() + static_cast<int64_t>(staged_bytes_),
          .reserve_bytes = volume_.reserve_above_floor(),
          .unit_bytes = volume_.unit_bytes(),
          .snapshot_bytes = static_cast<int64_t>(snapshot().sums.bytes),
          .log_bytes = static_cast<int64_t>(log_.bytes()),
          .replay_bytes = static_cast<int64_t>(log_.replay_bytes()),
          .log_file_bytes = static_cast<int64_t>(table_bytes)};
}

StorageSize RocksDbStorage::size() const {
  MutexLock lock(halted_mu_);
  if (halted_) return {.log_bytes = log_.bytes()};
  using Properties = rocksdb::DB::Properties;
  uint64_t memtables = 0, readers = 0, cache = 0;
  (*db_)->GetAggregatedIntProperty(Properties::kSizeAllMemTables, &memtables);
  (*db_)->GetAggregatedIntProperty(Properties::kEstimateTableReadersMem, &readers);
  // Do not sum this over the column families, because they share one block cache.
  (*db_)->GetIntProperty(Properties::kBlockCacheUsage, &cache);
  return {.log_bytes = log_.bytes(), .memory_bytes = memtables + readers + cache};
}

absl::Status RocksDbStorage::LoadSnapshot(
    uint64_t begin, uint64_t end, absl::FunctionRef<absl::Status(std::string_view)> on_blob) {
  absl::Status taken;
  const absl::Status read =
      ReadSnapshot(*db_, writer_.superblock()->snapshot_generation, begin, end,
                   [&](std::string_view blob) { return taken = on_blob(blob); });
  return taken.ok() ? Explain(dir_, read) : taken;
}

absl::Status RocksDbStorage::LoadLog(absl::FunctionRef<absl::Status(const LogSlice&)> on_log) {
  absl::Status taken;
  const absl::Status read = log_.Blobs().VisitFrom(checkpoint() + 1, [&](const Blob& blob) {
    taken = on_log({blob.first, blob.last, std::string(blob.records)});
    return taken.ok();
  });
  return taken.ok() ? Explain(dir_, read) : taken;
}

absl::Status RocksDbStorage::Backup(const std::string& dir, const MetaMap& labels,
                                    TaskRegistry& tasks, const Limit& limit) {
  if (absl::Status failed = writer_.failure(); !failed.ok()) return failed;
  // Fail at once while writes are blocked for lack of space or descriptors. A backup begins with a
  // flush, which would block beyond `limit`.
  if (shortage_->blocked()) {
    if (absl::Status lack = shortage_->status(); !lack.ok()) return lack;
  }
  if (!shortage_->low()) MergeSmallLogTables(*db_);
  return CreateBackup(*db_, dir, labels, tasks, limit).status();
}

int64_t RocksDbStorage::BackupBytes(const std::string& dir) {
  const Proximity proximity = ProximityOf(dir, dir_);
  if (proximity == Proximity::kElsewhere) return 0;
  const auto superblock = writer_.superblock();
  uint64_t bytes = superblock->snapshot.sums.bytes;
  if (proximity == Proximity::kSameMount) {
    // Hard links take no space now, but keep their tables after this storage has deleted them.
    // The backup itself reports a log that cannot be read.
    bytes += log_.replay_bytes() +
             SharedLogBytesBefore(*db_, ReplayBeginOf(log_.Blobs(), *superblock).value_or(""));
  } else {
    // The whole log is copied, and meanwhile this storage cannot delete its own log.
    bytes += 2 * log_.bytes();
  }
  return static_cast<int64_t>(bytes);
}

absl::Status RocksDbStorage::KeepAsDamaged() {
  const std::string folder = absl::StrCat(dir_, "/", schema::kDamagedFolder);
  // If an earlier repair has not finished replacing the data, keep the damaged files that it set
  // aside. The superblock says whether it has finished. That superblock must be durable before any
  // files are removed, and the caller's BeginStaging() has already synced it.
  if (!damaged_.empty() && !damaged_.AreReplaced(writer_.superblock()->meta)) {
    return absl::FailedPreconditionError(
        "the files of an earlier repair are kept instead, because that repair is not complete");
  }
  // If the removal fails, CopyDatabase() below reports an error.
  damaged_.Remove("another repair begins");
  // Keep a copy only if there is room for the full sync, and for the checkpoint after it.
  if (volume_.FreeBytes() < 2 * static_cast<int64_t>(snapshot().sums.bytes + log_.replay_bytes()))
    return absl::ResourceExhaustedError("its volume is too full");
  damaged_.set_replacement_is_staged(true);
  const absl::Status copied = CopyDatabase(*db_, folder);
  return copied.ok() ? SyncedMark::Create(folder) : copied;
}

// --- Staging

absl::StatusOr<uint64_t> RocksDbStorage::BeginGeneration() {
  if (absl::Status s = DropStaging(); !s.ok()) return s;
  uint64_t generation = 0;
  const absl::Status s =
      writer_.Commit([&](Superblock& next) { generation = next.next_generation++; });
  if (!s.ok()) return s;
  return generation;
}

absl::Status RocksDbStorage::BeginStaging(uint64_t begin_index, uint64_t hash_seed) {
  const absl::StatusOr<uint64_t> generation = BeginGeneration();
  if (!generation.ok()) return generation.status();
  tables_.emplace(dir_, *db_, *generation);
  staged_generation_ = *generation;
  staged_ = {.begin_index = begin_index, .hash_seed = hash_seed, .stored_at = {}};
  log_.BeginLog(*generation, begin_index);
  return absl::OkStatus();
}

absl::Status RocksDbStorage::BeginTail(uint64_t common) {
  const absl::StatusOr<uint64_t> generation = BeginGeneration();
  if (!generation.ok()) return generation.status();
  return Explain(dir_, log_.BeginTail(*generation, common));
}

absl::Status RocksDbStorage::StageEntries(std::string_view blob) {
  if (absl::Status s = writer_.failure(); !s.ok() || blob.empty()) return s;
  if (absl::Status s = CheckRoomToStage(blob.size()); !s.ok()) return s;
  staged_bytes_ += blob.size();
  return writer_.Keep(tables_->Add(blob));
}

absl::Status RocksDbStorage::IngestSnapshot(uint64_t end_index) {
  if (absl::Status failed = writer_.failure(); !failed.ok()) return failed;
  staged_.end_index = end_index;
  staged_.stored_at = absl::Now();
  staged_.sums = tables_->sums();
  return writer_.Keep(tables_->Ingest());
}

// REQUIRES: the new superblock is synced. Otherwise a power cut could bring back the old
// superblock, but not the tables that it names.
void RocksDbStorage::DeleteOldSnapshot() {
  DropStaging().IgnoreError();  // Cannot fail, because it has nothing left to write.
  // If the deletion fails, the next write reports the error.
  writer_.Keep(DeleteOtherSnapshots(dir_, *db_, *writer_.superblock())).IgnoreError();
}

absl::Status RocksDbStorage::CommitCheckpoint(uint64_t end_index) {
  absl::Status s = IngestSnapshot(end_index);
  if (s.ok()) s = writer_.Commit([&](Superblock& next) { NameSnapshot(next); });
  if (!s.ok()) return s;
  DeleteOldSnapshot();
  return Explain(dir_, log_.FindCheckpoint());
}

absl::Status RocksDbStorage::CommitStaging(const MetaMap& meta) {
  if (absl::Status s = IngestSnapshot(log_.staged_last_index()); !s.ok()) return s;
  const absl::Status committed = log_.CommitLog([&](Superblock& next) {
    NameSnapshot(next);
    SetMeta(meta, next);
  });
  if (committed.ok()) DeleteOldSnapshot();
  return committed;
}

// Compares the database with the file SYNCED, to find losses that RocksDB misses: RocksDB opens
// even without its oldest write-ahead log, or with a truncated manifest. Gaps in the snapshot and
// in the log after it are found later, by recovery.
absl::Status CheckAgainstMark(const std::string& dir, const SyncedMark::Content& found) {
  const SyncedMark::Content synced = SyncedMark::Read(dir).value_or(SyncedMark::Value{}).content;
  if (found >= synced) return absl::OkStatus();
  return absl::DataLossError(found.serial < synced.serial
                                 ? "its newest superblock is missing"
                                 : absl::StrCat("its log ends at record ", found.last_index,
                                                ", but was synced up to ", synced.last_index));
}

// Sets the failure mark if the write-ahead log has lost unsynced writes. That is no damage, because
// a power cut may do the same. But the node may lack records that it has acknowledged.
absl::Status MarkLostWrites(const std::string& dir, const DirectoryLock& lock, const RocksDb& db,
                            const Logger& logger) {
  const uint64_t readable = db->GetLatestSequenceNumber();
  if (readable >= SyncedMark::ReadWritten(dir)) return absl::OkStatus();
  if (absl::Status s = lock.CreateEmptyFile(schema::kFailureMarkFile); !s.ok()) return s;
  SyncedMark(dir).SetWritten(readable);
  LogMessage(logger, LogSeverity::kWarning,
             absl::StrCat("data_dir '", dir,
                          "' lacks its last writes, which were not synced. Either the machine went "
                          "down, or something has truncated a *.log file"));
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::unique_ptr<Storage>> OpenRocksDbStorage(const std::string& dir,
                                                            const Logger& logger, size_t max_memory,
                                                            MetaCheck check_meta) {
  RocksDbOptions options{.logger = logger, .check_meta = check_meta};
  if (max_memory != 0) {
    // Scale the write buffer with max_memory, since the log uses up to two buffers. Below this
    // minimum, RocksDB would spend its time on small tables.
    constexpr size_t kWriteBufferBytesMin = 4 << 20;
    options.write_buffer_bytes =
        std::min(options.write_buffer_bytes, std::max(max_memory / 64, kWriteBufferBytesMin));
    // Allow fewer memtables when memory is tight: each holds at least one record, however large.
    if (options.write_buffer_bytes == kWriteBufferBytesMin) options.log_memtables_max = 3;
  }
  return OpenRocksDbStorage(dir, options);
}

absl::StatusOr<std::unique_ptr<Storage>> OpenRocksDbStorage(const std::string& dir,
                                                            const RocksDbOptions& options) {
  absl::StatusOr<DirectoryLock> lock = DirectoryLock::Acquire(dir);
  if (!lock.ok()) return lock.status();
  RocksDbOptions waiting = options;
  waiting.shortage = std::make_shared<Shortage>(options.logger);
  absl::StatusOr<std::unique_ptr<RocksDb>> db = OpenRocksDb(dir, waiting);
  if (!db.ok()) return db.status();
  absl::StatusOr<Superblock> superblock = ReadSuperblock(**db);
  if (!superblock.ok()) return Explain(dir, superblock.status());
  const absl::StatusOr<uint64_t> last_index = LastIndexOf(**db, *superblock);
  if (!last_index.ok()) return Explain(dir, last_index.status());
  if (absl::Status s = CheckAgainstMark(dir, {superblock->serial, *last_index}); !s.ok())
    return Explain(dir, s);
  if (absl::Status s = MarkLostWrites(dir, *lock, **db, options.logger); !s.ok()) return s;
  auto storage =
      std::make_unique<RocksDbStorage>(dir, *std::move(lock), *std::move(db), waiting.shortage,
                                       *std::move(superblock), *last_index, options.logger);
  if (absl::Status s = storage->Init(); !s.ok()) return Explain(dir, s);
  return storage;
}

}  // namespace vigil::engine
