// A backup is a directory with the files of a database as of one moment, and the file BACKUP
// (backup_manifest.h). BACKUP is written last, so a directory without it is not a complete backup.
//
// Tables are hard links where the file system allows it. Such a backup takes little time, and no
// space until the database has rewritten the tables that it shares.
//
// A backup holds the snapshot and the log since that snapshot. The older log, which a node keeps for
// its replicas, is removed from the copy.
//
// A restored node has the data of the old node, but it is another node. So a restore drops the
// metadata entries (named values) with the old node's identity and election state.
//
// Functions that take a `limit` check it after each block of a file and between their steps. If the
// limit is reached, they clean up and return kDeadlineExceeded or kCancelled. Single RocksDB calls
// are not interrupted: opening a database, and making a checkpoint, which copies the tables if the
// backup is on another file system.
#ifndef VIGIL_ENGINE_ROCKSDB_BACKUP_H_
#define VIGIL_ENGINE_ROCKSDB_BACKUP_H_

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "engine/concurrency/limit.h"
#include "engine/stats/task_registry.h"
#include "engine/storage/backup_manifest.h"
#include "engine/storage/storage.h"

namespace vigil::engine {

class RocksDb;

// Makes a backup of `db` in `dir`, while others read and write. `dir` must be empty, or not exist.
// The backup holds everything that was written before the call. After an error nothing is left in
// `dir`.
//   kFailedPrecondition  `dir` is not empty, or its parent does not exist
absl::StatusOr<BackupManifest> CreateBackup(const RocksDb& db, const std::string& dir,
                                            const MetaMap& labels, TaskRegistry& tasks,
                                            const Limit& limit);

// Returns true if `dir` is not a backup, and a node has had it open.
bool IsDataDir(const std::string& dir);

// Reads only the file BACKUP. Returns the errors of VerifyBackup.
absl::StatusOr<BackupManifest> ReadBackupManifest(const std::string& dir);

// Verifies the files of the backup in `dir` by reading every byte of them.
//   kFailedPrecondition  `dir` holds no backup, an unfinished one, or one of another format
//   kDataLoss            the backup is damaged; the message names the file
absl::StatusOr<BackupManifest> VerifyBackup(const std::string& dir, TaskRegistry& tasks,
                                            const Limit& limit);

struct RestoreRequest {
  std::string backup_dir;
  // Must be empty, or not exist. The copy is made in "<data_dir>.restoring"; what an earlier
  // attempt left there is removed first.
  std::string data_dir;
  // The backup must have these labels with these values, or with empty ones; it may have more.
  MetaMap expected_labels;
  // Named values that the restored node does not keep.
  std::vector<std::string> dropped_meta;
};

// Copies a backup to request.data_dir, where a node can open it. The copy is atomic and durable.
// Returns the errors of VerifyBackup, and:
//   kFailedPrecondition  the data_dir is not empty; a label differs
//   kPermissionDenied    the data_dir cannot be written
absl::StatusOr<BackupManifest> RestoreBackup(const RestoreRequest& request, TaskRegistry& tasks,
                                             const Limit& limit);

// Makes the directory `data_dir`, completely or not at all. `fill` gets the path of a scratch
// directory that does not exist yet, and must create it with durable contents. The conditions are
// those of RestoreRequest::data_dir.
absl::Status CreateDataDir(const std::string& data_dir, const Limit& limit,
                           absl::FunctionRef<absl::Status(const std::string& scratch)> fill);

// Creates `dir` as a RocksDB checkpoint of `db` that only its owner can read. This is the first
// step of a backup. Uses `dir`.tmp as a temporary folder. On the same volume the tables are hard
// links.
absl::Status CopyDatabase(const RocksDb& db, const std::string& dir);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_BACKUP_H_
