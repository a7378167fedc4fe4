#include "engine/rocksdb/open.h"

#include <algorithm>
#include <atomic>
#include <cstdarg>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "engine/base/random.h"
#include "engine/rocksdb/files/backup_files.h"
#include "engine/rocksdb/files/ballast.h"
#include "engine/rocksdb/files/direct_tables.h"
#include "engine/rocksdb/files/directory.h"
#include "engine/rocksdb/files/formats.h"
#include "engine/rocksdb/files/private_files.h"
#include "engine/rocksdb/files/retrying_files.h"
#include "engine/rocksdb/files/schema.h"
#include "engine/rocksdb/files/volume.h"
#include "engine/rocksdb/own_files.h"
#include "engine/rocksdb/superblock.h"
#include "engine/rocksdb/wal/manifest.h"
#include "engine/rocksdb/wal/synced_mark.h"
#include "engine/rocksdb/wal/wal_markers.h"
#include "engine/rocksdb/wal/wal_stamps.h"
#include "rocksdb/convenience.h"
#include "rocksdb/env.h"
#include "rocksdb/options.h"
#include "rocksdb/write_batch.h"

namespace vigil::engine {
namespace {

using rocksdb::WALRecoveryMode;

class NullLogger final : public rocksdb::Logger {
 public:
  using rocksdb::Logger::Logv;
  void Logv(const char*, va_list) override {}
};

rocksdb::DBOptions DatabaseOptions(WALRecoveryMode mode, rocksdb::Env* env) {
  rocksdb::DBOptions options = PinnedDatabaseOptions();
  options.env = env;
  options.create_if_missing = true;
  options.create_missing_column_families = true;
  options.wal_recovery_mode = mode;
  // Make RocksDB flush the writes that it recovers from the write-ahead log to synced tables at
  // once. After a killed process, the write-ahead log may exist only in the page cache.
  options.avoid_flush_during_recovery = false;
  // Spreads the write-back, so that an fsync finds little left to do.
  options.wal_bytes_per_sync = 1 << 20;
  options.bytes_per_sync = 1 << 20;
  // Keep the database's id out of the manifest, so that a restored backup gets a new id. Each batch
  // in the write-ahead log notes how far the log was synced, and a note counts only under the id
  // that wrote it (wal_stamps.h). A backup may copy a log that is still growing, so its notes may
  // claim writes that the copy lacks. The backup would then be reported as damaged.
  options.write_dbid_to_manifest = false;
  options.max_background_jobs = 2;
  // Limit the open tables. A long log has thousands, and they share the file descriptors of the
  // application, which often has only 1,024.
  options.max_open_files = 64;
  // Give the table cache few shards, because the limit of open files is divided among them.
  options.table_cache_numshardbits = 2;
  options.avoid_unnecessary_blocking_io = true;
  // No info log: on a full disk, RocksDB's file for it trips an assertion, which ends the process.
  // Errors come back as a status anyway.
  options.info_log = std::make_shared<NullLogger>();
  options.stats_dump_period_sec = 0;
  options.stats_persist_period_sec = 0;
  return options;
}

rocksdb::ColumnFamilyOptions LogFamily(rocksdb::ColumnFamilyOptions log, int memtables_max) {
  // Split the log's write buffers into more and smaller memtables. With only two memtables, one
  // late flush would stall appends to the log, and so also a replica's stream. A smaller flush also
  // keeps other threads off the CPU for less time.
  constexpr int kMemtablesPerBuffer = 4;
  log.write_buffer_size /= kMemtablesPerBuffer;
  log.max_write_buffer_number = memtables_max;
  log.level0_slowdown_writes_trigger *= kMemtablesPerBuffer;
  log.level0_stop_writes_trigger *= kMemtablesPerBuffer;
  // The log's tables do not overlap. They move to level 1 at once, where they can be deleted whole,
  // and stay there.
  log.level0_file_num_compaction_trigger = 1;
  log.max_bytes_for_level_base = uint64_t{1} << 44;
  return log;
}

// Returns the options of the snapshot's column family. It needs no compactions, because its tables
// are ingested and deleted whole (snapshot_tables.h).
rocksdb::ColumnFamilyOptions StateFamily(rocksdb::ColumnFamilyOptions state) {
  state.disable_auto_compactions = true;
  state.target_file_size_base = 4 * state.write_buffer_size;
  return state;
}

std::vector<rocksdb::ColumnFamilyDescriptor> Families(const RocksDbOptions& options,
                                                      uint64_t unit) {
  rocksdb::ColumnFamilyOptions all = PinnedFamilyOptions();
  all.write_buffer_size = std::min<uint64_t>(options.write_buffer_bytes, unit);
  // Keep compactions small, because each has its input and its output on disk at the same time.
  all.target_file_size_base = unit;
  all.max_compaction_bytes = 4 * unit;
  return {{rocksdb::kDefaultColumnFamilyName, all},
          {schema::kLogFamily, LogFamily(all, options.log_memtables_max)},
          {schema::kStateFamily, StateFamily(all)}};
}

std::shared_ptr<rocksdb::FileSystem> FileSystemOf(const RocksDbOptions& options) {
  return options.file_system != nullptr ? options.file_system : rocksdb::FileSystem::Default();
}

// Notes whether the size of a file that exists could not be read. RocksDB reports that I/O error as
// corruption when it opens a database.
class SizeErrors final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  const char* Name() const override { return "VigilSizeErrors"; }
  rocksdb::IOStatus GetFileSize(const std::string& path, const rocksdb::IOOptions& options,
                                uint64_t* size, rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus got = target()->GetFileSize(path, options, size, debug);
    if (!got.ok() && !got.IsPathNotFound()) seen_ = true;
    return got;
  }

