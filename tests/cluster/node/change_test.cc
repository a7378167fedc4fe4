// Tests of Delete and Rename, as node.h documents them. NodeModel covers the changes of numbers and
// bytes.
#include <gtest/gtest.h>

#include <cstdint>

#include "tests/cluster/node/one_node.h"

namespace vigil::test {
namespace {

class NodeChange : public OneNode {};

TEST_F(NodeChange, Delete) {
  ASSERT_TRUE(node().Set("k", "v").ok());
  const auto gone = node().Delete("k", {.ack = Ack::kQuorum});
  EXPECT_TRUE(gone->applied);
  EXPECT_EQ(gone->receipt.reached, Ack::kQuorum);
  const uint64_t last = Last();
  const auto again = node().Delete("k");
  EXPECT_FALSE(again->applied);
  EXPECT_EQ(again->receipt.index, last);
  EXPECT_EQ(Last(), last) << "nothing was written";
}

TEST_F(NodeChange, DeleteManyIsOneRecord) {
  ASSERT_TRUE(node().Set("a", "1").ok());
  ASSERT_TRUE(node().Set("b", "1").ok());
  ASSERT_TRUE(node().Set("a", "other", {.database = 1}).ok());
  const uint64_t last = Last();
  EXPECT_EQ(node().DeleteMany({"a", "b", "a", "none"})->deleted, 2u) << "a key counts once";
  EXPECT_EQ(Last(), last + 1);
  EXPECT_EQ(Read("a", 1), "other");
  EXPECT_EQ(node().DeleteMany({})->deleted, 0u);
  EXPECT_EQ(node().DeleteMany({"none"})->deleted, 0u);
  EXPECT_EQ(Last(), last + 1);
  EXPECT_EQ(node().DeleteMany({"a"}, {.database = 1})->deleted, 1u);
}

TEST_F(NodeChange, Rename) {
  const absl::Time at = absl::FromUnixMillis(4'000'000'000'000);
  ASSERT_TRUE(node().Set("a", "1", {.expires_at = at}).ok());
  ASSERT_TRUE(node().Set("b", "2").ok());
  EXPECT_FALSE(node().Rename("a", "b", {.only_if_absent = true})->applied);
  EXPECT_EQ(Read("b"), "2");
  const auto renamed = node().Rename("a", "b");
  EXPECT_TRUE(renamed->applied);
  EXPECT_EQ(Read("a"), "(NOT_FOUND)");
  EXPECT_EQ(Read("b"), "1");
  EXPECT_EQ(node().Get("b")->expires_at, at);
  EXPECT_EQ(node().Get("b")->version, renamed->receipt.index);
  EXPECT_EQ(StatusName(node().Rename("a", "c")), "NOT_FOUND");
  EXPECT_EQ(StatusName(node().Rename("a", "b", {.only_if_absent = true})), "NOT_FOUND");
  EXPECT_TRUE(node().Rename("b", "c", {.only_if_absent = true})->applied);
  EXPECT_TRUE(node().Rename("c", "c")->applied);
  EXPECT_EQ(Read("c"), "1");
}

}  // namespace
}  // namespace vigil::test
