// DurableFile: writes a new file. After Finish() has returned OK, its contents
// and its name are on disk.
//
// Thread-compatible.
#ifndef VIGIL_REPLICATION_DROPPED_DURABLE_FILE_H_
#define VIGIL_REPLICATION_DROPPED_DURABLE_FILE_H_

#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace vigil::replication {

class DurableFile {
 public:
  // Replaces a file of this name. Creates its directory, but not the parents.
  explicit DurableFile(const std::string& path);
  // Closes the file, finished or not.
  ~DurableFile();
  DurableFile(const DurableFile&) = delete;
  DurableFile& operator=(const DurableFile&) = delete;

  // Finish() returns the first error.
  void Append(std::string_view bytes);
  // kInternal: the file is missing or incomplete; the message says why.
  absl::Status Finish();

 private:
  void Keep(std::string_view what, int error);
  void SyncDirectory(const std::string& dir);

  const std::string path_;
  int fd_ = -1;
  absl::Status status_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_DROPPED_DURABLE_FILE_H_
