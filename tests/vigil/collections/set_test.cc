// What the comparison with Redis does not show of sets.
#include "vigil/types/set.h"

#include <set>
#include <string>

#include "tests/vigil/collections/private_store.h"

namespace vigil {

namespace {

using testing::ElementsAre;
using Sets = PrivateStoreTest;

TEST_F(Sets, AFewIntegersComeBackSorted) {
  const auto set = node_->UnorderedSet("s");
  ASSERT_TRUE(set.AddMany({"10", "-3", "9"}).ok());
  EXPECT_THAT(*set.Members(), ElementsAre("-3", "9", "10"));
}

TEST_F(Sets, ASampleIsDistinctOrBounded) {
  const auto set = node_->UnorderedSet("s");
  for (int i = 0; i < 900; ++i) ASSERT_TRUE(set.Add(std::to_string(i))->value);
  const auto sample = *set.Sample({.count = 899});
  EXPECT_EQ(std::set(sample.begin(), sample.end()).size(), 899u);
  EXPECT_EQ(ReasonOf(set.Sample({.count = UINT64_MAX, .repeat = true}).status()),
            Reason::kTooLarge);
}

TEST(SetInAFullCache, IsNotEvictedForAUnionOfWhichItIsASource) {
  const auto node = Node::Open({.max_memory = 2 << 20, .eviction = Eviction::kAllkeysLru}).value();
  const auto set = node->UnorderedSet("s");
  for (int i = 0; i < 4500; ++i)
    ASSERT_TRUE(set.Add(std::to_string(i) + std::string(300, '.')).ok());
  EXPECT_EQ(ReasonOf(set.StoreUnion({"s", "t"}).status()), Reason::kOutOfMemory);
  EXPECT_EQ(set.Size().value(), 4500u);
}

TEST_F(Sets, AScanSeesWhatStaysWhileTheSetShrinks) {
  const auto set = node_->UnorderedSet("s");
  for (int i = 0; i < 900; ++i) ASSERT_TRUE(set.Add("a long member " + std::to_string(i)).ok());
  MemberPage<std::string> page;
  do {
    page = *set.Scan({.cursor = page.cursor});
    for (const std::string& member : page.items) ASSERT_TRUE(set.Remove(member).ok());
  } while (page.cursor != 0);
  EXPECT_EQ(*set.Size(), 0u);
}

TEST_F(Sets, AStoreWithoutSourcesIsRefused) {
  const auto set = node_->UnorderedSet("s");
  ASSERT_TRUE(set.Add("a").ok());
  EXPECT_TRUE(absl::IsInvalidArgument(set.StoreUnion({}).status()));
  EXPECT_EQ(set.Pop()->value, "a");
  EXPECT_TRUE(absl::IsNotFound(set.Pop().status()));
}

}  // namespace
}  // namespace vigil
