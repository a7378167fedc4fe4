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

TEST(Successor, OfACacheNodeIsTheVoterThatHasVotedForLongest) {
  for (const bool caches_only : {false, true}) {
    Options options = OptionsFor("a", {"a", "b", "c"});
    options.caches_only = caches_only;
    Topology topology(options, At(0));
    topology.Learn(topology.own(), Master("a", kOne), At(0));
    for (auto view : {Formed("b", {kOne, 5}), Formed("c", {kOne, 6})}) {
      view.epoch = kOne;
      view.linked = view.caught_up = true;
      topology.Learn(*topology.Find(view.name), view, At(0));
    }
    const Succession chosen = ChooseSuccessor(topology, topology.own(), "", At(0));
    ASSERT_NE(chosen.successor, nullptr) << chosen.obstacle.status;
    EXPECT_EQ(chosen.successor->name, caches_only ? "b" : "c");
  }
}

}  // namespace
}  // namespace vigil::sentinel
