#include "engine/snapshot/snapshot_iterator.h"

#include <algorithm>
#include <utility>

#include "engine/keyspace/cell_heap.h"
#include "engine/keyspace/data_set.h"
#include "engine/log/log.h"
#include "engine/record/record.h"

namespace vigil::engine {
namespace {

// The maximum number of hash table segments that one call of Next() visits. Visiting this many
// empty segments takes about a millisecond.
constexpr int kSegmentsMax = 4096;

// Checks that the records of one hash table segment fit into kBeyondMax. A segment has at most
// 62 * 8 entries, and an entry's record is a few bytes longer than its cell (its form in memory).
static_assert(62 * 8 * (CellSizes::kBytesMax + 32) <= SnapshotIterator::kBeyondMax);

// The maximum capacity that is reserved for a chunk, however large `bytes_max` is.
constexpr size_t kReserved = 1 << 20;

void Encode(const Cell& cell, std::string& out) { EncodeRecord(RecordOf(cell), out); }

}  // namespace

SnapshotIterator::SnapshotIterator(const DataSet& data, const Log& log, SnapshotCache& cache,
                                   const std::optional<SnapshotResume>& resume)
    : data_(data),
      log_(log),
      cache_(cache),
      registration_(cache.Register()),
      begin_index_(log.last_index()),
      begin_(registration_.head),
      floor_(begin_index_) {
  next_ = begin_;
  if (resume) {
    // `resume` is untrusted input. If its cursors are invalid, the iterator starts at the beginning
    // and covers everything.
    const auto is_valid = [&](const SnapshotCursor& point) {
      return point.shard < data.shards() && point.table_cursor < HashTable::kCursorEnd;
    };
    const bool good = is_valid(resume->begin) && is_valid(resume->at);
    begin_ = good ? resume->begin : SnapshotCursor{};
    next_ = good ? resume->at : SnapshotCursor{};
    if (next_ < begin_) wraps_ = 1;
  }
  at_ = next_;
}

uint64_t SnapshotIterator::hash_seed() const { return data_.seed(); }

std::string SnapshotIterator::Next(size_t bytes_max) {
  if (!large_.empty()) return NextLarge();
  if (done()) return {};
  SnapshotCache::Chunk used =
      cache_.Next(registration_, next_, floor_, [&](SnapshotCache::Chunk& chunk) {
        // Read the log index first, so that all entries of the chunk are at least that recent.
        chunk.floor = log_.last_index();
        chunk.wraps = EncodeSome(bytes_max, chunk.records);
        chunk.to = next_;
        return large_.empty();
      });
  floor_ = used.floor;
  next_ = used.to;
  wraps_ += used.wraps;
  if (large_.empty()) at_ = next_;
  return std::move(used.records);
}

// Encodes hash table segments into `out`, starting at next_. Returns how often it wrapped around
// from the last shard to the first.
int SnapshotIterator::EncodeSome(size_t bytes_max, std::string& out) {
  int wraps = 0;
  // Reserve several times `bytes_max`, because the last segment can overshoot it by far. Unused
  // capacity costs nothing, whereas growing copies the string.
  out.reserve(4 * std::min(bytes_max, kReserved / 4));
  for (int i = 0; i < kSegmentsMax; ++i) {
    EncodeSegment(out);
    if (next_.table_cursor >= HashTable::kCursorEnd) {
      next_ = {.shard = (next_.shard + 1) % data_.shards()};
      if (next_.shard == 0) ++wraps;
    }
    if (IsComplete(wraps_ + wraps) || !large_.empty() || out.size() >= bytes_max) break;
  }
  return wraps;
}

void SnapshotIterator::EncodeSegment(std::string& out) {
  data_.ReadLowPriority(next_.shard, [&](const Shard& shard) {
    // Encode each cell while the next one is being prefetched.
    const Cell* previous = nullptr;
    shard.VisitSome(next_.table_cursor, [&](const Cell& cell) {
      if (IsLarge(cell)) {
        large_.push_back({shard.HashOf(cell), cell.database(), std::string(cell.key())});
      } else {
        cell.PrefetchRest();
        if (previous != nullptr) Encode(*previous, out);
        previous = &cell;
      }
    });
    if (previous != nullptr) Encode(*previous, out);
  });
}

// Encodes the current entry of one key whose value is large. A key that was deleted meanwhile is
// left out, because the receiver gets the deletion from the log.
std::string SnapshotIterator::NextLarge() {
  const LargeKey key = std::move(large_.back());
  large_.pop_back();
  floor_ = log_.last_index();
  CellPin pin;
  std::string out;
  data_.ReadHash(key.hash, [&](const Shard& shard) {
    const Cell* const cell = shard.FindStored(key.hash, key.database, key.key);
    if (cell == nullptr) return;
    if (IsLarge(*cell)) {
      pin = CellPin(*cell);
    } else {
      Encode(*cell, out);
    }
  });
  if (pin.get() != nullptr) Encode(*pin.get(), out);
  if (large_.empty()) at_ = next_;
  return out;
}

}  // namespace vigil::engine
