#include "engine/rocksdb/wal/wal_files.h"

#include <utility>

#include "engine/rocksdb/wal/wal_markers.h"
#include "engine/rocksdb/wal/wal_reader.h"
#include "engine/rocksdb/wal/wal_writer.h"

namespace vigil::engine {
namespace {

using rocksdb::FSSequentialFile;
using rocksdb::FSWritableFile;
using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
using rocksdb::Slice;

bool IsLog(std::string_view name) { return name.ends_with(".log"); }

// Writes the manifest, and records any failure in WalFailure before RocksDB sees it.
class ManifestWriter final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  ManifestWriter(std::unique_ptr<FSWritableFile> file, std::shared_ptr<WalFailure> failure)
      : rocksdb::FSWritableFileOwnerWrapper(std::move(file)), failure_(std::move(failure)) {}

  IOStatus Append(const Slice& data, const IOOptions& options, IODebugContext* debug) override {
    return failure_->KeepOfManifest(target()->Append(data, options, debug));
  }
  IOStatus Append(const Slice& data, const IOOptions& options, const rocksdb::DataVerificationInfo&,
                  IODebugContext* debug) override {
    return Append(data, options, debug);
  }
  IOStatus Flush(const IOOptions& options, IODebugContext* debug) override {
    return failure_->KeepOfManifest(target()->Flush(options, debug));
  }
  IOStatus Sync(const IOOptions& options, IODebugContext* debug) override {
    return failure_->KeepOfManifest(target()->Sync(options, debug));
  }
  IOStatus Fsync(const IOOptions& options, IODebugContext* debug) override {
    return failure_->KeepOfManifest(target()->Fsync(options, debug));
  }
  IOStatus RangeSync(uint64_t offset, uint64_t bytes, const IOOptions& options,
                     IODebugContext* debug) override {
    return failure_->KeepOfManifest(target()->RangeSync(offset, bytes, options, debug));
  }

 private:
  const std::shared_ptr<WalFailure> failure_;
};

}  // namespace

IOStatus WalFiles::NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                   std::unique_ptr<FSWritableFile>* file, IODebugContext* debug) {
  if (failure_->happened()) return IOStatus::IOError("an earlier write of a log failed");
  IOStatus s = target()->NewWritableFile(path, options, file, debug);
  if (!s.ok()) return s;
  if (IsLog(OwnName(path))) {
    *file = std::make_unique<WalWriter>(std::move(*file), failure_);
    begun_ = true;
    std::unique_ptr<FSWritableFile> marker;
    s = target()->NewWritableFile(WalMarkerOf(path), options, &marker, debug);
    if (s.ok()) s = marker->Close(IOOptions(), debug);
    if (!s.ok()) file->reset();
  } else if (OwnName(path).starts_with("MANIFEST-")) {
    *file = std::make_unique<ManifestWriter>(std::move(*file), failure_);
  }
  return s;
}

IOStatus WalFiles::DeleteFile(const std::string& path, const IOOptions& options,
                              IODebugContext* debug) {
  if (failure_->of_manifest() && !OwnName(path).empty())
    return IOStatus::IOError("an earlier write of the manifest failed");
  if (IsLog(OwnName(path))) {
    const IOStatus s = target()->DeleteFile(WalMarkerOf(path), options, debug);
    if (!s.ok() && !s.IsPathNotFound()) return s;
  }
  return target()->DeleteFile(path, options, debug);
}

IOStatus WalFiles::NewSequentialFile(const std::string& path, const rocksdb::FileOptions& options,
                                     std::unique_ptr<FSSequentialFile>* file,
                                     IODebugContext* debug) {
  IOStatus s = target()->NewSequentialFile(path, options, file, debug);
  // Use WalReader only during opening, which reads all old logs before it creates a new one. A
  // later reader is a backup, which must copy the logs including their zero padding, while one of
  // them may still be growing.
  if (s.ok() && IsLog(OwnName(path)) && !begun_)
    *file = std::make_unique<WalReader>(std::move(*file), sequence_);
  return s;
}

}  // namespace vigil::engine
