// WalWriter: writes a write-ahead log. It hides failures from RocksDB
// (wal_files.h), and where syncs are small, it writes zeros ahead:
//
//     | records ......... | zeros ........ |
//                         size             written ahead
//
// When a sync covers bytes that extended the file, the file system must also
// commit the new size and blocks in its journal. A sync of bytes that
// replaced zeros takes about two thirds of the time. (fallocate does not
// help: its blocks count as not written.) But writing the zeros costs time,
// too, which pays only for many syncs of few bytes each. So after larger
// syncs none are written.
//
// Readers of the log stop at the zeros (wal_reader.h).
//
// Thread-safety: as RocksDB needs it: one thread appends; others may
// sync meanwhile.
#ifndef VIGIL_ENGINE_ROCKSDB_WAL_WAL_WRITER_H_
#define VIGIL_ENGINE_ROCKSDB_WAL_WAL_WRITER_H_

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "engine/rocksdb/wal/wal_failure.h"
#include "engine/rocksdb/wal/wal_format.h"
#include "rocksdb/file_system.h"

namespace vigil::engine {

class WalWriter final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  // After a sync of no more than this, zeros are written ahead for those that
  // follow. That costs at most 2 % of what a hundred such syncs save.
  static constexpr size_t kSmallSyncBytes = 32 << 10;
  static constexpr size_t kAheadBytes = 256 << 10;

  // `file` is new and empty.
  WalWriter(std::unique_ptr<rocksdb::FSWritableFile> file,
            std::shared_ptr<WalFailure> failure)
      : rocksdb::FSWritableFileOwnerWrapper(std::move(file)),
        failure_(std::move(failure)) {}

  rocksdb::IOStatus Append(const rocksdb::Slice& data,
                           const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus s =
        Do([&] { return target()->Append(data, options, debug); });
    Grow(data.size(), options, debug);
    return s;
  }

  rocksdb::IOStatus Append(const rocksdb::Slice& data,
                           const rocksdb::IOOptions& options,
                           const rocksdb::DataVerificationInfo&,
                           rocksdb::IODebugContext* debug) override {
    return Append(data, options, debug);
  }

  rocksdb::IOStatus Flush(const rocksdb::IOOptions& options,
                          rocksdb::IODebugContext* debug) override {
    return Do([&] { return target()->Flush(options, debug); });
  }

  rocksdb::IOStatus Sync(const rocksdb::IOOptions& options,
                         rocksdb::IODebugContext* debug) override {
    BeginSync();
    return Do([&] { return target()->Sync(options, debug); });
  }

  rocksdb::IOStatus Fsync(const rocksdb::IOOptions& options,
                          rocksdb::IODebugContext* debug) override {
    BeginSync();
    return Do([&] { return target()->Fsync(options, debug); });
  }

  rocksdb::IOStatus RangeSync(uint64_t offset, uint64_t bytes,
                              const rocksdb::IOOptions& options,
                              rocksdb::IODebugContext* debug) override {
    return Do(
        [&] { return target()->RangeSync(offset, bytes, options, debug); });
  }

  rocksdb::IOStatus Close(const rocksdb::IOOptions& options,
                          rocksdb::IODebugContext* debug) override {
    // RocksDB's own file object counts the zeros as data, and would now make
    // the file as long as everything that was ever written to it. So its length
    // is set here. The zeros stay, because a backup that is copying the log
    // would miss them.
    if (ahead_ > 0) {
      const uint64_t length = std::max<uint64_t>(size_, ahead_);
      Do([&] {
        return target()->Truncate(length, options, debug);
      }).PermitUncheckedError();
    }
    return target()->Close(options, debug);
  }

  uint64_t GetFileSize(const rocksdb::IOOptions&,
                       rocksdb::IODebugContext*) override {
    return size_;
  }

 private:
  template <typename Operation>
  rocksdb::IOStatus Do(Operation operation) {
    if (failure_->happened()) return rocksdb::IOStatus::OK();
    return failure_->Keep(operation());
  }

  void BeginSync() {
    const uint64_t size = size_;
    small_syncs_ = size - synced_.exchange(size) <= kSmallSyncBytes;
  }

  // Writes zeros ahead. Called by Append() and not by Sync(), because nobody else
  // writes while RocksDB appends.
  void Grow(size_t bytes, const rocksdb::IOOptions& options,
            rocksdb::IODebugContext* debug) {
    if (failure_->happened()) return;
    const uint64_t size = size_ += bytes;
    if (!small_syncs_ || disk_full_ || size < ahead_) return;
    ahead_ = (size / kWalBlockBytes + 1) * kWalBlockBytes + kAheadBytes;
    const std::string zeros(ahead_ - size, '\0');
    // An error here is not a failure of the log: whatever reached the file is
    // zeros. If the disk is full, the records may still find room in the blocks
    // that are allocated.
    disk_full_ = !target()->PositionedAppend(zeros, size, options, debug).ok();
  }

  const std::shared_ptr<WalFailure> failure_;
  std::atomic<uint64_t> size_{0};    // of the records
  std::atomic<uint64_t> synced_{0};  // size_ when the last sync began
  std::atomic<bool> small_syncs_{false};
  uint64_t ahead_ = 0;  // where the zeros end; 0: there were none
  bool disk_full_ = false;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_WAL_WAL_WRITER_H_
