// HashTable is the hash table of one shard. It finds cells (cell.h) by key, and grows
// incrementally.
//
//   directory (top bits of the cursor)       segment: 2 to 62 buckets of 8 slots
//   | 00 | 01 | 10 | 11 |
//     |    |    +----+------------▶  | count, depth, ... | bucket | bucket | ...
//     |    +-----------▶ ...
//     +-----------▶ ...              slot: | tag 15 | expires | address 48 |
//
// The directory also has the number of buckets of each segment. So a lookup waits for memory only
// twice: for the bucket, and for the cell.
//
// The table uses extendible hashing (Fagin et al., TODS 1979), with segments as in Dash (Lu et al.,
// VLDB 2020). A full segment grows by a few buckets, or splits in two if it has the maximum size.
// Either step touches a few hundred slots, whatever the size of the table. A key is in its home
// bucket or in one of the next seven. The tag is a part of the hash, and rules out most other keys
// without reading their cells. The tag also determines the home bucket in a segment of any size, so
// growing a segment reads no cell.
//
// A *cursor* is a point in the range of the lower 48 bits of a hash. Each segment covers a range of
// cursors, and a range changes only by being cut in two. So a scan from segment to segment sees
// every key that exists during the whole scan, whatever else happens meanwhile.
//
// Thread-safety: thread-compatible. Lifetime: the caller owns the cells.
#ifndef VIGIL_ENGINE_KEYSPACE_HASH_TABLE_H_
#define VIGIL_ENGINE_KEYSPACE_HASH_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "engine/base/coding.h"
#include "engine/keyspace/cell.h"
#include "engine/memory/slab.h"

namespace vigil::engine {

class HashTable {
 public:
  static constexpr uint64_t kCursorEnd = uint64_t{1} << 48;

  // `seed` must be the seed that callers pass to HashKey(), because a split hashes keys again.
  // `pool` must outlive the table.
  HashTable(uint64_t seed, PageSource& pool);

  Cell* Find(uint64_t hash, uint8_t database, std::string_view key) const;
  // Like Find(), but returns the cell with this hash for which is_it(cell) returns true.
  Cell* FindByHash(uint64_t hash, absl::FunctionRef<bool(const Cell&)> is_it) const;
  // These methods prefetch what a later lookup needs. Call PrefetchCell() once the bucket has had
  // time to reach the cache. It returns the first cell with the right tag, or nullptr. This is
  // usually the key's cell, and if IsThere() confirms that, no Find() is needed.
  void PrefetchBucket(uint64_t hash) const;
  Cell* PrefetchCell(uint64_t hash) const;
  static bool IsThere(const Cell* cell, uint8_t database, std::string_view key) {
    return cell != nullptr && cell->database() == database && BytesEqual(cell->key(), key);
  }

  // REQUIRES: Find() finds no such key.
  void Insert(uint64_t hash, Cell* cell);
  // Puts `cell` into the slot of `old`, which has the same key.
  // REQUIRES: `old` is in the table.
  void Replace(uint64_t hash, const Cell* old, Cell* cell);
  void Erase(uint64_t hash, const Cell* cell);

  // Hints that the table will hold about `keys` keys. Zero means unknown. A full segment then grows
  // to its final size at once. An overestimate wastes memory until Compact(), but never more than
  // one segment for each dozen keys that are actually inserted.
  void Expect(size_t keys) { expected_ = keys; }

  size_t size() const { return size_; }
  size_t bytes() const { return heap_.used_bytes(); }  // The memory of the segments.
  size_t directory_bytes() const { return directory_.capacity() * sizeof(Link); }
  size_t page_bytes() const { return heap_.page_bytes(); }

  // What is known about all cells of a segment.
  struct Summary {
    // A lower bound: no cell expires earlier.
    int64_t earliest_expiry_ms = INT64_MAX;
  };
  Summary& SummaryAt(uint64_t hash);

  // The cells of one segment. While a Group is in use, change the table
  // only through it.
  class Group {
   public:
    // Calls visit(cell) for each cell of the segment.
    template <typename Visit>
    void ForEach(Visit visit) const;
    // Calls visit(cell) for each cell that has an expiry, until visit() returns false.
    template <typename Visit>
    void ForEachExpiring(Visit visit) const;
    // Replaces each cell by the one that move(cell) returns.
    template <typename Move>
    void Update(Move move);
    Summary& summary() { return *summary_; }

   private:
    friend class HashTable;
    static constexpr size_t kAhead = 16;  // How many slots ahead cells are prefetched.
    Group(uint64_t* slots, size_t count, Summary* summary)
        : slots_(slots), slot_count_(count), summary_(summary) {}
    // Prefetches the cell of slot i, if the slot exists and has one of `bits` set. The function
    // must be inlined, or g++ removes the call as having no effect.
    [[gnu::always_inline]] void Prefetch(size_t i, uint64_t bits) const {
      if (i < slot_count_ && (slots_[i] & bits) != 0) __builtin_prefetch(CellIn(slots_[i]));
    }
    uint64_t* slots_;
    size_t slot_count_;
    Summary* summary_;
  };
  // Returns the segment that contains `cursor`, and advances `cursor` to the next segment.
  // REQUIRES: `cursor` < kCursorEnd.
  Group Step(uint64_t& cursor);
  // Calls visit(cell) for up to `count` neighbouring cells of the segment at `cursor`. `random`
  // selects the first slot.
  template <typename Visit>
  void Sample(uint64_t cursor, uint64_t random, size_t count, bool expiring_only,
              Visit visit) const;
  // Shrinks the segment at `cursor` if most of its slots are empty, or moves it to another page if
  // its own is sparse. Call BeginCompaction() before the first segment.
  void Compact(uint64_t cursor);
  void BeginCompaction() { heap_.OrderPages(); }

