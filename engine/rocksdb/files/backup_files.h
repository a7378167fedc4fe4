// Operations on the files of a backup: reading with a checksum,
// copying, syncing.
//
// Errors: kInternal with the file and the system's message, unless said otherwise; and the error of
// `limit`, which is checked after each MiB.
#ifndef VIGIL_ENGINE_ROCKSDB_FILES_BACKUP_FILES_H_
#define VIGIL_ENGINE_ROCKSDB_FILES_BACKUP_FILES_H_

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/concurrency/limit.h"
#include "engine/rocksdb/files/directory.h"
#include "engine/stats/task_registry.h"
#include "engine/storage/backup_manifest.h"

namespace vigil::engine {

// Returns the size and the checksum of dir/name, and syncs the file if `sync` is true. Returns
// kNotFound if the file does not exist.
absl::StatusOr<BackupFile> MeasureFile(const std::string& dir, const std::string& name, bool sync,
                                       const Limit& limit, TaskRegistry::Task& task);

// Copies from_dir/name to a new file in to_dir. Its content is durable on return, its name is not.
absl::StatusOr<BackupFile> CopyFile(const std::string& from_dir, const std::string& to_dir,
                                    const std::string& name, const Limit& limit,
                                    TaskRegistry::Task& task);

// Returns the content of dir/name, or kNotFound if the file does not exist.
absl::StatusOr<std::string> ReadWholeFile(const std::string& dir, const std::string& name);

absl::Status RemoveTree(const std::string& dir);

// Creates `dir`, or empties it, and locks it for the caller.
// kFailedPrecondition: somebody else has it locked.
absl::StatusOr<DirectoryLock> ClaimDirectory(const std::string& dir);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_FILES_BACKUP_FILES_H_
