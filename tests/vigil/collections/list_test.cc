#include "vigil/types/list.h"

#include "tests/vigil/collections/private_store.h"

namespace vigil {

namespace {

using Lists = PrivateStoreTest;
using testing::ElementsAre;

TEST_F(Lists, ValuesComeAndGoAtBothEnds) {
  const auto list = node_->List("list");
  EXPECT_EQ(list.PushMany(ListEnd::kBack, {"b", "c", "d"})->value, 3u);
  EXPECT_EQ(list.PushFront("a")->value, 4u);
  EXPECT_EQ(list.PushBack("")->value, 5u);
  EXPECT_EQ(list.PopBack()->value, "");
  EXPECT_EQ(list.PopFront()->value, "a");
  EXPECT_EQ(list.MoveFrontTo("other")->value, "b");
  EXPECT_THAT(list.PopMany(ListEnd::kBack, 9)->value, ElementsAre("d", "c"));
  EXPECT_TRUE(absl::IsNotFound(list.PopFront().status()));
  EXPECT_EQ(list.PopAny({"none", "other"}, ListEnd::kFront, 1)->value.key, "other");
  EXPECT_EQ(*node_->KeyCount(), 0u);
}

TEST_F(Lists, UnlikeInRedisACountOfZeroMeansNone) {
  const auto list = node_->List("list");
  ASSERT_TRUE(list.PushMany(ListEnd::kBack, {"a", "b", "a"}).ok());
  EXPECT_EQ(list.Remove("a", {.count = 0})->value, 0u);
  EXPECT_THAT(*list.Find("a", {.count = 0}), ElementsAre());
  EXPECT_THAT(*list.Find("a"), ElementsAre(0, 2));
}

}  // namespace
}  // namespace vigil
