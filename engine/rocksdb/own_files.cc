#include "engine/rocksdb/own_files.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "engine/base/durable_file.h"
#include "engine/base/owner_files.h"
#include "engine/rocksdb/files/backup_files.h"
#include "engine/rocksdb/files/ballast.h"
#include "engine/rocksdb/files/directory.h"
#include "engine/rocksdb/files/schema.h"
#include "engine/rocksdb/wal/synced_mark.h"

namespace vigil::engine {
namespace {

// Gives the order in which files are moved. CURRENT goes first, so that a half-moved database is
// never opened. SYNCED goes last, so that the rest is not mistaken for a new directory.
int RankOf(const std::string& name) {
  return name == "CURRENT" ? 0 : name == SyncedMark::kFileName ? 2 : 1;
}

bool IsPresent(const std::string& path) {
  std::error_code unknown;  // Ignored: a later rename reports the problem.
  return std::filesystem::exists(path, unknown);
}

// Gives `folder` the first free name of damaged.1, damaged.2 and so on.
absl::Status NumberFolder(const std::string& dir, const std::string& folder) {
  for (int number = 1;; ++number) {
    const std::string path = absl::StrCat(dir, "/", schema::kDamagedFolder, ".", number);
    if (!IsPresent(path)) return RenameDurably(folder, path);
  }
}

bool IsDamagedFolder(const std::string& name) {
  if (name == schema::kDamagedFolder || name == schema::kDamagedFolderTmp) return true;
  const std::string prefix = absl::StrCat(schema::kDamagedFolder, ".");
  return name.starts_with(prefix) && name != prefix &&
         std::ranges::all_of(name.substr(prefix.size()), absl::ascii_isdigit);
}

}  // namespace

FileKind KindOfFile(const std::string& name) {
  if (name == "CURRENT" || name == "LOCK" || name == "IDENTITY" || name == Ballast::kFileName ||
      name == SyncedMark::kFileName || name == absl::StrCat(SyncedMark::kFileName, ".tmp") ||
      name == schema::kFailureMarkFile || name.starts_with("LOG") ||
      name.starts_with("MANIFEST-") || name.starts_with("OPTIONS-") || name.ends_with(".log") ||
      name.ends_with(".sst") || name.ends_with(".dbtmp"))
    return FileKind::kStorage;
  if (IsDamagedFolder(name)) return FileKind::kDamaged;
  if (name == kDroppedFolder || name == kJournalFolder || name == kOwnerLockFile ||
      name == kOwnerSocketFile || name.starts_with(kHostLogFile))
    return FileKind::kNode;
  if (name == "lost+found" || name == ".snapshot" || name == ".snapshots" || name == ".zfs")
    return FileKind::kVolume;
  return FileKind::kForeign;
}

absl::StatusOr<std::string> SetDamagedFilesAside(const std::string& dir) {
  const absl::StatusOr<DirectoryLock> lock = DirectoryLock::Acquire(dir);
  if (!lock.ok()) return lock.status();
  absl::StatusOr<std::vector<std::string>> names = ListDirectory(dir);
  if (!names.ok()) return names.status();
  std::erase_if(*names,
                [&](const std::string& name) { return KindOfFile(name) != FileKind::kStorage; });
  std::ranges::stable_sort(*names, {}, RankOf);

  const std::string folder = dir + "/" + schema::kDamagedFolder;
  const std::string filling = dir + "/" + schema::kDamagedFolderTmp;
  absl::Status moved;
  if (IsPresent(folder)) moved = NumberFolder(dir, folder);
  // A temporary folder may be left from an interrupted move, which is then continued. But if the
  // folder already has a file of the same name as one to be moved, it holds another database. In
  // that case, move the folder out of the way first.
  if (std::ranges::any_of(*names, [&](const std::string& name) {
        return name != "LOCK" && IsPresent(filling + "/" + name);
      }))
    moved.Update(NumberFolder(dir, filling));
  std::error_code error;  // Ignored: the renames below report the problem.
  std::filesystem::create_directory(filling, dir, error);
  for (const std::string& name : *names) {
    if (moved.ok()) moved = RenameDurably(dir + "/" + name, filling + "/" + name);
    if (moved.ok()) moved = SyncDirectory(dir);
  }
  if (moved.ok()) moved = RenameDurably(filling, folder);
  if (!moved.ok()) return moved;
  return folder;
}

bool DamagedFolders::Remove(const std::string& reason) {
  bool removed = false;
  for (const std::string& path : Paths()) {
    if (!RemoveTree(path).ok()) continue;
    removed = true;
    LogMessage(logger_, LogSeverity::kWarning,
               absl::StrCat("the folder '", path,
                            "' with the files from before a repair was removed, because ", reason));
  }
  return removed;
}

std::vector<std::string> DamagedFolders::Paths() const {
  std::vector<std::string> paths;
  const absl::StatusOr<std::vector<std::string>> names = ListDirectory(dir_);
  if (!names.ok()) return paths;
  for (const std::string& name : *names) {
    if (IsDamagedFolder(name)) paths.push_back(dir_ + "/" + name);
  }
  return paths;
}

}  // namespace vigil::engine
