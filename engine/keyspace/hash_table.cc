#include "engine/keyspace/hash_table.h"

#include <algorithm>
#include <cstring>
#include <new>
#include <utility>

#include "engine/record/hash.h"

namespace vigil::engine {
namespace {

// The number of buckets in the largest segment. Splitting such a segment touches about 450 keys.
constexpr size_t kBucketsMax = 62;
constexpr size_t kBucketsMin = 2;
// The number of buckets that may hold a key: its home bucket and the next seven. With this many, a
// segment is about 94 % full before an insertion fails.
constexpr size_t kProbes = 8;
static_assert(kBucketsMax < kCacheLine, "the number stands below an address");
// Compact() moves a segment if its slab page is less full than this. The segments of a growing
// table keep changing their size class, which leaves pages sparse. There are few segments, so
// moving them is cheap.
constexpr unsigned kSparsePercent = 80;

// Keeps g++ from removing calls to a function that only prefetches. When g++ sees both the function
// and its caller, as in a unity build, it concludes that the call has no effect.
inline void KeepCall() { asm volatile(""); }

}  // namespace

struct alignas(kCacheLine) HashTable::Segment {
  uint32_t count;  // slots in use
  uint16_t buckets;
  uint8_t depth;        // How many upper bits of a cursor select this segment.
  uint64_t overflowed;  // Bit i is set if a key with home bucket i was put in a later bucket.
  Summary summary;

  uint64_t* slots() { return reinterpret_cast<uint64_t*>(this + 1); }
  const uint64_t* slots() const { return reinterpret_cast<const uint64_t*>(this + 1); }
  size_t slot_count() const { return buckets * kBucketSlots; }
  size_t bytes() const { return sizeof(Segment) + slot_count() * 8; }
  size_t Home(uint64_t tag) const { return HomeOf(tag, buckets); }
  size_t Probe(size_t home, size_t n) const { return ProbeOf(home, n, buckets); }
  size_t probes() const { return std::min<size_t>(kProbes, buckets); }