  bool seen() const { return seen_; }

 private:
  std::atomic<bool> seen_ = false;
};

struct Opened {
  rocksdb::Status status;
  std::unique_ptr<RocksDb> db = {};
};

// `main_only` opens only the default column family, without the log and the snapshot.
// REQUIRES: `read_only` is true if `main_only` is.
Opened OpenWith(const std::string& dir, const RocksDbOptions& options, WALRecoveryMode mode,
                bool read_only, bool main_only = false) {
  const auto size_errors = std::make_shared<SizeErrors>(FileSystemOf(options));
  std::shared_ptr<rocksdb::FileSystem> below = std::make_shared<PrivateFiles>(size_errors);
  if (options.shortage) below = NewRetryingFiles(below, dir, options.shortage);
  const auto tables = std::make_shared<DirectTables>(below);
  auto files = std::make_shared<WalFiles>(tables, dir);
  auto env = std::make_unique<RocksDbJobs>(files);
  rocksdb::DBOptions how = DatabaseOptions(mode, env.get());
  how.listeners.push_back(tables->listener());
  // Scale RocksDB's files to the disk, so that their overhead cannot fill a small disk. `unit` is a
  // 64th of the volume, and at most 16 MiB. DiskBudget limits the live data separately.
  const uint64_t unit = VolumeUnitBytes(dir);
  // This limit also bounds the time to open the database, which replays the write-ahead log.
  how.max_total_wal_size = unit + unit / 2;
  how.max_manifest_file_size = unit / 4;
  // Keep the file buffer small: each thread that writes a file has one, and malloc retains it.
  how.writable_file_max_buffer_size =
      std::clamp<size_t>(options.write_buffer_bytes / 16, 256 << 10, 1 << 20);
  // Disable preallocation, which would take a whole write buffer of disk space for each log file.
  how.allow_fallocate = false;
  auto families = Families(options, unit);
  if (main_only) families.resize(1);

  DbPointer db = nullptr;
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  const rocksdb::Status status =
      read_only ? rocksdb::DB::OpenForReadOnly(how, dir, families, &handles, &db)
                : rocksdb::DB::Open(how, dir, families, &handles, &db);
  if (status.IsCorruption() && size_errors->seen())
    return {rocksdb::Status::IOError(status.getState())};
  if (!status.ok()) return {status};
  auto opened = std::make_unique<RocksDb>(std::move(files), std::move(env), std::move(db),
                                          std::move(handles));
  // Check for a failed write of the write-ahead log, which WalFiles hides from RocksDB.
  if (const absl::Status failure = opened->wal_files().failure(); !failure.ok())
    return {rocksdb::Status::IOError(std::string(failure.message()))};
  return {status, std::move(opened)};
}

// Converts an error from opening RocksDB. Only corrupt bytes and missing files are reported as
// damage (kDataLoss), because a node stops using a directory that it believes to be damaged.
absl::Status CannotOpen(const std::string& dir, const rocksdb::Status& s) {
  if (IsShortage(s)) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "data_dir '", dir, "' cannot be opened now: ", s.ToString(),
        "; its data are intact: free disk space, descriptors or memory, and try again"));
  }
  if (s.IsCorruption() || s.IsPathNotFound()) return DirectoryDamaged(dir, s.ToString());
  return absl::Status(
      s.IsNotSupported() ? absl::StatusCode::kFailedPrecondition : absl::StatusCode::kInternal,
      absl::StrCat("data_dir '", dir, "' cannot be opened: ", s.ToString()));
}

