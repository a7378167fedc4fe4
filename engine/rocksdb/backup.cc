#include "engine/rocksdb/backup.h"

#include <sys/stat.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <memory>
#include <system_error>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "engine/base/durable_file.h"
#include "engine/rocksdb/blobs.h"
#include "engine/rocksdb/files/backup_files.h"
#include "engine/rocksdb/files/directory.h"
#include "engine/rocksdb/files/schema.h"
#include "engine/rocksdb/log_tables.h"
#include "engine/rocksdb/open.h"
#include "engine/rocksdb/wal/synced_mark.h"
#include "rocksdb/convenience.h"
#include "rocksdb/utilities/checkpoint.h"
#include "rocksdb/write_batch.h"

namespace vigil::engine {
namespace {

using schema::kBackupFile;

absl::Status Refused(const std::string& dir, const std::string& why) {
  return absl::FailedPreconditionError(absl::StrCat("'", dir, "' ", why));
}

absl::Status DamagedBackup(const std::string& dir, const std::string& why) {
  return absl::DataLossError(
      absl::StrCat("the backup in '", dir, "' is damaged: ", why, "; restore another backup"));
}

// Removes slashes at the end, so that a suffix can be added to the name.
std::string WithoutSlash(std::string dir) {
  while (dir.size() > 1 && dir.back() == '/') dir.pop_back();
  return dir;
}

// Removes `dir` if it is an empty directory, so that it can be made anew.
// Refuses it if it is anything else that exists.
absl::Status RequireAbsent(const std::string& dir) {
  std::error_code error;
  const std::filesystem::path parent = std::filesystem::path(dir).parent_path();
  if (!parent.empty() && !std::filesystem::is_directory(parent, error))
    return Refused(dir, "cannot be created: its parent does not exist");
  // Refuse a symbolic link. It would be replaced by a directory, and the files would not go to the
  // disk that it points to.
  if (std::filesystem::is_symlink(dir, error))
    return Refused(dir, "is a symbolic link: name the directory itself");
  if (!std::filesystem::exists(dir, error) && !error) return absl::OkStatus();
  if (!std::filesystem::is_directory(dir, error)) return Refused(dir, "is not a directory");
  if (!std::filesystem::is_empty(dir, error) || error)
    return Refused(dir, "is not empty: choose a new or an empty directory");
  std::filesystem::remove(dir, error);
  return error ? Refused(dir, error.message()) : absl::OkStatus();
}

// What a copy of the database holds.
struct CopiedState {
  Superblock superblock;
  uint64_t last_index = 0;
  std::string replay_begin;  // See ReplayBeginOf().
  bool has_old_log = false;  // True if the log may have rows before `replay_begin`.
};

absl::StatusOr<CopiedState> ReadCopy(const std::string& dir) {
  const auto db = OpenRocksDbReadOnly(dir);
  if (!db.ok()) return db.status();
  const auto superblock = ReadSuperblock(**db);
  if (!superblock.ok()) return superblock.status();
  const auto last_index = LastIndexOf(**db, *superblock);
  if (!last_index.ok()) return last_index.status();
  const auto begin = ReplayBeginOf(BlobCursor(**db, *superblock), *superblock);
  if (!begin.ok()) return begin.status();
  const auto rows = (*db)->Iterate((*db)->log());
  rows->SeekToFirst();
  const bool has_old_log = rows->Valid() ? rows->key().compare(*begin) < 0 : !rows->status().ok();
  return CopiedState{*superblock, *last_index, *begin, has_old_log};
}

// Removes the log before the snapshot from the copy in `dir`. The tables that the copy shares with
// the node are only unlinked, never changed.
absl::Status DropOldLog(const std::string& dir, const CopiedState& copy) {
  // The copy's write-ahead log may have a torn end, which is cut off only if SYNCED exists.
  if (absl::Status s = SyncedMark::Create(dir); !s.ok()) return s;
  const auto opened = OpenRocksDb(dir, RocksDbOptions());
  if (!opened.ok()) return opened.status();
  RocksDb& db = **opened;
  Superblock superblock = copy.superblock;
  superblock.log_begin = copy.replay_begin;
  ++superblock.serial;
  rocksdb::WriteBatch batch;
  PutSuperblock(db, superblock, batch);
  rocksdb::Status s = db.WriteDurably(batch);
  if (s.ok()) s = EraseLogBefore(db, superblock.log_begin);
  if (s.ok()) s = db->Flush({}, {db.main(), db.log()});
  return schema::ToStatus(s);
}

// Removes the files that only an open database needs. REQUIRES: all rows are in tables.
absl::Status RemoveWorkingFiles(const std::string& dir) {
  const auto names = ListDirectory(dir);
  if (!names.ok()) return names.status();
  absl::Status status;
  for (const std::string& name : *names) {
    if (name == "LOCK" || name == "IDENTITY" || name == SyncedMark::kFileName ||
        name.ends_with(".log") || name.ends_with(".dbtmp"))
      status.Update(RemoveTree(dir + "/" + name));
  }
  return status;
}

// Verifies RocksDB's checksums if `path` is a table. The backup's own checksum cannot detect damage
// that the table had before the backup.
absl::Status CheckIfTable(const std::string& path) {
  if (!path.ends_with(".sst")) return absl::OkStatus();
  return schema::ToStatus(
      rocksdb::VerifySstFileChecksum(rocksdb::Options(), rocksdb::EnvOptions(), path));
}

// Adds the files of `dir` to the manifest, and makes them durable.
absl::Status MeasureFiles(const std::string& dir, TaskRegistry& tasks, const Limit& limit,
                          BackupManifest& manifest) {
  const auto names = ListDirectory(dir);
  if (!names.ok()) return names.status();
  uint64_t total = 0;
  std::error_code ignored;
  for (const std::string& name : *names)
    total += std::filesystem::file_size(dir + "/" + name, ignored);
  TaskRegistry::Task task(tasks, "backup", KeysIn(manifest.labels), total);
  for (const std::string& name : *names) {
    auto file = MeasureFile(dir, name, /*sync=*/true, limit, task);
    if (!file.ok()) return file.status();
    if (absl::Status s = CheckIfTable(dir + "/" + name); !s.ok()) return s;
    manifest.files.push_back(*std::move(file));
  }
  return SyncDirectory(dir);
}

// Checks that a file is as it was written.
absl::Status CheckFile(const std::string& dir, const BackupFile& written,
                       const absl::StatusOr<BackupFile>& read) {
  if (absl::IsNotFound(read.status()))
    return DamagedBackup(dir, absl::StrCat("'", written.name, "' is missing"));
  if (!read.ok()) return read.status();
  if (*read == written) return absl::OkStatus();
  return DamagedBackup(dir, absl::StrCat("'", written.name, "' has changed since the backup"));
}

absl::Status CheckLabels(const std::string& dir, const MetaMap& labels, const MetaMap& expected) {
  for (const auto& [name, value] : expected) {
    const auto label = labels.find(name);
    if (label == labels.end()) return Refused(dir, absl::StrCat("is a backup without a ", name));
    if (!label->second.empty() && label->second != value) {
      return Refused(
          dir, absl::StrCat("is a backup of ", name, " '", label->second, "', not '", value, "'"));
    }
  }
  return absl::OkStatus();
}

// Opens the copy, which shows that it can be opened, and deletes the values that identify the old
// node.
absl::Status DropMeta(const std::string& dir, const std::vector<std::string>& names) {
  const auto db = OpenRocksDb(dir, RocksDbOptions());
  if (!db.ok()) return db.status();
  auto superblock = ReadSuperblock(**db);
  if (!superblock.ok()) return superblock.status();
  for (const std::string& name : names) superblock->meta.erase(name);
  ++superblock->serial;
  rocksdb::WriteBatch batch;
  PutSuperblock(**db, *superblock, batch);
  return schema::ToStatus((*db)->WriteDurably(batch));
}

absl::Status CopyAll(const BackupManifest& manifest, const RestoreRequest& request,
                     const std::string& to, TaskRegistry& tasks, const Limit& limit) {
  TaskRegistry::Task task(tasks, "restore", KeysIn(manifest.labels), manifest.bytes());
  for (const BackupFile& file : manifest.files) {
    const auto copied = CopyFile(request.backup_dir, to, file.name, limit, task);
    if (absl::Status s = CheckFile(request.backup_dir, file, copied); !s.ok()) return s;
  }
  // Create a file SYNCED that declares nothing as synced, so that opening may truncate the
  // write-ahead log. The log of a backup that was made during writes may have a torn end.
  if (absl::Status s = SyncedMark::Create(to); !s.ok()) return s;
  if (absl::Status s = DropMeta(to, request.dropped_meta); !s.ok()) return s;
  return SyncDirectory(to);
}

}  // namespace

// RocksDB makes a checkpoint world-readable, so the checkpoint is built in a private folder.
absl::Status CopyDatabase(const RocksDb& db, const std::string& dir) {
  const std::string folder = dir + ".tmp";
  std::error_code error;
  if (std::filesystem::exists(folder, error))
    return Refused(folder, "is needed for the backup, and exists: remove it");
  if (absl::Status s = RequireAbsent(dir); !s.ok()) return s;
  if (mkdir(folder.c_str(), S_IRWXU) != 0)
    return Refused(folder, absl::StrCat("cannot be created: ", std::strerror(errno)));
  const absl::Cleanup remove = [&] { RemoveTree(folder).IgnoreError(); };

  rocksdb::Checkpoint* made = nullptr;
  const rocksdb::Status can = rocksdb::Checkpoint::Create(db.get(), &made);
  if (!can.ok()) return schema::ToStatus(can);
  const std::unique_ptr<rocksdb::Checkpoint> checkpoint(made);
  const std::string copy = folder + "/copy";
  const rocksdb::Status copied = checkpoint->CreateCheckpoint(copy);
  if (!copied.ok()) return schema::ToStatus(copied);
  std::filesystem::permissions(copy, std::filesystem::perms::owner_all, error);
  // An error from setting the permissions is ignored, because not every file system has
  // permissions.
  std::filesystem::rename(copy, dir, error);
  return error ? Refused(dir, error.message()) : absl::OkStatus();
}

absl::StatusOr<BackupManifest> CreateBackup(const RocksDb& db, const std::string& backup_dir,
                                            const MetaMap& labels, TaskRegistry& tasks,
                                            const Limit& limit) {
  const std::string dir = WithoutSlash(backup_dir);
  if (absl::Status s = limit.Check(); !s.ok()) return s;
  const auto before = ReadSuperblock(db);
  if (!before.ok()) return before.status();
  if (absl::Status s = CopyDatabase(db, dir); !s.ok()) return s;

  auto remove = absl::MakeCleanup([&] { RemoveTree(dir).IgnoreError(); });
  const auto copy = ReadCopy(dir);
  if (!copy.ok()) return copy.status();
  if (copy->superblock.snapshot_generation != before->snapshot_generation) {
    // Start over, because a new snapshot was committed during the copy. Its tables bypass the
    // write-ahead log, so the copy may lack some of them.
    std::move(remove).Invoke();
    return CreateBackup(db, backup_dir, labels, tasks, limit);
  }
  if (copy->has_old_log) {
    if (absl::Status s = DropOldLog(dir, *copy); !s.ok()) return s;
    if (absl::Status s = RemoveWorkingFiles(dir); !s.ok()) return s;
  }
  BackupManifest manifest;
  manifest.labels = labels;
  manifest.checkpoint = copy->superblock.snapshot.begin_index;
  manifest.last_index = copy->last_index;
  if (absl::Status s = MeasureFiles(dir, tasks, limit, manifest); !s.ok()) return s;
  absl::Status s = limit.Check();
  if (!s.ok()) return s;
  s = ReplaceFile(dir + "/" + kBackupFile, EncodeBackupManifest(manifest));
  if (!s.ok()) return s;
  if (s = SyncNameOf(dir); !s.ok()) return s;
  std::move(remove).Cancel();
  return manifest;
}

bool IsDataDir(const std::string& dir) {
  std::error_code unknown;  // Ignored: reading the manifest then reports the problem.
  return std::filesystem::exists(dir + "/" + SyncedMark::kFileName, unknown) &&
         !std::filesystem::exists(dir + "/" + kBackupFile, unknown);
}

absl::StatusOr<BackupManifest> ReadBackupManifest(const std::string& dir) {
  const auto text = ReadWholeFile(dir, kBackupFile);
  if (absl::IsNotFound(text.status()))
    return Refused(dir, "holds no backup, or one that was not finished");
  if (!text.ok()) return text.status();
  auto manifest = DecodeBackupManifest(*text);
  if (absl::IsDataLoss(manifest.status()))
    return DamagedBackup(dir, std::string(manifest.status().message()));
  if (!manifest.ok())
    return Refused(dir, absl::StrCat("is not usable: ", manifest.status().message()));
  return manifest;
}

absl::StatusOr<BackupManifest> VerifyBackup(const std::string& dir, TaskRegistry& tasks,
                                            const Limit& limit) {
  if (absl::Status s = limit.Check(); !s.ok()) return s;
  auto manifest = ReadBackupManifest(dir);
  if (!manifest.ok()) return manifest;
  TaskRegistry::Task task(tasks, "verify", KeysIn(manifest->labels), manifest->bytes());
  for (const BackupFile& file : manifest->files) {
    const auto read = MeasureFile(dir, file.name, /*sync=*/false, limit, task);
    if (absl::Status s = CheckFile(dir, file, read); !s.ok()) return s;
  }
  return manifest;
}

absl::Status CreateDataDir(const std::string& data_dir, const Limit& limit,
                           absl::FunctionRef<absl::Status(const std::string& scratch)> fill) {
  const std::string dir = WithoutSlash(data_dir);
  if (absl::Status s = RequireAbsent(dir); !s.ok()) return s;
  const std::string claimed = dir + ".restoring";
  const auto claim = ClaimDirectory(claimed);
  if (!claim.ok()) return claim.status();
  const absl::Cleanup remove = [&] { RemoveTree(claimed).IgnoreError(); };
  // Give `fill` a subdirectory. `fill` may open a storage, which locks its own directory, and
  // `claimed` is already locked by this function.
  const std::string scratch = claimed + "/data";
  if (absl::Status s = fill(scratch); !s.ok()) return s;
  if (absl::Status s = limit.Check(); !s.ok()) return s;
  return RenameDurably(scratch, dir);
}

absl::StatusOr<BackupManifest> RestoreBackup(const RestoreRequest& request, TaskRegistry& tasks,
                                             const Limit& limit) {
  if (absl::Status s = limit.Check(); !s.ok()) return s;
  auto manifest = ReadBackupManifest(request.backup_dir);
  if (!manifest.ok()) return manifest;
  absl::Status s = CheckLabels(request.backup_dir, manifest->labels, request.expected_labels);
  if (!s.ok()) return s;
  const std::string dir = WithoutSlash(request.data_dir);
  if (s = RequireAbsent(dir); !s.ok()) return s;

  const std::string copy = dir + ".restoring";
  const auto claim = ClaimDirectory(copy);
  if (!claim.ok()) return claim.status();
  auto remove = absl::MakeCleanup([&] { RemoveTree(copy).IgnoreError(); });
  if (s = CopyAll(*manifest, request, copy, tasks, limit); !s.ok()) return s;
  if (s = limit.Check(); !s.ok()) return s;
  if (s = RenameDurably(copy, dir); !s.ok()) return s;
  std::move(remove).Cancel();
  return manifest;
}

}  // namespace vigil::engine
