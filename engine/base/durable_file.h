// DurableFile: writes a new file. After Finish() has returned OK, its contents and its name are on
// disk.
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
  // Replaces any existing file at `path`. Creates the file's directory, but not its ancestors.
  explicit DurableFile(const std::string& path);

  // Appends `bytes` to the file. The first error is saved, and Finish() returns it.
  void Append(std::string_view bytes);
  // Syncs the file and its name. Returns kInternal with the cause if the file is missing or
  // incomplete.
  absl::Status Finish();

 private:
  void RecordError(const char* what, int error);

  const std::string path_;
  Descriptor fd_{-1};
  absl::Status status_;
};

// The functions below report every error as kInternal.
//
// Syncs the directory entries of `dir`.
absl::Status SyncDirectory(const std::string& dir);
// Makes the name of a new file or directory durable, by syncing its parent directory.
absl::Status SyncNameOf(const std::string& path);
// Makes the name of an empty directory durable, which the caller has just created. If that fails,
// removes the directory. The next attempt would otherwise find the directory, and skip the sync.
absl::Status SyncNewDirectory(const std::string& dir);
// Durably renames a synced file or directory to `path`, replacing whatever is at `path`.
absl::Status RenameDurably(const std::string& from, const std::string& path);
// Replaces the contents of a file atomically. After a crash the file has either its old contents or
// `bytes`. Once the function has returned OK, the new contents are durable.
absl::Status ReplaceFile(const std::string& path, std::string_view bytes);

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_DURABLE_FILE_H_
