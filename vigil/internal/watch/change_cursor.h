// ChangeCursor: the position of a subscriber, checked against the log of this node.
//
// Two logs with a record of the same epoch and index are equal up to that record
// (replication/protocol/position.h). So a position is on this log if the log has a record of that
// epoch at that index. Otherwise the subscriber gets a "gap": a range of indexes whose changes it
// may have missed. A needless gap is safe, because it only makes the subscriber scan the keys
// again.
//
// Pure, thread-compatible.
#ifndef VIGIL_INTERNAL_WATCH_CHANGE_CURSOR_H_
#define VIGIL_INTERNAL_WATCH_CHANGE_CURSOR_H_

#include <cstdint>
#include <optional>

#include "replication/protocol/log_facts.h"
#include "replication/protocol/position.h"
#include "vigil/change.h"
#include "vigil/internal/write/log_position.h"

namespace vigil {

class ChangeCursor {
 public:
  explicit ChangeCursor(const Position& after) : position_(after) {}

  // To be called before each read of the log, which ends at `last`. If the position is not on the
  // log, moves to the end of the log and returns the gap.
  std::optional<ChangeGap> Settle(const replication::LogFacts& facts, uint64_t last);

  // Moves to `index`, after all records up to and including `index` were read.
  void Advance(uint64_t index, const History& history) { position_ = history.PositionAt(index); }
  // Skips the records before `first`, which cannot be read, and returns the gap.
  // REQUIRES: first > next().
  ChangeGap SkipTo(uint64_t first, const History& history);

  uint64_t next() const { return position_.index + 1; }
  LogPosition position() const;

 private:
  Position position_;
  // The generation of the log that Settle() last checked the position against. The generation
  // changes when the log is replaced or rolled back.
  std::optional<uint64_t> generation_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WATCH_CHANGE_CURSOR_H_
