#include "engine/rocksdb/files/private_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

namespace vigil::engine {

rocksdb::IOStatus PrivateFiles::NewWritableFile(
    const std::string& path, const rocksdb::FileOptions& options,
    std::unique_ptr<rocksdb::FSWritableFile>* file,
    rocksdb::IODebugContext* debug) {
  const int fd =
      open(path.c_str(), O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, 0600);
  if (const int error = errno; fd < 0 && error != EEXIST) {
    return rocksdb::IOStatus::IOError("While creating " + path,
                                      std::generic_category().message(error));
  }
  if (fd >= 0) close(fd);
  rocksdb::IOStatus s = target()->NewWritableFile(path, options, file, debug);
  if (!s.ok() && fd >= 0) unlink(path.c_str());
  return s;
}

void MakePrivate(const std::string& path) {
  struct stat file = {};
  if (stat(path.c_str(), &file) == 0 && (file.st_mode & 077) != 0)
    chmod(path.c_str(), file.st_mode & 0700);
}

}  // namespace vigil::engine
