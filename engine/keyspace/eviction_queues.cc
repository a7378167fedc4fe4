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

// The access bits of a cell: 20 bits for the sequence number of its queue entry, 1 bit for the
// queue, and 3 bits for the read count.
struct QueueMark {
  static constexpr uint32_t kSequenceMask = (1 << 20) - 1;
  uint32_t sequence = 0;
  bool main = false;
  uint32_t reads = 0;

  static QueueMark Of(const Cell& cell) {
    const uint32_t bits = cell.access();
    return {bits >> 4, (bits & 8) != 0, bits & 7};
  }
  void WriteTo(Cell& cell) const { cell.set_access(sequence << 4 | (main ? 8u : 0u) | reads); }
};

// The small queue holds one key in kSmallShare, and one read promotes a key to the main queue.
// S3-FIFO's authors recommend one key in 10, and two reads. Their setting was worse on every trace
// of our benchmarks (rows hit_ratio_*).
constexpr size_t kSmallShare = 20;
constexpr uint32_t kReadsMax = 3;
// How many recently read keys one search may spare. Sparing 64 takes a few microseconds. After
// that, the next key is evicted even if it was read, because a write must not fail just because
// every key is in use.
constexpr size_t kSecondChancesMax = 64;

// How many queue entries are checked by one background purge, and by each insertion. An insertion
// checks several entries, so that purging outpaces inserting.
constexpr size_t kPurgedAtOnce = 128;
constexpr size_t kPurgedAtInsert = 8;
constexpr size_t kPurgeAhead = 8;  // How many entries ahead Purge() prefetches.

// A FIFO queue of key hashes.
class HashQueue {
 public:
  // `blocks` must outlive the queue.
  HashQueue(Eviction policy, bool main, DequeBlocks& blocks)
      : policy_(policy), main_(main), hashes_(SlabAllocator<uint64_t>(blocks)) {}

  // Adds `cell` as the youngest key, with `reads` as its count of reads.
  void Push(uint64_t hash, Cell& cell, uint32_t reads) {
    const uint64_t sequence = first_sequence_ + hashes_.size();
    hashes_.push_back(hash);
    ++live_;
    QueueMark{static_cast<uint32_t>(sequence & QueueMark::kSequenceMask), main_, reads}.WriteTo(
        cell);
  }

  // Returns the cell of entry `i`, where 0 is the oldest entry. Returns nullptr if the entry is
  // stale.
  Cell* At(size_t i, const HashTable& table) const {
    const auto sequence = static_cast<uint32_t>((first_sequence_ + i) & QueueMark::kSequenceMask);
    return table.FindByHash(hashes_[i], [&](const Cell& cell) {
      // Skip a cell that the policy may not evict. Its access bits are arbitrary, and could match
      // by chance.
      if (!Covers(policy_, cell.database())) return false;
      const QueueMark mark = QueueMark::Of(cell);
      return mark.main == main_ && mark.sequence == sequence;
    });
  }

  uint64_t hash(size_t i) const { return hashes_[i]; }

  void PopOldest() {
    // If Purge() has emptied entries at the front, remove them all at once.
    const size_t count = write_ == 0 && read_ > 0 ? read_ : 1;
    hashes_.erase(hashes_.begin(), hashes_.begin() + static_cast<ptrdiff_t>(count));
    first_sequence_ += count;
    read_ -= std::min(read_, count);
    write_ -= std::min(write_, count);
  }

  // Returns true if most entries belong to deleted keys, or if a purge is in progress.
  bool needs_purge() const {
    // A short queue is not worth purging.
    return read_ > 0 || (size() > 64 && size() > 2 * live());
  }

