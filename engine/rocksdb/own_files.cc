#include "engine/rocksdb/own_files.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <vector>

#include "engine/base/durable_file.h"
#include "engine/rocksdb/files/backup_files.h"
#include "engine/rocksdb/files/ballast.h"
#include "engine/rocksdb/files/directory.h"
#include "engine/rocksdb/files/schema.h"
#include "engine/rocksdb/wal/synced_mark.h"

namespace vigil::engine {
namespace {

// Without CURRENT the rest is never opened, and with SYNCED it is not taken for a new directory.
int RankOf(const std::string& name) {
  return name == "CURRENT" ? 0 : name == SyncedMark::kFileName ? 2 : 1;
}

}  // namespace

bool IsOurFile(const std::string& name) {
  return name == "LOCK" || name == "IDENTITY" || name == Ballast::kFileName ||
         name == SyncedMark::kFileName || name.starts_with("LOG") ||
         name.starts_with("MANIFEST-") || name.starts_with("OPTIONS-") ||
         name.ends_with(".log") || name.ends_with(".sst") ||
         name.ends_with(".dbtmp");
}

absl::StatusOr<std::string> SetDamagedFilesAside(const std::string& dir) {
  const absl::StatusOr<DirectoryLock> lock = DirectoryLock::Acquire(dir);
  if (!lock.ok()) return lock.status();
  absl::StatusOr<std::vector<std::string>> names = ListDirectory(dir);
  if (!names.ok()) return names.status();
  std::erase_if(*names, [&](const std::string& name) {
    return !IsOurFile(name) && name != "CURRENT";
  });
  std::ranges::stable_sort(*names, {}, RankOf);

  const std::string folder = dir + "/" + schema::kDamagedFolder;
  const std::string filling = dir + "/" + schema::kDamagedFolderTmp;
  absl::Status moved = RemoveTree(folder);
  if (std::ranges::count(*names, "CURRENT") > 0)
    moved.Update(RemoveTree(filling));
  std::error_code error;  // a rename fails, with its own
  std::filesystem::create_directory(filling, dir, error);
  for (const std::string& name : *names) {
    if (moved.ok())
      moved = RenameDurably(dir + "/" + name, filling + "/" + name);
    if (moved.ok()) moved = SyncDirectory(dir);
  }
  if (moved.ok()) moved = RenameDurably(filling, folder);
  if (!moved.ok()) return moved;
  return folder;
}

}  // namespace vigil::engine
