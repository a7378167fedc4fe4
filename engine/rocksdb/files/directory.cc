#include "engine/rocksdb/files/directory.h"

#include <fcntl.h>
#include <pthread.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/descriptor.h"
#include "engine/base/durable_file.h"
#include "engine/base/owner_files.h"
#include "engine/base/reason.h"

namespace vigil::engine {
namespace {

absl::Status Denied(const std::string& dir, const std::string& what, int error) {
  return absl::PermissionDeniedError(
      absl::StrCat("data_dir '", dir, "' ", what, ": ", std::generic_category().message(error)));
}

absl::Status FileOfDirectoryError(const char* name, const char* what, int error) {
  return absl::InternalError(absl::StrCat("the file ", name, " in data_dir cannot be ", what, ": ",
                                          std::generic_category().message(error)));
}

// Checks that `dir` is writable by creating a file. access() is unreliable with read-only mounts,
// with quotas, and for root.
absl::Status CheckWritable(const std::string& dir) {
  const std::string probe = dir + "/probe.dbtmp";  // RocksDB deletes leftover *.dbtmp files.
  const int fd = open(probe.c_str(), O_CREAT | O_WRONLY | O_CLOEXEC, 0600);
  // A full volume is not an error yet. Opening the database frees the space reserved by the ballast
  // file, and reports an error if that is not enough.
  if (fd < 0 && (errno == ENOSPC || errno == EDQUOT)) return absl::OkStatus();
  if (fd < 0) return Denied(dir, "cannot be written", errno);
  close(fd);
  unlink(probe.c_str());
  return absl::OkStatus();
}

constinit std::atomic<int> locks_held{0};

// Fails if this process was forked while a database was open. All databases of a process share some
// of RocksDB's locks and a thread, and the child would wait for them for ever.
absl::Status CheckNoneHeldAtFork() {
  static constinit std::atomic<bool> held_at_fork{false};
  [[maybe_unused]] static const int registered =
      pthread_atfork(nullptr, nullptr, [] { held_at_fork = locks_held > 0; });
  if (!held_at_fork) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "a data_dir was opened before fork(), and RocksDB does not work in the child; fork while "
      "none is open, or exec in the child");
}

}  // namespace

absl::StatusOr<DirectoryLock> DirectoryLock::Acquire(const std::string& dir) {
  if (absl::Status s = CheckNoneHeldAtFork(); !s.ok()) return s;
  if (mkdir(dir.c_str(), 0700) == 0) {
    if (absl::Status s = SyncNewDirectory(dir); !s.ok()) {
      return absl::PermissionDeniedError(
          absl::StrCat("data_dir '", dir, "' cannot be made durable: ", s.message()));
    }
  } else if (errno != EEXIST) {
    return Denied(dir, "cannot be created", errno);
  }
  const int fd = open(dir.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return Denied(dir, "cannot be used", errno);
  DirectoryLock lock(fd);
  if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
    return errno == EWOULDBLOCK ? DirectoryInUse(dir) : Denied(dir, "cannot be locked", errno);
  }
  if (!IsAt(fd, dir)) return DirectoryInUse(dir);
  if (absl::Status s = CheckSameUser(dir); !s.ok()) return s;
  if (absl::Status s = CheckWritable(dir); !s.ok()) return s;
  return lock;
}

DirectoryLock::DirectoryLock(int fd) : fd_(fd) {
  ++locks_held;
  CloseOnFork(fd_);
}

DirectoryLock::DirectoryLock(DirectoryLock&& other) noexcept
    : fd_(std::exchange(other.fd_, -1)), origin_(other.origin_) {}

// Unlocks explicitly before closing. A child that has just been forked or spawned still shares the
// open file, and would otherwise keep the lock.
DirectoryLock::~DirectoryLock() {
  if (fd_ < 0 || origin_.forked()) return;
  flock(fd_, LOCK_UN);
  CancelCloseOnFork(fd_);
  close(fd_);
  --locks_held;
}

absl::Status DirectoryLock::CreateEmptyFile(const char* name) const {
  const Descriptor file(openat(fd_, name, O_CREAT | O_WRONLY | O_CLOEXEC, 0600));
  // Ignore EINVAL, which comes from file systems that cannot sync directories.
  if (file.get() >= 0 && fsync(file.get()) == 0 && (fsync(fd_) == 0 || errno == EINVAL))
    return absl::OkStatus();
  return FileOfDirectoryError(name, "created", errno);
}

absl::Status DirectoryLock::RemoveFile(const char* name) const {
  if (unlinkat(fd_, name, 0) == 0 || errno == ENOENT) return absl::OkStatus();
  return FileOfDirectoryError(name, "removed", errno);
}

bool DirectoryLock::MayHaveFile(const char* name) const {
  struct stat file = {};
  return fstatat(fd_, name, &file, 0) == 0 || errno != ENOENT;
}

absl::Status DirectoryInUse(const std::string& dir) {
  const std::string socket = dir + "/" + kOwnerSocketFile;
  return absl::FailedPreconditionError(absl::StrCat(
      "data_dir '", dir, "' is in use by another node. To reach that node, ",
      access(socket.c_str(), F_OK) == 0
          ? "use vigil_open of the C API with `shared yes`, or a Redis client on " + socket
          : "use a Client of its group, or give it a RedisServer"));
}

absl::Status DirectoryDamaged(const std::string& dir, const std::string& what) {
  return DataLossWithAdvice(
      absl::StrCat("data_dir '", dir, "' is damaged: ", what,
                   "; restore a backup into an empty data_dir, or start with an empty one and let "
                   "the node synchronise from its group"));
}

std::string_view NameIn(std::string_view dir, std::string_view path) {
  const size_t name = path.rfind('/') + 1;
  const bool in = path.starts_with(dir) && path.find_first_not_of('/', dir.size()) == name;
  return in ? path.substr(name) : std::string_view();
}

absl::StatusOr<std::vector<std::string>> ListDirectory(const std::string& dir) {
  std::error_code error;
  std::vector<std::string> names;
  std::filesystem::directory_iterator it(dir, error);
  const std::filesystem::directory_iterator end;
  for (; !error && it != end; it.increment(error)) {
    names.push_back(it->path().filename().string());
  }
  if (error) return Denied(dir, "cannot be read", error.value());
  std::sort(names.begin(), names.end());
  return names;
}

}  // namespace vigil::engine
