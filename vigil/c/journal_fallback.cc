#include "vigil/c/journal_fallback.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <string>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "engine/base/boot_identity.h"
#include "engine/base/descriptor.h"
#include "engine/base/durable_file.h"
#include "vigil/c/journal_line.h"

#define XXH_INLINE_ALL
#include "xxhash.h"

namespace vigil::c {
namespace {

// Where the fallbacks of one folder of a journal are.
class FallbackFolder {
 public:
  explicit FallbackFolder(const std::filesystem::path& folder) {
    const std::filesystem::path root = folder.parent_path();
    struct statfs volume = {};
    is_elsewhere_ = statfs(root.parent_path().c_str(), &volume) == 0 &&
                    (volume.f_type == TMPFS_MAGIC || volume.f_type == RAMFS_MAGIC);
    path_ = is_elsewhere_ ? std::filesystem::path(absl::StrCat("/var/tmp/vigil-", geteuid()))
                          : root / "fallbacks";
    // A volume may be mounted at several paths.
    const std::string name = is_elsewhere_ ? folder : folder.filename();
    prefix_ = absl::StrCat(absl::Hex(XXH3_64bits(name.data(), name.size())));
  }

  const std::filesystem::path& path() const { return path_; }
  std::filesystem::path PathFor(const std::filesystem::path& file) const {
    static const std::string& boot = *new std::string(BootIdentity());
    return path_ / absl::StrCat(prefix_, ".", file.filename().native(), ".", boot);
  }
  // Returns the name of the file to which `fallback` belongs, or "" if it belongs to another folder.
  std::string FileOf(const std::filesystem::path& fallback) const {
    const std::vector<std::string> parts = absl::StrSplit(fallback.filename().native(), '.');
    return parts.size() == 3 && parts[0] == prefix_ ? parts[1] : "";
  }

  // Anybody can create a name in /var/tmp, and could then make the host clear its caches.
  bool IsSafe() const {
    struct stat found = {};
    return lstat(path_.c_str(), &found) == 0 && S_ISDIR(found.st_mode) &&
           (!is_elsewhere_ || (found.st_uid == geteuid() && (found.st_mode & S_IWOTH) == 0));
  }
  // Makes the names of the fallbacks durable, and of the folders that a journal may have created.
  absl::Status Sync() const {
    absl::Status synced = SyncDirectory(path_);
    synced.Update(SyncNameOf(path_));
    if (!is_elsewhere_) synced.Update(SyncNameOf(path_.parent_path()));
    return synced;
  }

 private:
  bool is_elsewhere_ = false;
  std::filesystem::path path_;
  std::string prefix_;
};

}  // namespace

absl::Status AddFallback(const std::filesystem::path& file, std::string_view cache) {
  const FallbackFolder folder(file.parent_path());
  mkdir(folder.path().c_str(), 0700);
  if (!folder.IsSafe()) {
    return absl::PermissionDeniedError(
        absl::StrCat(folder.path().native(), " is not a directory that only this user may write"));
  }
  const std::filesystem::path path = folder.PathFor(file);
  constexpr int kFlags = O_WRONLY | O_CREAT | O_APPEND | O_DSYNC | O_NOFOLLOW | O_CLOEXEC;
  const Descriptor fallback(open(path.c_str(), kFlags, 0600));
  if (fallback.get() < 0) return absl::ErrnoToStatus(errno, path.native());
  const KeptInvalidation clear{KeptInvalidation::Kind::kCache, std::string(cache)};
  const absl::Status written = AppendJournalLines(fallback, {&clear, 1}, path);
  return written.ok() ? folder.Sync() : written;
}

bool MoveFallback(const std::filesystem::path& from, const std::filesystem::path& to) {
  const FallbackFolder source(from.parent_path()), target(to.parent_path());
  return source.IsSafe() && ::rename(source.PathFor(from).c_str(), target.PathFor(to).c_str()) == 0;
}

void RemoveFallback(const std::filesystem::path& file) {
  const FallbackFolder folder(file.parent_path());
  if (folder.IsSafe()) unlink(folder.PathFor(file).c_str());
}

std::vector<std::filesystem::path> FallbacksOfLostFiles(const std::filesystem::path& folder) {
  const FallbackFolder fallbacks(folder);
  std::vector<std::filesystem::path> lost;
  if (!fallbacks.IsSafe()) return lost;
  std::error_code ignored;
  for (const auto& each : std::filesystem::directory_iterator(fallbacks.path(), ignored)) {
    const std::string file = fallbacks.FileOf(each.path());
    if (file.empty() || !is_regular_file(each.symlink_status(ignored))) continue;
    if (each.path() != fallbacks.PathFor(file) || !exists(folder / file, ignored))
      lost.push_back(each.path());
  }
  return lost;
}

}  // namespace vigil::c
