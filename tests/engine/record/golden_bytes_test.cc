// The bytes of records, heads, pages and digests, as version 0.6 stores and sends them. If a test
// fails, nodes of two versions would misread each other: change the code, not the bytes.
#include <gtest/gtest.h>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "engine/record/cache_entry.h"
#include "engine/record/cache_marks.h"
#include "engine/record/digest.h"
#include "engine/record/element_effect.h"
#include "engine/record/head.h"
#include "engine/record/page.h"
#include "engine/record/record.h"

namespace vigil::engine {
namespace {

std::string HexOfEncoded(const auto& value) {
  SmallBuffer<64> bytes;
  value.EncodeTo(bytes);
  return absl::BytesToHexString(std::string(bytes.view()));
}

TEST(GoldenBytes, OfAHead) {
  EXPECT_EQ(HexOfEncoded(Head{.roots = {{{1, 0, "L"}}}}), "0000000200014c");
  const Head head{1, 2, 3, {4}, 5, "m", {{{6, 7, ""}, {8, 0, "L"}}}};
  EXPECT_EQ(HexOfEncoded(head), "020406080a016d0c0e001000014c");
}

TEST(GoldenBytes, OfPagesAndTheirKeys) {
  EXPECT_EQ(absl::BytesToHexString(std::string(PageKey(1, 300))), "0100000000000000ac02");
  EXPECT_EQ(absl::BytesToHexString(InnerPage::Encode({{3, 4}, {5, 6, "s"}})),
            "4902000300000000000000040000000000000005000000000000000600000001"
            "00000073");
  SmallBuffer<64> leaf;
  for (const LeafEntry& entry :
       {LeafEntry{"a"}, LeafEntry{"b", "v"}, LeafEntry{"", "w"}, LeafEntry{"c", "", 7}})
    entry.AppendTo(leaf);
  EXPECT_EQ(absl::BytesToHexString(std::string(leaf.view())), "046105620676067705631f");
}

// The formats of caches are those of protocol 8.
TEST(GoldenBytes, OfAnEntryOfACache) {
  using Kind = CacheEntry::Kind;
  EXPECT_EQ(absl::BytesToHexString(CacheEntry{Kind::kValue, 3, {4}, {5}, {6, 7}, "v"}.Encode()),
            "0102"
            "0300000000000000"
            "0400000000000000"
            "0600000000000000"
            "0700000000000000"
            "76");
  EXPECT_EQ(
      absl::BytesToHexString(CacheEntry{Kind::kNotFound, kOwnIndex, CacheEntry::kNever}.Encode()),
      "0200"
      "ffffffffffffffff"
      "ffffffffffffff7f");
  EXPECT_EQ(CacheEntry{Kind::kTombstone}.Encode()[0], 3);
}

TEST(GoldenBytes, OfASealedBucketAndItsOverflowBuckets) {
  const MarkId mark{CacheScope::kEntry, 70 * 1024 + 5};
  const std::string full(8 + 4 * 16, 'x');
  EXPECT_EQ(SealedIfFull({.value = full}, mark, 512 << 20), full + char{63});
  EXPECT_EQ(absl::BytesToHexString(std::string(std::string_view{BucketKey(mark, 63)})),
            "6d61726b2f00050007");
}

TEST(GoldenBytes, OfMarksAndTheirBuckets) {
  const auto describe = [](CacheScope scope, std::string_view rest) {
    const std::string key = CacheKeyOf("c", scope, rest);
    const MarkId mark = MarkId::Of(key);
    const std::string bucket(std::string_view{BucketKey(mark)});
    return absl::StrCat(absl::BytesToHexString(key), " ", absl::Hex(mark.hash), " ",
                        absl::BytesToHexString(bucket));
  };
  EXPECT_EQ(describe(CacheScope::kEntry, "k"), "63006b 4af79f57b6dae452 6d61726b2f005200");
  EXPECT_EQ(describe(CacheScope::kTag, "t"), "630174 9c4e8bc342f67c24 6d61726b2f012400");
  EXPECT_EQ(describe(CacheScope::kCache, ""), "6302 2f87a75e6d1ce774 6d61726b2f023400");
  EXPECT_EQ(describe(CacheScope::kClaim, "k"), "63036b 221dfe16d7d69944 6d61726b2f034401");

  const std::string first = WithMark({}, {CacheScope::kEntry, 1});
  EXPECT_EQ(
      absl::BytesToHexString(WithMark({.value = first, .version = 9}, {CacheScope::kEntry, 2})),
      "0000000000000000"
      "0100000000000000"
      "0900000000000000"
      "0200000000000000"
      "ffffffffffffffff");
}

TEST(GoldenBytes, OfABatch) {
  std::string effects, record;
  AppendEffect({RecordType::kSet, 0, {7}, "a", "v", 8, Cause::kCommand, ValueType::kHash}, effects);
  AppendEffect({.type = RecordType::kDelete, .key = "b", .cause = Cause::kEvicted}, effects);
  AppendEffect({.type = RecordType::kPublish, .key = "c", .value = "m"}, effects);
  EncodeRecord({.type = RecordType::kBatch, .index = 9, .value = effects}, record);
  EXPECT_EQ(absl::BytesToHexString(record),
            "17000000efe797b4030009000143070801016176020801006204000101636d");
}

TEST(GoldenBytes, OfTheEnginesOwnKeys) {
  EXPECT_EQ(kMapKey, "map");
  EXPECT_EQ(FlushKey(3), "flush/\3");
  EXPECT_EQ(kExternalReplicaKey, "mirror");
  EXPECT_EQ(kSourceOffsetKey, "mirror/position");
}

TEST(GoldenBytes, OfAnElementsEffect) {
  const ElementEffect effect{ElementEffect::Kind::kGroup, "n", "v", 1, 2, 0.5};
  EXPECT_EQ(HexOfEncoded(effect), "12016e01760204000000000000e03f");
}

TEST(GoldenBytes, OfADigestAndItsRequest) {
  EXPECT_EQ(absl::BytesToHexString(EncodeDigestRequest({3, true, 16, 8, {5}})), "06022010020a00");
  EXPECT_EQ(absl::BytesToHexString(EncodeDigest({{{1, 2, 3, 4, "k"}}})), "0202040608016b00");
}

// Other sums need another DigestAlgorithm.
TEST(GoldenBytes, OfTheHashesOfADigest) {
  const RecordView entry{
      .index = 7, .expires_at = {9}, .key = "key", .value = "value", .database = 3};
  EXPECT_EQ(DigestLocationOf(entry), 807767270283984464u);
  EXPECT_EQ(DigestOf(entry), 16312902561592487618u);
}

}  // namespace
}  // namespace vigil::engine
