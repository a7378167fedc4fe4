// What writes and the status say when members are out of reach, or must not count.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "tests/cluster/live_group.h"
#include "tests/support/group.h"

namespace vigil::guest_network {
namespace {

using test::Eventually;
using test::Group;
using test::LiveGroup;
using testing::HasSubstr;
using testing::Not;

testing::AssertionResult UnavailableReasonBecomes(const Node& node, const std::string& words) {
  if (Eventually([&] { return absl::StrContains(node.status().unavailable_reason, words); }))
    return testing::AssertionSuccess();
  return testing::AssertionFailure() << "it is: " << node.status().unavailable_reason;
}

// As behind a NAT that does not lead back inside.
TEST(Network, ANodeThatCannotReachItsOwnAddressWritesRightAfterOpen) {
  for (int i = 0; i < 5; ++i) {
    Options options = test::OptionsOfGroup(1, "")[0];
    options.listen = options.members[0].address;
    options.members[0].address = "127.0.0.1:1";
    const auto node = Node::Open(options);
    ASSERT_TRUE(node.ok()) << node.status();
    ASSERT_EQ((*node)->Set("k", "v").status(), absl::OkStatus());
    EXPECT_TRUE((*node)->Exists("k").value());
  }
}

TEST(Network, TheLastSurvivorKnowsThatNothingWasAppliedAndWhy) {
  LiveGroup group(2);
  Node& survivor = *group.replicas()[0];
  ASSERT_TRUE(survivor.Set("k", "v", {.ack = Ack::kQuorum}).ok());
  EXPECT_TRUE(Eventually([&] { return survivor.status().unavailable_reason.empty(); }));
  group.Close(group.master_index());
  EXPECT_TRUE(UnavailableReasonBecomes(survivor, "too few votes"));
  EXPECT_TRUE(UnavailableReasonBecomes(survivor, "Connection refused"));
  const absl::Status set = survivor.Set("k", "w", {.timeout = absl::Milliseconds(200)}).status();
  EXPECT_TRUE(absl::IsUnavailable(set)) << set;
  EXPECT_THAT(set.ToString(), HasSubstr("nothing was applied"));
  EXPECT_THAT(absl::AsciiStrToLower(set.message()), Not(HasSubstr("unknown")));
}

TEST(Network, AMasterThatRefusesWritesSaysWhyInItsUnavailableReason) {
  Group group(3, test::OnDisk([](Options& options) { options.min_replicas_to_write = 2; }));
  Node& master = test::Master(group);
  EXPECT_TRUE(Eventually([&] { return master.status().unavailable_reason.empty(); }));
  group.Stop(group.replicas()[0]);
  EXPECT_TRUE(UnavailableReasonBecomes(master, "min_replicas_to_write"));
  group.Stop(group.replicas()[1]);
  EXPECT_TRUE(UnavailableReasonBecomes(master, "too few members are in reach"));
}

// Regression test: it and a member that had been away elected a master without the quorum writes.
TEST(Network, AnOldCopyCountsForNothingUntilItHasANewIdentity) {
  namespace fs = std::filesystem;
  Group group(3, test::OnDisk());
  const int master = group.master();
  const int old = (master + 1) % 3;
  const int away = (master + 2) % 3;
  const std::string dir = group.options(old).data_dir;
  ASSERT_TRUE(test::Master(group).Set("k", "v", {.ack = Ack::Replicas(2)}).ok());
  group.Stop(old);
  fs::copy(dir, dir + ".copy", fs::copy_options::recursive);
  group.Restart(old);
  ASSERT_TRUE(Eventually([&] { return group[old].status().linked; }));
  group.Stop(away);
  ASSERT_TRUE(Eventually(
      [&] { return test::Master(group).Set("quorum", "v", {.ack = Ack::kQuorum}).ok(); }));
  group.Stop(old);
  fs::remove_all(dir);
  fs::rename(dir + ".copy", dir);
  group.Restart(old);
  ASSERT_TRUE(UnavailableReasonBecomes(group[old], "an old copy"));
  EXPECT_TRUE(Eventually([&] { return group[old].Get("quorum", Freshness::Local()).ok(); }));
  EXPECT_FALSE(test::Master(group)
                   .Set("k", "w", {.ack = Ack::kQuorum, .timeout = absl::Milliseconds(300)})
                   .ok());

  group.Stop(old);
  group.Stop(master);
  group.Restart(old);
  group.Restart(away);
  EXPECT_TRUE(UnavailableReasonBecomes(group[away], "gone for good"));

  group.Restart(master);
  EXPECT_TRUE(Eventually([&] { return group[away].Exists("quorum").value_or(false); }));
  EXPECT_TRUE(Eventually([&] {
    return group[old].Exists("quorum").value_or(false) &&
           group[old].status().kind == MemberKind::kMember;
  }));
}

}  // namespace
}  // namespace vigil::guest_network
