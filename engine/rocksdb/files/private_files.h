// PrivateFiles: RocksDB's file system, whose new files only their owner can read.
//
// RocksDB creates files for all to read. Its switch for that, like the umask,
// holds for the whole process. And the mode of a directory that exists is its
// owner's choice. So each file is created here, and RocksDB finds it empty.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_ENGINE_ROCKSDB_FILES_PRIVATE_FILES_H_
#define VIGIL_ENGINE_ROCKSDB_FILES_PRIVATE_FILES_H_

#include <memory>
#include <string>

#include "rocksdb/file_system.h"

namespace vigil::engine {

class PrivateFiles final : public rocksdb::FileSystemWrapper {
 public:
  using rocksdb::FileSystemWrapper::FileSystemWrapper;

  const char* Name() const override { return "VigilPrivateFiles"; }
  rocksdb::IOStatus NewWritableFile(
      const std::string& path, const rocksdb::FileOptions& options,
      std::unique_ptr<rocksdb::FSWritableFile>* file,
      rocksdb::IODebugContext* debug) override;
};

// Takes all rights to an existing file from others. Errors are ignored: not
// every file system has permissions.
void MakePrivate(const std::string& path);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_FILES_PRIVATE_FILES_H_
