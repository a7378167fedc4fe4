#include "engine/rocksdb/wal/wal_reader.h"

#include <cstring>
#include <string>
#include <utility>

#include "engine/rocksdb/wal/wal_format.h"

namespace vigil::engine {

size_t RecordsEnd(std::string_view block,
                  absl::FunctionRef<bool(uint8_t type, std::string_view part)> accepts) {
  size_t at = 0;
  while (at + kWalHeaderBytes <= block.size()) {
    const auto [checksum, length, type] = WalHeader::Of(block.substr(at));
    // Stop at a header of zeros. RocksDB would silently skip to the next block.
    if (length == 0 && type == 0) return at;
    if (!accepts(type, block.substr(at + kWalHeaderBytes, length))) return at;
    at += kWalHeaderBytes + length;
  }
  return block.size();
}

WalReader::WalReader(std::unique_ptr<rocksdb::FSSequentialFile> file,
                     std::shared_ptr<WalSequence> sequence)
    : rocksdb::FSSequentialFileOwnerWrapper(std::move(file)), sequence_(std::move(sequence)) {
  sequence_->BeginLog();
}

rocksdb::IOStatus WalReader::Read(size_t bytes, const rocksdb::IOOptions& options,
                                  rocksdb::Slice* result, char* scratch,
                                  rocksdb::IODebugContext* debug) {
  if (ended_) {
    *result = rocksdb::Slice(scratch, 0);
    return rocksdb::IOStatus::OK();
  }
  rocksdb::IOStatus s = target()->Read(bytes, options, result, scratch, debug);
  if (!s.ok()) return s;
  const std::string_view read(result->data(), result->size());
  for (size_t begin = 0; begin < read.size(); begin += kWalBlockBytes) {
    const std::string_view block = read.substr(begin, kWalBlockBytes);
    const size_t end = begin + RecordsEnd(block, [this](uint8_t type, std::string_view part) {
                         return sequence_->Add(type, part);
                       });
    if (end == begin + block.size()) continue;
    ended_ = true;
    if (IsZeros(read.substr(end)) && OnlyZerosFollow(options, debug)) {
      *result = rocksdb::Slice(result->data(), end);
      return s;
    }
    // Fill the rest with 0xff. That is no valid header, so RocksDB detects corruption and stops.
    std::memmove(scratch, read.data(), end);
    std::memset(scratch + end, 0xff, read.size() - end);
    *result = rocksdb::Slice(scratch, read.size());
    return s;
  }
  return s;
}

bool WalReader::OnlyZerosFollow(const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) {
  std::string scratch(kWalBlockBytes, '\0');
  for (;;) {
    rocksdb::Slice more;
    if (!target()->Read(scratch.size(), options, &more, scratch.data(), debug).ok()) return false;
    if (more.empty()) return true;
    if (!IsZeros({more.data(), more.size()})) return false;
  }
}

}  // namespace vigil::engine
