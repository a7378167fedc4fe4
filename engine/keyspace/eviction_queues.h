// S3-FIFO and SIEVE: the policies that keep keys in order of insertion.
//
//   S3-FIFO   new ─▶ small (5 %) ─▶ read? ─ yes ─▶ main ─▶ read? again
//               ▲                     │ no                   │ no
//               └── ghost remembers ◀─┴───── evicted ◀───────┘
//                   (a key that returns goes to main)
//   Yang et al., "FIFO queues are all you need for cache eviction", SOSP 2023.
//
//   SIEVE     new ─▶ one queue; a hand passes over it, from the oldest key on,
//             gives a second chance to keys that were read since it last
//             passed, and evicts the first that was not.
//   Zhang et al., "SIEVE is simpler than LRU", NSDI 2024.
//
// A read changes a bit or two in the cell and touches no queue. Queues hold
// hashes. A cell and its position in a queue share a number; where no cell has
// the number of a position, the key was deleted, and the position is skipped.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_ENGINE_KEYSPACE_EVICTION_QUEUES_H_
#define VIGIL_ENGINE_KEYSPACE_EVICTION_QUEUES_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

#include "engine/keyspace/eviction.h"
#include "engine/memory/page_source.h"
#include "engine/memory/slab_allocator.h"

namespace vigil::engine {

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
  void WriteTo(Cell& cell) const {
    cell.set_access(position << 4 | (main ? 8u : 0u) | reads);
  }
};

// How many positions of deleted keys one search may skip: each takes a lookup.
// If keys expire in the order of their insertion, any number of such positions
// may be in a row.
inline constexpr size_t kSkippedMax = 256;

// Hashes in the order of insertion.
class HashQueue {
 public:
  // `blocks` outlives it.
  HashQueue(bool main, DequeBlocks& blocks)
      : main_(main), hashes_(SlabAllocator<uint64_t>(blocks)) {}

  // Adds `cell` as the youngest key, with `reads` as its count of reads.
  void Push(uint64_t hash, Cell& cell, uint32_t reads);
  // The cell at position `i`, the oldest being 0; nullptr if it is no longer
  // there.
  Cell* At(size_t i, const HashTable& table) const;
  uint64_t hash(size_t i) const { return hashes_[i]; }
  void PopOldest();
  // Whether most positions belong to deleted keys, or Purge is removing them.
  bool needs_purge() const;
  // If needs_purge(), checks up to `count` more positions and removes those of
  // deleted keys; the other cells get new positions. Returns the new position
  // of what was at `follow`, or else of what came after it.
  size_t Purge(const HashTable& table, size_t count, size_t follow = 0);

  size_t size() const { return hashes_.size(); }
  size_t live() const { return live_; }
  void Left() { --live_; }

 private:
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
  void Grow(size_t size);
  void Add(uint64_t hash);
  bool Take(uint64_t hash);  // whether it is known; forgets it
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
  explicit S3Fifo(PageSource& pool) : blocks_(pool) {}

  void Inserted(uint64_t hash, Cell& cell, bool loaded,
                const HashTable& table) override;
  void Accessed(Cell& cell) override;
  void Erased(uint64_t hash, const Cell& cell, bool evicted) override;
  const Cell* Victim(const HashTable& table) override;
  double Rank(const Cell& cell) const override;
  bool searching() const override { return skipped_ >= kSkippedMax; }
  bool needs_purge() const override {
    return small_.needs_purge() || main_.needs_purge();
  }
  void Purge(const HashTable& table) override;
  size_t bytes() const override {
    return blocks_.used_bytes() + ghost_.bytes();
  }

 private:
  // nullptr: small_ is empty, or searching(), or all keys that were checked had
  // been read and are in main_ now.
  const Cell* FromSmall(const HashTable& table);
  // nullptr: main_ is empty, or searching().
  const Cell* FromMain(const HashTable& table);

  DequeBlocks blocks_;
  HashQueue small_{false, blocks_};
  HashQueue main_{true, blocks_};
  Ghost ghost_;
  size_t evictions_ = 0;  // from small_
  size_t skipped_ = 0;    // positions of deleted keys, in this search
};

class Sieve final : public Evictor {
 public:
  explicit Sieve(PageSource& pool) : blocks_(pool) {}

  void Inserted(uint64_t hash, Cell& cell, bool loaded,
                const HashTable& table) override;
  void Accessed(Cell& cell) override;
  void Erased(uint64_t hash, const Cell& cell, bool evicted) override;
  const Cell* Victim(const HashTable& table) override;
  double Rank(const Cell& cell) const override;
  bool searching() const override { return skipped_ >= kSkippedMax; }
  bool needs_purge() const override { return queue_.needs_purge(); }
  void Purge(const HashTable& table) override;
  size_t bytes() const override { return blocks_.used_bytes(); }

 private:
  DequeBlocks blocks_;
  HashQueue queue_{false, blocks_};
  size_t hand_ = 0;
  size_t skipped_ = 0;  // positions of deleted keys, in this search
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_EVICTION_QUEUES_H_
