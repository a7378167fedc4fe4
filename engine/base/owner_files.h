// The names in a data_dir that do not belong to the storage. Each must also be in the list in
// engine/rocksdb/own_files.cc. Most are for the owner of the data_dir, which is the process that has
// opened it through the C API (vigil/c/README.md).
#ifndef VIGIL_ENGINE_BASE_OWNER_FILES_H_
#define VIGIL_ENGINE_BASE_OWNER_FILES_H_

#include <sys/stat.h>

#include <string>

#include "absl/status/status.h"

namespace vigil {

inline constexpr char kOwnerLockFile[] = "OWNER";
inline constexpr char kOwnerSocketFile[] = "redis.sock";

inline constexpr char kJournalFolder[] = "invalidations";
inline constexpr char kHostLogFile[] = "host-log.txt";

// The folder for the writes that a failover has lost.
inline constexpr char kDroppedFolder[] = "dropped";

// Returns kPermissionDenied if the data in `dir` belong to another user who is not root. That user
// could not use the files that this process would add.
absl::Status CheckSameUser(const std::string& dir);

// Returns true if `path` still names the file that is open as `fd`. The file may have been removed
// or renamed, and another file may have been created at `path`.
inline bool IsAt(int fd, const std::string& path) {
  struct stat mine = {};
  struct stat there = {};
  return fstat(fd, &mine) == 0 && stat(path.c_str(), &there) == 0 && mine.st_dev == there.st_dev &&
         mine.st_ino == there.st_ino;
}

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_OWNER_FILES_H_
