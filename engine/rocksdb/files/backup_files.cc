#include "engine/rocksdb/files/backup_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <memory>
#include <system_error>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"

#define XXH_INLINE_ALL
#include "engine/base/descriptor.h"
#include "xxhash.h"

namespace vigil::engine {
namespace {

constexpr size_t kBlockBytes = 1 << 20;

absl::Status Failed(const std::string& path, const char* what, int error) {
  const std::string message =
      absl::StrCat("'", path, "' cannot be ", what, ": ", std::generic_category().message(error));
  return error == ENOENT ? absl::NotFoundError(message) : absl::InternalError(message);
}

class File {
 public:
  static absl::StatusOr<File> Open(const std::string& path, int flags) {
    const int fd = open(path.c_str(), flags | O_CLOEXEC, 0600);
    if (fd < 0) return Failed(path, "opened", errno);
    return File(fd, path);
  }

  // Calls `on_block` for each block of the file.
  absl::Status Read(absl::FunctionRef<absl::Status(std::string_view)> on_block) {
    const auto block = std::make_unique<char[]>(kBlockBytes);
    for (;;) {
      const ssize_t got = read(fd_.get(), block.get(), kBlockBytes);
      if (got < 0 && errno == EINTR) continue;
      if (got < 0) return Failed(path_, "read", errno);
      if (got == 0) return absl::OkStatus();
      absl::Status s = on_block(std::string_view(block.get(), static_cast<size_t>(got)));
      if (!s.ok()) return s;
    }
  }
  absl::Status Write(std::string_view bytes) {
    while (!bytes.empty()) {
      const ssize_t put = write(fd_.get(), bytes.data(), bytes.size());
      if (put < 0 && errno == EINTR) continue;
      if (put < 0) return Failed(path_, "written", errno);
      bytes.remove_prefix(static_cast<size_t>(put));
    }
    return absl::OkStatus();
  }
  absl::Status Sync() {
    // Ignore EINVAL, which comes from file systems that do not support fsync.
    if (fsync(fd_.get()) == 0 || errno == EINVAL) return absl::OkStatus();
    return Failed(path_, "synced", errno);
  }

 private:
  File(int fd, std::string path) : fd_(fd), path_(std::move(path)) {}

  Descriptor fd_;
  std::string path_;
};

// Reads `file` for its size and checksum. Copies it to `copy`, unless that is null.
absl::StatusOr<BackupFile> Measure(const std::string& name, File& file, File* copy,
                                   const Limit& limit, TaskRegistry::Task& task) {
  const std::unique_ptr<XXH3_state_t, XXH_errorcode (*)(XXH3_state_t*)> state(XXH3_createState(),
                                                                              XXH3_freeState);
  XXH3_64bits_reset(state.get());
  uint64_t bytes = 0;
  const absl::Status read = file.Read([&](std::string_view block) {
    XXH3_64bits_update(state.get(), block.data(), block.size());
    bytes += block.size();
    task.AddFileBytes(block.size());
    const absl::Status within = limit.Check();
    return within.ok() && copy != nullptr ? copy->Write(block) : within;
  });
  if (!read.ok()) return read;
  return BackupFile{name, bytes, XXH3_64bits_digest(state.get())};
}

std::string PathOf(const std::string& dir, const std::string& name) {
  return absl::StrCat(dir, "/", name);
}

}  // namespace

absl::StatusOr<BackupFile> MeasureFile(const std::string& dir, const std::string& name, bool sync,
                                       const Limit& limit, TaskRegistry::Task& task) {
  absl::StatusOr<File> file = File::Open(PathOf(dir, name), O_RDONLY);
  if (!file.ok()) return file.status();
  auto measured = Measure(name, *file, /*copy=*/nullptr, limit, task);
  if (!measured.ok() || !sync) return measured;
  if (absl::Status s = file->Sync(); !s.ok()) return s;
  return measured;
}

absl::StatusOr<BackupFile> CopyFile(const std::string& from_dir, const std::string& to_dir,
                                    const std::string& name, const Limit& limit,
                                    TaskRegistry::Task& task) {
  absl::StatusOr<File> from = File::Open(PathOf(from_dir, name), O_RDONLY);
  if (!from.ok()) return from.status();
  absl::StatusOr<File> to = File::Open(PathOf(to_dir, name), O_WRONLY | O_CREAT | O_EXCL);
  if (!to.ok()) return to.status();
  auto measured = Measure(name, *from, &*to, limit, task);
  if (!measured.ok()) return measured;
  if (absl::Status s = to->Sync(); !s.ok()) return s;
  return measured;
}

absl::StatusOr<std::string> ReadWholeFile(const std::string& dir, const std::string& name) {
  absl::StatusOr<File> file = File::Open(PathOf(dir, name), O_RDONLY);
  if (!file.ok()) return file.status();
  std::string bytes;
  absl::Status s = file->Read([&](std::string_view block) {
    bytes += block;
    return absl::OkStatus();
  });
  if (!s.ok()) return s;
  return bytes;
}

absl::Status RemoveTree(const std::string& dir) {
  std::error_code error;
  std::filesystem::remove_all(dir, error);
  return error ? Failed(dir, "removed", error.value()) : absl::OkStatus();
}

absl::StatusOr<DirectoryLock> ClaimDirectory(const std::string& dir) {
  // If `dir` is a symbolic link, remove the link so that its target is not emptied.
  unlink(dir.c_str());
  absl::StatusOr<DirectoryLock> lock = DirectoryLock::Acquire(dir);
  if (lock.status() == DirectoryInUse(dir)) {
    return absl::FailedPreconditionError(absl::StrCat(
        "'", dir,
        "' is in use: another restore is running, or was cancelled and has not ended yet"));
  }
  if (!lock.ok()) return lock;
  chmod(dir.c_str(), 0700);  // Errors are ignored: some file systems have no permissions.
  const auto names = ListDirectory(dir);
  if (!names.ok()) return names.status();
  for (const std::string& name : *names) {
    if (absl::Status s = RemoveTree(dir + "/" + name); !s.ok()) return s;
  }
  return lock;
}

}  // namespace vigil::engine
