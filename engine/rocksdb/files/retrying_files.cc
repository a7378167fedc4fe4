#include "engine/rocksdb/files/retrying_files.h"

#include <cerrno>
#include <cstdint>
#include <system_error>
#include <utility>

#include "engine/rocksdb/files/directory.h"

namespace vigil::engine {
namespace {

using rocksdb::FileOptions;
using rocksdb::FSWritableFile;
using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
using rocksdb::Slice;

IOStatus RetryWhileShort(Shortage& shortage,
                         absl::FunctionRef<IOStatus()> operation) {
  IOStatus s;
  shortage.Retry([&] {
    s = operation();
    return IsShortage(s) ? s.ToString() : std::string();
  });
  return s;
}

// An append that fails may have written any part of its bytes. So each is made
// at an offset, where repeating it does no harm.
class RetryingWriter final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  // `file` is new and empty.
  RetryingWriter(std::unique_ptr<FSWritableFile> file,
                 std::shared_ptr<Shortage> shortage)
      : rocksdb::FSWritableFileOwnerWrapper(std::move(file)),
        shortage_(std::move(shortage)) {}

  IOStatus Append(const Slice& data, const IOOptions& options,
                  IODebugContext* debug) override {
    IOStatus s = PositionedAppend(data, appended_, options, debug);
    if (s.ok()) appended_ += data.size();
    return s;
  }
  IOStatus Append(const Slice& data, const IOOptions& options,
                  const rocksdb::DataVerificationInfo&,
                  IODebugContext* debug) override {
    return Append(data, options, debug);
  }
  IOStatus PositionedAppend(const Slice& data, uint64_t offset,
                            const IOOptions& options,
                            IODebugContext* debug) override {
    return RetryWhileShort(*shortage_, [&] {
      return target()->PositionedAppend(data, offset, options, debug);
    });
  }
  IOStatus PositionedAppend(const Slice& data, uint64_t offset,
                            const IOOptions& options,
                            const rocksdb::DataVerificationInfo&,
                            IODebugContext* debug) override {
    return PositionedAppend(data, offset, options, debug);
  }

 private:
  const std::shared_ptr<Shortage> shortage_;
  uint64_t appended_ = 0;
};

}  // namespace

// Of all but ENOSPC, RocksDB keeps only the system's message.
bool IsShortage(const rocksdb::Status& s) {
  if (!s.IsIOError()) return false;
  if (s.IsNoSpace()) return true;
  const std::string text = s.ToString();
  for (const int error : {ENOSPC, EDQUOT, EMFILE, ENFILE, ENOMEM}) {
    if (text.ends_with(std::generic_category().message(error))) return true;
  }
  return false;
}

RetryingFiles::RetryingFiles(const std::shared_ptr<rocksdb::FileSystem>& target,
                             std::string dir,
                             std::shared_ptr<Shortage> shortage)
    : rocksdb::FileSystemWrapper(target),
      dir_(std::move(dir)),
      shortage_(std::move(shortage)) {}

IOStatus RetryingFiles::Retry(const std::string& path,
                              absl::FunctionRef<IOStatus()> operation) {
  return NameIn(dir_, path).empty() ? operation()
                                    : RetryWhileShort(*shortage_, operation);
}

IOStatus RetryingFiles::NewWritableFile(const std::string& path,
                                        const FileOptions& options,
                                        std::unique_ptr<FSWritableFile>* file,
                                        IODebugContext* debug) {
  IOStatus s = Retry(path, [&] {
    return target()->NewWritableFile(path, options, file, debug);
  });
  if (s.ok() && !NameIn(dir_, path).empty())
    *file = std::make_unique<RetryingWriter>(std::move(*file), shortage_);
  return s;
}

IOStatus RetryingFiles::ReopenWritableFile(
    const std::string& path, const FileOptions& options,
    std::unique_ptr<FSWritableFile>* file, IODebugContext* debug) {
  return Retry(path, [&] {
    return target()->ReopenWritableFile(path, options, file, debug);
  });
}

IOStatus RetryingFiles::NewSequentialFile(
    const std::string& path, const FileOptions& options,
    std::unique_ptr<rocksdb::FSSequentialFile>* file, IODebugContext* debug) {
  return Retry(path, [&] {
    return target()->NewSequentialFile(path, options, file, debug);
  });
}

IOStatus RetryingFiles::NewRandomAccessFile(
    const std::string& path, const FileOptions& options,
    std::unique_ptr<rocksdb::FSRandomAccessFile>* file, IODebugContext* debug) {
  return Retry(path, [&] {
    return target()->NewRandomAccessFile(path, options, file, debug);
  });
}

IOStatus RetryingFiles::RenameFile(const std::string& from,
                                   const std::string& to,
                                   const IOOptions& options,
                                   IODebugContext* debug) {
  return Retry(to,
               [&] { return target()->RenameFile(from, to, options, debug); });
}

IOStatus RetryingFiles::LinkFile(const std::string& from, const std::string& to,
                                 const IOOptions& options,
                                 IODebugContext* debug) {
  return Retry(to,
               [&] { return target()->LinkFile(from, to, options, debug); });
}

}  // namespace vigil::engine
