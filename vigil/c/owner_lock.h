// OwnerLock: which process runs the node of a directory. SocketPath: where that process listens.
//
// The storage has a lock of its own, which keeps the data safe. This one is taken first and given up
// last. So a process that finds it taken knows that an owner listens, or is about to.
#ifndef VIGIL_C_OWNER_LOCK_H_
#define VIGIL_C_OWNER_LOCK_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "engine/base/descriptor.h"

namespace vigil::c {

// Creates the directory if it is missing, and returns its absolute path.
absl::StatusOr<std::string> MakeDataDir(const std::string& dir);

// Ends with its destructor or its process. A forked child does not keep it.
class OwnerLock {
 public:
  // Does not wait. Null: somebody else has it.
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

// Opens the log of the directory's hosts for appending. A flock on it is the *start lock*, which is
// held from the decision to start a host until that host listens.
absl::StatusOr<Descriptor> OpenHostLog(const std::string& dir);

// A name for the socket of a directory that fits into a socket's address, however long the path is.
struct SocketPath {
  static SocketPath In(const std::string& dir);

  std::string text;
  Descriptor directory;  // through which `text` leads, if the path is too long
};

}  // namespace vigil::c

#endif  // VIGIL_C_OWNER_LOCK_H_
