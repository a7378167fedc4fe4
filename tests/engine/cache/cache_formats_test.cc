// Tests of the entries of caches, and of the buckets that hold their marks.
#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "engine/base/random.h"
#include "tests/engine/cache/cache_writes.h"

namespace vigil::engine {
namespace {

TEST(CacheEntry, RoundTrips) {
  const CacheEntry entry{CacheEntry::Kind::kNotFound,   3,    {4}, {5},
                         std::vector<uint64_t>(255, 6), "why"};
  const std::string bytes = entry.Encode();
  EXPECT_EQ(bytes.size(), entry.encoded_bytes());
  CacheEntry read{.tags = {9}};
  EXPECT_EQ(read.DecodeHeader({.value = bytes, .version = 8, .expires_at = {5}}), "why");
  EXPECT_EQ(read.kind, entry.kind);
  EXPECT_EQ(read.load_index, 3u);
  EXPECT_EQ(read.fresh_until, entry.fresh_until);
  EXPECT_EQ(read.expires_at, entry.expires_at);
  EXPECT_EQ(read.tags, entry.tags);
}

TEST(CacheEntry, OfALaterVersionIsATombstoneThatIsNeverFreshToVigil07) {
  const CacheEntry entry{.kind = CacheEntry::Kind::kNotFound,
                         .load_index = 3,
                         .fresh_until = {4},
                         .tags = {6},
                         .value = "why",
                         .version = 0x102};
  const std::string bytes = entry.Encode();
  EXPECT_EQ(absl::BytesToHexString(bytes),
            "0301"
            "0300000000000000"
            "0000000000000000"
            "0600000000000000"
            "02"
            "02010000"
            "0400000000000000"
            "776879");
  EXPECT_EQ(bytes.size(), entry.encoded_bytes());
  CacheEntry read;
  read.value = read.DecodeHeader({.value = bytes}).value();
  EXPECT_EQ(read.Encode(), bytes);
  EXPECT_EQ(read.kind, entry.kind);
  EXPECT_EQ(read.version, entry.version);
  EXPECT_EQ(read.fresh_until, entry.fresh_until);
}

TEST(CacheEntry, TakesItsOwnIndexAndItsExpiryFromTheCell) {
  const std::string bytes = CacheEntry{.load_index = kOwnIndex}.Encode();
  CacheEntry read;
  ASSERT_EQ(read.DecodeHeader({.value = bytes, .version = 8}), "");
  EXPECT_EQ(read.load_index, 8u);
  EXPECT_EQ(read.expires_at, CacheEntry::kNever);
  EXPECT_EQ(read.cell_expiry(), WallTime{});
}

TEST(CacheEntry, OfAnotherKindOrCutShortIsNotDecoded) {
  std::string bytes = CacheEntry{.tags = {1, 2}}.Encode();
  for (size_t size = 0; size < bytes.size(); ++size)
    EXPECT_FALSE(CacheEntry().DecodeHeader({.value = bytes.substr(0, size)})) << size;
  for (const int kind : {0, 4, 255}) {
    bytes[0] = static_cast<char>(kind);
    EXPECT_FALSE(CacheEntry().DecodeHeader({.value = bytes})) << kind;
  }
}

TEST(CacheKey, HasTheScopeAfterTheNameWhateverFollows) {
  const std::string rest("\1\2\0", 3);
  for (const CacheScope scope :
       {CacheScope::kEntry, CacheScope::kTag, CacheScope::kCache, CacheScope::kClaim}) {
    const std::string key = CacheKeyOf("caf\xc3\xa9", scope, rest);
    EXPECT_EQ(CacheNameIn(key), "caf\xc3\xa9");
    const MarkId mark = MarkId::Of(key);
    EXPECT_EQ(mark.scope, scope);
    EXPECT_EQ(ClearBucketOf(BucketKey(mark)), scope == CacheScope::kCache
                                                  ? std::optional(mark.hash % kClearBuckets)
                                                  : std::nullopt);
  }
}

// One bucket, as a cell.
class CacheMarks : public ::testing::Test {
 protected:
  // `hashes` get their marks in the one record `index`.
  void Write(uint64_t index, const std::vector<uint64_t>& hashes,
             CacheScope scope = CacheScope::kEntry) {
    for (const uint64_t hash : hashes) {
      bytes_ = WithMark({.value = bytes_, .version = version_}, {scope, hash});
      version_ = kOwnIndex;
    }
    version_ = index;
  }
  uint64_t Find(uint64_t hash) const {
    return FindMark({.value = bytes_, .version = version_}, hash);
  }

  std::string bytes_;
  uint64_t version_ = 0;
};

TEST_F(CacheMarks, AMarkIsTheIndexOfTheLastInvalidation) {
  EXPECT_EQ(Find(1), 0u);
  Write(10, {1});
  Write(20, {2});
  for (uint64_t index = 21; index <= 30; ++index) Write(index, {2});
  EXPECT_EQ(Find(1), 10u);
  EXPECT_EQ(Find(2), 30u);
  EXPECT_EQ(Find(3), 0u) << "a repeated mark takes no more room";
}

TEST_F(CacheMarks, AFullBucketFoldsItsOldestMarkIntoTheFloor) {
  for (const auto& [scope, room] :
       {std::pair(CacheScope::kEntry, 4u), {CacheScope::kTag, 16u}, {CacheScope::kCache, 16u}}) {
    bytes_.clear();
    version_ = 0;
    for (uint64_t hash = 1; hash <= room; ++hash) Write(10 * hash, {hash}, scope);
    EXPECT_EQ(Find(99), 0u);
    const size_t full = bytes_.size();
    Write(500, {1}, scope);  // now 2 is the oldest
    Write(600, {98}, scope);
    EXPECT_EQ(bytes_.size(), full);
    EXPECT_EQ(Find(1), 500u);
    EXPECT_EQ(Find(2), 20u);
    EXPECT_EQ(Find(3), 30u);
    EXPECT_EQ(Find(99), 20u);
  }
}

TEST_F(CacheMarks, AllMarksOfOneRecordGetItsIndexEvenIfTheyOverflow) {
  Write(10, {1});
  Write(20, {2, 3});
  EXPECT_EQ(Find(1), 10u);
  EXPECT_EQ(Find(2), 20u);
  EXPECT_EQ(Find(3), 20u);
  Write(30, {4, 5, 6, 7, 8});
  Write(40, {8});
  for (const uint64_t hash : {4, 5, 6, 7}) EXPECT_EQ(Find(hash), 30u) << hash;
}

TEST_F(CacheMarks, ABucketOfAnUnknownFormatIsAMarkOfEverythingAtItsVersion) {
  bytes_ = "a later format";
  version_ = 10;
  EXPECT_EQ(Find(1), 10u);
  Write(20, {2});
  EXPECT_EQ(Find(1), 10u);
  EXPECT_EQ(Find(2), 20u);
}

TEST_F(CacheMarks, NoMarkEverFalls) {
  constexpr uint64_t kHashes = 8;
  Random random(1);
  std::map<uint64_t, uint64_t> least;
  for (uint64_t index = 1; index <= 1000; ++index) {
    std::vector<uint64_t> hashes(1 + random.Uniform(6));
    for (uint64_t& hash : hashes) least[hash = random.Uniform(kHashes)] = index;
    Write(index, hashes);
    for (uint64_t hash = 0; hash < kHashes; ++hash) {
      ASSERT_GE(Find(hash), least[hash]) << index;
      ASSERT_LE(least[hash] = Find(hash), index);
    }
  }
}

}  // namespace
}  // namespace vigil::engine
