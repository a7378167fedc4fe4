#include "vigil/server/placement/split_brain.h"

#include <gtest/gtest.h>

#include "tests/vigil/server/facts.h"

namespace vigil::redis::split_brain_test {
namespace {

using namespace facts;
using enum Resolution;

constexpr Relation kKnown{.known = true}, kClaimed{.claimed = true}, kBoth{true, true};

TEST(SplitBrain, EachPairOfMastersGetsItsExpectedResolution) {
  const Trait backup = From(Origin::kBackup);
  const struct {
    const char* when;
    ServerFacts a, b;
    Relation relation;
    Resolution expected;
  } rows[] = {
      // clang-format off
      {"an old master returns", Server("a", 2, {kWitnessed}), Server("b", 1), kKnown, kPrevail},
      {"it is that old master", Server("a", 1), Server("b", 2, {kWitnessed}), kBoth, kFollow},
      {"an old replica returns", Server("a", 2, {kWitnessed}), Server("b", 1, {kOrphan, Members("ab")}), kClaimed, kNone},
      {"it has restarted empty", Server("a", 2), Server("b", 1, {kOrphan, kWitnessed}), kClaimed, kFollow},
      {"it has no writes", Server("a", 1, {kNoWrites, kWitnessed}), Server("b", 2), kKnown, kFollow},
      {"sentinels choose a backup", Server("a", 1), Server("b", 2, {backup, kWitnessed}), kKnown, kFollow},
      {"sentinels reject a backup", Server("a", 2, {backup}), Server("b", 1, {kWitnessed}), kClaimed, kFollow},
      {"nobody chooses", Server("a", 2, {backup}), Server("b", 1), kClaimed, kRefuseWrites},
      {"its own old dump", Server("a", 2, {From(Origin::kOwnDump)}), Server("b", 1), kClaimed, kFollow},
      {"a stale replica", Server("a", 2, {backup}), Server("b", 1, {kOrphan}), kClaimed, kNone},
      {"a quorum's writes", Server("a", 2, {kStrict}), Server("b", 1, {kStrict}), kKnown, kRefuseWrites},
      {"the other yields", Server("a", 2), Server("b", 1, {kPending}), kKnown, kNone},
      {"a stranger", Server("a", 2), Server("b", 1, {kWitnessed}), {}, kNone},
      {"two deployments", Server("a", 2, {kWitnessed}), Server("b", 1, {kWitnessed}), kBoth, kNone},
      {"it has detached", Server("a", 1, {kDetached}), Server("b", 1), kBoth, kNone},
      {"sentinels reclaim it", Server("a", 1, {kDetached}), Server("b", 1, {kWitnessed}), kClaimed, kFollow},
      {"its copy has sentinels", Server("a", 1), Server("b", 1, {kDetached, kWitnessed}), kKnown, kNone},
      {"the data have no master", Server("a", 2, {kNoWrites}), Server("b", 1, {kOrphan, Members("ab")}), kClaimed, kRefuseWrites},
      {"and never had sentinels", Server("a", 2, {kNoWrites}), Server("b", 1, {kOrphan, Members("a", "b")}), kClaimed, kNone},
      {"a standby site", Server("a", 2, {kNoWrites, kWitnessed}), Server("b", 1, {kOrphan, Members("ac")}), kClaimed, kNone},
      // clang-format on
  };
  for (const auto& row : rows)
    EXPECT_EQ(Resolve(row.a, row.b, row.relation), row.expected) << row.when;
}

}  // namespace
}  // namespace vigil::redis::split_brain_test
