// WalWriter: writes a write-ahead log. It hides failures from RocksDB (wal_files.h), and where
// syncs are small, it writes zeros ahead:
//
//     | records ......... | zeros ........ |
//                         size             written ahead
//
// When a sync covers bytes that extended the file, the file system must also commit the new size
// and blocks in its journal. A sync of bytes that replaced zeros takes about two thirds of the
// time. (fallocate does not help: its blocks count as not written.) But writing the zeros costs
// time, too, which pays only for many syncs of few bytes each. So after larger syncs none are
// written.
//
// Readers of the log stop at the zeros (wal_reader.h).
//
// Thread-safety: as RocksDB needs it: one thread appends; others may
// sync meanwhile.
#ifndef VIGIL_ENGINE_ROCKSDB_WAL_WAL_WRITER_H_
#define VIGIL_ENGINE_ROCKSDB_WAL_WAL_WRITER_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "engine/rocksdb/wal/wal_failure.h"
#include "rocksdb/file_system.h"

namespace vigil::engine {

class WalWriter final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  // After a sync of at most this many bytes, zeros are written ahead to speed up later syncs. After
  // a larger sync they are not, because the zeros would be used up in too few syncs to pay off.
  static constexpr size_t kSmallSyncBytes = 32 << 10;
  static constexpr size_t kAheadBytes = 256 << 10;

  // `file` is new and empty.
  WalWriter(std::unique_ptr<rocksdb::FSWritableFile> file, std::shared_ptr<WalFailure> failure);

  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           const rocksdb::DataVerificationInfo&,
                           rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus Flush(const rocksdb::IOOptions& options,
                          rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus Sync(const rocksdb::IOOptions& options,
                         rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus Fsync(const rocksdb::IOOptions& options,
                          rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus RangeSync(uint64_t offset, uint64_t bytes, const rocksdb::IOOptions& options,
                              rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus Close(const rocksdb::IOOptions& options,
                          rocksdb::IODebugContext* debug) override;
  uint64_t GetFileSize(const rocksdb::IOOptions&, rocksdb::IODebugContext*) override;

 private:
  template <typename Operation>
  rocksdb::IOStatus Do(Operation operation) {
    if (failure_->happened()) return rocksdb::IOStatus::OK();
    return failure_->Keep(operation());
  }

  void BeginSync();

  // Writes zeros ahead. Called by Append() and not by Sync(), because nobody else writes while
  // RocksDB appends.
  void Grow(size_t bytes, const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug);

  const std::shared_ptr<WalFailure> failure_;
  std::atomic<uint64_t> size_{0};    // Bytes of records written, without the zeros.
  std::atomic<uint64_t> synced_{0};  // size_ when the last sync began
  std::atomic<bool> small_syncs_{false};
  uint64_t ahead_ = 0;  // The offset at which the zeros end, or 0 if none were written.
  bool disk_full_ = false;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_WAL_WAL_WRITER_H_
