// DurableFile: writes a new file. After Finish() has returned OK, its contents
// and its name are on disk.
//
// Thread-compatible.
#ifndef VIGIL_ENGINE_BASE_DURABLE_FILE_H_
#define VIGIL_ENGINE_BASE_DURABLE_FILE_H_

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "engine/base/descriptor.h"

namespace vigil {

class DurableFile {
 public:
  // Replaces a file of this name. Creates its directory, but not the parents.
  explicit DurableFile(const std::string& path);

  // Finish() returns the first error.
  void Append(std::string_view bytes);
  // kInternal: the file is missing or incomplete; the message says why.
  absl::Status Finish();

 private:
  void Keep(const char* what, int error);

  const std::string path_;
  Descriptor fd_{-1};
  absl::Status status_;
};

// Puts the names in `dir` on disk. Errors of all four are kInternal.
absl::Status SyncDirectory(const std::string& dir);
// Puts the name of a new file or directory on disk, by syncing its parent.
absl::Status SyncNameOf(const std::string& path);
// Gives a synced file or directory another name, in place of any that has it.
absl::Status RenameDurably(const std::string& from, const std::string& path);
// After a crash the file has its old contents or `bytes`; after OK, `bytes`.
absl::Status ReplaceFile(const std::string& path, std::string_view bytes);

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_DURABLE_FILE_H_
