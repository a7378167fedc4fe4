#include "tests/cluster/chaos/disk.h"

#include <fcntl.h>
#include <sys/mount.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <cstring>
#include <filesystem>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "tests/support/process/unique_fd.h"

namespace vigil::chaos {
namespace {

// Many times the size of a node's data in a long run.
constexpr char kSize[] = "size=512m";

absl::Status DiskFailed(const std::string& what) {
  return absl::InternalError(absl::StrCat(what, ": ", std::strerror(errno)));
}

}  // namespace

absl::StatusOr<std::unique_ptr<Disk>> Disk::Make(const std::string& path, bool own) {
  std::error_code error;
  if (!std::filesystem::create_directories(path, error))
    return absl::InternalError(absl::StrCat(path, ": ", error.message()));
  if (own && mount("tmpfs", path.c_str(), "tmpfs", 0, kSize) != 0)
    return DiskFailed("tmpfs at " + path);
  return std::unique_ptr<Disk>(new Disk(path, own));
}

Disk::~Disk() {
  if (own_) umount2(path_.c_str(), MNT_DETACH);
}

absl::Status Disk::Fill() {
  const process::UniqueFd file(open(ballast().c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0644));
  if (!file.valid()) return DiskFailed(ballast());
  // Retry with less, because the node may have taken some of the free space.
  for (uint64_t but_bytes = 0;; but_bytes += 64 << 10) {
    struct statvfs room;
    if (statvfs(path_.c_str(), &room) != 0) return DiskFailed(path_);
    const uint64_t left = room.f_bavail * room.f_frsize;
    if (left <= but_bytes) return absl::OkStatus();
    const auto bytes = static_cast<off_t>(left - but_bytes);
    const int error = posix_fallocate(file.get(), 0, bytes);
    if (error == 0) return absl::OkStatus();
    errno = error;
    if (error != ENOSPC) return DiskFailed(ballast());
  }
}

absl::Status Disk::Empty() {
  return unlink(ballast().c_str()) == 0 || errno == ENOENT ? absl::OkStatus()
                                                           : DiskFailed(ballast());
}

}  // namespace vigil::chaos