  // HomeOf() returns the home bucket of `tag` in a segment with `buckets` buckets. ProbeOf()
  // returns the n-th bucket to probe.
  static size_t HomeOf(uint64_t tag, size_t buckets) {
    return static_cast<size_t>(tag * buckets >> 15);
  }
  static size_t ProbeOf(size_t home, size_t n, size_t buckets) {
    const size_t bucket = home + n;
    return bucket < buckets ? bucket : bucket - buckets;
  }
  static uint64_t OverflowBit(size_t home) { return uint64_t{1} << (home % 64); }
};

// This function is inline because Find(), which every lookup calls, depends on its speed.
template <typename Visit>
inline void HashTable::VisitTagged(Link link, uint64_t hash, Visit visit) {
  const Segment& segment = *link.segment();
  const size_t buckets = link.buckets();
  const uint64_t tag = hash & kTagMask;
  const size_t home = Segment::HomeOf(tag, buckets);
  for (size_t n = 0, probe = home;; probe = Segment::ProbeOf(home, n, buckets)) {
    const uint64_t* const bucket = segment.slots() + probe * kBucketSlots;
    // The slots are compared one by one. Comparing all at once with SSE2 made a lookup that misses
    // the cache a sixth slower, because it had to wait for the whole bucket.
#pragma GCC unroll 8
    for (size_t i = 0; i < kBucketSlots; ++i) {
      if (bucket[i] >> kTagShift != tag || bucket[i] == 0) continue;
      if (visit(CellIn(bucket[i]))) return;
    }
    if ((segment.overflowed & Segment::OverflowBit(home)) == 0 || ++n == std::min(kProbes, buckets))
      return;
  }
}

HashTable::HashTable(uint64_t seed, PageSource& pool) : seed_(seed), heap_(pool) {
  directory_.resize(1);
  Point(0, NewSegment(kBucketsMin));
}

size_t HashTable::SegmentSizes::ClassOf(size_t bytes) {
  size_t size_class = 0;
  while (BytesOf(size_class) < bytes) ++size_class;
  return size_class;
}

HashTable::Segment* HashTable::NewSegment(size_t buckets) {
  const size_t bytes = heap_.SlotBytes(sizeof(Segment) + buckets * kBucketSlots * 8);
  void* const memory = heap_.Allocate(bytes);
  std::memset(memory, 0, bytes);
  auto* const segment = new (memory) Segment{};
  segment->buckets = static_cast<uint16_t>(bytes / kCacheLine - 1);
  return segment;
}

uint64_t HashTable::SlotFor(uint64_t hash, const Cell* cell) {
  return (hash & kTagMask) << kTagShift | (cell->expires() ? kExpiresBit : 0) |
         reinterpret_cast<uint64_t>(cell);
}

[[gnu::flatten]] Cell* HashTable::Find(uint64_t hash, uint8_t database,
                                       std::string_view key) const {
  // Try the first cell whose tag (15 bits of the hash) matches. It has the right key, except once
  // in several thousand lookups.
  Cell* const first = PrefetchCell(hash);
  if (first == nullptr || IsThere(first, database, key)) return first;
  return FindAmongTagged(hash, database, key);
}

[[gnu::noinline]] Cell* HashTable::FindAmongTagged(uint64_t hash, uint8_t database,
                                                   std::string_view key) const {
  return FindByHash(hash, [&](const Cell& cell) { return IsThere(&cell, database, key); });
}

Cell* HashTable::FindByHash(uint64_t hash, absl::FunctionRef<bool(const Cell&)> is_it) const {
  Cell* found = nullptr;
  VisitTagged(LinkAt(hash), hash, [&](Cell* cell) {
    if (is_it(*cell)) found = cell;
    return found != nullptr;
  });
  return found;
}

void HashTable::PrefetchBucket(uint64_t hash) const {
  KeepCall();
  const Link link = LinkAt(hash);
  const size_t home = Segment::HomeOf(hash & kTagMask, link.buckets());
  // Also prefetch the next bucket and the segment's header. The header says whether the next bucket
  // is needed, but reading the header first would stall on a cache miss.
  __builtin_prefetch(link.segment());
  __builtin_prefetch(link.segment()->slots() + home * kBucketSlots);
  __builtin_prefetch(link.segment()->slots() +
                     Segment::ProbeOf(home, 1, link.buckets()) * kBucketSlots);
}

Cell* HashTable::PrefetchCell(uint64_t hash) const {
  KeepCall();
  Cell* cell = nullptr;
  VisitTagged(LinkAt(hash), hash, [&](Cell* tagged) {
    cell = tagged;
    return true;
  });
  if (cell != nullptr) {
    const char* const bytes = reinterpret_cast<const char*>(cell);
    __builtin_prefetch(bytes);
    __builtin_prefetch(bytes + kCacheLine);
    __builtin_prefetch(bytes + 2 * kCacheLine);
  }
  return cell;
}

uint64_t* HashTable::FindSlot(const Segment& segment, uint64_t hash, const Cell* cell) {
  const uint64_t address = reinterpret_cast<uint64_t>(cell);
  const size_t home = segment.Home(hash & kTagMask);
  for (size_t n = 0; n < segment.probes(); ++n) {
    const uint64_t* const bucket = segment.slots() + segment.Probe(home, n) * kBucketSlots;
    for (size_t i = 0; i < kBucketSlots; ++i) {
      if ((bucket[i] & kAddressMask) == address) return const_cast<uint64_t*>(bucket + i);
    }
  }
  return nullptr;
}

bool HashTable::TryInsert(Segment& segment, uint64_t slot) {
  const size_t home = segment.Home(slot >> kTagShift);
  for (size_t n = 0; n < segment.probes(); ++n) {
    uint64_t* const bucket = segment.slots() + segment.Probe(home, n) * kBucketSlots;
    for (size_t i = 0; i < kBucketSlots; ++i) {
      if (bucket[i] != 0) continue;
      bucket[i] = slot;
      if (n > 0) segment.overflowed |= Segment::OverflowBit(home);
      ++segment.count;
      return true;
    }
  }
  return false;
}

void HashTable::Insert(uint64_t hash, Cell* cell) {
  const uint64_t cursor = hash & (kCursorEnd - 1);
  while (!TryInsert(SegmentAt(hash), SlotFor(hash, cell))) Grow(cursor);
  ++size_;
  if (cell->expires()) {
    int64_t& earliest = SummaryAt(hash).earliest_expiry_ms;
    earliest = std::min(earliest, cell->expires_at().ms);
  }
}

void HashTable::Replace(uint64_t hash, const Cell* old, Cell* cell) {
  Segment& segment = SegmentAt(hash);
  *FindSlot(segment, hash, old) = SlotFor(hash, cell);
  if (cell->expires()) {
    int64_t& earliest = segment.summary.earliest_expiry_ms;
    earliest = std::min(earliest, cell->expires_at().ms);
  }
}

void HashTable::Erase(uint64_t hash, const Cell* cell) {
  Segment& segment = SegmentAt(hash);
  *FindSlot(segment, hash, cell) = 0;
  --segment.count;
  --size_;
}

HashTable::Summary& HashTable::SummaryAt(uint64_t hash) { return SegmentAt(hash).summary; }

// --- Growing

void HashTable::Grow(uint64_t cursor) {
  Segment& segment = *directory_[DirectoryIndex(cursor)].segment();
  // Estimate this segment's share of the expected keys. The cap keeps RoomFor() from overflowing.
  const size_t expected = std::min(expected_ >> segment.depth, kBucketsMax * kBucketSlots);
  const size_t buckets = std::max<size_t>(segment.buckets + 1u, RoomFor(expected));
  if (buckets <= kBucketsMax) {
    Rebuild(segment, cursor, buckets);
  } else {
    Split(segment, cursor);
  }
}

// Replaces `segment` by a new segment with at least `buckets` buckets.
void HashTable::Rebuild(Segment& segment, uint64_t cursor, size_t buckets) {
  Segment* const fresh = Filled({segment.slots(), segment.slot_count()}, buckets, segment);
  if (fresh == nullptr) return Split(segment, cursor);
  fresh->depth = segment.depth;
  Point(cursor, fresh);
  heap_.Free(&segment);
}

// Returns a new segment that holds `slots`, and has the summary (the earliest expiry) of `old`. The
// segment gets more than `buckets` buckets if the slots do not fit, which happens if many keys have
// the same home bucket. Returns nullptr if the slots do not even fit into the largest segment.
HashTable::Segment* HashTable::Filled(absl::Span<const uint64_t> slots, size_t buckets,
                                      const Segment& old) {
  if (buckets > kBucketsMax) return nullptr;
  Segment* const fresh = NewSegment(buckets);
  fresh->summary = old.summary;
  for (const uint64_t slot : slots) {
    if (slot == 0 || TryInsert(*fresh, slot)) continue;
    const size_t more = fresh->buckets + 1u;
    heap_.Free(fresh);
    return Filled(slots, more, old);
  }
  return fresh;
}

// Returns the number of buckets that hold `keys` keys with a fifth of the slots to spare.
size_t HashTable::RoomFor(size_t keys) { return std::max(keys * 10 / 64 + 1, kBucketsMin); }

void HashTable::Split(Segment& segment, uint64_t cursor) {
  if (segment.depth == depth_) {
    std::vector<Link> wider(directory_.size() * 2);
    for (size_t i = 0; i < wider.size(); ++i) wider[i] = directory_[i / 2];
    directory_ = std::move(wider);
    ++depth_;
  }
  const int depth = segment.depth + 1;
  const uint64_t begin = cursor >> (48 - segment.depth) << (48 - segment.depth);
  const uint64_t middle = begin + (kCursorEnd >> depth);

  // Prefetches all cells before the first is read.
  uint64_t* const slots = segment.slots();
  for (size_t i = 0; i < segment.slot_count(); ++i)
    if (slots[i] != 0) __builtin_prefetch(CellIn(slots[i]));
  std::vector<uint64_t> halves[2];
  for (auto& half : halves) half.resize(segment.slot_count());
  for (size_t i = 0; i < segment.slot_count(); ++i) {
    if (slots[i] == 0) continue;
    const Cell* const cell = CellIn(slots[i]);
    const uint64_t hash = HashKey(cell->database(), cell->key(), seed_);
    halves[(hash & (kCursorEnd - 1)) >= middle][i] = slots[i];
  }
  const auto segment_of = [&](const std::vector<uint64_t>& half) {
    const auto empty = std::count(half.begin(), half.end(), 0u);
    Segment* fresh = Filled(half, RoomFor(half.size() - static_cast<size_t>(empty)), segment);
    if (fresh == nullptr) fresh = Copied(half, segment);
    fresh->depth = static_cast<uint8_t>(depth);
    return fresh;
  };
  // Allocate both halves first, so that the table stays intact if the second allocation fails.
  Segment* const lower = segment_of(halves[0]);
  Segment* const upper = segment_of(halves[1]);
  Point(begin, lower);
  Point(middle, upper);
  heap_.Free(&segment);
}

// Returns a new segment of the same size as `old`, in which each of `slots` keeps its index.
HashTable::Segment* HashTable::Copied(absl::Span<const uint64_t> slots, const Segment& old) {
  Segment* const fresh = NewSegment(old.buckets);
  fresh->summary = old.summary;
  fresh->overflowed = old.overflowed;
  std::copy(slots.begin(), slots.end(), fresh->slots());
  const auto empty = std::count(slots.begin(), slots.end(), 0u);
  fresh->count = static_cast<uint32_t>(slots.size() - static_cast<size_t>(empty));
  return fresh;
}

// Makes all directory entries in the range of `segment` point to it.
void HashTable::Point(uint64_t cursor, Segment* segment) {
  const int shift = 48 - segment->depth;
  const size_t first = DirectoryIndex(cursor >> shift << shift);
  std::fill_n(directory_.begin() + static_cast<ptrdiff_t>(first),
              size_t{1} << (depth_ - segment->depth), Link(segment, segment->buckets));
}

// --- Scanning

HashTable::Group HashTable::Step(uint64_t& cursor) {
  Segment& segment = *directory_[DirectoryIndex(cursor)].segment();
  const int shift = 48 - segment.depth;
  cursor = ((cursor >> shift) + 1) << shift;
  return Group(segment.slots(), segment.slot_count(), &segment.summary);
}

void HashTable::Compact(uint64_t cursor) {
  Segment& segment = *directory_[DirectoryIndex(cursor)].segment();
  if (segment.count * 4 >= segment.slot_count()) {
    if (heap_.SparseAt(&segment, kSparsePercent)) Rebuild(segment, cursor, segment.buckets);
    return;
  }
  const size_t buckets = RoomFor(segment.count);
  if (buckets < segment.buckets) Rebuild(segment, cursor, buckets);
}

}  // namespace vigil::engine
