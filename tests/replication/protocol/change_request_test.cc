#include "replication/protocol/change_request.h"

#include "absl/strings/match.h"
#include "gtest/gtest.h"
#include "tests/replication/core/core_test_values.h"

namespace vigil::replication {
namespace {

using Kind = ChangeRequest::Kind;

Member Node(const std::string& name, uint64_t id) { return {name, name + ":1", NodeId{id}}; }

// The nodes that follow: b as a member, d as a newcomer, r as a read replica, and a node without
// data in the place of c.
std::vector<Member> Replicas() {
  return {Node("b", 2), Node("d", 40), Node("c", 33), Node("r", 70)};
}

Configuration WithReader() {
  Configuration group = Group(3);
  group.readers = {Node("r", 70)};
  return group;
}

// Formats a configuration as "members | members before | readers", for example "a:1 b:2 | a:1 | r".
std::string Text(const Configuration& configuration) {
  std::string text;
  for (const auto* list : {&configuration.members, &configuration.before, &configuration.readers}) {
    for (const Member& m : *list) text += m.name + ":" + std::to_string(m.id.value) + " ";
    text += "| ";
  }
  return text;
}

TEST(ChangeRequest, EachRequestInTheTableHasItsExpectedOutcome) {
  struct Case {
    ChangeRequest request;
    std::string target;  // or a status code
    uint64_t newcomer;
  };
  const Case cases[] = {
      {{Kind::kAddMember, "d", ""}, "a:1 b:2 c:3 d:40 | a:1 b:2 c:3 | r:70 | ", 40},
      {{Kind::kAddMember, "r", ""}, "a:1 b:2 c:3 r:70 | a:1 b:2 c:3 | | ", 70},
      {{Kind::kAddMember, "b", ""}, "ALREADY_EXISTS", 0},
      {{Kind::kAddMember, "x", ""}, "UNAVAILABLE", 0},
      {{Kind::kAddReader, "d", ""}, "a:1 b:2 c:3 | | r:70 d:40 | ", 40},
      {{Kind::kAddReader, "r", ""}, "ALREADY_EXISTS", 0},
      {{Kind::kAddReader, "b", ""}, "ALREADY_EXISTS", 0},
      {{Kind::kAddReader, "x", ""}, "UNAVAILABLE", 0},
      {{Kind::kRemove, "c", ""}, "a:1 b:2 | a:1 b:2 c:3 | r:70 | ", 0},
      {{Kind::kRemove, "r", ""}, "a:1 b:2 c:3 | | | ", 0},
      {{Kind::kRemove, "x", ""}, "NOT_FOUND", 0},
      {{Kind::kReplace, "c", "c"}, "a:1 b:2 c:33 | a:1 b:2 c:3 | r:70 | ", 33},
      {{Kind::kReplace, "c", "d"}, "a:1 b:2 d:40 | a:1 b:2 c:3 | r:70 | ", 40},
      {{Kind::kReplace, "c", "b"}, "ALREADY_EXISTS", 0},
      {{Kind::kReplace, "b", "b"}, "ALREADY_EXISTS", 0},
      {{Kind::kReplace, "x", "d"}, "NOT_FOUND", 0},
      {{Kind::kReplace, "r", "d"}, "a:1 b:2 c:3 | | d:40 | ", 40},
      {{Kind::kReplace, "r", "r"}, "ALREADY_EXISTS", 0},
      {{Kind::kReplace, "r", "b"}, "ALREADY_EXISTS", 0},
      {{Kind::kReplace, "r", "x"}, "UNAVAILABLE", 0},
  };
  for (const Case& c : cases) {
    const auto change = Decide(c.request, WithReader(), Replicas());
    if (!change.ok()) {
      EXPECT_EQ(absl::StatusCodeToString(change.status().code()), c.target) << ToString(c.request);
      continue;
    }
    EXPECT_EQ(Text(change->target), c.target) << ToString(c.request);
    EXPECT_EQ(change->target.version, 2u);
    EXPECT_EQ(change->newcomer, NodeId{c.newcomer}) << ToString(c.request);
    const Configuration last = FinalOf(change->target);
    EXPECT_FALSE(last.joint());
    EXPECT_EQ(last.members, change->target.members);
  }
}

// A node that was removed still runs, and another has joined under its name.
TEST(ChangeRequest, OfTwoJoiningNodesOfOneNameNoneIsChosen) {
  const auto change =
      Decide({Kind::kAddMember, "d", ""}, Group(3), {Node("d", 40), {"d", "other:1", NodeId{41}}});
  EXPECT_TRUE(absl::IsUnavailable(change.status()));
  EXPECT_TRUE(absl::StrContains(change.status().message(), "d:1 and other:1")) << change.status();
}

TEST(ChangeRequest, AReadReplicaThatStillRunsIsReplacedUnderItsName) {
  const auto change = Decide({Kind::kReplace, "r", "r"}, WithReader(),
                             {Node("r", 70), {"r", "other:1", NodeId{71}}});
  ASSERT_TRUE(change.ok()) << change.status();
  EXPECT_EQ(Text(change->target), "a:1 b:2 c:3 | | r:71 | ");
}

TEST(ChangeRequest, AGroupHasOneToSevenMembers) {
  EXPECT_TRUE(absl::IsInvalidArgument(Decide({Kind::kRemove, "a", ""}, Group(1), {}).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(
      Decide({Kind::kAddMember, "z", ""}, Group(7), {Node("z", 99)}).status()));
}

TEST(ChangeRequest, AMoveChangesOneAddressInOneRecord) {
  const auto move = [](const std::string& name, const std::string& address) {
    return Decide({Kind::kMove, name, "", address}, WithReader(), {});
  };
  Configuration moved = WithReader();
  ++moved.version;
  moved.members[2].address = "new:1";
  EXPECT_EQ(move("c", "new:1")->target, moved);
  EXPECT_EQ(move("r", "new:1")->target.readers[0].address, "new:1");
  EXPECT_TRUE(absl::IsAlreadyExists(move("c", "c:1").status()));
  EXPECT_TRUE(absl::IsAlreadyExists(move("c", "r:1").status()));
  EXPECT_TRUE(absl::IsNotFound(move("x", "new:1").status()));
}

}  // namespace
}  // namespace vigil::replication