  // If needs_purge(), checks up to `count` more entries and removes the entries of deleted keys.
  // The remaining cells get new sequence numbers.
  void Purge(const HashTable& table, size_t count) {
    if (!needs_purge()) return;
    const size_t end = std::min(read_ + count, hashes_.size());
    for (; read_ < end; ++read_) {
      if (read_ + kPurgeAhead < end) table.PrefetchBucket(hashes_[read_ + kPurgeAhead]);
      Cell* const cell = At(read_, table);
      if (cell == nullptr) continue;
      QueueMark mark = QueueMark::Of(*cell);
      mark.sequence = static_cast<uint32_t>((first_sequence_ + write_) & QueueMark::kSequenceMask);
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
  uint64_t first_sequence_ = 0;
  size_t live_ = 0;
  // During a purge, the entries below `write_` are done, and the entries in [write_, read_) are
  // empty.
  size_t write_ = 0;
  size_t read_ = 0;
};

// Remembers recently evicted keys in a direct-mapped table. A key is remembered until another key
// takes its slot.
class Ghost {
 public:
  // Grows the table to `size` slots, unless it already has nearly as many. Growing forgets all
  // keys.
  void Grow(size_t size) {
    if (size > marks_.size() + marks_.size() / 4) marks_.assign(size, 0);
  }

  void Add(uint64_t hash) { marks_[IndexOf(hash)] = MarkOf(hash); }

  // Returns true if `hash` was in the table, and removes it.
  bool Take(uint64_t hash) {
    if (marks_.empty() || marks_[IndexOf(hash)] != MarkOf(hash)) return false;
    marks_[IndexOf(hash)] = 0;
    return true;
  }

  size_t bytes() const { return marks_.capacity() * sizeof(uint32_t); }

 private:
  size_t IndexOf(uint64_t hash) const { return (hash >> 15) % marks_.size(); }
  static uint32_t MarkOf(uint64_t hash) {
    return static_cast<uint32_t>(hash) | 1;  // Never 0, which means an empty slot.
  }
  std::vector<uint32_t> marks_;
};

class S3Fifo final : public Evictor {
 public:
  S3Fifo(Eviction policy, PageSource& pool)
      : blocks_(pool), small_(policy, false, blocks_), main_(policy, true, blocks_) {}

  // Keys that were never read are evicted first, oldest first. All other keys have the same rank,
  // because read counts decay per shard and cannot be compared between shards.
  double Rank(const Cell& cell) const override {
    const QueueMark mark = QueueMark::Of(cell);
    return mark.main || mark.reads != 0 ? kRankMin : -static_cast<double>(cell.version());
  }

  // Searches only the small queue, because all keys of the main queue have the lowest rank.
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
    // The count saturates, so most reads of hot keys write nothing.
    if (mark.reads >= kReadsMax) return;
    ++mark.reads;
    mark.WriteTo(cell);
  }

  void Erased(uint64_t hash, const Cell& cell, bool evicted) override {
    const bool main = QueueMark::Of(cell).main;
    (main ? main_ : small_).Left();
    if (!evicted || main) return;
    // Remember the evicted key in the ghost table, so that it enters the main queue if it returns.
    // The table gets at most one slot for each stored key. With more slots, a loop over more keys
    // than the cache holds would send them all to the main queue, and displace the hot keys.
    //
    // The table counts towards max_memory, so allocating it at once would evict many keys. Instead
    // it grows whenever the number of evictions has doubled. Growing more often would hurt, because
    // it clears the table.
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
  // Returns a victim from small_. Returns nullptr if small_ is empty, if searching() is true, or if
  // all checked keys had been read and were promoted to main_.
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

  // Returns a victim from main_. Returns nullptr if main_ is empty or searching() is true.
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
  size_t skipped_ = 0;  // How many entries of deleted keys the current search has skipped.
  HashQueue small_;
  HashQueue main_;
  Ghost ghost_;
  size_t evictions_ = 0;  // The number of keys evicted from small_.
};

}  // namespace

std::unique_ptr<Evictor> MakeS3Fifo(Eviction policy, PageSource& pool) {
  return std::make_unique<S3Fifo>(policy, pool);
}

}  // namespace vigil::engine
