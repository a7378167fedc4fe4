// The allocations of a hit in a cache of shared objects.
#include "vigil/cache.h"

#include <gtest/gtest.h>

#include <memory>
#include <new>
#include <string>

#include "tests/allocation/failing_allocations.h"

namespace vigil::shared_object_allocations {
namespace {

class SharedObjectAllocations : public ::testing::Test {
 protected:
  const std::unique_ptr<CacheNode> node_ = CacheNode::Open().value();
  const Cache<std::shared_ptr<const std::string>> texts_{*node_, "c"};
  const std::string key_ = std::string(100, 'k');
};

TEST_F(SharedObjectAllocations, ARepeatedHitAllocatesNothing) {
  ASSERT_TRUE(texts_.Set(key_, std::string(100'000, 'v'), {.tags = {"a", "b", "c"}}).ok());
  const auto first = texts_.GetIfPresent(key_).value();
  const FailingAllocations failing({.spares_other_threads = true});
  EXPECT_EQ(texts_.Get(key_, [] { return "unused"; }).value(), first);
  EXPECT_EQ(texts_.GetIfPresent(key_).value(), first);
  EXPECT_FALSE(FailingAllocations::happened());
}

TEST_F(SharedObjectAllocations, AFailedAllocationInAFirstHitLeavesTheTableIntact) {
  const std::string value(1000, 'v');
  for (int64_t after = 0; after == 0 || FailingAllocations::happened(); ++after) {
    ASSERT_TRUE(texts_.Set(key_, value).ok());
    try {
      const FailingAllocations failing({.after = after, .spares_other_threads = true});
      texts_.GetIfPresent(key_).IgnoreError();
    } catch (const std::bad_alloc&) {
      // A hit that cannot copy or decode its value throws, as that of any cache does.
    }
    const auto text = texts_.GetIfPresent(key_).value();
    EXPECT_EQ(*text, value);
    EXPECT_EQ(texts_.GetIfPresent(key_).value(), text);
    EXPECT_LT(texts_.status().object_bytes, 2 * value.size());
  }
}

}  // namespace
}  // namespace vigil::shared_object_allocations
