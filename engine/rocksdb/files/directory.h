// The data directory of a storage: creating, owning and listing it.
#ifndef VIGIL_ENGINE_ROCKSDB_FILES_DIRECTORY_H_
#define VIGIL_ENGINE_ROCKSDB_FILES_DIRECTORY_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/concurrency/fork.h"

namespace vigil::engine {

// Exclusive ownership of a directory, among all processes and within this one, until the
// destructor, or until the process has ended. A forked child does not keep it.
//
// RocksDB's own lock does not give that. It is a POSIX record lock, which belongs to the process: a
// second opener in the same process gets it, too, if it spells the path differently, and closing
// any descriptor of the file LOCK releases it. flock(2) belongs to one open file, here the
// directory itself.
class DirectoryLock {
 public:
  // Creates `dir`, durably, if its parent exists; locks it, without waiting; and only then checks
  // that files can be created in it.
  //   kFailedPrecondition  somebody else holds the lock; or this process was
  //                        forked while its parent held any; nothing was touched
  //   kPermissionDenied    names the directory and has the system's message
  static absl::StatusOr<DirectoryLock> Acquire(const std::string& dir);

  DirectoryLock(DirectoryLock&& other) noexcept;
  DirectoryLock& operator=(DirectoryLock&&) = delete;
  ~DirectoryLock();

  // The next three methods act on the directory that was locked, even if its path now leads
  // elsewhere, for example after its volume was unmounted. Errors are kInternal.
  absl::Status CreateEmptyFile(const char* name) const;  // The file is durable on return.
  absl::Status RemoveFile(const char* name) const;       // A missing file is not an error.
  bool MayHaveFile(const char* name) const;  // False only if the file is certainly missing.

 private:
  explicit DirectoryLock(int fd);

  int fd_;
  ForkDetector origin_;
};

// Returns the kFailedPrecondition for a `dir` that somebody else owns.
absl::Status DirectoryInUse(const std::string& dir);

// Returns a kDataLoss that says what is damaged in `dir`, and what the operator can do.
absl::Status DirectoryDamaged(const std::string& dir, const std::string& what);

// Returns the file name of `path` if the file is directly in `dir`, and otherwise an empty string.
std::string_view NameIn(std::string_view dir, std::string_view path);

// The names in `dir`, without "." and "..", sorted.
absl::StatusOr<std::vector<std::string>> ListDirectory(const std::string& dir);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_FILES_DIRECTORY_H_
