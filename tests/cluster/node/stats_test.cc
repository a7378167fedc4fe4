// Tests of a node's statistics about its calls and keys.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "tests/support/group.h"

namespace vigil::test {
namespace {

const OperationStatus* Find(const NodeStatus& status, const std::string& operation) {
  const auto it = std::find_if(status.operations.begin(), status.operations.end(),
                               [&](const OperationStatus& each) { return each.name == operation; });
  return it == status.operations.end() ? nullptr : &*it;
}

TEST(NodeStats, ReportsOperationsAndTheirKeys) {
  Group group(1, InMemory([](Options& o) {
                o.slow_log_threshold = absl::ZeroDuration();
                o.slow_log_length = 10;
              }));
  Node& node = Master(group);
  ASSERT_TRUE(node.Set("large", std::string(100'000, 'v')).ok());
  ASSERT_TRUE(node.Set("hot", "v", {.ttl = absl::Hours(1)}).ok());
  for (int i = 0; i < 10'000; ++i) ASSERT_TRUE(node.Get("hot").ok());
  EXPECT_FALSE(node.Get("none").ok());
  ASSERT_TRUE(node.SwapDatabases(0, 1).ok());

  const NodeStatus status = node.status();
  EXPECT_EQ(status.hits, 10'000u);
  EXPECT_EQ(status.misses, 1u);
  ASSERT_NE(Find(status, "get"), nullptr);
  EXPECT_EQ(Find(status, "get")->calls, 10'001u);
  ASSERT_NE(Find(status, "set"), nullptr);
  EXPECT_EQ(Find(status, "set")->calls, 2u);
  EXPECT_EQ(status.slow_log.size(), 10u);
  ASSERT_FALSE(status.hot_keys.empty());
  EXPECT_EQ(status.hot_keys[0].key, "hot");
  ASSERT_EQ(status.keyspaces.size(), 1u);
  EXPECT_EQ(status.keyspaces[0].database, 1);
  EXPECT_EQ(status.keyspaces[0].keys, 2u);
  EXPECT_EQ(status.keyspaces[0].expires, 1u);
  // A background thread looks at all keys.
  std::vector<BigKey> largest;
  EXPECT_TRUE(Eventually([&] {
    largest = node.status().big_keys;
    return !largest.empty() && largest[0].key == "large";
  }));
  ASSERT_FALSE(largest.empty());
  EXPECT_EQ(largest[0].database, 1) << "where it is since the swap";
}

}  // namespace
}  // namespace vigil::test
