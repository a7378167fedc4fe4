#include "engine/keyspace/eviction_queues.h"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

#include "engine/memory/slab_allocator.h"

namespace vigil::engine {
namespace {

// The access bits of a cell: | position 20 | queue 1 | reads 3 |.
struct QueueMark {
  static constexpr uint32_t kPositionMask = (1 << 20) - 1;
  uint32_t position = 0;
  bool main = false;
  uint32_t reads = 0;

  static QueueMark Of(const Cell& cell) {
    const uint32_t bits = cell.access();
    return {bits >> 4, (bits & 8) != 0, bits & 7};
  }
  void WriteTo(Cell& cell) const { cell.set_access(position << 4 | (main ? 8u : 0u) | reads); }
};

// One key in kSmallShare is in the small queue, and one read takes it to the
// main one. S3-FIFO's authors recommend one in 10, and two reads. That was worse
// on every trace of the benchmarks (rows hit_ratio_*).
constexpr size_t kSmallShare = 20;
constexpr uint32_t kReadsMax = 3;
// How many second chances one search gives: 64 take a few microseconds. If all
// of them were read, the next one is evicted even if it was read, too: a write
// must not fail because every key is in use.
constexpr size_t kSecondChancesMax = 64;

// How many positions are purged at a time, and at each insertion: more than one
// there, so that purging is faster than inserting.
constexpr size_t kPurgedAtOnce = 128;
constexpr size_t kPurgedAtInsert = 8;
constexpr size_t kPurgeAhead = 8;  // positions whose buckets are prefetched

// Hashes in the order of insertion.
class HashQueue {
 public:
  // `blocks` outlives it.
  HashQueue(Eviction policy, bool main, DequeBlocks& blocks)
      : policy_(policy), main_(main), hashes_(SlabAllocator<uint64_t>(blocks)) {}

  // Adds `cell` as the youngest key, with `reads` as its count of reads.
  void Push(uint64_t hash, Cell& cell, uint32_t reads) {
    const uint64_t position = first_position_ + hashes_.size();
    hashes_.push_back(hash);
    ++live_;
    QueueMark{static_cast<uint32_t>(position & QueueMark::kPositionMask), main_, reads}.WriteTo(
        cell);
  }

  // The cell at position `i`, the oldest being 0; nullptr if it is no longer
  // there.
  Cell* At(size_t i, const HashTable& table) const {
    const auto position = static_cast<uint32_t>((first_position_ + i) & QueueMark::kPositionMask);
    return table.FindByHash(hashes_[i], [&](const Cell& cell) {
      // The access bits of other cells mean nothing, and may look like this mark.
      if (!Covers(policy_, cell.database())) return false;
      const QueueMark mark = QueueMark::Of(cell);
      return mark.main == main_ && mark.position == position;
    });
  }

  uint64_t hash(size_t i) const { return hashes_[i]; }

  void PopOldest() {
    // What Purge has emptied at the front is removed in one piece.
    const size_t count = write_ == 0 && read_ > 0 ? read_ : 1;
    hashes_.erase(hashes_.begin(), hashes_.begin() + static_cast<ptrdiff_t>(count));
    first_position_ += count;
    read_ -= std::min(read_, count);
    write_ -= std::min(write_, count);
  }

  // Whether most positions belong to deleted keys, or Purge is removing them.
  bool needs_purge() const {
    // At least half of the positions are empty, and there are enough to be worth
    // the work.
    return read_ > 0 || (size() > 64 && size() > 2 * live());
  }

  // If needs_purge(), checks up to `count` more positions and removes those of
  // deleted keys; the other cells get new positions.
  void Purge(const HashTable& table, size_t count) {
    if (!needs_purge()) return;
    const size_t end = std::min(read_ + count, hashes_.size());
    for (; read_ < end; ++read_) {
      if (read_ + kPurgeAhead < end) table.PrefetchBucket(hashes_[read_ + kPurgeAhead]);
      Cell* const cell = At(read_, table);
      if (cell == nullptr) continue;
      QueueMark mark = QueueMark::Of(*cell);
      mark.position = static_cast<uint32_t>((first_position_ + write_) & QueueMark::kPositionMask);
      mark.WriteTo(*cell);
      hashes_[write_++] = hashes_[read_];
    }
    if (read_ < hashes_.size()) return;
    hashes_.resize(write_);
    read_ = write_ = 0;
  }

  size_t size() const { return hashes_.size(); }
  size_t live() const { return live_; }
  void Left() { --live_; }

