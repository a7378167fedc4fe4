#include "engine/keyspace/eviction_queues.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "engine/record/databases.h"

namespace vigil::engine {
namespace {

// One key in kSmallShare is in the small queue, and one read takes it to the
// main one. S3-FIFO's authors recommend one in 10, and two reads. That was worse
// on every trace of the benchmarks (rows hit_ratio_*).
constexpr size_t kSmallShare = 20;
constexpr uint32_t kReadsMax = 3;
// How many second chances one search gives: 64 take a few microseconds. If all
// of them were read, the next one is evicted even if it was read, too: a write
// must not fail because every key is in use.
constexpr size_t kSecondChancesMax = 64;

// SIEVE's values of QueueMark::reads. It evicts a spared key like one that was
// never read; only Rank() tells them apart.
constexpr uint32_t kVisited = 1;
constexpr uint32_t kSpared = 2;

// Keys that were never read go first, the oldest first. The others are equal:
// their reads count only against the keys of their own shard, where they fade.
double RankInQueue(const Cell& cell) {
  const QueueMark mark = QueueMark::Of(cell);
  return mark.main || mark.reads != 0 ? Evictor::kRankMin
                                      : -static_cast<double>(cell.version());
}

// How many positions are purged at a time, and at each insertion: more than one
// there, so that purging is faster than inserting.
constexpr size_t kPurgedAtOnce = 128;
constexpr size_t kPurgedAtInsert = 8;
constexpr size_t kPurgeAhead = 8;  // positions whose buckets are prefetched

}  // namespace

void HashQueue::Push(uint64_t hash, Cell& cell, uint32_t reads) {
  const uint64_t position = first_position_ + hashes_.size();
  hashes_.push_back(hash);
  ++live_;
  QueueMark{static_cast<uint32_t>(position & QueueMark::kPositionMask), main_,
            reads}
      .WriteTo(cell);
}

Cell* HashQueue::At(size_t i, const HashTable& table) const {
  const auto position =
      static_cast<uint32_t>((first_position_ + i) & QueueMark::kPositionMask);
  return table.FindByHash(hashes_[i], [&](const Cell& cell) {
    if (!IsEvictable(cell.database())) return false;  // has no mark
    const QueueMark mark = QueueMark::Of(cell);
    return mark.main == main_ && mark.position == position;
  });
}

void HashQueue::PopOldest() {
  // What Purge has emptied at the front is removed in one piece.
  const size_t count = write_ == 0 && read_ > 0 ? read_ : 1;
  hashes_.erase(hashes_.begin(),
                hashes_.begin() + static_cast<ptrdiff_t>(count));
  first_position_ += count;
  read_ -= std::min(read_, count);
  write_ -= std::min(write_, count);
}

bool HashQueue::needs_purge() const {
  // At least half of the positions are empty, and there are enough to be worth
  // the work.
  return read_ > 0 || (size() > 64 && size() > 2 * live());
}

size_t HashQueue::Purge(const HashTable& table, size_t count, size_t follow) {
  if (!needs_purge()) return follow;
  // `follow` is in the part that is empty: follow what comes after that.
  if (follow >= write_) follow = std::max(follow, read_);
  const size_t end = std::min(read_ + count, hashes_.size());
  for (; read_ < end; ++read_) {
    if (read_ + kPurgeAhead < end)
      table.PrefetchBucket(hashes_[read_ + kPurgeAhead]);
    Cell* const cell = At(read_, table);
    if (follow == read_) follow = write_;  // even if that key was deleted
    if (cell == nullptr) continue;
    QueueMark mark = QueueMark::Of(*cell);
    mark.position = static_cast<uint32_t>((first_position_ + write_) &
                                          QueueMark::kPositionMask);
    mark.WriteTo(*cell);
    hashes_[write_++] = hashes_[read_];
  }
  if (read_ < hashes_.size()) return follow;
  hashes_.resize(write_);
  read_ = 0;
  return std::min(follow, std::exchange(write_, 0));
}

void Ghost::Grow(size_t size) {
  if (size > marks_.size() + marks_.size() / 4) marks_.assign(size, 0);
}

void Ghost::Add(uint64_t hash) { marks_[IndexOf(hash)] = MarkOf(hash); }

bool Ghost::Take(uint64_t hash) {
  if (marks_.empty() || marks_[IndexOf(hash)] != MarkOf(hash)) return false;
  marks_[IndexOf(hash)] = 0;
  return true;
}

// --- S3-FIFO

void S3Fifo::Inserted(uint64_t hash, Cell& cell, bool loaded,
                      const HashTable& table) {
  HashQueue& queue = loaded || ghost_.Take(hash) ? main_ : small_;
  queue.Push(hash, cell, 0);
  queue.Purge(table, kPurgedAtInsert);
}

void S3Fifo::Accessed(Cell& cell) {
  QueueMark mark = QueueMark::Of(cell);
  if (mark.reads >= kReadsMax) return;  // most reads of hot keys write nothing
  ++mark.reads;
  mark.WriteTo(cell);
}

double S3Fifo::Rank(const Cell& cell) const { return RankInQueue(cell); }

void S3Fifo::Erased(uint64_t hash, const Cell& cell, bool evicted) {
  const bool main = QueueMark::Of(cell).main;
  (main ? main_ : small_).Left();
  if (!evicted || main) return;
  // One position for each key that is present. More of them remember too much:
  // a loop that is longer than the cache then replaces everything. The ghost's
  // memory counts, and taking it at once would evict many keys. So it grows
  // with the evictions, and seldom, because it forgets each time.
  if (std::has_single_bit(++evictions_))
    ghost_.Grow(std::min(main_.live() + small_.live() + 1, 2 * evictions_));
  ghost_.Add(hash);
}

void S3Fifo::Purge(const HashTable& table) {
  small_.Purge(table, kPurgedAtOnce);
  main_.Purge(table, kPurgedAtOnce);
}

const Cell* S3Fifo::Victim(const HashTable& table) {
  skipped_ = 0;
  const size_t keys = small_.live() + main_.live();
  const bool small_is_full = small_.live() * kSmallShare >= keys;
  if (!small_is_full) {
    if (const Cell* victim = FromMain(table)) return victim;
  }
  if (!searching()) {
    if (const Cell* victim = FromSmall(table)) return victim;
  }
  return searching() ? nullptr : FromMain(table);
}

const Cell* S3Fifo::FromSmall(const HashTable& table) {
  size_t second_chances = 0;
  while (small_.size() > 0 && second_chances < kSecondChancesMax &&
         !searching()) {
    Cell* const cell = small_.At(0, table);
    const uint64_t hash = small_.hash(0);
    if (cell != nullptr && QueueMark::Of(*cell).reads == 0) return cell;
    small_.PopOldest();
    if (cell == nullptr) {
      ++skipped_;
      continue;
    }
    ++second_chances;
    small_.Left();
    main_.Push(hash, *cell, 0);
  }
  return nullptr;
}

const Cell* S3Fifo::FromMain(const HashTable& table) {
  size_t second_chances = 0;
  while (main_.size() > 0 && !searching()) {
    Cell* const cell = main_.At(0, table);
    const uint64_t hash = main_.hash(0);
    const uint32_t reads = cell == nullptr ? 0 : QueueMark::Of(*cell).reads;
    if (cell != nullptr && (reads == 0 || second_chances == kSecondChancesMax))
      return cell;
    main_.PopOldest();
    if (cell == nullptr) {
      ++skipped_;
      continue;
    }
    ++second_chances;
    main_.Left();
    main_.Push(hash, *cell, reads - 1);
  }
  return nullptr;
}

// --- SIEVE

void Sieve::Inserted(uint64_t hash, Cell& cell, bool, const HashTable& table) {
  queue_.Push(hash, cell, 0);
  hand_ = queue_.Purge(table, kPurgedAtInsert, hand_);
}

void Sieve::Accessed(Cell& cell) {
  QueueMark mark = QueueMark::Of(cell);
  if (mark.reads == kVisited) return;
  mark.reads = kVisited;
  mark.WriteTo(cell);
}

double Sieve::Rank(const Cell& cell) const { return RankInQueue(cell); }

void Sieve::Erased(uint64_t, const Cell&, bool) { queue_.Left(); }

void Sieve::Purge(const HashTable& table) {
  hand_ = queue_.Purge(table, kPurgedAtOnce, hand_);
}

const Cell* Sieve::Victim(const HashTable& table) {
  size_t second_chances = 0;
  skipped_ = 0;
  // At most two rounds: in the first one every key may get a second chance.
  while (queue_.live() > 0 && !searching()) {
    if (hand_ >= queue_.size()) hand_ = 0;
    Cell* const cell = queue_.At(hand_, table);
    if (cell == nullptr) {
      ++hand_;
      ++skipped_;
      continue;
    }
    QueueMark mark = QueueMark::Of(*cell);
    if (mark.reads != kVisited || second_chances == kSecondChancesMax) {
      // After the youngest key comes the oldest, not the one that is inserted
      // next.
      if (++hand_ == queue_.size()) hand_ = 0;
      return cell;
    }
    ++second_chances;
    ++hand_;
    mark.reads = kSpared;
    mark.WriteTo(*cell);
  }
  return nullptr;
}

}  // namespace vigil::engine
