#include "engine/rocksdb/wal/wal_writer.h"

#include <algorithm>
#include <string>
#include <utility>

#include "engine/rocksdb/wal/wal_format.h"

namespace vigil::engine {

WalWriter::WalWriter(std::unique_ptr<rocksdb::FSWritableFile> file,
                     std::shared_ptr<WalFailure> failure)
    : rocksdb::FSWritableFileOwnerWrapper(std::move(file)), failure_(std::move(failure)) {}

rocksdb::IOStatus WalWriter::Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                                    rocksdb::IODebugContext* debug) {
  rocksdb::IOStatus s = Do([&] { return target()->Append(data, options, debug); });
  Grow(data.size(), options, debug);
  return s;
}

rocksdb::IOStatus WalWriter::Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                                    const rocksdb::DataVerificationInfo&,
                                    rocksdb::IODebugContext* debug) {
  return Append(data, options, debug);
}

rocksdb::IOStatus WalWriter::Flush(const rocksdb::IOOptions& options,
                                   rocksdb::IODebugContext* debug) {
  return Do([&] { return target()->Flush(options, debug); });
}

rocksdb::IOStatus WalWriter::Sync(const rocksdb::IOOptions& options,
                                  rocksdb::IODebugContext* debug) {
  BeginSync();
  return Do([&] { return target()->Sync(options, debug); });
}

rocksdb::IOStatus WalWriter::Fsync(const rocksdb::IOOptions& options,
                                   rocksdb::IODebugContext* debug) {
  BeginSync();
  return Do([&] { return target()->Fsync(options, debug); });
}

rocksdb::IOStatus WalWriter::RangeSync(uint64_t offset, uint64_t bytes,
                                       const rocksdb::IOOptions& options,
                                       rocksdb::IODebugContext* debug) {
  return Do([&] { return target()->RangeSync(offset, bytes, options, debug); });
}

rocksdb::IOStatus WalWriter::Close(const rocksdb::IOOptions& options,
                                   rocksdb::IODebugContext* debug) {
  // If zeros were written ahead of the records, set the file's length explicitly. RocksDB's file
  // object would otherwise extend the file to the sum of all writes, including overwritten zeros.
  // The trailing zeros are kept, because a backup that is copying the log expects the full length.
  if (ahead_ > 0) {
    const uint64_t length = std::max<uint64_t>(size_, ahead_);
    Do([&] { return target()->Truncate(length, options, debug); }).PermitUncheckedError();
  }
  return target()->Close(options, debug);
}

uint64_t WalWriter::GetFileSize(const rocksdb::IOOptions&, rocksdb::IODebugContext*) {
  return size_;
}

void WalWriter::BeginSync() {
  const uint64_t size = size_;
  small_syncs_ = size - synced_.exchange(size) <= kSmallSyncBytes;
}

void WalWriter::Grow(size_t bytes, const rocksdb::IOOptions& options,
                     rocksdb::IODebugContext* debug) {
  if (failure_->happened()) return;
  const uint64_t size = size_ += bytes;
  if (!small_syncs_ || disk_full_ || size < ahead_) return;
  ahead_ = (size / kWalBlockBytes + 1) * kWalBlockBytes + kAheadBytes;
  const std::string zeros(ahead_ - size, '\0');
  // If writing the zeros fails, stop writing them, but do not fail the log. No record is affected,
  // and on a full disk further records may still fit into the blocks that are allocated.
  disk_full_ = !target()->PositionedAppend(zeros, size, options, debug).ok();
}

}  // namespace vigil::engine
