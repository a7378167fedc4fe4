#include "vigil/c/owner_lock.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/durable_file.h"
#include "engine/base/owner_files.h"
#include "engine/concurrency/fork.h"

namespace vigil::c {
namespace {

absl::Status DataDirError(const std::string& dir, const char* what, int error) {
  const bool lacks = LacksDescriptors(error) || error == ENOSPC || error == EDQUOT;
  return {lacks ? absl::StatusCode::kResourceExhausted : absl::StatusCode::kPermissionDenied,
          absl::StrCat("data_dir '", dir, "' cannot be ", what, ": ",
                       std::generic_category().message(error))};
}

}  // namespace

absl::StatusOr<std::string> MakeDataDir(const std::string& dir) {
  if (mkdir(dir.c_str(), 0700) == 0) {
    if (absl::Status s = SyncNewDirectory(dir); !s.ok()) return s;
  } else if (errno != EEXIST) {
    return DataDirError(dir, "created", errno);
  }
  std::error_code error;
  const std::string path = std::filesystem::canonical(dir, error);
  if (error) return DataDirError(dir, "used", error.value());
  return path;
}

absl::StatusOr<std::unique_ptr<OwnerLock>> OwnerLock::TryAcquire(const std::string& dir) {
  if (absl::Status s = CheckSameUser(dir); !s.ok()) return s;
  const std::string path = dir + "/" + kOwnerLockFile;
  Descriptor file(open(path.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (file.get() < 0) return DataDirError(dir, "used", errno);
  std::unique_ptr<OwnerLock> lock(new OwnerLock(path, std::move(file)));
  if (flock(lock->file_.get(), LOCK_EX | LOCK_NB) != 0) {
    if (errno == EWOULDBLOCK) return nullptr;
    return DataDirError(dir, "locked", errno);
  }
  // The lock counts only if the locked file is still at `path`. The previous holder may have
  // removed the file after this process opened it.
  lock->held_ = IsAt(lock->file_.get(), path);
  if (!lock->held_) return nullptr;
  return lock;
}

OwnerLock::OwnerLock(std::string path, Descriptor file)
    : path_(std::move(path)), file_(std::move(file)) {
  CloseOnFork(file_.get());
}

// Removes the lock file, so that a failed open leaves the directory as it was.
OwnerLock::~OwnerLock() {
  if (held_ && IsInPlace()) unlink(path_.c_str());
  CancelCloseOnFork(file_.get());
}

bool OwnerLock::IsInPlace() const { return IsAt(file_.get(), path_); }

absl::StatusOr<Descriptor> OpenHostLog(const std::string& dir) {
  if (absl::Status s = CheckSameUser(dir); !s.ok()) return s;
  const std::string path = dir + "/" + kHostLogFile;
  Descriptor log(open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (log.get() < 0) return DataDirError(dir, "used", errno);
  return log;
}

SocketPath SocketPath::In(const std::string& dir) {
  const std::string path = dir + "/" + kOwnerSocketFile;
  if (path.size() < sizeof(sockaddr_un::sun_path)) return {path, Descriptor(-1)};
  Descriptor directory(open(dir.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  return {absl::StrCat("/proc/self/fd/", directory.get(), "/", kOwnerSocketFile),
          std::move(directory)};
}

}  // namespace vigil::c
