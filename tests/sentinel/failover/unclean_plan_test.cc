#include "sentinel/failover/unclean_plan.h"

#include <optional>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "tests/sentinel/fixtures.h"

namespace vigil::sentinel {
namespace {

using replication::Configuration;
using replication::MemberView;

MemberView WithNewDisk(const std::string& name) {
  MemberView view = Empty(name);
  view.id.value += 100;
  return view;
}
MemberView InMemory(MemberView view) {
  view.memory_only = true;
  return view;
}
MemberView Listing(MemberView view, const std::vector<std::string>& names) {
  view.listed = Names(names).members;
  return view;
}

// The least consent with which those that answer are enough.
std::optional<Consent> Needed(const std::vector<MemberView>& views) {
  for (const Consent consent : {Consent::kNone, Consent::kOption, Consent::kOperator}) {
    if (PlanUnclean(Recorded({"a", "b", "c"}), views, consent)) return consent;
  }
  return std::nullopt;
}

TEST(UncleanPlan, NeedsMoreConsentTheMoreItMayLose) {
  const MemberView a = Formed("a", {kOne, 5});
  const MemberView b = Unformed(Formed("b", {kOne, 5}));
  const MemberView new_b = WithNewDisk("b");
  const MemberView new_c = WithNewDisk("c");
  EXPECT_EQ(Needed({a, b, new_c}), Consent::kNone);
  EXPECT_EQ(Needed({a, new_b, new_c}), Consent::kOption);
  EXPECT_EQ(Needed({a, b}), Consent::kOption);
  EXPECT_EQ(Needed({InMemory(a), InMemory(new_c)}), Consent::kOption);
  EXPECT_EQ(Needed({a, new_c}), Consent::kOperator) << "b may have synced more";
  EXPECT_EQ(Needed({a}), Consent::kOperator);
  EXPECT_EQ(Needed({InMemory(new_b), InMemory(new_c)}), std::nullopt);
}

TEST(UncleanPlan, AWipedMajorityCountsOnlyIfItWasOpenedWithTheseMembers) {
  const MemberView a = InMemory(Formed("a", {kOne, 5}));
  const MemberView joins_b = InMemory(WithNewDisk("b"));
  const MemberView joins_c = InMemory(WithNewDisk("c"));
  const MemberView b = Listing(joins_b, {"a", "b", "c"});
  const MemberView c = Listing(joins_c, {"c", "b", "a"});
  EXPECT_EQ(Needed({a, b, c}), Consent::kNone);
  EXPECT_EQ(Needed({a, joins_b, joins_c}), Consent::kOption);
  EXPECT_EQ(Needed({a, b, joins_c}), Consent::kOption);
  EXPECT_EQ(Needed({a, b, Listing(joins_c, {"a", "b", "c", "d", "e"})}), Consent::kOption);
}

TEST(UncleanPlan, ASurvivorThatLostAChangeOfMembersDoesNotLetAWipedOneCount) {
  MemberView b = Unformed(Formed("b", {kOne, 5}));
  b.lacks_configuration = true;
  EXPECT_EQ(Needed({Formed("a", {kOne, 5}), b, WithNewDisk("c")}), Consent::kOption);
}

TEST(UncleanPlan, LeapsOverTheEpochsThatOnlyAnAbsentMemberMayKnow) {
  const auto floor_among = [](const std::vector<MemberView>& views, WallTime now = {}) {
    return PlanUnclean(Recorded({"a", "b", "c"}), views, Consent::kOption).value().EpochFloor(now);
  };
  const MemberView a = InMemory(Formed("a", {kOne, 5}));
  const MemberView new_b = InMemory(WithNewDisk("b"));
  EXPECT_GT(floor_among({a, new_b}), 1'000'000u) << "without a clock";
  constexpr int64_t kNow = 1'800'000'000'000;
  EXPECT_GT(floor_among({a, new_b}, {kNow + 5000}), floor_among({a, new_b}, {kNow}) + 1000)
      << "also over an earlier leap from the same epoch";
  EXPECT_GT(floor_among({a, new_b, InMemory(WithNewDisk("c"))}), 1'000'000u)
      << "there may be members that it has never heard of";
  EXPECT_EQ(floor_among({a, Unformed(Formed("b", {kOne, 5}))}), 1u);
}

TEST(UncleanPlan, WaitsUntilAQuorumHasCopiedTheMastersData) {
  std::vector<MemberView> views = {Master("a", kOne), WithNewDisk("b"), WithNewDisk("c")};
  const auto copying = [&] {
    return PlanUnclean(Recorded({"a", "b", "c"}), views, Consent::kOption)
        .value()
        .StillCopying(views[0], views)
        .size();
  };
  MemberView& b = views[1];
  b.epoch = b.promise = kOne;
  b.linked = true;
  EXPECT_EQ(copying(), 2u);
  b.formed = true;
  EXPECT_EQ(copying(), 0u) << "c is not needed";
  b.formed = b.linked = false;
  b.promise = kTwo;
  EXPECT_EQ(copying(), 0u) << "b would never follow a";
}

TEST(UncleanPlan, AMemberThatLostAConfigurationVouchesForNothing) {
  MemberView b = Unformed(Formed("b", {kOne, 5}));
  b.lacks_configuration = true;
  EXPECT_EQ(Needed({Formed("a", {kOne, 5}), b}), Consent::kOperator);
}

TEST(UncleanPlan, AnotherAddressOrAnotherGroupIsNotTheWipedMember) {
  const MemberView a = Formed("a", {kOne, 5});
  const MemberView b = Unformed(Formed("b", {kOne, 5}));
  MemberView elsewhere = WithNewDisk("c");
  elsewhere.address = "h:1";
  EXPECT_EQ(Needed({a, b, elsewhere}), Consent::kOption);
  MemberView restored = Formed("c", {kTwo, 9}, {"c"});
  restored.id = restored.configuration.members[0].id = {99};
  EXPECT_EQ(Needed({a, b, restored}), Consent::kOption);
}

TEST(UncleanPlan, IsVoidIfTheMembersChangedBeforeTheFence) {
  std::vector<MemberView> views = {Formed("a", {kOne, 5}), Unformed(Formed("b", {kOne, 5}))};
  const auto plan = PlanUnclean(Recorded({"a", "b", "c"}), views, Consent::kOption);
  ASSERT_TRUE(plan.has_value());
  views[0].position.index = 6;
  EXPECT_TRUE(plan->Allows(views[0], views));
  views[0].configuration = Recorded({"a", "b", "c", "d"});
  EXPECT_FALSE(plan->Allows(views[0], views));
}

TEST(Expels, MembersThatARecoveryLeftOutOrThatStayedWithTheOldGroup) {
  Configuration recovered = Recorded({"a", "b"});
  recovered.recovery = kTwo;
  EXPECT_TRUE(Expels(recovered, Formed("c", {kOne, 5})));
  EXPECT_FALSE(Expels(recovered, Formed("b", {kTwo, 6}))) << "it only lags";
  EXPECT_TRUE(Expels(recovered, Formed("b", {{3, IdOf("c")}, 6})));
  EXPECT_FALSE(Expels(recovered, Formed("d", {kOne, 5}))) << "a newcomer";
}

}  // namespace
}  // namespace vigil::sentinel
