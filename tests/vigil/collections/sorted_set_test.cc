// What only C++ shows of sorted sets and places. The differential test has the commands.
#include "vigil/types/sorted_set.h"

#include <cmath>
#include <random>
#include <string>
#include <vector>

#include "tests/vigil/collections/private_store.h"
#include "vigil/types/geo.h"

namespace vigil {

namespace {

using SortedSets = PrivateStoreTest;
using Places = PrivateStoreTest;
using Scored = std::vector<ScoredMember>;

TEST_F(SortedSets, KeepALeaderboard) {
  const auto board = node_->SortedSet("board");
  EXPECT_EQ(board.AddMany({{"ann", 10}, {"bob", 7}, {"cy", -1}})->value.added, 3u);
  EXPECT_EQ(board.Increment("bob", 5)->value, 12);
  EXPECT_EQ(*board.Range({.count = 2, .reverse = true}), (Scored{{"bob", 12}, {"ann", 10}}));
  EXPECT_EQ(board.PopMin()->value, (ScoredMember{"cy", -1}));
  EXPECT_TRUE(board.Remove("ann")->value);
  EXPECT_EQ(board.PopMany(ScoreEnd::kMax, 5)->value, (Scored{{"bob", 12}}));
  EXPECT_TRUE(absl::IsNotFound(board.PopMax().status()));
}

TEST_F(SortedSets, EachFieldOfARangeNarrowsIt) {
  const auto set = node_->SortedSet("set");
  ASSERT_TRUE(set.AddMany({{"z", 0}, {"b", 1}, {"c", 1}, {"d", 1}, {"a", 2}}).ok());
  EXPECT_EQ(*set.Range({.scores = {1, 1}, .members = {.min = "c"}, .first = 1}),
            (Scored{{"d", 1}}));
  EXPECT_EQ(*set.Count({.first = INT64_MIN, .last = INT64_MAX}), 5u);
}

TEST_F(SortedSets, BadNumbersChangeNothing) {
  const auto set = node_->SortedSet("set");
  ASSERT_TRUE(set.Add("a", 1).ok());
  for (const absl::Status& status :
       {set.AddMany({{"b", 2}, {"c", NAN}}).status(),
        set.RemoveRange({.scores = {.max = NAN}}).status(),
        set.StoreUnion({"x", "y"}, {.weights = {1}}).status(),
        node_->Geo("set").Add("pole", {0, 90}).status(),
        node_->Geo("set").StoreSearch("set", {.member = "a"}).status(),
        node_->Geo("set").Search({.member = "a", .radius = NAN}).status()}) {
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << status;
  }
  EXPECT_EQ(*set.Range(), (Scored{{"a", 1}}));
}

TEST(SortedSetLargerThanABatch, LosesAWholeRangeOrNothing) {
  Options options;
  options.max_key_bytes = 100;
  options.max_value_bytes = 1 << 10;
  const auto node = Node::Open(options).value();
  const auto set = node->SortedSet("set");
  for (int i = 0; i < 3000; ++i)
    ASSERT_TRUE(set.Add(std::to_string(i) + std::string(150, static_cast<char>(i)), i).ok());
  EXPECT_EQ(ReasonOf(set.RemoveRange({.count = 1500}).status()), Reason::kTooLarge);
  EXPECT_EQ(set.RemoveRange({.count = 3})->value, 3u);
  EXPECT_EQ(set.RemoveRange({})->value, 2997u);
  EXPECT_EQ(*node->KeyCount(), 0u);
}

TEST_F(Places, ASearchMissesNothingAtTheEdgesOfTheMap) {
  const auto map = node_->Geo("map");
  std::mt19937 random(1);
  const auto near_edge = [&](double max) {
    const double gap = std::ldexp(max, -static_cast<int>(random() % 12));
    const double degrees = max - gap * static_cast<double>(random() % 8) / 7;
    return random() % 2 != 0 ? degrees : -degrees;
  };
  const auto point = [&] { return GeoPoint{near_edge(180), near_edge(85.05112878)}; };
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(map.Add(std::to_string(i), point()).ok());
  for (int i = 0; i < 50; ++i) {
    const GeoPoint center = point();
    const auto all = *map.Search({.center = center, .radius = INFINITY});
    ASSERT_EQ(all.size(), 100u);
    for (size_t n = 1; n < all.size(); n *= 2)
      ASSERT_GE(map.Search({.center = center, .radius = all[n - 1].distance})->size(), n);
  }
}

}  // namespace
}  // namespace vigil
