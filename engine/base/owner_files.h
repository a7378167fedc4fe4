// Who owns a data_dir: the files by which other processes find the one that has opened a data_dir through the C API
// (vigil/c/README.md). They hold no data, and the storage leaves them alone.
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

// kPermissionDenied: the data in `dir` are another user's, who could not use the files that this
// process would add.
absl::Status CheckSameUser(const std::string& dir);

// Whether `path` still names the open file: it may have been removed or
// renamed, and another one made.
inline bool IsAt(int fd, const std::string& path) {
  struct stat mine = {};
  struct stat there = {};
  return fstat(fd, &mine) == 0 && stat(path.c_str(), &there) == 0 && mine.st_dev == there.st_dev &&
         mine.st_ino == there.st_ino;
}

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_OWNER_FILES_H_
