#include <gtest/gtest.h>

#include "tests/cluster/chaos/lock_checker.h"

namespace vigil::chaos {
namespace {

TEST(LockChecker, FindsSharedTokensFallingTokensAndOverlaps) {
  LockChecker checker;
  EXPECT_FALSE(checker.OnHeld({"x", 7, 30, 40}));
  EXPECT_FALSE(checker.OnHeld({"x", 5, 10, 20}));
  EXPECT_FALSE(checker.OnHeld({"y", 6, 10, 50}));
  for (const Held& wrong :
       {Held{"x", 7, 50, 60}, Held{"x", 6, 50, 60}, Held{"x", 5, 10, 31}, Held{"x", 8, 39, 50}})
    EXPECT_TRUE(LockChecker(checker).OnHeld(wrong)) << wrong.token;
}

}  // namespace
}  // namespace vigil::chaos
