#include "vigil/types/hyperloglog.h"

#include <string>

#include "tests/vigil/collections/private_store.h"

namespace vigil {

namespace {

using HyperLogLogs = PrivateStoreTest;

TEST_F(HyperLogLogs, AUnionCountsEachElementOnce) {
  ASSERT_TRUE(node_->HyperLogLog("a").AddMany({"x", "y"})->value);
  ASSERT_TRUE(node_->HyperLogLog("b").AddMany({"y", "z"})->value);
  EXPECT_FALSE(node_->HyperLogLog("b").Add("z")->value);
  EXPECT_EQ(*node_->HyperLogLog("a").Count({"b"}), 3u);
  EXPECT_EQ(node_->HyperLogLog("c").Merge({"a", "b"})->value, 3u);
}

TEST_F(HyperLogLogs, DamagedRunsAreRefused) {
  const std::string header = "HYLL\1" + std::string(11, '\x80');
  // In the last, the lengths add up to 16,384 in 32 bits.
  std::string wraps;
  for (int i = 0; i <= 1 << 18; ++i) wraps += "\x7f\xff";
  for (const char* runs : {"", "\x7f", "\x7f\xfe", "\x7f\xfe\x83", "\x7f\xff\x80", wraps.c_str()}) {
    ASSERT_TRUE(node_->Set("a", header + runs).ok());
    EXPECT_TRUE(absl::IsOutOfRange(node_->HyperLogLog("a").Add("x").status()));
    EXPECT_TRUE(absl::IsOutOfRange(node_->HyperLogLog("a").Count().status()));
    EXPECT_TRUE(absl::IsOutOfRange(node_->HyperLogLog("b").Merge({"a"}).status()));
  }
}

TEST_F(HyperLogLogs, ImpossibleRegistersSaturateTheCount) {
  ASSERT_TRUE(node_->Set("a", std::string("HYLL\0", 5) + std::string(12299, '\xff')).ok());
  EXPECT_EQ(*node_->HyperLogLog("a").Count(), uint64_t{INT64_MAX});
}

}  // namespace
}  // namespace vigil
