#include "vigil/types/key.h"

#include <string>

#include "tests/vigil/collections/private_store.h"
#include "vigil/types/hash.h"
#include "vigil/types/list.h"

namespace vigil {

namespace {

using Keys = PrivateStoreTest;

TEST_F(Keys, AReadOfAnyTypeCountsAsAHitOrAMiss) {
  ASSERT_TRUE(node_->Hash("hash").Set("field", "v").ok());
  ASSERT_TRUE(node_->Bitmap("bits").Set(7, true).ok());
  EXPECT_EQ(node_->status().hits + node_->status().misses, 0u);
  ASSERT_TRUE(node_->Hash("hash").GetAll().ok());
  ASSERT_TRUE(node_->Bitmap("bits").Get(7).ok());
  ASSERT_TRUE(node_->Hash("absent").GetAll().ok());
  EXPECT_EQ(node_->status().hits, 2u);
  EXPECT_EQ(node_->status().misses, 1u);
}

TEST_F(Keys, ACopyHasItsOwnPages) {
  const std::string large(5000, 'x');
  ASSERT_TRUE(node_->Hash("a").SetMany({{"field", large}}).ok());
  EXPECT_TRUE(node_->Key("a").CopyTo("b")->value);
  EXPECT_FALSE(node_->Key("a").MoveTo("b")->value);
  EXPECT_TRUE(node_->Key("b").MoveTo("c", {.database = 3})->value);
  EXPECT_EQ(*node_->KeyCount(), 1u);
  ASSERT_TRUE(node_->FlushDatabase().ok());
  EXPECT_EQ(*node_->Hash("c", {.database = 3}).Get("field"), large);
  EXPECT_FALSE(node_->Key("c", {.database = 3}).CopyTo("c", {.database = 999}).ok());
}

TEST_F(Keys, TheOtherKeysOfACallAreInTheDatabaseOfItsHandle) {
  const KeyOptions three{.database = 3};
  ASSERT_TRUE(node_->List("l", three).PushBack("1").ok());
  EXPECT_TRUE(node_->Key("l", three).CopyTo("copy").value().value);
  EXPECT_EQ(node_->Key("l", three).SortInto("sorted").value().value, 1u);
  EXPECT_EQ(node_->KeyCount({three.database}).value(), 3u);
  EXPECT_EQ(node_->KeyCount().value(), 0u);
}

TEST_F(Keys, GetAndExpireTakesAnyDuration) {
  ASSERT_TRUE(node_->Set("a", "1").ok());
  EXPECT_EQ(node_->Key("a").GetAndExpire(absl::Hours(1))->value, "1");
  EXPECT_NE(node_->Inspect("a")->expires_at, absl::InfiniteFuture());
  EXPECT_EQ(node_->Key("a").GetAndExpire(absl::InfiniteDuration())->value, "1");
  EXPECT_EQ(node_->Inspect("a")->expires_at, absl::InfiniteFuture());
  EXPECT_EQ(node_->Key("a").GetAndExpire(-absl::InfiniteDuration())->value, "1");
  EXPECT_TRUE(absl::IsNotFound(node_->Key("a").GetAndDelete().status()));
}

TEST_F(Keys, SortReadsTheKeysOfItsPatterns) {
  for (const char* name : {"ann", "bob"}) ASSERT_TRUE(node_->List("users").PushBack(name).ok());
  ASSERT_TRUE(node_->Hash("user:ann").SetMany({{"age", "30"}}).ok());
  ASSERT_TRUE(node_->Set("city:bob", "Oslo").ok());
  const SortOptions by_age{.by = "user:*->age", .get = {"#", "city:*"}};
  EXPECT_THAT(*node_->Key("users").Sort(by_age),
              testing::ElementsAre("bob", "Oslo", "ann", std::nullopt));
  EXPECT_EQ(node_->Key("users").SortInto("users", by_age)->value, 4u);
}

TEST_F(Keys, AnOperationTooLargeForOneWriteChangesNothing) {
  const auto node = Node::Open({.max_key_bytes = 100, .max_value_bytes = 1000}).value();
  for (int i = 0; i < 40; ++i) ASSERT_TRUE(node->List("a").PushBack(std::string(1000, 'x')).ok());
  EXPECT_EQ(ReasonOf(node->Key("a").MoveTo("b").status()), Reason::kTooLarge);
  EXPECT_EQ(ReasonOf(node->Key("a").SortInto("b", {.as_text = true}).status()), Reason::kTooLarge);
  EXPECT_THAT(node->Scan({})->keys, testing::ElementsAre("a"));
}

}  // namespace
}  // namespace vigil
