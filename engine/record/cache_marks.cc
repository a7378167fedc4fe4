#include "engine/record/cache_marks.h"

#include <algorithm>

#include "engine/base/coding.h"
#include "engine/record/cache_entry.h"
#include "engine/record/databases.h"
#include "engine/record/hash.h"

namespace vigil::engine {
namespace {

constexpr size_t kFloorBytes = 8;
constexpr size_t kMarkBytes = 16;

struct MarkTable {
  size_t buckets;
  size_t marks;  // The maximum number of marks in one bucket.
};

// Returns the size of the table that remembers the invalidations of one scope: keys, tags or whole
// caches. Each invalidation is stored as a *mark*, which is its log index. A full bucket drops its
// oldest mark. A key's mark only serves to reject a value that was being loaded during the
// invalidation, so small buckets suffice. The marks of tags and caches are checked when an entry is
// read, so they should last longer. These sizes do not include overflow buckets.
MarkTable TableOf(CacheScope scope) {
  if (scope == CacheScope::kTag) return {1024, 16};
  if (scope == CacheScope::kCache) return {kClearBuckets, 16};
  return {1024, 4};
}

uint8_t OverflowBucketsFor(size_t max_memory) {
  // An upper bound of the memory of all tables, if they are full and no bucket is sealed. Giving
  // each bucket one more overflow bucket takes as much again.
  constexpr size_t kTablesBytes = 512 << 10;
  const size_t tables = (max_memory == 0 ? size_t{512} << 20 : max_memory) / 16 / kTablesBytes;
  // A single overflow bucket would hold no more marks than the sealed bucket.
  return tables < 3 ? 0 : static_cast<uint8_t>(std::min<size_t>(tables - 1, UINT8_MAX));
}

// Calls visit(hash, index) for each listed mark. Returns the floor, which is the mark of all
// unlisted hashes. For a bucket of an unknown format, returns the bucket's version, because no mark
// in the bucket can be higher.
template <typename Visit>
uint64_t VisitBucket(const KeyState& bucket, Visit visit) {
  std::string_view bytes = bucket.value;
  if (OverflowBucketsOf(bucket) != 0) bytes.remove_suffix(1);
  if (bytes.size() % kMarkBytes != kFloorBytes) return bucket.version;
  const auto index_at = [&](size_t at) {
    const uint64_t index = LoadLittleEndian<8>(bytes.data() + at);
    return index == kOwnIndex ? bucket.version : index;
  };
  for (size_t at = kFloorBytes; at < bytes.size(); at += kMarkBytes)
    visit(LoadLittleEndian<8>(bytes.data() + at), index_at(at + 8));
  return index_at(0);
}

}  // namespace

std::string CacheKeyOf(std::string_view cache, CacheScope scope, std::string_view rest) {
  std::string key;
  key.reserve(cache.size() + 1 + rest.size());
  key.append(cache).append(1, static_cast<char>(scope)).append(rest);
  return key;
}

std::string_view CacheNameIn(std::string_view key) {
  const auto scope = std::ranges::find_if(key, [](char c) {
    return static_cast<uint8_t>(c) <= static_cast<uint8_t>(CacheScope::kClaim);
  });
  return {key.begin(), scope};
}

MarkId MarkId::Of(std::string_view key) {
  const size_t at = CacheNameIn(key).size();
  return {at < key.size() ? static_cast<CacheScope>(key[at]) : CacheScope::kEntry,
          HashKey(kCacheDatabase, key, /*seed=*/0)};
}

BucketKey::BucketKey(const MarkId& mark, uint8_t overflow_buckets) {
  const size_t buckets = TableOf(mark.scope).buckets;
  std::ranges::copy(kMarkPrefix, bytes_.begin());
  bytes_[5] = static_cast<char>(mark.scope);
  StoreLittleEndian<2>(mark.hash % buckets, &bytes_[6]);
  if (overflow_buckets == 0) return;
  bytes_[kBytes] = static_cast<char>(mark.hash / buckets % overflow_buckets);
  ++size_;
}

std::optional<size_t> ClearBucketOf(std::string_view own_key) {
  if (own_key.size() != BucketKey::kBytes || !own_key.starts_with(kMarkPrefix) ||
      own_key[5] != static_cast<char>(CacheScope::kCache))
    return std::nullopt;
  return LoadLittleEndian<2>(&own_key[6]) % kClearBuckets;
}

std::array<std::string, kClearBuckets> KeysOfAllCaches() {
  std::array<std::string, kClearBuckets> keys;
  for (int number = 0; std::ranges::count(keys, "") > 0; ++number) {
    const std::string key = CacheKeyOf("", CacheScope::kCache, std::to_string(number));
    keys[MarkId::Of(key).hash % kClearBuckets] = key;
  }
  return keys;
}

std::string BucketWithOwnFloor() {
  std::string bytes;
  AppendFixed64(kOwnIndex, bytes);
  return bytes;
}

uint64_t FindMark(const KeyState& bucket, uint64_t hash) {
  uint64_t listed = 0;
  const uint64_t floor = VisitBucket(bucket, [&](uint64_t of, uint64_t index) {
    if (of == hash) listed = index;
  });
  return std::max(listed, floor);
}

// A write does not know its log index yet. So the new mark is stored as the placeholder kOwnIndex,
// which readers interpret as the bucket's version. This write will change that version, so
// VisitBucket() first replaces the previous write's placeholders by the real index. If this write
// has already changed the bucket, bucket.version is itself kOwnIndex, and the placeholders stay.
std::string WithMark(const KeyState& bucket, const MarkId& mark) {
  std::string bytes(kFloorBytes, '\0');
  uint64_t floor = VisitBucket(bucket, [&](uint64_t hash, uint64_t index) {
    if (hash == mark.hash) return;
    AppendFixed64(hash, bytes);
    AppendFixed64(index, bytes);
  });
  while (bytes.size() >= kFloorBytes + kMarkBytes * TableOf(mark.scope).marks) {
    floor = std::max(floor, LoadLittleEndian<8>(&bytes[kFloorBytes + 8]));
    bytes.erase(kFloorBytes, kMarkBytes);
  }
  StoreLittleEndian<8>(floor, bytes.data());
  AppendFixed64(mark.hash, bytes);
  AppendFixed64(kOwnIndex, bytes);
  return bytes;
}

uint8_t OverflowBucketsOf(const KeyState& bucket) {
  const bool is_sealed = bucket.value.size() % kMarkBytes == kFloorBytes + 1;
  return is_sealed ? static_cast<uint8_t>(bucket.value.back()) : 0;
}

std::optional<std::string> SealedIfFull(const KeyState& bucket, const MarkId& mark,
                                        size_t max_memory) {
  const uint8_t overflow_buckets = OverflowBucketsFor(max_memory);
  if (overflow_buckets == 0 || mark.scope == CacheScope::kCache ||
      bucket.value.size() != kFloorBytes + kMarkBytes * TableOf(mark.scope).marks)
    return std::nullopt;
  // Encode the marks again to replace the placeholders, as WithMark() does.
  std::string bytes(kFloorBytes, '\0');
  bool is_listed = false;
  const uint64_t floor = VisitBucket(bucket, [&](uint64_t hash, uint64_t index) {
    is_listed |= hash == mark.hash;
    AppendFixed64(hash, bytes);
    AppendFixed64(index, bytes);
  });
  if (is_listed) return std::nullopt;
  StoreLittleEndian<8>(floor, bytes.data());
  bytes.push_back(static_cast<char>(overflow_buckets));
  return bytes;
}

}  // namespace vigil::engine
