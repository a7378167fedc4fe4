// What the comparison with Redis does not show of hashes.
#include "vigil/types/hash.h"

#include "tests/vigil/collections/private_store.h"

namespace vigil {

namespace {

using testing::ElementsAre;
using Hashes = PrivateStoreTest;

TEST_F(Hashes, ASmallHashKeepsItsOrder) {
  const auto hash = node_->Hash("h");
  EXPECT_EQ(hash.SetMany({{"z", "0.1"}, {"gone", ""}, {"a", ""}})->value, 3u);
  EXPECT_EQ(hash.IncrementFloat("z", 0.2)->value, 0.3);
  EXPECT_TRUE(hash.Remove("gone")->value);
  EXPECT_THAT(*hash.Fields(), ElementsAre("z", "a"));
  EXPECT_THAT(hash.ScanFields({.pattern = "[a-c]"})->items, ElementsAre("a"));
}

TEST_F(Hashes, SetReplacesAnExpiryUnlessItIsToBeKept) {
  const auto hash = node_->Hash("h");
  ASSERT_TRUE(hash.SetMany({{"a", "1"}, {"b", "1"}}, {.ttl = absl::Hours(9)}).ok());
  EXPECT_FALSE(hash.Set("a", "2", {.keep_ttl = true})->value);
  EXPECT_EQ(hash.Increment("a")->value, 3);
  EXPECT_FALSE(hash.Set("b", "2")->value);
  EXPECT_THAT(*hash.TimeToLive({"b", "c"}), ElementsAre(absl::InfiniteDuration(), std::nullopt));
  EXPECT_THAT(hash.Persist({"a", "b", "c"})->value,
              ElementsAre(FieldExpiry::kSet, FieldExpiry::kUnchanged, FieldExpiry::kNoSuchField));
  EXPECT_THAT(hash.Expire({"a"}, -absl::InfiniteDuration())->value,
              ElementsAre(FieldExpiry::kDeleted));
}

TEST_F(Hashes, PopManyReturnsEachValueOnce) {
  const auto hash = node_->Hash("h");
  ASSERT_TRUE(hash.Set("a", "1").ok());
  EXPECT_THAT(hash.PopMany({"a", "b", "a"})->value, ElementsAre("1", std::nullopt, std::nullopt));
  EXPECT_EQ(*node_->KeyCount(), 0u);
}

TEST_F(Hashes, ABadTtlChangesNothing) {
  const auto hash = node_->Hash("h");
  const absl::Duration ttl = absl::Hours(1);
  for (const auto& result : {hash.Set("a", "", {.ttl = absl::ZeroDuration()}),
                             hash.Set("a", "", {.ttl = ttl, .keep_ttl = true}),
                             hash.Set(std::string(100'000, 'a'), "", {.ttl = ttl})})
    EXPECT_TRUE(absl::IsInvalidArgument(result.status()));
  EXPECT_EQ(*node_->KeyCount(), 0u);
}

}  // namespace
}  // namespace vigil
