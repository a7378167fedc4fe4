#include "sentinel/failover/unclean_plan.h"

#include <optional>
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

// The least consent with which those that answer are enough.
std::optional<Consent> Needed(const std::vector<MemberView>& views) {
  for (const Consent consent :
       {Consent::kNone, Consent::kOption, Consent::kOperator}) {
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
  EXPECT_EQ(Needed({InMemory(a), InMemory(new_b), InMemory(new_c)}),
            Consent::kNone);
  EXPECT_EQ(Needed({a, new_b, new_c}), Consent::kOption);
  EXPECT_EQ(Needed({a, b}), Consent::kOption);
  EXPECT_EQ(Needed({InMemory(a), InMemory(new_c)}), Consent::kOption);
  EXPECT_EQ(Needed({a, new_c}), Consent::kOperator) << "b may have synced more";
  EXPECT_EQ(Needed({a}), Consent::kOperator);
  EXPECT_EQ(Needed({InMemory(new_b), InMemory(new_c)}), std::nullopt);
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
  std::vector<MemberView> views = {Formed("a", {kOne, 5}),
                                   Unformed(Formed("b", {kOne, 5}))};
  const auto plan =
      PlanUnclean(Recorded({"a", "b", "c"}), views, Consent::kOption);
  ASSERT_TRUE(plan.has_value());
  views[0].position.index = 6;
  EXPECT_TRUE(plan->Allows(views[0], views));
  views[0].configuration = Recorded({"a", "b", "c", "d"});
  EXPECT_FALSE(plan->Allows(views[0], views));
}

TEST(Expels, WhoWasLeftOutOrWentOnWithTheOldGroup) {
  Configuration recovered = Recorded({"a", "b"});
  recovered.recovery = kTwo;
  EXPECT_TRUE(Expels(recovered, Formed("c", {kOne, 5})));
  EXPECT_FALSE(Expels(recovered, Formed("b", {kTwo, 6}))) << "it only lags";
  EXPECT_TRUE(Expels(recovered, Formed("b", {{3, IdOf("c")}, 6})));
  EXPECT_FALSE(Expels(recovered, Formed("d", {kOne, 5}))) << "a newcomer";
}

}  // namespace
}  // namespace vigil::sentinel
