#include "engine/base/owner_files.h"

#include <fcntl.h>
#include <unistd.h>

#include <cstdlib>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "engine/base/descriptor.h"

namespace vigil {

absl::Status CheckSameUser(const std::string& dir) {
  // Take the owner of the data from RocksDB's CURRENT file, because a mounted directory often has a
  // different owner than its files. If CURRENT does not exist, a process that runs as root checks
  // the directory's owner instead, and any other process passes the check.
  struct stat present = {};
  if (stat((dir + "/CURRENT").c_str(), &present) != 0 &&
      (geteuid() != 0 || stat(dir.c_str(), &present) != 0))
    return absl::OkStatus();
  if (present.st_uid == 0 || present.st_uid == geteuid()) return absl::OkStatus();
  // The data belong to another user. Accept that if a file that this process creates gets the same
  // owner. Some mounts give all files the same owner, whoever creates them.
  constexpr std::string_view kSuffix = ".dbtmp";
  std::string path = (dir + "/XXXXXX").append(kSuffix);
  if (const Descriptor probe(mkostemps(path.data(), kSuffix.size(), O_CLOEXEC)); probe.get() >= 0) {
    struct stat created = {};
    const bool is_same = fstat(probe.get(), &created) == 0 && created.st_uid == present.st_uid;
    unlink(path.c_str());
    if (is_same) return absl::OkStatus();
  }
  return absl::PermissionDeniedError(
      absl::StrCat("data_dir '", dir, "' belongs to the user ", present.st_uid,
                   ", who could not read the files of this process. Run as that user, or hand the "
                   "directory over with: chown -R ",
                   geteuid(), " ", dir));
}

}  // namespace vigil
