#include "engine/base/durable_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <system_error>

#include "absl/strings/str_cat.h"

namespace vigil {
namespace {

std::string FolderOf(std::filesystem::path path) {
  if (!path.has_filename()) path = path.parent_path();  // Treat "a/b/" as "a/b".
  return path.has_parent_path() ? path.parent_path().string() : ".";
}

absl::Status FileError(const std::string& path, const char* what, int error) {
  return absl::InternalError(
      absl::StrCat(path, ": ", what, ": ", std::generic_category().message(error)));
}

}  // namespace

DurableFile::DurableFile(const std::string& path) : path_(path) {
  const std::string folder = FolderOf(path);
  if (mkdir(folder.c_str(), 0700) == 0) {
    status_ = SyncNewDirectory(folder);
    if (!status_.ok()) return;
  } else if (errno != EEXIST) {
    RecordError("its directory cannot be created", errno);
    return;
  }
  fd_ = Descriptor(open(path.c_str(), O_CREAT | O_TRUNC | O_WRONLY | O_CLOEXEC, 0600));
  if (fd_.get() < 0) RecordError("cannot be created", errno);
}

void DurableFile::RecordError(const char* what, int error) {
  status_.Update(FileError(path_, what, error));
}

void DurableFile::Append(std::string_view bytes) {
  while (status_.ok() && !bytes.empty()) {
    const ssize_t written = write(fd_.get(), bytes.data(), bytes.size());
    if (written >= 0) {
      bytes.remove_prefix(static_cast<size_t>(written));
    } else if (errno != EINTR) {
      RecordError("cannot be written", errno);
    }
  }
}

absl::Status DurableFile::Finish() {
  if (status_.ok() && fsync(fd_.get()) != 0) RecordError("cannot be synced", errno);
  if (status_.ok()) status_ = SyncNameOf(path_);
  return status_;
}

absl::Status SyncDirectory(const std::string& dir) {
  const Descriptor fd(open(dir.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (fd.get() < 0) return FileError(dir, "cannot be opened", errno);
  // Treat EINVAL as success, because it means that the file system cannot sync directories.
  if (fsync(fd.get()) == 0 || errno == EINVAL) return absl::OkStatus();
  return FileError(dir, "cannot be synced", errno);
}

absl::Status SyncNameOf(const std::string& path) { return SyncDirectory(FolderOf(path)); }

absl::Status SyncNewDirectory(const std::string& dir) {
  absl::Status synced = SyncNameOf(dir);
  if (!synced.ok()) rmdir(dir.c_str());
  return synced;
}

absl::Status ReplaceFile(const std::string& path, std::string_view bytes) {
  const std::string next = path + ".tmp";
  DurableFile file(next);
  file.Append(bytes);
  if (absl::Status s = file.Finish(); !s.ok()) return s;
  return RenameDurably(next, path);
}

absl::Status RenameDurably(const std::string& from, const std::string& path) {
  if (std::rename(from.c_str(), path.c_str()) != 0)
    return FileError(path, "cannot be replaced", errno);
  return SyncNameOf(path);
}

}  // namespace vigil
