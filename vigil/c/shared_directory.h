// The checks that keep other users of the machine out of a shared node's directory. Whoever
// controls that directory can listen on its socket, and so learn the group's secret.
#ifndef VIGIL_C_SHARED_DIRECTORY_H_
#define VIGIL_C_SHARED_DIRECTORY_H_

#include <sys/types.h>

#include <string>

#include "absl/status/statusor.h"

namespace vigil::c {

// Returns kPermissionDenied in these cases, where a *stranger* is neither root nor this process' user:
//   - Everybody may write the directory.
//   - A stranger owns the directory, and this process is not root.
//   - A stranger owns a part of the path that anybody could have created, as in /tmp.
//   - One of the host's files in the directory is a symbolic link.
// Returns kUnavailable if the directory does not exist.
//
// Otherwise returns the user who may listen on the directory's socket, besides root. That is this
// process' user. For root it is the directory's owner, unless anybody can rename a part of the path.
absl::StatusOr<uid_t> CheckSharedDirectory(const std::string& dir);

// Like MakeDataDir (owner_lock.h), with the checks above. It also returns kPermissionDenied if this
// process is root, and by creating `dir` would lock out another user who could have created it.
absl::StatusOr<std::string> MakeSharedDirectory(const std::string& dir);

}  // namespace vigil::c

#endif  // VIGIL_C_SHARED_DIRECTORY_H_
