#include "vigil/internal/cache/object_table.h"

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"

namespace vigil::object_table {
namespace {

internal::DecodedObject OneDecoder(std::string&) { return {}; }
internal::DecodedObject OtherDecoder(std::string&) { return {std::make_shared<int>()}; }

constexpr size_t kObjectBytes = 10'000;
constexpr int kFitting = 1000;

class ObjectTableTest : public ::testing::Test {
 protected:
  internal::DecodedObject ObjectOf(size_t bytes,
                                   std::shared_ptr<const void> object = std::make_shared<int>()) {
    const auto measure = [this, bytes] {
      ++measured_;
      return bytes;
    };
    return {std::move(object), measure};
  }
  // Acts as a hit does. Returns true if the object was remembered.
  bool Read(const std::string& key, size_t bytes = kObjectBytes, uint64_t version = 1) {
    const engine::ValueId id{1, version};
    if (table_.Find(cache_, key, OneDecoder).id == id) return true;
    table_.Remember(cache_, key, OneDecoder, id, ObjectOf(bytes), bytes_max_);
    EXPECT_LE(*cache_.object_bytes, bytes_max_);
    return false;
  }
  // Reads `count` keys once each, and returns how many were remembered.
  int ReadAll(const std::string& prefix, int count, size_t bytes = kObjectBytes) {
    int remembered = 0;
    for (int i = 0; i < count; ++i) remembered += Read(absl::StrCat(prefix, i), bytes);
    return remembered;
  }

  int measured_ = 0;
  ObjectTable table_{1};
  const NamedCache cache_{"c"};
  size_t bytes_max_ = kFitting * (kObjectBytes + ObjectTable::kOverheadBytes + 16);
};

TEST_F(ObjectTableTest, AKeyHasOneObjectForEachDecoder) {
  Read("k");
  const size_t one = *cache_.object_bytes;
  EXPECT_EQ(one, kObjectBytes + 1 + ObjectTable::kOverheadBytes);
  EXPECT_FALSE(Read("k", kObjectBytes, /*version=*/2));
  EXPECT_EQ(*cache_.object_bytes, one);
  EXPECT_EQ(table_.Find(cache_, "k", OtherDecoder).object, nullptr);
  EXPECT_EQ(table_.Find(NamedCache("c"), "k", OneDecoder).object, nullptr);
  table_.Remember(cache_, "k", OtherDecoder, {1, 3}, ObjectOf(1), bytes_max_);
  EXPECT_EQ(table_.Find(cache_, "k", OneDecoder).id.version, 2u);
  EXPECT_EQ(table_.Find(cache_, "k", OtherDecoder).id.version, 3u);
  table_.Clear();
  EXPECT_EQ(*cache_.object_bytes, 0u);
}

TEST_F(ObjectTableTest, AnObjectOfUnknownBytesIsNotRemembered) {
  table_.Remember(cache_, "k", OneDecoder, {}, ObjectOf(1), bytes_max_);
  EXPECT_EQ(*cache_.object_bytes, 0u);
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

TEST_F(ObjectTableTest, AFullTableMeasuresFewObjectsOfAScanButTakesAKeyThatRecurs) {
  ReadAll("first", 2 * kFitting);
  measured_ = 0;
  for (int round = 0; round < 2; ++round) ReadAll("scanned", 10 * kFitting);
  EXPECT_LT(measured_, 20 * kFitting / 6);
  for (int i = 0; i < 20; ++i) {
    const std::string key = absl::StrCat("recurs", i);
    for (int round = 0; round < 2; ++round) Read(key);
    EXPECT_TRUE(Read(key));
  }
}

TEST_F(ObjectTableTest, AnObjectThatCannotBeMeasuredIsNotRemembered) {
  const auto fail = []() -> size_t { throw std::runtime_error("no size"); };
  table_.Remember(cache_, "k", OneDecoder, {1, 1}, {std::make_shared<int>(), fail}, bytes_max_);
  EXPECT_EQ(table_.Find(cache_, "k", OneDecoder).object, nullptr);
}

TEST_F(ObjectTableTest, NewPopularObjectsDisplaceFormerOnes) {
  for (int round = 0; round < 2; ++round) ReadAll("former", kFitting);
  for (int round = 0; round < 2; ++round) ReadAll("new", kFitting / 2);
  EXPECT_GT(ReadAll("new", kFitting / 2), kFitting / 4);
  for (int round = 0; round < 50; ++round) ReadAll("new", kFitting / 2);
  EXPECT_EQ(ReadAll("new", kFitting / 2), kFitting / 2);
}

TEST_F(ObjectTableTest, AFewLargeObjectsThatAreReadInTurnDisplaceUnreadOnes) {
  for (const int count : {2, 4, 20}) {
    const size_t bytes = bytes_max_ * 6 / 10 / count;
    for (int generation = 0; generation < 8; ++generation) {
      const std::string prefix = absl::StrCat(count, ":", generation, ":");
      for (int round = 0; round < 500; ++round) ReadAll(prefix, count, bytes);
      EXPECT_EQ(ReadAll(prefix, count, bytes), count) << prefix;
    }
  }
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
  EXPECT_EQ(*cache_.object_bytes, 0u);
}

TEST_F(ObjectTableTest, ADestructorMayUseTheTable) {
  int destroyed = 0;
  const auto remember = [&](uint64_t version) {
    const auto destroy = [&](const void*) {
      table_.Find(cache_, "k", OneDecoder);
      Read("other", 1, ++destroyed);
      EXPECT_TRUE(Read("other", 1, destroyed));
    };
    table_.Remember(cache_, "k", OneDecoder, {1, version}, ObjectOf(1, {&destroyed, destroy}),
                    bytes_max_);
  };
  remember(1);
  remember(2);
  EXPECT_EQ(destroyed, 1);
  table_.Clear();
  EXPECT_EQ(destroyed, 2);
}

}  // namespace
}  // namespace vigil::object_table
