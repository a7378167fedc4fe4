// The files that a storage has in its directory, and what becomes of them if they cannot be opened.
#ifndef VIGIL_ENGINE_ROCKSDB_OWN_FILES_H_
#define VIGIL_ENGINE_ROCKSDB_OWN_FILES_H_

#include <string>

#include "absl/status/statusor.h"

namespace vigil::engine {

// Whether a storage makes files of that name. They may be there before CURRENT is.
bool IsOurFile(const std::string& name);

// Moves the storage's files in `dir` into its folder `damaged`, in place of
// what that had. `dir` itself may be a mount point. Afterwards it opens as an empty one. After a
// crash it is that, or still damaged, and the next call goes on. Returns the folder.
// Errors: as DirectoryLock::Acquire; kInternal.
absl::StatusOr<std::string> SetDamagedFilesAside(const std::string& dir);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_OWN_FILES_H_