// Refuses tables in the format of a newer RocksDB. Vigil 0.4 may have written them, because it used
// RocksDB's defaults. RocksDB opens a table only when it needs it, so all tables are checked here.
absl::Status CheckTableFormats(const std::string& dir) {
  const auto names = ListDirectory(dir);
  if (!names.ok()) return names.status();
  for (const std::string& name : *names) {
    if (!name.ends_with(".sst")) continue;
    if (const auto format = UnsupportedFormatOf(dir + "/" + name)) {
      return absl::FailedPreconditionError(absl::StrCat(
          "'", dir, "' has the table ", name, " of RocksDB's format ", *format, ", which RocksDB ",
          ROCKSDB_MAJOR, ".", ROCKSDB_MINOR,
          " cannot read. The data are not damaged: use a build of Vigil with a newer RocksDB"));
    }
  }
  return absl::OkStatus();
}

absl::Status Foreign(const std::string& dir, const std::string& why) {
  return absl::FailedPreconditionError(
      absl::StrCat("data_dir '", dir, "' does not belong to a node: ", why));
}

absl::Status OfUnknownFormat(const std::string& dir, const std::string& format) {
  return absl::FailedPreconditionError(absl::StrCat(
      "data_dir '", dir, "' is of ", format, ", but this version reads format ", schema::kFormatNow,
      " only. The directory is not damaged: start the version of Vigil that wrote it. A node "
      "cannot be rolled back after the upgrade of its group was finished"));
}

absl::Status CheckFormatName(const std::string& dir, const std::string& format) {
  if (format == schema::kFormatNow) return absl::OkStatus();
  if (!schema::IsOldFormat(format)) return OfUnknownFormat(dir, "format " + format);
  return absl::FailedPreconditionError(absl::StrCat(
      "data_dir '", dir, "' is of format ", format,
      ", which must be migrated. The directory is not damaged, and nothing was changed. Stop all "
      "nodes, and run `vigil-cli restore OLD_DIR NEW_DIR` to make a directory for this version"));
}

// Returns true if one of RocksDB's tools, or another machine, has the database open. RocksDB
// reports a held lock only in the text of its error, so this function tries the lock itself.
bool IsInUse(const std::string& dir) {
  rocksdb::Env* env = rocksdb::Env::Default();
  rocksdb::FileLock* lock = nullptr;
  const std::string path = dir + "/LOCK";
  if (!env->FileExists(path).ok()) return false;
  if (!env->LockFile(path, &lock).ok()) return true;
  env->UnlockFile(lock);
  return false;
}

// Fixes the permissions of files that PrivateFiles has not created: files that were copied into
// `dir`, and LOCK, which RocksDB creates in its own way.
absl::Status MakeOurFilesPrivate(const std::string& dir) {
  const auto names = ListDirectory(dir);
  if (!names.ok()) return names.status();
  for (const std::string& name : *names) {
    if (KindOfFile(name) == FileKind::kStorage) MakePrivate(dir + "/" + name);
  }
  return absl::OkStatus();
}

bool IsEmpty(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family) {
  const std::unique_ptr<rocksdb::Iterator> it(db->NewIterator(rocksdb::ReadOptions(), family));
  it->SeekToFirst();
  return !it->Valid() && it->status().ok();
}

