// PrivateFiles: a RocksDB file system whose new files are readable only by their owner.
//
// RocksDB creates world-readable files. Its option to change that, like the umask, affects the
// whole process. The mode of an existing directory is its owner's choice, and is left alone. So
// this class creates each file with mode 0600 before RocksDB opens it.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_ENGINE_ROCKSDB_FILES_PRIVATE_FILES_H_
#define VIGIL_ENGINE_ROCKSDB_FILES_PRIVATE_FILES_H_

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <memory>
#include <string>
#include <system_error>

#include "rocksdb/file_system.h"

namespace vigil::engine {

class PrivateFiles final : public rocksdb::FileSystemWrapper {
 public:
  using rocksdb::FileSystemWrapper::FileSystemWrapper;

  const char* Name() const override { return "VigilPrivateFiles"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    const int fd = open(path.c_str(), O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, 0600);
    if (const int error = errno; fd < 0 && error != EEXIST) {
      return rocksdb::IOStatus::IOError("While creating " + path,
                                        std::generic_category().message(error));
    }
    if (fd >= 0) close(fd);
    rocksdb::IOStatus s = target()->NewWritableFile(path, options, file, debug);
    if (!s.ok() && fd >= 0) unlink(path.c_str());
    return s;
  }
};

// Removes the group's and others' permissions from an existing file. Errors are ignored, because
// not every file system has permissions.
inline void MakePrivate(const std::string& path) {
  struct stat file = {};
  if (stat(path.c_str(), &file) == 0 && (file.st_mode & 077) != 0)
    chmod(path.c_str(), file.st_mode & 0700);
}

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_FILES_PRIVATE_FILES_H_
