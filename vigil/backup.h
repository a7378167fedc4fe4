// Backups: Admin::Backup makes one while the node serves; the functions here
// check and restore it without a node.
//
// A backup holds everything that was persisted when it was begun. On the file
// system of the data_dir it takes little space, because unchanged files are
// shared. It reads all of them, for their checksums.
//
// Thread-safety: thread-safe. A second restore to the same data_dir is refused
// while the first is under way.
#ifndef VIGIL_BACKUP_H_
#define VIGIL_BACKUP_H_

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/change.h"
#include "vigil/options.h"
#include "vigil/status.h"
#include "vigil/task.h"

#pragma GCC visibility push(default)
namespace vigil {

struct BackupInfo {
  std::string group;     // that was backed up; empty: a private store
  std::string lineage;   // identity of the data set
  LogPosition position;  // the end of its log (WatchOptions::after)
  uint64_t files = 0;
  uint64_t bytes = 0;
  // When it was begun, by its node's clock; the infinite past: not recorded.
  absl::Time created_at = absl::InfinitePast();
  uint64_t keys = 0;  // that the node had then, in all databases
};

// Called with the progress about ten times a second, on a thread other than the
// caller's, until the call returns.
using OnProgress = std::function<void(const TaskStatus&)>;

// Reads every byte of the backup in `dir`, and changes nothing. OK means that
// all of them are as they were written.
//   kFailedPrecondition  `dir` is not a backup, or is unfinished, or has
//                        another format
//   kDataLoss            the backup is damaged; the message names the file
//   kInternal            the disk failed
//   kDeadlineExceeded    options.timeout has passed; kCancelled: options.cancel
absl::StatusOr<BackupInfo> VerifyBackup(const std::string& dir,
                                        const OnProgress& on_progress = nullptr,
                                        const TaskOptions& options = {});

// Restores the backup in `dir` to node.data_dir, completely or not at all. (If
// the process dies at the very end, Node::Open refuses the data_dir: remove it,
// and restore again.) The data_dir must be missing or empty. It must not be a
// mount point, because a copy made beside it is renamed to it. The node that is
// opened on it has the data and a new identity. Its group forms once all of
// node.members are running, each of them empty or restored in the same way; the
// one with the newest data becomes master. `node` has no `join`, but any of the
// nodes may be opened with it: the data_dir remembers the members. The backup of a private store fits
// any group, and any backup fits a private store.
//   kInvalidArgument     an option is out of range, there is no data_dir, or
//                        join is set
//   kFailedPrecondition  as for VerifyBackup; or the backup belongs to another
//                        group; or the data_dir is not empty, a symbolic link,
//                        or in use by another restore
//   kDataLoss            the backup is damaged
//   kPermissionDenied    the data_dir cannot be written
//   kInternal            the disk failed
//   kDeadlineExceeded    options.timeout has passed; kCancelled:
//                        options.cancel. The data_dir is missing or empty, or
//                        is removed as soon as the disk answers
absl::StatusOr<BackupInfo> RestoreBackup(const std::string& dir, const Options& node,
                                         const OnProgress& on_progress = nullptr,
                                         const TaskOptions& options = {});

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_BACKUP_H_
