// OneNode: a fixture with a group of one node, which all tests of the suite share. Each test finds
// it empty.
#ifndef VIGIL_TESTS_CLUSTER_NODE_ONE_NODE_H_
#define VIGIL_TESTS_CLUSTER_NODE_ONE_NODE_H_

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "tests/support/group.h"

namespace vigil::test {

class OneNode : public testing::Test {
 protected:
  static void SetUpTestSuite() { group_ = std::make_unique<Group>(1, OnDisk()); }
  static void TearDownTestSuite() { group_.reset(); }
  void SetUp() override { ASSERT_TRUE(node().FlushAll().ok()); }

  static Node& node() { return Master(*group_); }
  static std::string Read(std::string_view key, int database = 0) {
    const auto value = node().Get(key, {database});
    return value.ok() ? value->data : absl::StrCat("(", StatusName(value), ")");
  }
  template <typename T>
  static std::string StatusName(const absl::StatusOr<T>& result) {
    return absl::StatusCodeToString(result.status().code());
  }
  static absl::Duration Ttl(std::string_view key) {
    const auto ttl = node().TimeToLive(key);
    EXPECT_TRUE(ttl.ok()) << ttl.status();
    return ttl.value_or(absl::ZeroDuration());
  }
  // The end of the log. It stays the same if nothing is written.
  static uint64_t Last() { return node().status().last_index; }

  static inline std::unique_ptr<Group> group_;
};

}  // namespace vigil::test

#endif  // VIGIL_TESTS_CLUSTER_NODE_ONE_NODE_H_
