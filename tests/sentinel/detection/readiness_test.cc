#include "sentinel/detection/readiness.h"

#include <functional>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "tests/sentinel/fixtures.h"

namespace vigil::sentinel {
namespace {

// What a knows 10 s after its start: it follows b, and b and c answer and ping.
struct Restarted {
  bool IsEstablishedNow() const {
    Topology topology(OptionsFor("a"), At(0));
    topology.Learn(topology.own(), a, At(0));
    topology.Learn(*topology.Find("b"), b, At(0));
    if (c) topology.Learn(*topology.Find("c"), *c, At(0));
    topology.Find("b")->ping.received_at = At(b_pinged_ms);
    topology.Find("c")->ping.received_at = At(c_pinged_ms);
    topology.Find("c")->sdown = c_down;
    return IsEstablished(topology, At(10'000));
  }

  replication::MemberView a = Formed("a", {kOne, 5});
  replication::MemberView b = Master("b", kOne, 9);
  std::optional<replication::MemberView> c = Formed("c", {kOne, 5});
  int64_t b_pinged_ms = 9'900;
  int64_t c_pinged_ms = 9'900;
  bool c_down = false;
};

TEST(Readiness, AMemberMustHaveCaughtUpAndBeInTouchWithAllThatAreUp) {
  const struct {
    const char* what;
    std::function<void(Restarted&)> change;
    bool established;
  } cases[] = {
      {"all is well", [](auto&) {}, true},
      {"the master does not reach it", [](auto& r) { r.b_pinged_ms = 0; }, false},
      {"c does not reach it", [](auto& r) { r.c_pinged_ms = 0; }, false},
      {"it does not reach c", [](auto& r) { r.c_down = true; }, false},
      {"c has not answered yet", [](auto& r) { r.c.reset(); }, false},
      {"c is down", [](auto& r) { r.c_down = true, r.c_pinged_ms = 0; }, true},
      {"c has no vote", [](auto& r) { r.c = Wiped("c"), r.c_pinged_ms = 0; }, true},
      {"it lacks a committed record", [](auto& r) { r.b.commit = 6; }, false},
      {"it has no stream", [](auto& r) { r.a.linked = false; }, false},
      {"it is unformed", [](auto& r) { r.a.formed = false; }, false},
      {"it has another identity", [](auto& r) { r.a.id = {99}; }, false},
      {"a change of members is under way",
       [](auto& r) {
         r.b.configuration.before = Recorded({"b", "c"}).members;
       },
       false},
      {"there is no master",
       [](auto& r) {
         r.b = Formed("b", {kOne, 9});
       },
       false},
  };
  for (const auto& each : cases) {
    Restarted restarted;
    restarted.a.linked = true;
    restarted.b.commit = 5;
    each.change(restarted);
    EXPECT_EQ(restarted.IsEstablishedNow(), each.established) << each.what;
  }
}

TEST(Readiness, ASpareHasCaughtUpAndCannotExpectAVote) {
  const std::vector<std::string> six = {"a", "b", "c", "d", "e", "f"};
  const std::vector<std::string> seven = {"a", "b", "c", "d", "e", "f", "g"};
  const struct {
    const char* what;
    std::vector<std::string> members;
    std::string name = "h";
    bool caught_up = true;
    bool b_down = false;
    bool is_spare = false;
  } cases[] = {
      {.what = "the eighth node", .members = seven, .is_spare = true},
      {.what = "the seventh node", .members = six},
      {.what = "a member that has lost its identity", .members = seven, .name = "g"},
      {.what = "it has not caught up", .members = seven, .caught_up = false},
      {.what = "it may replace b", .members = seven, .b_down = true},
  };
  for (const auto& each : cases) {
    Options options = OptionsFor(each.name, {});
    replication::MemberView own = Formed(each.name, {kOne, 5}, each.members);
    options.id = own.id = {99};
    own.caught_up = each.caught_up;
    Topology topology(options, At(0));
    topology.Learn(topology.own(), own, At(0));
    topology.FollowConfiguration(At(0));
    for (Instance& peer : topology.instances()) {
      if (!peer.own) topology.Learn(peer, Formed(peer.name, {kOne, 5}, each.members), At(0));
      peer.sdown = each.b_down && peer.name == "b";
    }
    EXPECT_EQ(IsCaughtUpSpare(topology, replication::kMembersMax), each.is_spare) << each.what;
  }
}

TEST(Readiness, ALoneMasterNeedsNobody) {
  Topology topology(OptionsFor("a", {"a"}), At(0));
  replication::MemberView alone = Master("a", kOne);
  alone.configuration = Recorded({"a"});
  topology.Learn(topology.own(), alone, At(0));
  EXPECT_TRUE(IsEstablished(topology, At(0)));
}

}  // namespace
}  // namespace vigil::sentinel