// Refuses a directory that belongs to something else, before anything in it is changed. An empty
// database is accepted: a node that died while it made its database leaves one.
absl::Status CheckOwner(const std::string& dir, const RocksDbOptions& given) {
  const auto names = ListDirectory(dir);
  if (!names.ok()) return names.status();
  const auto has = [&](const char* name) { return std::ranges::binary_search(*names, name); };
  if (has(schema::kBackupFile)) {
    return absl::FailedPreconditionError(
        absl::StrCat("data_dir '", dir, "' is a backup: restore it elsewhere"));
  }
  if (!has("CURRENT")) {
    bool has_data = false;
    // Tolerate unknown files if SYNCED, or the folder of an earlier repair, shows that the directory
    // is a node's. A repair moves only the storage's own files.
    const bool was_ours = SyncedMark::Read(dir).has_value() ||
                          std::ranges::count(*names, FileKind::kDamaged, KindOfFile) > 0;
    for (const std::string& name : *names) {
      if (KindOfFile(name) == FileKind::kForeign && !was_ours)
        return Foreign(dir, "there is a file " + name);
      // These files are created only after CURRENT, so they show that CURRENT was lost.
      has_data = has_data || name.ends_with(".log") || name.ends_with(".sst") ||
                 name == SyncedMark::kFileName;
    }
    // Report data without CURRENT as damage. RocksDB would begin a new database and delete them.
    return has_data ? DirectoryDamaged(dir, "the file CURRENT is missing") : absl::OkStatus();
  }
  std::vector<std::string> families;
  const std::unique_ptr<rocksdb::Env> env = rocksdb::NewCompositeEnv(FileSystemOf(given));
  const rocksdb::DBOptions options =
      DatabaseOptions(WALRecoveryMode::kPointInTimeRecovery, env.get());
  if (!rocksdb::DB::ListColumnFamilies(options, dir, &families).ok()) {
    return absl::OkStatus();  // Opening the database will report the error.
  }
  for (const std::string& family : families) {
    if (family != rocksdb::kDefaultColumnFamilyName && family != schema::kLogFamily &&
        family != schema::kStateFamily) {
      return has(SyncedMark::kFileName)
                 ? OfUnknownFormat(dir, "a format with a column family " + family)
                 : Foreign(dir, "a RocksDB database with a column family " + family);
    }
  }
  if (families.size() == 3) return absl::OkStatus();
  DbPointer opened = nullptr;
  rocksdb::Options plain(options, PinnedFamilyOptions());
  if (!rocksdb::DB::OpenForReadOnly(plain, dir, &opened).ok()) return absl::OkStatus();
  const std::unique_ptr<rocksdb::DB> db(std::move(opened));
  if (IsEmpty(db.get(), db->DefaultColumnFamily())) return absl::OkStatus();
  return Foreign(dir, "another RocksDB database");
}

// Refuses a directory of an unknown format before anything in it is changed, and before the checks
// for damage, which hold only for the known formats. If the format cannot be read here, the opening
// that follows says why.
absl::Status CheckFormatIsKnown(const std::string& dir, const RocksDbOptions& options) {
  const Opened opened = OpenWith(dir, options, WALRecoveryMode::kPointInTimeRecovery,
                                 /*read_only=*/true, /*main_only=*/true);
  std::string format;
  if (!opened.status.ok() ||
      !(*opened.db)->Get({}, opened.db->main(), schema::kFormat, &format).ok())
    return absl::OkStatus();
  if (absl::Status s = CheckFormatName(dir, format); !s.ok()) return s;
  const absl::StatusOr<Superblock> superblock = ReadSuperblock(*opened.db);
  if (!superblock.ok() || options.check_meta == nullptr) return absl::OkStatus();
  return options.check_meta(superblock->meta);
}

// Checks that everything that was synced is readable: up to the sequence number in the file SYNCED,
// and up to `stamped`, the highest sync stamp in the log (wal_stamps.h).
absl::Status CheckSynced(const std::string& dir, const RocksDb& db, uint64_t stamped = 0) {
  const uint64_t there = db->GetLatestSequenceNumber();
  const uint64_t synced =
      std::max(SyncedMark::Read(dir).value_or(SyncedMark::Value{}).sequence, stamped);
  if (there >= synced) return absl::OkStatus();
  return DirectoryDamaged(
      dir, absl::StrCat("only ", there, " of ", synced, " synced changes are readable"));
}

// Called if the write-ahead log has a corrupt record. Checks that truncating the log at that record
// would lose only writes that were never synced.
absl::Status CheckBreak(const std::string& dir, const RocksDbOptions& options) {
  const Opened cut = OpenWith(dir, options, WALRecoveryMode::kPointInTimeRecovery,
                              /*read_only=*/true);
  if (!cut.status.ok()) return CannotOpen(dir, cut.status);
  if (const auto mark = ReadWholeFile(dir, SyncedMark::kFileName);
      !mark.ok() && !absl::IsNotFound(mark.status()))
    return mark.status();
  if (!SyncedMark::Read(dir).has_value()) {
    return DirectoryDamaged(dir,
                            "the log is broken, and the file SYNCED, which says how much of it was "
                            "synced, is missing or damaged");
  }
  const auto stamped = WalStamps(*cut.db->get()).HighestIn(dir);
  if (!stamped.ok()) return stamped.status();
  return CheckSynced(dir, *cut.db, *stamped);
}

