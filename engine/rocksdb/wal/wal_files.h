// WalFiles: RocksDB's file system, with five guarantees for its logs: the write-ahead logs, and the
// manifest, which is the log of its tables.
//
//   1. Nothing is read beyond a gap. A power cut may take the end of an older
//      log and leave a newer one whole (wal_sequence.h). Syncing each
//      log before the next one begins would help, too, but it held up every
//      write for tens of milliseconds, once in 32 MB.
//   2. A failed append or sync of a write-ahead log is permanent, and failure()
//      reports it. The error is hidden from RocksDB, whose SyncWAL aborts the
//      process if a concurrent write has just failed (7.8, WritableFileWriter).
//      So callers must check failure() after each write or sync that returns OK.
//      After a failure no log is written and no file is created, so RocksDB
//      cannot flush writes that the log lacks into a table.
//   3. While a database opens, its logs end where zeros begin (WalReader). So
//      a log can be padded with zeros, which makes syncs faster (WalWriter).
//   4. A failed append or sync of the manifest is permanent, too, and no file is
//      deleted after it. The failed record may have reached the disk anyway.
//      RocksDB assumes that it has not, and would delete the table that the
//      record names (7.8, IngestExternalFile), or the only complete manifest
//      (facebook/rocksdb#12865).
//   5. Each write-ahead log has a marker before its first write (wal_markers.h).
//
// Thread-safety: thread-safe.
#ifndef VIGIL_ENGINE_ROCKSDB_WAL_WAL_FILES_H_
#define VIGIL_ENGINE_ROCKSDB_WAL_WAL_FILES_H_

#include <atomic>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "engine/rocksdb/files/directory.h"
#include "engine/rocksdb/wal/wal_failure.h"
#include "engine/rocksdb/wal/wal_sequence.h"
#include "rocksdb/file_system.h"

namespace vigil::engine {

class WalFiles final : public rocksdb::FileSystemWrapper {
 public:
  // Wraps `target`. The guarantees apply to the logs of the database in `dir`.
  WalFiles(const std::shared_ptr<rocksdb::FileSystem>& target, std::string dir)
      : rocksdb::FileSystemWrapper(target), dir_(std::move(dir)) {}

  const char* Name() const override { return "VigilWalFiles"; }
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override;

  rocksdb::IOStatus NewSequentialFile(const std::string& path, const rocksdb::FileOptions& options,
                                      std::unique_ptr<rocksdb::FSSequentialFile>* file,
                                      rocksdb::IODebugContext* debug) override;

  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override;

  // The first failed append or sync of a log or of the manifest.
  absl::Status failure() const { return failure_->status(); }

 private:
  // Returns the file name if `path` belongs to the database itself. Returns an empty string for any
  // other file, such as a copy that a backup makes.
  std::string_view OwnName(std::string_view path) const { return NameIn(dir_, path); }

  const std::string dir_;
  // Shared with the files, which may outlive this object.
  const std::shared_ptr<WalFailure> failure_ = std::make_shared<WalFailure>();
  // Detects gaps between the logs. Only the thread that opens the database uses it.
  const std::shared_ptr<WalSequence> sequence_ = std::make_shared<WalSequence>();
  std::atomic<bool> begun_{false};  // True once a new write-ahead log has been created.
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_WAL_WAL_FILES_H_
