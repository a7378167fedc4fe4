#include "engine/housekeeping/expirer.h"

#include <algorithm>

#include "engine/record/databases.h"
#include "engine/record/record.h"

namespace vigil::engine {
namespace {

// How many keys are deleted without releasing a shard's lock: this takes less than 10 microseconds,
// so waiting threads need not sleep (concurrency/mutex.h).
constexpr size_t kExpiredPerLock = 16;
// How many segments without expired keys are skipped before the shard's lock is released.
constexpr int kHoldSegments = 256;

}  // namespace

bool Expirer::RunUntil(MonoTime deadline) {
  const SystemClock stopwatch;
  const WallTime now = clock_.Wall();
  for (;;) {
    const bool freed = lazy_free_.FreeSome();
    if (!deferred_.empty()) {
      ExpireDeferred();
    } else if (shard_id_ == data_.shards()) {
      if (!freed) break;
    } else if (!DeleteSome(now) && !freed) {
      return true;  // Nothing may be deleted now. The next round tries again.
    }
    if (cursor_ == HashTable::kCursorEnd) {
      ++shard_id_;
      cursor_ = 0;
    }
    if (stopwatch.Mono() >= deadline) return false;
  }
  shard_id_ = 0;
  return true;
}

void Expirer::ExpireDeferred() {
  const CellCopy& cell = deferred_.back();
  if (IsPageDatabase(cell.database)) {
    const DatabaseNumbers numbers(data_.MapBytes());
    if (expire_fields_({cell.entry.value, {numbers.Logical(HeadDatabaseOf(cell.database))}}))
      return;
  } else {
    expired_ += lazy_free_.DeleteHead(cell, Cause::kExpired);
  }
  deferred_.pop_back();
}

bool Expirer::DeleteSome(WallTime now) {
  if (!log_.gate_open() || !log_.HasCapacity() || !log_.accepts()) return false;
  uint64_t deleted = 0;
  uint64_t internal = 0;  // How many of the deleted keys were the engine's own entries.
  const bool possible = data_.WriteLowPriority(shard_id_, [&](Shard& shard) {
    if (data_.is_external_replica()) return false;
    if (std::ranges::none_of(shard.databases(), &Shard::Database::expiring))
      cursor_ = HashTable::kCursorEnd;
    bool open = true;
    // Stop after the first segment whose keys had to be examined, whether or not any had expired.
    // Segments whose earliest expiry is in the future are skipped without examining their keys.
    bool looked = false;
    for (int i = 0; i < kHoldSegments && !looked; ++i) {
      if (cursor_ >= HashTable::kCursorEnd) break;
      looked = shard.VisitExpired(cursor_, now, kExpiredPerLock, [&](const Cell& cell) {
        if (SpansShards(cell)) {
          deferred_.emplace_back(cell);
          return true;
        }
        RecordView record{.type = RecordType::kDelete,
                          .key = cell.key(),
                          .database = cell.database(),
                          .cause = Cause::kExpired};
        const uint64_t hash = shard.HashOf(cell);
        const bool own = cell.database() == kOwnDatabase;
        record.index = log_.Append(record);
        open = record.index != 0;
        const bool erased = open && data_.MustFinish([&] { return shard.Apply(hash, record); });
        deleted += erased;
        internal += erased && own;
        return open;
      });
    }
    return open;
  });
  expired_ += deleted - internal;
  if (deleted > 0) log_.Announce();
  return possible;
}

}  // namespace vigil::engine
