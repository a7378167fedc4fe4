#include "engine/rocksdb_wal_sequence.h"

#include <cstddef>

namespace vigil::engine {
namespace {

// Types of parts: a whole record; the first and the last part of a
// longer record.
constexpr uint8_t kFull = 1;
constexpr uint8_t kFirst = 2;
constexpr uint8_t kLast = 4;

// Each record is a batch. It begins with the sequence number of its first
// change and the number of its changes.
constexpr size_t kCountAt = 8;
constexpr size_t kHeadBytes = 12;

uint64_t LittleEndian(std::string_view bytes) {
  uint64_t number = 0;
  for (size_t i = bytes.size(); i > 0; --i)
    number = number << 8 | static_cast<unsigned char>(bytes[i - 1]);
  return number;
}

}  // namespace

void WalSequence::BeginLog() {
  lost_ |= fresh_log_ && !next_.has_value();
  fresh_log_ = true;
  head_.clear();
}

bool WalSequence::Add(uint8_t type, std::string_view part) {
  // RocksDB would take some others for the remains of a recycled file, and end
  // the log there without looking at the checksum.
  if (type < kFull || type > kLast) return false;
  if (type == kFull || type == kFirst) head_.clear();
  if (head_.size() < kHeadBytes) {
    head_.append(part.substr(0, kHeadBytes - head_.size()));
    if (head_.size() < kHeadBytes) return true;
    const std::string_view head = head_;
    const uint64_t first = LittleEndian(head.substr(0, kCountAt));
    if (fresh_log_ && !FollowsOn(first)) return false;
    end_ = first + LittleEndian(head.substr(kCountAt));
  }
  // A record without a last part was torn, and does not count.
  if (type != kFull && type != kLast) return true;
  fresh_log_ = false;
  next_ = end_;
  return true;
}

bool WalSequence::FollowsOn(uint64_t first) const {
  return next_.has_value() ? first == *next_ : !lost_;
}

}  // namespace vigil::engine
