#include "vigil/internal/watch/change_cursor.h"

#include <algorithm>

namespace vigil {
namespace {

bool IsOn(const History& history, uint64_t last, const Position& position) {
  if (position.index == 0) return true;
  return position.index <= last && history.EpochAt(position.index) == position.epoch;
}

}  // namespace

std::optional<ChangeGap> ChangeCursor::Settle(const replication::LogFacts& facts, uint64_t last) {
  if (generation_ == facts.generation) return std::nullopt;
  generation_ = facts.generation;
  if (IsOn(facts.history, last, position_)) return std::nullopt;

  // The subscriber has followed a log that diverges from this one, for example that of a former
  // master. Report everything after the last record that both logs are known to share as missed.
  // All that is known of the other log is the subscriber's position. If this log has records of
  // that position's epoch, the logs agree up to the last such record that both have. Otherwise the
  // missed range begins at index 1.
  const uint64_t common =
      CommonIndex(facts.history, last, History({{position_.epoch, 1}}), position_.index);
  const ChangeGap gap{.first_missing = common + 1, .last_missing = std::max(last, position_.index)};
  Advance(last, facts.history);
  return gap;
}

ChangeGap ChangeCursor::SkipTo(uint64_t first, const History& history) {
  const ChangeGap gap{.first_missing = next(), .last_missing = first - 1};
  Advance(first - 1, history);
  return gap;
}

LogPosition ChangeCursor::position() const { return ToLogPosition(position_); }

}  // namespace vigil
