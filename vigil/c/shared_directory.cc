#include "vigil/c/shared_directory.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "engine/base/owner_files.h"
#include "vigil/c/owner_lock.h"

namespace vigil::c {
namespace {

bool IsOfStranger(const struct stat& file) { return file.st_uid != 0 && file.st_uid != geteuid(); }

absl::Status UnsafeError(const std::string& dir, const auto&... why) {
  return absl::PermissionDeniedError(
      absl::StrCat("the directory '", dir, "' is not safe for a shared node, because ", why...));
}

absl::Status CheckMayCreate(const std::string& dir) {
  if (geteuid() != 0 || access(dir.c_str(), F_OK) == 0) return absl::OkStatus();
  const auto above = (std::filesystem::absolute(dir) / "..").lexically_normal();
  struct stat parent = {};
  if (stat(above.c_str(), &parent) != 0 || !(IsOfStranger(parent) || (parent.st_mode & S_IWOTH)))
    return absl::OkStatus();
  return absl::PermissionDeniedError(absl::StrCat(
      "root does not create '", dir,
      "', because no other user could use it afterwards. Create it for "
      "the user that the application runs as, even if that is root: install -d -m 700 -o USER ",
      dir));
}

}  // namespace

absl::StatusOr<uid_t> CheckSharedDirectory(const std::string& dir) {
  std::filesystem::path path;
  struct stat directory = {}, entry = {};
  bool anybody_can_rename = false;
  for (const auto& part : std::filesystem::absolute(dir)) {
    if (part.empty()) continue;
    path /= part;
    const bool anybody_could_create = directory.st_mode & S_IWOTH;
    anybody_can_rename |= anybody_could_create && !(directory.st_mode & S_ISVTX);
    if (lstat(path.c_str(), &entry) != 0 || stat(path.c_str(), &directory) != 0) {
      const absl::Status error = absl::ErrnoToStatus(errno, path.string());
      return absl::IsPermissionDenied(error) ? error : absl::UnavailableError(error.message());
    }
    if (anybody_could_create && IsOfStranger(entry))
      return UnsafeError(
          dir, "'", path.string(), "' belongs to the user ", entry.st_uid,
          ", and anybody could have created it. Run as that user, or use a subfolder "
          "of a directory that other users cannot write");
  }
  if (directory.st_mode & S_IWOTH)
    return UnsafeError(dir,
                       "everybody may write it. Use a subfolder, which you can create with: "
                       "install -d -m 700 -o USER '",
                       dir, "/vigil'. If the directory has data, run chmod o-w on it instead");
  if (IsOfStranger(directory) && geteuid() != 0)
    return UnsafeError(dir, "it belongs to the user ", directory.st_uid,
                       ". Run as that user, or use a subfolder of your own");
  for (const char* name : {kOwnerLockFile, kOwnerSocketFile, kHostLogFile, kJournalFolder}) {
    if (lstat((path / name).c_str(), &entry) == 0 && S_ISLNK(entry.st_mode))
      return UnsafeError(dir, "'", name, "' in it is a symbolic link. Remove the link");
  }
  return geteuid() == 0 && !anybody_can_rename ? directory.st_uid : geteuid();
}

absl::StatusOr<std::string> MakeSharedDirectory(const std::string& dir) {
  if (absl::Status s = CheckMayCreate(dir); !s.ok()) return s;
  absl::StatusOr<std::string> real = MakeDataDir(dir);
  if (!real.ok()) return real;
  // The given path may lead through a stranger's link, which the real path does not show.
  for (const std::string& path : {dir, *real}) {
    if (absl::Status s = CheckSharedDirectory(path).status(); !s.ok()) return s;
  }
  return real;
}

}  // namespace vigil::c
