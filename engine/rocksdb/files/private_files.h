// PrivateFiles: RocksDB's file system, whose new files only their owner can read.
//
// RocksDB creates files for all to read. Its switch for that, like the umask,
// holds for the whole process. And the mode of a directory that exists is its
// owner's choice. So each file is created here, and RocksDB finds it empty.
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

// Takes all rights to an existing file from others. Errors are ignored: not
// every file system has permissions.
inline void MakePrivate(const std::string& path) {
  struct stat file = {};
  if (stat(path.c_str(), &file) == 0 && (file.st_mode & 077) != 0)
    chmod(path.c_str(), file.st_mode & 0700);
}

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_FILES_PRIVATE_FILES_H_
