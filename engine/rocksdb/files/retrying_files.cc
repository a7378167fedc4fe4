#include "engine/rocksdb/files/retrying_files.h"

#include <cerrno>
#include <cstdint>
#include <system_error>
#include <utility>

#include "absl/functional/function_ref.h"
#include "engine/rocksdb/files/directory.h"
#include "rocksdb/version.h"

namespace vigil::engine {
namespace {

using rocksdb::FileOptions;
using rocksdb::FSWritableFile;
using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
using rocksdb::Slice;

IOStatus RetryWhileShort(Shortage& shortage, absl::FunctionRef<IOStatus()> operation) {
  IOStatus s;
  shortage.Retry([&] {
    s = operation();
    return IsShortage(s) ? s.ToString() : std::string();
  });
  return s;
}

// A file that retries its appends. A failed append may have written any part of its bytes, so each
// append is made at an explicit offset, where repeating it does no harm.
class RetryingWriter final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  // `file` is new and empty.
  RetryingWriter(std::unique_ptr<FSWritableFile> file, std::shared_ptr<Shortage> shortage)
      : rocksdb::FSWritableFileOwnerWrapper(std::move(file)), shortage_(std::move(shortage)) {}

  IOStatus Append(const Slice& data, const IOOptions& options, IODebugContext* debug) override {
    IOStatus s = PositionedAppend(data, appended_, options, debug);
    if (s.ok()) appended_ += data.size();
    return s;
  }
  IOStatus Append(const Slice& data, const IOOptions& options, const rocksdb::DataVerificationInfo&,
                  IODebugContext* debug) override {
    return Append(data, options, debug);
  }
  IOStatus PositionedAppend(const Slice& data, uint64_t offset, const IOOptions& options,
                            IODebugContext* debug) override {
    return RetryWhileShort(
        *shortage_, [&] { return target()->PositionedAppend(data, offset, options, debug); });
  }
  IOStatus PositionedAppend(const Slice& data, uint64_t offset, const IOOptions& options,
                            const rocksdb::DataVerificationInfo&, IODebugContext* debug) override {
    return PositionedAppend(data, offset, options, debug);
  }

 private:
  const std::shared_ptr<Shortage> shortage_;
  uint64_t appended_ = 0;
};

class RetryingFiles final : public rocksdb::FileSystemWrapper {
 public:
  RetryingFiles(const std::shared_ptr<rocksdb::FileSystem>& target, std::string dir,
                std::shared_ptr<Shortage> shortage)
      : rocksdb::FileSystemWrapper(target), dir_(std::move(dir)), shortage_(std::move(shortage)) {}

  const char* Name() const override { return "VigilRetryingFiles"; }

  IOStatus NewWritableFile(const std::string& path, const FileOptions& options,
                           std::unique_ptr<FSWritableFile>* file, IODebugContext* debug) override {
    IOStatus s = Retry(path, [&] { return target()->NewWritableFile(path, options, file, debug); });
    if (s.ok() && !NameIn(dir_, path).empty())
      *file = std::make_unique<RetryingWriter>(std::move(*file), shortage_);
    return s;
  }

  // Only the opening is retried, and not later writes: RocksDB reopens a file just to sync it.
  IOStatus ReopenWritableFile(const std::string& path, const FileOptions& options,
                              std::unique_ptr<FSWritableFile>* file,
                              IODebugContext* debug) override {
    return Retry(path, [&] { return target()->ReopenWritableFile(path, options, file, debug); });
  }

  IOStatus NewSequentialFile(const std::string& path, const FileOptions& options,
                             std::unique_ptr<rocksdb::FSSequentialFile>* file,
                             IODebugContext* debug) override {
    return Retry(path, [&] { return target()->NewSequentialFile(path, options, file, debug); });
  }

  IOStatus NewRandomAccessFile(const std::string& path, const FileOptions& options,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                               IODebugContext* debug) override {
    return Retry(path, [&] { return target()->NewRandomAccessFile(path, options, file, debug); });
  }

  IOStatus RenameFile(const std::string& from, const std::string& to, const IOOptions& options,
                      IODebugContext* debug) override {
    return Retry(to, [&] { return target()->RenameFile(from, to, options, debug); });
  }

  IOStatus LinkFile(const std::string& from, const std::string& to, const IOOptions& options,
                    IODebugContext* debug) override {
    return Retry(to, [&] { return target()->LinkFile(from, to, options, debug); });
  }

#if ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 1108
  // Calls FileSystem's default implementation, which reopens the file through this class and so
  // retries. The wrapped file system's SyncFile() would reopen the file without retrying.
  IOStatus SyncFile(const std::string& path, const FileOptions& file_options,
                    const IOOptions& options, bool use_fsync, IODebugContext* debug) override {
    return rocksdb::FileSystem::SyncFile(path, file_options, options, use_fsync, debug);
  }
#endif

 private:
  IOStatus Retry(const std::string& path, absl::FunctionRef<IOStatus()> operation) {
    return NameIn(dir_, path).empty() ? operation() : RetryWhileShort(*shortage_, operation);
  }

  const std::string dir_;
  const std::shared_ptr<Shortage> shortage_;  // shared with the files
};

}  // namespace

// RocksDB has an error code only for ENOSPC. The other errors are recognised by their message.
bool IsShortage(const rocksdb::Status& s) {
  if (!s.IsIOError()) return false;
  if (s.IsNoSpace()) return true;
  const std::string text = s.ToString();
  for (const int error : {ENOSPC, EDQUOT, EMFILE, ENFILE, ENOMEM}) {
    if (text.ends_with(std::generic_category().message(error))) return true;
  }
  return false;
}

std::shared_ptr<rocksdb::FileSystem> NewRetryingFiles(
    const std::shared_ptr<rocksdb::FileSystem>& target, std::string dir,
    std::shared_ptr<Shortage> shortage) {
  return std::make_shared<RetryingFiles>(target, std::move(dir), std::move(shortage));
}

}  // namespace vigil::engine
