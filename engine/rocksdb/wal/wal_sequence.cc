#include "engine/rocksdb/wal/wal_sequence.h"

#include <cstddef>

#include "engine/base/coding.h"
#include "engine/rocksdb/wal/wal_format.h"

namespace vigil::engine {
namespace {

// Each record is a batch. It begins with the sequence number of its first
// change and the number of its changes.
constexpr size_t kCountAt = 8;
constexpr size_t kHeadBytes = 12;

}  // namespace

void WalSequence::BeginLog() {
  lost_ |= fresh_log_ && !next_.has_value();
  fresh_log_ = true;
  head_.clear();
}

bool WalSequence::Add(uint8_t type, std::string_view part) {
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

bool WalSequence::FollowsOn(uint64_t first) const {
  return next_.has_value() ? first == *next_ : !lost_;
}

}  // namespace vigil::engine
