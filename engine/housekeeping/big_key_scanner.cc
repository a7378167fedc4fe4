#include "engine/housekeeping/big_key_scanner.h"

#include <utility>

#include "engine/record/databases.h"

namespace vigil::engine {
namespace {

// Segments in one step: about a millisecond and a half of work, so about
// 1 % of a core.
constexpr int kSegmentsPerStep = 16;

}  // namespace

void BigKeyScanner::Step(Version version) {
  const bool between_rounds = shard_id_ == 0 && position_ == 0;
  if (between_rounds && std::exchange(began_at_, version) == version) return;
  for (int i = 0; i < kSegmentsPerStep; ++i) {
    data_.ReadLowPriority(shard_id_, [this](const Shard& shard) {
      shard.VisitSome(position_, [this](const Cell& cell) {
        if (IsHidden(cell.database())) return;
        under_way_.Add(cell.database(), cell.key(),
                       cell.value().size() + PageBytesOf(cell));
      });
    });
    if (position_ < HashTable::kPositionEnd) continue;
    position_ = 0;
    if (++shard_id_ < data_.shards()) continue;
    shard_id_ = 0;
    BigKeys done = std::exchange(under_way_, {});
    MutexLock lock(mu_);
    complete_ = std::move(done);
    return;
  }
}

BigKeys BigKeyScanner::big_keys() const {
  MutexLock lock(mu_);
  return complete_;
}

}  // namespace vigil::engine
