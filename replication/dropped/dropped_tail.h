// DroppedTail: the records that a member dropped because its group does not
// have them, in the form in which they are kept for the application.
//
//     head (a marker record: text lines) | record | record | ...
//
// The records are copied from the log byte for byte. The head adds what they do
// not say: their epochs, which of them were synced, and how many there are.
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
  uint64_t records = 0;  // how many are in this tail
  // How many from `first` on are missing here, because the log no longer held
  // them.
  uint64_t unread = 0;
  uint64_t durable = 0;   // synced up to this index; 0: none of them
  std::string databases;  // the member's map of databases (engine/record/databases.h)
  History history;        // names the epochs of the records

  // Whether the record at this position is in this tail. REQUIRES: none was
  // taken out.
  bool Holds(const Position& at) const {
    return at.index >= first + unread && at.index <= last && history.EpochAt(at.index) == at.epoch;
  }
  friend bool operator==(const DroppedTail&, const DroppedTail&) = default;
};

// Whether an effect is a write of the application: neither a marker, a message nor the
// deduplication entry of a write (engine/draft/dedup_entry.h).
bool IsWrite(const engine::RecordView& effect);

// Encodes the head.
std::string EncodeDroppedTail(const DroppedTail& tail);
// Takes the head off `bytes`. kOutOfRange: `bytes` ends within the head.
// kDataLoss: there is no head. On error `bytes` is unchanged.
absl::StatusOr<DroppedTail> TakeDroppedTail(std::string_view& bytes);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_DROPPED_DROPPED_TAIL_H_