 private:
  const Eviction policy_;
  const bool main_;
  std::deque<uint64_t, SlabAllocator<uint64_t>> hashes_;
  uint64_t first_position_ = 0;
  size_t live_ = 0;
  // During a purge: positions below `write_` are purged, and those from there
  // up to `read_` are empty.
  size_t write_ = 0;
  size_t read_ = 0;
};

// The keys that were evicted last. Each has one slot that it can take, so it
// is remembered until another key takes that slot.
class Ghost {
 public:
  // Grows to `size` slots, unless it has nearly as many. All keys are
  // forgotten then.
  void Grow(size_t size) {
    if (size > marks_.size() + marks_.size() / 4) marks_.assign(size, 0);
  }

  void Add(uint64_t hash) { marks_[IndexOf(hash)] = MarkOf(hash); }

  // Whether it is known; forgets it.
  bool Take(uint64_t hash) {
    if (marks_.empty() || marks_[IndexOf(hash)] != MarkOf(hash)) return false;
    marks_[IndexOf(hash)] = 0;
    return true;
  }

  size_t bytes() const { return marks_.capacity() * sizeof(uint32_t); }

 private:
  size_t IndexOf(uint64_t hash) const { return (hash >> 15) % marks_.size(); }
  static uint32_t MarkOf(uint64_t hash) {
    return static_cast<uint32_t>(hash) | 1;  // 0 means empty
  }
  std::vector<uint32_t> marks_;
};

class S3Fifo final : public Evictor {
 public:
  S3Fifo(Eviction policy, PageSource& pool)
      : blocks_(pool), small_(policy, false, blocks_), main_(policy, true, blocks_) {}

  // Keys that were never read go first, the oldest first. The others are equal:
  // their reads count only against the keys of their own shard, where they fade.
  double Rank(const Cell& cell) const override {
    const QueueMark mark = QueueMark::Of(cell);
    return mark.main || mark.reads != 0 ? kRankMin : -static_cast<double>(cell.version());
  }

  // Only cells of the small queue rank above kRankMin.
  double RankNext(const HashTable& table, size_t count) const override {
    for (size_t i = 0; i < std::min(count, small_.size()); ++i) {
      const Cell* const cell = small_.At(i, table);
      if (cell != nullptr && Rank(*cell) != kRankMin) return Rank(*cell);
    }
    return kRankMin;
  }

  bool searching() const override { return skipped_ >= kSkippedMax; }

  void Inserted(uint64_t hash, Cell& cell, bool loaded, const HashTable& table) override {
    HashQueue& queue = loaded || ghost_.Take(hash) ? main_ : small_;
    queue.Push(hash, cell, 0);
    queue.Purge(table, kPurgedAtInsert);
  }

  void Accessed(Cell& cell) override {
    QueueMark mark = QueueMark::Of(cell);
    // Most reads of hot keys write nothing.
    if (mark.reads >= kReadsMax) return;
    ++mark.reads;
    mark.WriteTo(cell);
  }

  void Erased(uint64_t hash, const Cell& cell, bool evicted) override {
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

  const Cell* Victim(const HashTable& table) override {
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

  bool needs_purge() const override { return small_.needs_purge() || main_.needs_purge(); }

  void Purge(const HashTable& table) override {
    small_.Purge(table, kPurgedAtOnce);
    main_.Purge(table, kPurgedAtOnce);
  }

  size_t bytes() const override { return blocks_.used_bytes() + ghost_.bytes(); }

 private:
  // nullptr: small_ is empty, or searching(), or all keys that were checked had
  // been read and are in main_ now.
  const Cell* FromSmall(const HashTable& table) {
    size_t second_chances = 0;
    while (small_.size() > 0 && second_chances < kSecondChancesMax && !searching()) {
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

  // nullptr: main_ is empty, or searching().
  const Cell* FromMain(const HashTable& table) {
    size_t second_chances = 0;
    while (main_.size() > 0 && !searching()) {
      Cell* const cell = main_.At(0, table);
      const uint64_t hash = main_.hash(0);
      const uint32_t reads = cell == nullptr ? 0 : QueueMark::Of(*cell).reads;
      if (cell != nullptr && (reads == 0 || second_chances == kSecondChancesMax)) return cell;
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

  DequeBlocks blocks_;
  size_t skipped_ = 0;  // positions of deleted keys, in this search
  HashQueue small_;
  HashQueue main_;
  Ghost ghost_;
  size_t evictions_ = 0;  // from small_
};

}  // namespace

std::unique_ptr<Evictor> MakeS3Fifo(Eviction policy, PageSource& pool) {
  return std::make_unique<S3Fifo>(policy, pool);
}

}  // namespace vigil::engine
