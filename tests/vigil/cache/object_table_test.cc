#include "vigil/internal/cache/object_table.h"

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"

namespace vigil::object_table {
namespace {

internal::DecodedObject OneDecoder(std::string&) { return {.bytes = 1}; }
internal::DecodedObject OtherDecoder(std::string&) { return {.bytes = 2}; }

constexpr size_t kObjectBytes = 10'000;
constexpr int kFitting = 1000;

class ObjectTableTest : public ::testing::Test {
 protected:
  // Acts as a hit does. Returns true if the object was remembered.
  bool Read(const std::string& key, size_t bytes = kObjectBytes, uint64_t version = 1) {
    const engine::ValueId id{1, version};
    if (table_.Find(key, OneDecoder).id == id) return true;
    table_.Remember(key, OneDecoder, id, {std::make_shared<int>(), bytes}, gauge_, bytes_max_);
    EXPECT_LE(*gauge_, bytes_max_);
    return false;
  }
  // Reads `count` keys once each, and returns how many were remembered.
  int ReadAll(const std::string& prefix, int count, size_t bytes = kObjectBytes) {
    int remembered = 0;
    for (int i = 0; i < count; ++i) remembered += Read(absl::StrCat(prefix, i), bytes);
    return remembered;
  }

  ObjectTable table_{1};
  const ObjectTable::Gauge gauge_ = std::make_shared<std::atomic<size_t>>();
  size_t bytes_max_ = kFitting * (kObjectBytes + ObjectTable::kOverheadBytes + 16);
};

TEST_F(ObjectTableTest, AKeyHasOneObjectForEachDecoder) {
  Read("k");
  const size_t one = *gauge_;
  EXPECT_EQ(one, kObjectBytes + 1 + ObjectTable::kOverheadBytes);
  EXPECT_FALSE(Read("k", kObjectBytes, /*version=*/2));
  EXPECT_EQ(*gauge_, one);
  EXPECT_EQ(table_.Find("k", OtherDecoder).object, nullptr);
  table_.Remember("k", OtherDecoder, {1, 3}, {std::make_shared<int>(), 1}, gauge_, bytes_max_);
  EXPECT_EQ(table_.Find("k", OneDecoder).id.version, 2u);
  EXPECT_EQ(table_.Find("k", OtherDecoder).id.version, 3u);
  table_.Clear();
  EXPECT_EQ(*gauge_, 0u);
}

TEST_F(ObjectTableTest, AnObjectOfUnknownBytesIsNotRemembered) {
  table_.Remember("k", OneDecoder, {}, {std::make_shared<int>(), 1}, gauge_, bytes_max_);
  EXPECT_EQ(*gauge_, 0u);
}

TEST_F(ObjectTableTest, AllObjectsThatFitStay) {
  ReadAll("k", kFitting);
  EXPECT_EQ(ReadAll("k", kFitting), kFitting);
}

TEST_F(ObjectTableTest, PopularObjectsOutlastAScan) {
  constexpr int kPopular = kFitting * 8 / 10;
  ReadAll("popular", kPopular);
  ReadAll("popular", kPopular);
  ReadAll("scanned", 10 * kFitting);
  ReadAll("huge", 10, bytes_max_ / 2);
  EXPECT_EQ(ReadAll("popular", kPopular), kPopular);
}

// The loop is longer than the small queue, so only the ghosts can tell that its keys recur.
TEST_F(ObjectTableTest, NewPopularObjectsDisplaceFormerOnes) {
  for (int round = 0; round < 2; ++round) ReadAll("former", kFitting);
  for (int round = 0; round < 6; ++round) ReadAll("new", kFitting / 2);
  EXPECT_EQ(ReadAll("new", kFitting / 2), kFitting / 2);
}

TEST_F(ObjectTableTest, APopularObjectMayTakeMostOfTheBound) {
  for (int round = 0; round < 2; ++round) ReadAll("small", kFitting);
  for (int round = 0; round < 2; ++round) Read("large", bytes_max_ * 9 / 10);
  EXPECT_TRUE(Read("large"));
}

TEST_F(ObjectTableTest, AnObjectAboveTheBoundDisplacesNothing) {
  ReadAll("k", kFitting);
  for (const size_t bytes : {bytes_max_, bytes_max_, SIZE_MAX}) EXPECT_FALSE(Read("large", bytes));
  EXPECT_EQ(ReadAll("k", kFitting), kFitting);
}

TEST_F(ObjectTableTest, ALowerBoundAppliesAtTheNextDecode) {
  for (int round = 0; round < 2; ++round) ReadAll("k", kFitting);
  bytes_max_ = kObjectBytes / 2;
  Read("next");
  EXPECT_EQ(*gauge_, 0u);
}

TEST_F(ObjectTableTest, ADestructorMayUseTheTable) {
  int destroyed = 0;
  const auto remember = [&](uint64_t version) {
    const auto destroy = [&](const void*) {
      table_.Find("k", OneDecoder);
      Read("other", 1, ++destroyed);
      EXPECT_TRUE(Read("other", 1, destroyed));
    };
    table_.Remember("k", OneDecoder, {1, version}, {{&destroyed, destroy}, 1}, gauge_, bytes_max_);
  };
  remember(1);
  remember(2);
  EXPECT_EQ(destroyed, 1);
  table_.Clear();
  EXPECT_EQ(destroyed, 2);
}

}  // namespace
}  // namespace vigil::object_table
