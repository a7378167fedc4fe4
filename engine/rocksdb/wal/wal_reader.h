// WalReader: reads a write-ahead log, and ends it at the first zeros.
//
// There are zeros after the records if they were written ahead
// (wal_writer.h), and between records if the power failed before a page
// was written. RocksDB's own reader would take the latter for a gap, go on with
// the next block, and lose the records between without a word. So WalReader
// shows it a log that ends at the first zeros if only zeros follow, and
// otherwise a log that is broken there.
//
// If records before this log are missing, it is shown as broken from its
// beginning (wal_sequence.h).
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_ENGINE_ROCKSDB_WAL_WAL_READER_H_
#define VIGIL_ENGINE_ROCKSDB_WAL_WAL_READER_H_

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "engine/rocksdb/wal/wal_format.h"
#include "engine/rocksdb/wal/wal_sequence.h"
#include "rocksdb/file_system.h"

namespace vigil::engine {

// Returns where the records of a block end: where zeros begin, or at the first
// part of a record that accepts(type, part) refuses, or else the size of the
// block. Whether the records before are whole is checked by RocksDB.
inline size_t RecordsEnd(
    std::string_view block,
    absl::FunctionRef<bool(uint8_t type, std::string_view part)> accepts) {
  size_t at = 0;
  while (at + kWalHeaderBytes <= block.size()) {
    const auto [checksum, length, type] = WalHeader::Of(block.substr(at));
    // At such a header RocksDB would skip the rest of the block.
    if (length == 0 && type == 0) return at;
    if (!accepts(type, block.substr(at + kWalHeaderBytes, length))) return at;
    at += kWalHeaderBytes + length;
  }
  return block.size();
}

class WalReader final : public rocksdb::FSSequentialFileOwnerWrapper {
 public:
  // Reads the log that comes after those which `sequence` has followed already.
  WalReader(std::unique_ptr<rocksdb::FSSequentialFile> file,
            std::shared_ptr<WalSequence> sequence)
      : rocksdb::FSSequentialFileOwnerWrapper(std::move(file)),
        sequence_(std::move(sequence)) {
    sequence_->BeginLog();
  }

  // REQUIRES: `bytes` are a whole number of blocks.
  rocksdb::IOStatus Read(size_t bytes, const rocksdb::IOOptions& options,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* debug) override {
    if (ended_) {
      *result = rocksdb::Slice(scratch, 0);
      return rocksdb::IOStatus::OK();
    }
    rocksdb::IOStatus s =
        target()->Read(bytes, options, result, scratch, debug);
    if (!s.ok()) return s;
    const std::string_view read(result->data(), result->size());
    for (size_t begin = 0; begin < read.size(); begin += kWalBlockBytes) {
      const std::string_view block = read.substr(begin, kWalBlockBytes);
      const size_t end =
          begin +
          RecordsEnd(block, [this](uint8_t type, std::string_view part) {
            return sequence_->Add(type, part);
          });
      if (end == begin + block.size()) continue;
      ended_ = true;
      if (IsZeros(read.substr(end)) && OnlyZerosFollow(options, debug)) {
        *result = rocksdb::Slice(result->data(), end);
        return s;
      }
      // No valid header looks like this, so RocksDB finds the break, and stops.
      std::memmove(scratch, read.data(), end);
      std::memset(scratch + end, 0xff, read.size() - end);
      *result = rocksdb::Slice(scratch, read.size());
      return s;
    }
    return s;
  }

 private:
  // Whether the rest of the file has only zeros.
  bool OnlyZerosFollow(const rocksdb::IOOptions& options,
                       rocksdb::IODebugContext* debug) {
    std::string scratch(kWalBlockBytes, '\0');
    for (;;) {
      rocksdb::Slice more;
      if (!target()
               ->Read(scratch.size(), options, &more, scratch.data(), debug)
               .ok())
        return false;
      if (more.empty()) return true;
      if (!IsZeros({more.data(), more.size()})) return false;
    }
  }

  const std::shared_ptr<WalSequence> sequence_;
  bool ended_ = false;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_WAL_WAL_READER_H_
