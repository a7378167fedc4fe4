// WalReader: reads a write-ahead log, and ends it at the first zeros.
//
// Zeros follow the records if WalWriter has padded the file (wal_writer.h). Zeros lie between
// records if the power failed before a page was written. RocksDB's own reader would skip from such
// zeros to the next block, and silently lose the records in between. So WalReader presents a log
// that ends at the first zeros if only zeros follow, and otherwise a log that is corrupt at that
// point.
//
// If records before this log are missing, it is shown as broken from its beginning
// (wal_sequence.h).
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_ENGINE_ROCKSDB_WAL_WAL_READER_H_
#define VIGIL_ENGINE_ROCKSDB_WAL_WAL_READER_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "engine/rocksdb/wal/wal_sequence.h"
#include "rocksdb/file_system.h"

namespace vigil::engine {

// Returns the offset at which the records of `block` end. That is the offset of the first header of
// zeros, or of the first record fragment that accepts(type, part) refuses, or else the size of the
// block. The function does not verify the records before that offset, because RocksDB does.
size_t RecordsEnd(std::string_view block,
                  absl::FunctionRef<bool(uint8_t type, std::string_view part)> accepts);

class WalReader final : public rocksdb::FSSequentialFileOwnerWrapper {
 public:
  // `sequence` must already have seen all earlier logs.
  WalReader(std::unique_ptr<rocksdb::FSSequentialFile> file, std::shared_ptr<WalSequence> sequence);

  // REQUIRES: `bytes` are a whole number of blocks.
  rocksdb::IOStatus Read(size_t bytes, const rocksdb::IOOptions& options, rocksdb::Slice* result,
                         char* scratch, rocksdb::IODebugContext* debug) override;

 private:
  // Whether the rest of the file has only zeros.
  bool OnlyZerosFollow(const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug);

  const std::shared_ptr<WalSequence> sequence_;
  bool ended_ = false;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_WAL_WAL_READER_H_
