// A witness, and what the nodes make of its pings.
#include <map>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "sentinel/protocol/event_names.h"
#include "sentinel/witness/arbitration.h"
#include "sentinel/witness/reliance.h"
#include "sentinel/witness/takeover.h"
#include "sentinel/witness/witness_core.h"
#include "tests/sentinel/fixtures.h"

namespace vigil::sentinel::witness_test {
namespace {

using replication::MemberView;
using testing::ElementsAre;
using testing::IsEmpty;
using testing::Pair;

MemberView Committed(MemberView master) {
  master.commit = master.position.index;
  return master;
}

// The first of `names` as the master of new identities, at the address of a.
MemberView OtherMaster(const std::vector<std::string>& names, Lineage lineage = {88}) {
  MemberView view = Committed(Master(names[0], {9, {99}}));
  view.lineage = lineage;
  view.configuration = Recorded(names);
  for (auto& member : view.configuration.members) member.id.value += 100;
  view.id = view.configuration.members[0].id;
  view.address = view.configuration.members[0].address = AddressOf("a");
  return view;
}

TEST(Witnesses, AWitnessWithTooHighAQuorumDoesNotBlockTheOthers) {
  WitnessVotes heard;
  heard.Hear({1}, {.quorum = 5, .supported = {7}}, At(0));
  EXPECT_FALSE(heard.Support({7}));
  heard.Hear({2}, {.quorum = 2, .supported = {7}}, At(0));
  EXPECT_TRUE(heard.Support({7}));
}

TEST(Witnesses, AreMissedWhenTheirVotesExpire) {
  WitnessVotes heard;
  EXPECT_EQ(heard.quorum(), 0);
  heard.Hear({1}, {.quorum = 2, .valid_for = absl::Seconds(1)}, At(0));
  EXPECT_THAT(std::pair(heard.size(), heard.quorum()), Pair(1, 2));
  heard.Expire(At(1000));
  EXPECT_THAT(std::pair(heard.size(), heard.quorum()), Pair(0, 1));
}

TEST(Witnesses, ARestartedServerKnowsWhetherItsGroupReliesOnThem) {
  using enum replication::Mode;
  const struct {
    const char* name;
    size_t voters;
    replication::Mode mode;
    bool taken_over;
    int reader_priority, needed;
  } groups[] = {{"a strict pair", 2, kStrict, false, 0, 1},
                {"a strict majority", 3, kStrict, false, 0, 0},
                {"votes from sentinels", 3, kAvailable, false, 0, 1},
                {"plain replication", 1, kAvailable, false, 100, 0},
                {"lost votes", 1, kAvailable, true, 100, 1},
                {"no possible successor", 1, kAvailable, true, 0, 0}};
  for (const auto& each : groups) {
    const replication::Configuration group{.members = std::vector<replication::Member>(each.voters),
                                           .readers = {{"r"}},
                                           .policy = replication::Policy{each.mode},
                                           .taken_over = each.taken_over};
    Status status;
    status.candidates = {{.name = "r", .priority = each.reader_priority}};
    EXPECT_EQ(WitnessesNeeded(group, status, /*is_server=*/true), each.needed) << each.name;
    EXPECT_EQ(WitnessesNeeded(group, status, /*is_server=*/false), 0) << each.name;
  }
}

TEST(Witnesses, AWitnessThatRestartsUnderANewIdentityCountsOnce) {
  WitnessVotes heard;
  const WitnessVote says{.quorum = 2, .supported = {7}};
  heard.Hear({1}, says, At(0));
  heard.Hear({2}, says, At(1));
  EXPECT_FALSE(heard.Support({7}) || heard.GiveUp({8}));
  heard.Hear({1}, says, At(2));  // so there are two
  EXPECT_TRUE(heard.Support({7}) && heard.GiveUp({8}));
}

TEST(Witnesses, RefusalsCountOnlyIfOneHasSeenTheExitAndNoneReachesTheMaster) {
  const MemberView master = Master("a", kOne);
  const WitnessVote refused{.quorum = 2, .supported = {7}, .refusing = master.id};
  WitnessVote on_its_host = refused;
  on_its_host.exited = master.id;
  WitnessVotes heard;
  const auto hear = [&](const std::vector<WitnessVote>& votes) {
    for (size_t i = 0; i < votes.size(); ++i) heard.Hear({i + 1}, votes[i], At(0));
    return std::pair(heard.GiveUp(master.id), heard.Support({7}));
  };
  EXPECT_THAT(hear({refused, refused, refused}), Pair(false, false));
  EXPECT_THAT(hear({on_its_host, refused, {.supported = master.id, .master = master}}),
              Pair(false, false));
  EXPECT_THAT(hear({on_its_host, refused, refused}), Pair(true, true));
}

TEST(Witnesses, ARestartedNodeThatPrefersAMasterIsNotOutdated) {
  Options options = OptionsFor("a");
  Topology topology(options, At(0));
  Outbox outbox(options);
  const Arbitration arbitration(options, topology, outbox);
  EXPECT_EQ(arbitration.LinkDown(At(999'000)), std::nullopt);
  options.unclean_election_after = absl::Seconds(1);
  topology.SetOptions(options, At(0));
  EXPECT_EQ(arbitration.LinkDown(At(999'000)), absl::ZeroDuration());
}

// Node a has restarted alone, and names itself as the initial master.
struct InitialMaster : testing::Test {
  static Options Initial() {
    Options options = OptionsFor("a");
    options.members_move = true;
    options.takeover_after = absl::Seconds(1);
    options.initial_master = options.address;
    return options;
  }
  bool PromotesItself() {
    Takeover takeover(options_, topology_, heard_, outbox_);
    for (const int ms : {0, 2000}) takeover.Update(/*lost=*/true, At(ms));
    return takeover.plan() != nullptr;
  }
  void Becomes(const MemberView& view) { topology_.Learn(topology_.own(), view, At(0)); }

  const Options options_ = Initial();
  Topology topology_{options_, At(0)};
  WitnessVotes heard_;
  Outbox outbox_{options_};
};

TEST_F(InitialMaster, APeerThatRefusesAccessMayHaveMoreData) {
  Becomes(Formed("a", {kOne, 5}));
  EXPECT_TRUE(PromotesItself());
  topology_.Find("b")->refusal = "wrong secret";
  EXPECT_FALSE(PromotesItself());
}

TEST_F(InitialMaster, WitnessesDoNotPromoteItAgainstAQuorumThatRefusesIt) {
  Becomes(Formed("a", {kOne, 5}));
  heard_.Hear({1}, {.supported = options_.id}, At(0));
  topology_.Find("b")->refusal = "wrong secret";
  EXPECT_TRUE(PromotesItself());
  topology_.Find("c")->refusal = "wrong secret";
  EXPECT_FALSE(PromotesItself());
}

TEST_F(InitialMaster, NeedsANewEpochIfAPeerHasPromisedMore) {
  Becomes(Master("a", kOne));
  heard_.Hear({1}, {.supported = options_.id}, At(0));
  EXPECT_FALSE(PromotesItself());
  topology_.RecordJoinerPromise(kTwo, At(0));
  EXPECT_TRUE(PromotesItself());
}

// It was told of a, the master of b and c.
class WitnessOfThree : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_EQ(
        MasterAmong({Committed(Master("a", kOne)), Formed("b", {kOne, 5}), Formed("c", {kOne, 5})}),
        "a");
  }

  // Whom it names after only the nodes `up` have answered for that long.
  std::string MasterAmong(const std::vector<MemberView>& up, int seconds = 2) {
    for (const MonoTime end = now_ + absl::Seconds(seconds); now_ < end;
         now_ = now_ + absl::Milliseconds(50))
      Step(TimePassed{}, up);
    return witness_.report().master;
  }

  void Step(const Event& event, const std::vector<MemberView>& up) {
    for (const Ask& ask : witness_.Step(event, now_)) {
      for (const MemberView& node : up) {
        if (node.address != ask.address) continue;
        Hear(node, ask.question);
        Step(Answered{ask.to, ask.round, Pong{node}}, up);
      }
    }
  }

  void Hear(const MemberView& node, const Question& ping) {
    Options options = OptionsFor(node.name);
    options.id = node.id;
    Topology topology(options, now_);
    topology.Learn(topology.own(), node, now_);
    Outbox outbox(options);
    Arbitration(options, topology, outbox).OnPing(ping, now_);
    for (const Announce& each : Only<Announce>(outbox.Take())) {
      if (each.event.name == event_names::kClaimed) claims_[node.name] = each.event.text;
    }
  }

  const MemberView b_ = Committed(Master("b", kTwo));  // after a failover
  const MemberView c_ = Formed("c", {kTwo, 5});
  std::map<std::string, std::string> claims_;  // on whom, from which address
  MonoTime now_ = At(0);
  WitnessCore witness_{
      {.group = "g", .name = "w", .id = {1}, .join = {AddressOf("a")}, .quorum = 1}, now_};
};

TEST_F(WitnessOfThree, ANodeAtAMembersAddressIsClaimedUnderAnyName) {
  EXPECT_EQ(MasterAmong({OtherMaster({"d"}), b_, c_}, 7), "b");
  EXPECT_THAT(claims_, ElementsAre(Pair("d", AddressOf("b"))));
}

TEST_F(WitnessOfThree, AReplicaThatItHasLongMissedIsJudgedByItsData) {
  MemberView a = Committed(Master("a", kOne));
  a.position = {kOne, 9};
  MasterAmong({a}, 12);
  MasterAmong({Formed("b", {kOne, 9}), Formed("c", {kOne, 5})});
  EXPECT_TRUE(NodeIn(witness_.report(), "b").promotable);
  EXPECT_FALSE(NodeIn(witness_.report(), "c").promotable);
}

TEST_F(WitnessOfThree, AForcedFailoverThatComesLateSparesTheNewMaster) {
  ASSERT_EQ(MasterAmong({b_, c_}), "b");
  for (const Epoch& meant : {kOne, kTwo}) {
    Step(FailoverAsked{.deadline = now_ + absl::Seconds(9), .epoch = meant.number}, {b_, c_});
    EXPECT_EQ(NodeIn(witness_.report(), "b").promotable, meant == kOne);
  }
}

TEST_F(WitnessOfThree, AWipedMasterIsClaimed) {
  EXPECT_EQ(MasterAmong({OtherMaster({"a"})}), "");
  EXPECT_EQ(MasterAmong({OtherMaster({"a"}), b_, c_}), "b");
  EXPECT_THAT(claims_, ElementsAre(Pair("a", AddressOf("b"))));
}

TEST_F(WitnessOfThree, MembersThatReturnLateAreToldOfAWipedMaster) {
  EXPECT_EQ(MasterAmong({OtherMaster({"a"})}, 7), "a");
  claims_.clear();
  EXPECT_EQ(MasterAmong({OtherMaster({"a"}), b_, c_}), "a");
  EXPECT_THAT(claims_, ElementsAre(Pair("b", AddressOf("a")), Pair("c", AddressOf("a"))));
}

TEST_F(WitnessOfThree, MembersThatReturnLateAreToldOfAMasterWithANewName) {
  EXPECT_EQ(MasterAmong({OtherMaster({"d"})}, 7), "d");
  claims_.clear();
  MasterAmong({OtherMaster({"d"}), b_, c_});
  EXPECT_THAT(claims_, ElementsAre(Pair("b", AddressOf("a")), Pair("c", AddressOf("a"))));
}

TEST_F(WitnessOfThree, MembersThatReturnLateAreNotNotifiedOfAForeignGroup) {
  const MemberView stranger = OtherMaster({"d", "e", "f"});
  EXPECT_EQ(MasterAmong({stranger}, 7), "d");
  claims_.clear();  // The witness has claimed d until it gave up the former group.
  MasterAmong({stranger, b_, c_});
  EXPECT_THAT(claims_, IsEmpty());
}

TEST_F(WitnessOfThree, ARestoredBackupCountsOnlyWhenTheOriginalIsGone) {
  const MemberView restored = OtherMaster({"a", "d"}, b_.lineage);
  EXPECT_EQ(MasterAmong({restored, b_, c_}, 7), "b");
  EXPECT_EQ(MasterAmong({restored}, 7), "a");
  EXPECT_EQ(MasterAmong({restored, b_, c_}), "a");
}

}  // namespace
}  // namespace vigil::sentinel::witness_test