 private:
  struct Segment;
  static constexpr uint64_t kAddressMask = (uint64_t{1} << 48) - 1;
  static constexpr uint64_t kExpiresBit = uint64_t{1} << 48;
  static constexpr int kTagShift = 49;
  static constexpr uint64_t kTagMask = 0x7fff;
  static constexpr size_t kBucketSlots = 8;

  static Cell* CellIn(uint64_t slot) { return reinterpret_cast<Cell*>(slot & kAddressMask); }
  // An entry of the directory: the address of a segment and, in its lower bits, the number of
  // buckets. (Segments are aligned to cache lines, so these bits are free.)
  class Link {
   public:
    Link() = default;
    Link(Segment* segment, size_t buckets)
        : bits_(reinterpret_cast<uintptr_t>(segment) | buckets) {}
    Segment* segment() const { return reinterpret_cast<Segment*>(bits_ & ~kBucketsMask); }
    size_t buckets() const { return bits_ & kBucketsMask; }

   private:
    static constexpr uintptr_t kBucketsMask = 63;
    uintptr_t bits_ = 0;
  };

  static uint64_t SlotFor(uint64_t hash, const Cell* cell);
  // Calls visit(cell) for each cell with the tag of `hash`, until it returns true.
  template <typename Visit>
  static void VisitTagged(Link link, uint64_t hash, Visit visit);
  Cell* FindAmongTagged(uint64_t hash, uint8_t database, std::string_view key) const;
  static uint64_t* FindSlot(const Segment& segment, uint64_t hash, const Cell* cell);

  size_t DirectoryIndex(uint64_t cursor) const {
    return static_cast<size_t>(cursor >> (48 - depth_));
  }
  Link LinkAt(uint64_t hash) const { return directory_[DirectoryIndex(hash & (kCursorEnd - 1))]; }
  Segment& SegmentAt(uint64_t hash) const { return *LinkAt(hash).segment(); }
  static size_t RoomFor(size_t keys);
  // Returns an empty segment with at least `buckets` buckets. REQUIRES: a size class is large
  // enough.
  Segment* NewSegment(size_t buckets);
  Segment* Filled(absl::Span<const uint64_t> slots, size_t buckets, const Segment& old);
  Segment* Copied(absl::Span<const uint64_t> slots, const Segment& old);
  static bool TryInsert(Segment& segment, uint64_t slot);
  void Grow(uint64_t cursor);
  void Rebuild(Segment& segment, uint64_t cursor, size_t buckets);
  void Split(Segment& segment, uint64_t cursor);
  void Point(uint64_t cursor, Segment* segment);

  // The size classes of segments. They are chosen so that little of a slab page is left over.
  struct SegmentSizes {
    static constexpr size_t kClasses = 12;
    static constexpr size_t kBuckets[kClasses] = {2, 4, 6, 9, 14, 20, 24, 30, 35, 41, 50, 62};
    static constexpr size_t kBytesMax = (1 + 62) * 64;
    static size_t ClassOf(size_t bytes);
    static size_t BytesOf(size_t size_class) { return (1 + kBuckets[size_class]) * 64; }
  };

  uint64_t seed_;
  Slab<SegmentSizes> heap_;  // Destroying the slab frees all segments.
  int depth_ = 0;            // the directory has 2^depth_ entries
  std::vector<Link> directory_;
  size_t size_ = 0;
  size_t expected_ = 0;
};

template <typename Visit>
void HashTable::Sample(uint64_t cursor, uint64_t random, size_t count, bool expiring_only,
                       Visit visit) const {
  const Group group = const_cast<HashTable*>(this)->Step(cursor);
  const size_t first = static_cast<size_t>(random % group.slot_count_);
  for (size_t i = 0; i < group.slot_count_ && count > 0; ++i) {
    const uint64_t slot = group.slots_[(first + i) % group.slot_count_];
    if (slot == 0 || (expiring_only && (slot & kExpiresBit) == 0)) continue;
    visit(static_cast<const Cell&>(*CellIn(slot)));
    --count;
  }
}

template <typename Visit>
void HashTable::Group::ForEach(Visit visit) const {
  for (size_t i = 0; i < slot_count_; ++i) {
    Prefetch(i + kAhead, kAddressMask);
    if (slots_[i] != 0) visit(static_cast<const Cell&>(*CellIn(slots_[i])));
  }
}

template <typename Visit>
void HashTable::Group::ForEachExpiring(Visit visit) const {
  for (size_t i = 0; i < slot_count_; ++i) {
    Prefetch(i + kAhead, kExpiresBit);
    if ((slots_[i] & kExpiresBit) == 0) continue;
    if (!visit(static_cast<const Cell&>(*CellIn(slots_[i])))) return;
  }
}

template <typename Move>
void HashTable::Group::Update(Move move) {
  for (size_t i = 0; i < slot_count_; ++i) {
    Prefetch(i + kAhead, kAddressMask);
    if (slots_[i] == 0) continue;
    const auto address = reinterpret_cast<uint64_t>(move(CellIn(slots_[i])));
    slots_[i] = (slots_[i] & ~kAddressMask) | address;
  }
}

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_HASH_TABLE_H_