// Writes the format into a new database, or checks that of an old one.
absl::Status CheckFormat(const std::string& dir, RocksDb& db) {
  std::string format;
  const rocksdb::Status got = db->Get(rocksdb::ReadOptions(), db.main(), schema::kFormat, &format);
  if (got.ok()) return CheckFormatName(dir, format);
  if (!got.IsNotFound()) return CannotOpen(dir, got);
  // Only a new database may lack the format row. If anything was synced or stored, report damage.
  if (SyncedMark::Read(dir) != SyncedMark::Value{} || !IsEmpty(db.get(), db.log()) ||
      ReadSuperblock(db).ok())
    return DirectoryDamaged(dir, "the row that names its format is missing");
  if (!IsEmpty(db.get(), db.main())) return Foreign(dir, "another RocksDB database");
  rocksdb::WriteBatch batch;
  batch.Put(db.main(), schema::kFormat, schema::kFormatNow);
  PutSuperblock(db, {.snapshot = {.hash_seed = RandomFromSystem(), .stored_at = absl::Now()}},
                batch);
  return schema::ToStatus(db.WriteDurably(batch));
}

}  // namespace

rocksdb::Status RocksDb::WriteDurably(rocksdb::WriteBatch& batch) {
  rocksdb::WriteOptions durable;
  durable.sync = true;
  jobs().Begin();
  const rocksdb::Status written = db_->Write(durable, &batch);
  const absl::Status hidden = wal_files().failure();
  return hidden.ok() ? written : rocksdb::Status::IOError(std::string(hidden.message()));
}

rocksdb::Status RocksDb::DeleteTables(rocksdb::ColumnFamilyHandle* family, const std::string& begin,
                                      const std::string& end) {
  const rocksdb::Slice from(begin), to(end);
  const rocksdb::Status deleted =
      rocksdb::DeleteFilesInRange(get(), family, &from, &to, /*include_end=*/false);
  // After a failure, disable file deletions, as RocksDB itself does after any other failed write to
  // its manifest. When RocksDB recovers from a full disk, it asserts that deletions are disabled.
  if (!deleted.ok()) db_->DisableFileDeletions().PermitUncheckedError();
  return deleted;
}

absl::StatusOr<std::unique_ptr<RocksDb>> OpenRocksDb(const std::string& dir,
                                                     const RocksDbOptions& options) {
  if (absl::Status s = CheckTableFormats(dir); !s.ok()) return s;
  if (absl::Status s = CheckManifest(dir); !s.ok()) return s;
  if (absl::Status s = CheckOwner(dir, options); !s.ok()) return s;
  if (absl::Status s = CheckFormatIsKnown(dir, options); !s.ok()) return s;
  if (absl::Status s = CheckWalMarkers(dir, *FileSystemOf(options)); !s.ok()) return s;
  Ballast::Drop(dir);
  Opened opened = OpenWith(dir, options, WALRecoveryMode::kAbsoluteConsistency,
                           /*read_only=*/false);
  if (opened.status.IsCorruption()) {
    if (absl::Status s = CheckBreak(dir, options); !s.ok()) return s;
    const std::string torn = opened.status.ToString();
    opened = OpenWith(dir, options, WALRecoveryMode::kPointInTimeRecovery,
                      /*read_only=*/false);
    if (opened.status.ok()) {
      vigil::LogMessage(options.logger, LogSeverity::kWarning,
                        absl::StrCat("data_dir '", dir,
                                     "': the end of the log was torn by a crash, and is cut off; "
                                     "as far as is known, it was never synced (",
                                     torn, ")"));
    }
  }
  if (!opened.status.ok()) {
    if (!IsShortage(opened.status) && IsInUse(dir)) return DirectoryInUse(dir);
    return CannotOpen(dir, opened.status);
  }
  // This check is needed even if no log is broken: a log may end early, or be missing altogether.
  if (absl::Status s = CheckSynced(dir, *opened.db); !s.ok()) return s;
  // The file SYNCED must exist before the first write to the new log, which a power cut may tear.
  if (absl::Status s = SyncedMark::Create(dir); !s.ok()) return s;
  if (absl::Status s = CheckFormat(dir, *opened.db); !s.ok()) return s;
  if (absl::Status s = MakeOurFilesPrivate(dir); !s.ok()) return s;
  return std::move(opened.db);
}

absl::Status CheckLogIsWhole(const std::string& dir) {
  const Opened whole = OpenWith(dir, {}, WALRecoveryMode::kAbsoluteConsistency, /*read_only=*/true);
  return whole.status.IsCorruption() ? CheckBreak(dir, {}) : absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<RocksDb>> OpenRocksDbReadOnly(const std::string& dir) {
  if (absl::Status s = CheckTableFormats(dir); !s.ok()) return s;
  if (absl::Status s = CheckManifest(dir); !s.ok()) return s;
  Opened opened = OpenWith(dir, {}, WALRecoveryMode::kPointInTimeRecovery,
                           /*read_only=*/true);
  if (!opened.status.ok()) return schema::ToStatus(opened.status);
  return std::move(opened.db);
}

}  // namespace vigil::engine
