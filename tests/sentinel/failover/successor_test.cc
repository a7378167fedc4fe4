#include "sentinel/failover/successor.h"

#include "gtest/gtest.h"
#include "tests/sentinel/fixtures.h"

namespace vigil::sentinel {
namespace {

TEST(Successor, AMasterThatClosesWaitsForTheFirstAnswerOfAMember) {
  Topology topology(OptionsFor("a", {"a", "b", "c"}), At(0));
  topology.Learn(topology.own(), Master("a", kOne), At(0));
  topology.Learn(*topology.Find("b"), Formed("b", {kOne, 5}), At(0));
  EXPECT_TRUE(CheckQuorumWithoutSelf(topology, At(10)).transient);
  topology.Find("c")->sdown = true;
  EXPECT_FALSE(CheckQuorumWithoutSelf(topology, At(10)).transient);
}

}  // namespace
}  // namespace vigil::sentinel
