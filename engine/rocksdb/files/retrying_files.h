// RetryingFiles: RocksDB's file system, in which an operation that lacks space,
// descriptors or memory waits, and is repeated (engine/storage/shortage.h).
//
// RocksDB never learns of it. Its own recovery from a full disk does not cover
// descriptors or a torn write-ahead log, and stops all writes for good after
// most errors.
//
// Only what can be repeated exactly is: opening, naming, and writing at an
// offset. A sync is not: after a failed one the kernel may have dropped the
// pages, and the next one would succeed without them.
//
// Files outside the database's directory, those of a backup, do not wait.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_ENGINE_ROCKSDB_FILES_RETRYING_FILES_H_
#define VIGIL_ENGINE_ROCKSDB_FILES_RETRYING_FILES_H_

#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "engine/storage/shortage.h"
#include "rocksdb/file_system.h"
#include "rocksdb/version.h"

namespace vigil::engine {

// Whether `s` is ENOSPC, EDQUOT, EMFILE, ENFILE or ENOMEM.
bool IsShortage(const rocksdb::Status& s);

class RetryingFiles final : public rocksdb::FileSystemWrapper {
 public:
  // For the database in `dir`.
  RetryingFiles(const std::shared_ptr<rocksdb::FileSystem>& target,
                std::string dir, std::shared_ptr<Shortage> shortage);

  const char* Name() const override { return "VigilRetryingFiles"; }
  rocksdb::IOStatus NewWritableFile(
      const std::string& path, const rocksdb::FileOptions& options,
      std::unique_ptr<rocksdb::FSWritableFile>* file,
      rocksdb::IODebugContext* debug) override;
  // Only the opening waits: RocksDB reopens a file to sync it.
  rocksdb::IOStatus ReopenWritableFile(
      const std::string& path, const rocksdb::FileOptions& options,
      std::unique_ptr<rocksdb::FSWritableFile>* file,
      rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus NewSequentialFile(
      const std::string& path, const rocksdb::FileOptions& options,
      std::unique_ptr<rocksdb::FSSequentialFile>* file,
      rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus NewRandomAccessFile(
      const std::string& path, const rocksdb::FileOptions& options,
      std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
      rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus RenameFile(const std::string& from, const std::string& to,
                               const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus LinkFile(const std::string& from, const std::string& to,
                             const rocksdb::IOOptions& options,
                             rocksdb::IODebugContext* debug) override;
#if ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 1108
  // Not the target's, which would reopen the file without waiting.
  rocksdb::IOStatus SyncFile(const std::string& path,
                             const rocksdb::FileOptions& file_options,
                             const rocksdb::IOOptions& options, bool use_fsync,
                             rocksdb::IODebugContext* debug) override {
    return rocksdb::FileSystem::SyncFile(path, file_options, options, use_fsync,
                                         debug);
  }
#endif

 private:
  rocksdb::IOStatus Retry(const std::string& path,
                          absl::FunctionRef<rocksdb::IOStatus()> operation);

  const std::string dir_;
  const std::shared_ptr<Shortage> shortage_;  // shared with the files
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_FILES_RETRYING_FILES_H_
