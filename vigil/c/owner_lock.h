// OwnerLock decides which process, the *owner*, runs the node of a directory. SocketPath names the
// socket on which the owner listens.
//
// The storage has a separate lock that protects the data. The OwnerLock is acquired before the
// storage lock and released after it. So a process that finds the OwnerLock taken knows that an
// owner is listening, or is about to listen.
#ifndef VIGIL_C_OWNER_LOCK_H_
#define VIGIL_C_OWNER_LOCK_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "engine/base/descriptor.h"

namespace vigil::c {

// Creates the directory if it is missing, and returns its absolute path.
absl::StatusOr<std::string> MakeDataDir(const std::string& dir);

// The lock is released by the destructor, or when the process ends. A forked child does not inherit
// the lock.
class OwnerLock {
 public:
  // Acquires the lock without waiting. Returns null if the lock is already taken.
  static absl::StatusOr<std::unique_ptr<OwnerLock>> TryAcquire(const std::string& dir);
  ~OwnerLock();

  // False if somebody has removed or moved the directory.
  bool IsInPlace() const;

 private:
  OwnerLock(std::string path, Descriptor file);

  const std::string path_;
  const Descriptor file_;
  bool held_ = false;
};

// Opens the log file of the directory's vigil-host processes (host.h) for appending. A flock on
// this file is the *start lock*, which is held from the decision to start a host until that host
// listens.
absl::StatusOr<Descriptor> OpenHostLog(const std::string& dir);

// A path to the owner's socket that is short enough for sockaddr_un, however long the directory's
// path is.
struct SocketPath {
  static SocketPath In(const std::string& dir);

  std::string text;
  // If the real path is too long, `text` refers to the directory through this descriptor.
  Descriptor directory;
};

}  // namespace vigil::c

#endif  // VIGIL_C_OWNER_LOCK_H_
