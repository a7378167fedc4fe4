// WalSequence: follows RocksDB's sequence numbers through its write-ahead logs, to find gaps.
//
//   log 7: | 1..3 | 4 | 5..9 |        log 8: | 10 | 11..12 |
//                       └ lost with the power      └ not to be read: 5..9 are missing
//
// The logs are a series of files, and a power cut may take the end of one and leave the next one
// whole. RocksDB reads them one after the other, and would go on beyond the gap.
//
// Among the logs that RocksDB still has to read, only the last log may legitimately be empty. So if
// an empty log is followed by a log with records, the empty log has lost its records.
//
// Pure. Thread-compatible.
#ifndef VIGIL_ENGINE_ROCKSDB_WAL_WAL_SEQUENCE_H_
#define VIGIL_ENGINE_ROCKSDB_WAL_WAL_SEQUENCE_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/base/coding.h"
#include "engine/rocksdb/wal/wal_format.h"

namespace vigil::engine {

class WalSequence {
 public:
  // Begins the next log. Logs must come in their order.
  void BeginLog() {
    lost_ |= fresh_log_ && !next_.has_value();
    fresh_log_ = true;
    head_.clear();
  }

  // Processes the next part (fragment) of a record in the current log. `type` is the part's type
  // from its header (wal_format.h). Returns false if records before this log are missing, or if the
  // type is damaged.
  bool Add(uint8_t type, std::string_view part) {
    if (!IsWalType(type)) return false;
    if (type == kWalFull || type == kWalFirst) head_.clear();
    if (head_.size() < kHeadBytes) {
      head_.append(part.substr(0, kHeadBytes - head_.size()));
      if (head_.size() < kHeadBytes) return true;
      const uint64_t first = LoadLittleEndian<8>(&head_[0]);
      if (fresh_log_ && !FollowsOn(first)) return false;
      end_ = first + LoadLittleEndian<4>(&head_[kCountAt]);
    }
    // A record without a last part was torn, and does not count.
    if (type != kWalFull && type != kWalLast) return true;
    fresh_log_ = false;
    next_ = end_;
    return true;
  }

 private:
  // Each record is a batch. It begins with the sequence number of its first change and the number
  // of its changes.
  static constexpr size_t kCountAt = 8;
  static constexpr size_t kHeadBytes = 12;

  bool FollowsOn(uint64_t first) const { return next_.has_value() ? first == *next_ : !lost_; }

  std::optional<uint64_t> next_;  // The sequence number after the last complete record.
  bool fresh_log_ = false;        // True until a record of the current log has been read.
  bool lost_ = false;             // True if the first log had no records.
  std::string head_;              // The first bytes of the current record.
  uint64_t end_ = 0;              // The sequence number after the current record.
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_WAL_WAL_SEQUENCE_H_
