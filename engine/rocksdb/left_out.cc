// Replaces all other source files of this folder in a build with VIGIL_WITH_ROCKSDB=OFF. It defines
// the functions through which the rest of the library reaches RocksDB. Each refuses its directory,
// and leaves the directory untouched.
#include "absl/strings/str_cat.h"
#include "engine/rocksdb/backup.h"
#include "engine/rocksdb/log_history.h"
#include "engine/rocksdb/own_files.h"
#include "engine/rocksdb/storage.h"

namespace vigil::engine {
namespace {

absl::Status NeedsRocksDb(const char* what, const std::string& dir) {
  return absl::UnimplementedError(absl::StrCat(
      what, " '", dir, "' needs RocksDB, but Vigil was built with VIGIL_WITH_ROCKSDB=OFF"));
}

}  // namespace

absl::StatusOr<std::unique_ptr<Storage>> OpenRocksDbStorage(const std::string& dir, const Logger&,
                                                            size_t, MetaCheck) {
  return NeedsRocksDb("data_dir", dir);
}

absl::StatusOr<std::string> SetDamagedFilesAside(const std::string& dir) {
  return NeedsRocksDb("data_dir", dir);
}

bool IsDataDir(const std::string&) { return false; }

absl::StatusOr<BackupManifest> ReadBackupManifest(const std::string& dir) {
  return NeedsRocksDb("the backup", dir);
}

absl::StatusOr<BackupManifest> VerifyBackup(const std::string& dir, TaskRegistry&, const Limit&) {
  return NeedsRocksDb("the backup", dir);
}

absl::StatusOr<BackupManifest> RestoreBackup(const RestoreRequest& request, TaskRegistry&,
                                             const Limit&) {
  return NeedsRocksDb("the backup", request.backup_dir);
}

absl::StatusOr<std::unique_ptr<LogHistory>> LogHistory::Open(const std::string& dir) {
  return NeedsRocksDb("the log in", dir);
}

}  // namespace vigil::engine
