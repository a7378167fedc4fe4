// Functions that verify and restore a backup without a running node. Admin::Backup creates backups
// while the node is serving.
//
// A backup contains everything that was persisted when the backup began. On the file system of the
// data_dir a backup shares files with the node, so it takes its full space only after the node's next
// snapshot. Creating a backup still reads all files, to compute their checksums.
//
// Thread-safety: thread-safe. A second restore to the same data_dir is refused while the first is
// in progress.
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

// For a migrated data_dir, only the first three fields are set.
struct BackupInfo {
  std::string group;     // The group that was backed up. Empty for a private store.
  std::string lineage;   // The identity of the data set.
  LogPosition position;  // The end of the backup's log. Can be used as WatchOptions::after.
  uint64_t files = 0;
  uint64_t bytes = 0;
  // When the backup began, by the node's clock. InfinitePast() if the time was not recorded.
  absl::Time created_at = absl::InfinitePast();
  uint64_t keys = 0;  // The number of keys in all databases when the backup began.
};

// Called with the progress about ten times a second, on a thread other than the caller's, until the
// call returns.
using OnProgress = std::function<void(const TaskStatus&)>;

// Reads every byte of the backup in `dir`, and changes nothing. OK means that all of them are as
// they were written, and that RestoreBackup of this version accepts `dir`.
//   kFailedPrecondition  `dir` is not a backup, or is unfinished, or is of a
//                        later version; or it has data that cannot be migrated
//   kDataLoss            the backup is damaged; the message names the file
//   kInternal            the disk failed
//   kDeadlineExceeded    options.timeout has passed
//   kCancelled           options.cancel was requested
absl::StatusOr<BackupInfo> VerifyBackup(const std::string& dir,
                                        const OnProgress& on_progress = nullptr,
                                        const TaskOptions& options = {});

// Restores the backup in `dir` to node.data_dir, completely or not at all. (If the process dies at
// the very end, Node::Open refuses the data_dir. Remove the directory and restore again.) The
// data_dir must be missing or empty. It must not be a mount point, because the backup is copied to
// a sibling directory that is then renamed.
//
// A node opened on the restored directory has the data and a new identity. Its group forms once all
// of node.members are running, each either empty or restored in the same way. The member with the
// newest data becomes master. `node.join` must be empty here, but the nodes may later be opened
// with `join`, because the data_dir remembers the members. The backup of a private store can be
// restored into any group, and any backup can be restored into a private store.
//
// The backup may be of any earlier version. `dir` may also be a data_dir that Node::Open refuses as
// too old, which is then migrated (docs/compatibility.md). `dir` is never changed.
//   kInvalidArgument     an option is out of range, there is no data_dir, or
//                        join is set
//   kFailedPrecondition  as for VerifyBackup; or the backup belongs to another
//                        group; or the data_dir is not empty, a symbolic link,
//                        or in use by another restore
//   kDataLoss            the backup is damaged
//   kPermissionDenied    the data_dir cannot be written
//   kInternal            the disk failed
//   kDeadlineExceeded    options.timeout has passed
//   kCancelled           options.cancel was requested
// After kDeadlineExceeded or kCancelled the data_dir is missing or empty, or is removed as soon as
// the disk answers.
absl::StatusOr<BackupInfo> RestoreBackup(const std::string& dir, const Options& node,
                                         const OnProgress& on_progress = nullptr,
                                         const TaskOptions& options = {});

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_BACKUP_H_
