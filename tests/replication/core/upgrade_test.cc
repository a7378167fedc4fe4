// When a master raises the protocol of its group.
#include "replication/core/upgrade.h"

#include <string>
#include <vector>

#include "absl/strings/str_join.h"
#include "gtest/gtest.h"
#include "tests/replication/core/core_test_values.h"

namespace vigil::replication {
namespace {

TEST(Upgrade, WaitsForEveryNodeAndEveryRollbackWindow) {
  const auto node = [](const std::string& name, uint32_t protocol, MonoTime rollback_until = {}) {
    return Follower{{name, "", IdOf(name)}, {}, protocol, rollback_until};
  };
  const Follower a = node("a", 7), b = node("b", 7), c = node("c", 7);
  const struct {
    uint32_t in_use;
    std::vector<Follower> nodes;
    uint32_t due;
    std::string holds;
  } cases[] = {
      {6, {a, b, c}, 7, ""},
      {7, {a, node("b", 8), node("c", 8)}, 7, "'a' runs an older version"},
      {6, {a, b, node("c", 7, At(1000))}, 7, ""},
      {6, {a, b, node("c", 6)}, 6, "'c' runs an older version"},
      {6, {a, b, c, node("d", 6)}, 6, "'d' runs an older version"},
      {6, {a, b}, 6, "'c' is not connected to the master"},
      {6, {node("a", 7, At(61'000)), b, c}, 6, "'a' allows a roll-back for another 1m"},
      {6,
       {a, node("b", 7, MonoTime::InfiniteFuture()), c},
       6,
       "'b' allows a roll-back until the upgrade is finished by hand"},
      // The upgrade before was never finished.
      {4, {a, b, node("c", 7, At(2000))}, 6, "'c' allows a roll-back for another 1s"},
      // A new group, or one that is upgraded.
      {7, {node("a", 7, At(2000))}, 7, ""},
  };
  for (const auto& each : cases) {
    Configuration group = Group(3);
    group.protocol = each.in_use;
    const auto holds = UpgradeHolds(group, each.nodes, At(1000));
    const auto append = [](std::string* to, const UpgradeHold& hold) { *to += ToString(hold); };
    EXPECT_EQ(absl::StrJoin(holds, "; ", append), each.holds);
    EXPECT_EQ(DueProtocol(group, 7, holds), each.due) << each.holds;
  }
}

}  // namespace
}  // namespace vigil::replication
