// DroppedTail: describes the records that a member dropped from the end of its log because its
// group does not have them. They are kept for the application in this format:
//
//     header (a marker record with text lines) | record | record | ...
//
// The records are copied from the log byte for byte. The header adds their epochs, which of them
// were synced, and their number.
//
// Pure. Thread-compatible.
#ifndef VIGIL_REPLICATION_DROPPED_DROPPED_TAIL_H_
#define VIGIL_REPLICATION_DROPPED_DROPPED_TAIL_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "engine/record/record.h"
#include "replication/protocol/position.h"

namespace vigil::replication {

struct DroppedTail {
  uint64_t first = 0;  // index of the first record that was dropped
  uint64_t last = 0;
  uint64_t records = 0;  // The number of records that follow the header.
  // The number of records, starting at `first`, that could not be saved because the log no longer
  // held them.
  uint64_t unread = 0;
  uint64_t durable = 0;   // The last index that was synced to disk, or 0 if none was.
  std::string databases;  // the member's map of databases (engine/record/databases.h)
  History history;        // Gives the epoch of each record.

  // True if the record at position `at` is in this tail.
  // REQUIRES: no record has been filtered out of the tail.
  bool Holds(const Position& at) const {
    return at.index >= first + unread && at.index <= last && history.EpochAt(at.index) == at.epoch;
  }
  friend bool operator==(const DroppedTail&, const DroppedTail&) = default;
};

// Whether an effect is a write of the application: neither a marker, a message nor the
// deduplication entry of a write (engine/draft/dedup_entry.h).
bool IsWrite(const engine::RecordView& effect);

// Encodes the header.
std::string EncodeDroppedTail(const DroppedTail& tail);
// Decodes the header and removes it from `bytes`. Returns kOutOfRange if the header is incomplete,
// and kDataLoss if it is invalid. On error `bytes` is unchanged.
absl::StatusOr<DroppedTail> TakeDroppedTail(std::string_view& bytes);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_DROPPED_DROPPED_TAIL_H_
