// The five rules of a CacheNode, and its addresses, in virtual time.
#include "vigil/internal/cache_node/formation.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "vigil/internal/cache_node/inner_options.h"
#include "vigil/internal/cache_node/peer_names.h"

namespace vigil::formation_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;
using Peers = std::map<std::string, sentinel::AskResult>;

constexpr uint64_t kOwnId = 50;
constexpr double kVoting = 4;  // The seconds in which a node changes its vote, and is elected.

sentinel::AskResult Says(const PeerNote& note) {
  return {.answer = sentinel::Pong{.view = {.address = "advertised"}, .note = note.Encode()}};
}
sentinel::AskResult InLineage(uint64_t lineage) { return Says({99, true, {lineage}}); }
sentinel::AskResult Elector(uint64_t id = 51) { return Says({.id = id, .vote = kOwnId}); }
sentinel::AskResult Closes() {
  return {.answer = absl::UnavailableError("Socket closed"),
          .failure = sentinel::Failure::kRefused};
}
sentinel::AskResult Silent() { return {.answer = absl::UnauthenticatedError("another secret")}; }
sentinel::AskResult Refuses() {
  return {.answer = absl::UnavailableError(""), .no_listener = true};
}

// A Formation whose `peers` answer at once. Any other listed address never answers.
struct Replica {
  // Returns the actions other than probes and log lines, as words.
  std::string Pass(double seconds) {
    std::vector<std::string> done;
    for (const MonoTime end = now + absl::Seconds(seconds); now < end;) {
      now = now + Formation::kTick;
      if (is_confirmed) node.confirmed_at = now;
      for (const Formation::Action& action : formation.Tick(
               node, [&](const PeerQuery& query) { return List(query); }, now))
        Execute(action, done);
    }
    return absl::StrJoin(done, " ");
  }
  std::string ArriveIn(uint64_t lineage) {
    node.lineage = {lineage};
    is_confirmed = true;
    return Pass(0.1);
  }
  void BecomeMemberOf(uint64_t lineage) {
    peers = {{"a", InLineage(lineage)}};
    ASSERT_EQ(Pass(1), "join(a)");
    ASSERT_EQ(ArriveIn(lineage), "attach");
  }
  void LoseGroup() {
    peers = {{"a", Silent()}};
    is_confirmed = false;
    ASSERT_EQ(Pass(9.9), "");
    ASSERT_EQ(Pass(0.1), "start-over");
  }

  PeerNote note() const { return formation.note(now); }
  PeerListing List(const PeerQuery& query) {
    last_query = query;
    PeerListing all = listing;
    for (const auto& [address, answer] : peers) {
      if (!unlisted.contains(address)) all.others.insert(address);
    }
    all.others.insert(query.more.begin(), query.more.end());
    return all;
  }
  void Execute(const Formation::Action& action, std::vector<std::string>& done) {
    if (const auto* probe = std::get_if<Formation::SendProbe>(&action)) {
      ++probes;
      if (const auto peer = peers.find(probe->address); peer != peers.end())
        formation.OnProbed(probe->request, probe->address, peer->second);
    } else if (const auto* next = std::get_if<Formation::ReplaceNode>(&action)) {
      done.push_back(next->founds          ? "found"
                     : next->seeds.empty() ? "start-over"
                                           : "join(" + absl::StrJoin(next->seeds, ",") + ")");
      node = {.is_open = true};
      is_confirmed = false;
      lease_end = next->lease_end;
    } else if (const auto* lease = std::get_if<Formation::ExtendLease>(&action)) {
      lease_end = lease->end;
    } else if (const auto* request = std::get_if<Formation::ClearCaches>(&action)) {
      done.push_back("clear");
      clear = request->request;
    } else if (const auto* log = std::get_if<Formation::Log>(&action)) {
      (log->severity == LogSeverity::kWarning ? warnings : notices).push_back(log->text);
    } else {
      done.push_back("attach");
    }
  }

  Peers peers;
  PeerListing listing{.own = 1};
  MonoTime now{1};
  Formation formation{kOwnId, now};
  InnerNodeFacts node{.is_open = true};
  bool is_confirmed = false;
  std::set<std::string> unlisted;  // The name server omits these `peers`.
  PeerQuery last_query;
  MonoTime lease_end;
  int probes = 0;
  uint64_t clear = 0;
  std::vector<std::string> warnings;
  std::vector<std::string> notices;
};

TEST(Formation, ANodeJoinsTheLowestLineageEvenIfItIsNotListed) {
  Replica replica{{{"a", InLineage(8)}, {"b", InLineage(7)}, {"c", InLineage(7)}}, {.own = 0}};
  EXPECT_EQ(replica.Pass(1), "join(b,c)");
  EXPECT_EQ(replica.ArriveIn(7), "attach");
  EXPECT_THAT(replica.note().Encode(), StartsWith("cache-node 50 1 7 0 7 "));
}

TEST(Formation, ANodeJoinsWithoutWaitingForASilentAddress) {
  Replica replica{{{"a", InLineage(7)}}, {.own = 1, .others = {"silent"}}};
  EXPECT_EQ(replica.Pass(0.2), "") << "a slower peer may still become a second seed";
  EXPECT_EQ(replica.Pass(0.2), "join(a)");
}

TEST(Formation, WritesWaitForTheFirstSurveyAndForAJoinButNotForAFounding) {
  Replica replica{{}, {.failures = {"no answer yet"}, .is_resolving = true}};
  replica.Pass(2);
  EXPECT_TRUE(replica.formation.ExpectsGroup());
  replica.listing = {.own = 1, .others = {"silent"}};
  replica.Pass(0.9);
  EXPECT_TRUE(replica.formation.ExpectsGroup());
  replica.Pass(0.6);
  EXPECT_FALSE(replica.formation.ExpectsGroup());

  replica.peers = {{"a", InLineage(7)}};
  ASSERT_EQ(replica.Pass(2.5), "join(a)");
  EXPECT_TRUE(replica.formation.ExpectsGroup());
  replica.node.is_open = false;
  replica.Pass(0.1);
  EXPECT_FALSE(replica.formation.ExpectsGroup());
}

TEST(Formation, ANodeFoundsAGroupOrWarnsWhyItDoesNot) {
  const struct {
    Peers peers;
    PeerListing listing;
    std::string obstacle;
  } cases[] = {
      {{}, {.own = 1}, ""},
      {{{"127.0.0.1:1", Refuses()}, {"[::1]:1", Refuses()}}, {.own = 1}, ""},
      {{{"192.0.2.1:1", Refuses()}}, {.own = 1}, "(192.0.2.1:1: it refuses connections). Start"},
      {{{"a", Silent()}}, {.own = 1}, "With the option registry"},
      {{{"a", Elector()}}, {.own = 1}, ""},
      {{{"a", Elector()}, {"b", Refuses()}}, {.own = 1}, "waits another 10m56s before"},
      {{{"a", Elector()}, {"b", Silent()}}, {.own = 1}, "(b: another secret). Start or reconnect"},
      {{{"a", Says({.id = 51, .vote = 49})}, {"b", Says({52})}}, {.own = 1}, "has 1 of 3"},
      {{{"a", Says({51})}}, {.own = 1}, "more votes"},
      {{{"a", Silent()}, {"b", Silent()}}, {.own = 3}, "(a: another secret; b: another"},
      {{{"a", Says({49})}}, {.own = 1}, "waits for a"},
      {{{"a", Says({.id = 49 | PeerNote::kNoCandidate, .vote = kOwnId})}}, {.own = 1}, ""},
      {{{"a", Says({51, true})}}, {.own = 1}, "a group that has no quorum"},
      {{{"a", Silent()}}, {.own = 1}, "1 of 2 addresses are silent (a: another secret)"},
      {{{"a", {.answer = sentinel::Pong{}}}}, {.own = 1}, "not a CacheNode"},
      {{{"a", Says({kOwnId})}}, {.own = 0}, "load balancer"},
      {{{"a", Says({kOwnId | PeerNote::kNoCandidate, false, {}, kOwnId})}, {"b", Silent()}},
       {.own = 1},
       "too few peers"},
      {{}, {.own = 0, .failures = {"no DNS"}}, "no DNS"},
      {{}, {.own = 1, .failures = {"no DNS"}}, "1 of 2 addresses are silent"},
  };
  for (const auto& [peers, listing, obstacle] : cases) {
    Replica replica{peers, listing};
    EXPECT_EQ(replica.Pass(6), obstacle.empty() ? "found" : "") << obstacle;
    EXPECT_EQ(replica.formation.counters().foundings, obstacle.empty());
    EXPECT_THAT(replica.warnings, ElementsAre(HasSubstr(obstacle)));
  }
}

TEST(Formation, AMajorityFoundsAGroupWithoutTheOthersOnlyAfterItsWait) {
  const struct {
    const char* name;
    sentinel::AskResult elector, absent;
    double wait;
  } cases[] = {
      {"silent", Elector(), Silent(), 120},
      {"refusing", Elector(), Refuses(), 660},
      {"refusing behind a proxy", Elector(), Closes(), 660},
      {"refusing a peer", Says({.id = 51, .vote = kOwnId, .is_refused = true}), Silent(), 660},
  };
  for (const auto& [name, elector, absent, wait] : cases) {
    Replica replica{{{"a", elector}, {"b", absent}}};
    EXPECT_EQ(replica.Pass(wait), "") << name;
    EXPECT_EQ(replica.note().is_refused, absent.answer.status() != Silent().answer.status());
    EXPECT_EQ(replica.note().vote, kOwnId) << "the votes must settle during the wait";
    EXPECT_EQ(replica.Pass(1), "found") << name;
    EXPECT_THAT(replica.notices, ::testing::Contains(HasSubstr("addresses are silent (b: ")));
  }
}

TEST(Formation, AWaitEndsAsSoonAsEveryAddressAnswers) {
  Replica replica{{{"a", Elector()}, {"b", Refuses()}}};
  EXPECT_EQ(replica.Pass(60), "");
  replica.peers["b"] = Says({52});
  EXPECT_EQ(replica.Pass(kVoting), "found");
}

TEST(Formation, AWaitBeginsAnewIfItsMajorityEndsButNotAfterAFewLostProbes) {
  const struct {
    const char* name;
    Peers meanwhile;
    double seconds, wait_left;
  } cases[] = {
      {"lost probes", {{"a", Silent()}, {"b", Silent()}}, 3, 57},
      {"closed connections", {{"a", Elector()}, {"b", Closes()}}, 5, 55},
      {"a cut", {{"a", Silent()}, {"b", Silent()}}, 10, 120},
      {"a peer with a group", {{"a", Says({51, true})}, {"b", Silent()}}, 10, 120},
      {"a refusal", {{"a", Elector()}, {"b", Refuses()}}, 1, 119.5},
      {"a founder restarts", {{"a", Refuses()}, {"b", Silent()}}, 3, 118},
      {"a founder is replaced", {{"b", Silent()}}, 3, 120},
  };
  for (const auto& [name, meanwhile, seconds, wait_left] : cases) {
    Replica replica{{{"a", Elector()}, {"b", Silent()}}};
    EXPECT_EQ(replica.Pass(60), "");
    const Peers majority = std::exchange(replica.peers, meanwhile);
    EXPECT_EQ(replica.Pass(seconds), "") << name;
    replica.peers = majority;
    EXPECT_EQ(replica.Pass(wait_left), "") << name;
    EXPECT_EQ(replica.Pass(kVoting), "found") << name;
  }
}

TEST(Formation, APauseDoesNotCountTowardsAWait) {
  Replica replica{{{"a", Elector()}, {"b", Silent()}}};
  replica.Pass(3);
  replica.now = replica.now + absl::Hours(1);
  EXPECT_EQ(replica.Pass(120), "");
  EXPECT_EQ(replica.Pass(kVoting), "found");
}

TEST(Formation, ANodeAsksWhatItsPeersNameServersListUntilTheyNoLongerDo) {
  Replica replica{{{"a", Says({.id = 49, .listed = {"dead"}})}}, {.own = 1, .answer = {"a"}}};
  replica.Pass(10);
  EXPECT_THAT(replica.formation.WhyLocal(), HasSubstr("dead: no answer"));
  EXPECT_THAT(replica.note().listed, ElementsAre("a"));
  replica.peers["a"] = Says({49});
  replica.Pass(7);
  EXPECT_THAT(replica.last_query.more, IsEmpty());
}

TEST(Formation, ANodeThatHasLostItsGroupAsksTheVotersThatTheNameHasYetToList) {
  for (const bool was_listed : {false, true}) {
    Replica replica;
    replica.BecomeMemberOf(7);
    replica.node.voters = {"a", "young"};
    replica.listing.answer = {"a", was_listed ? "young" : "a"};
    replica.Pass(3);
    replica.LoseGroup();
    replica.peers = {};
    if (!was_listed) {
      EXPECT_EQ(replica.Pass(17), "");
    }
    EXPECT_EQ(replica.Pass(2), "found");
  }
}

bool IsCandidate(const Replica& replica) {
  const uint64_t id = replica.note().id;
  EXPECT_TRUE(id == kOwnId || id >> 32 == 0xffff'ffff) << id;
  return id == kOwnId;
}

TEST(Formation, OnlyANodeThatCouldFoundIsACandidate) {
  const auto votes = [](uint64_t id, uint64_t vote) { return Says({.id = id, .vote = vote}); };
  const struct {
    const char* name;
    Peers peers;
    PeerListing listing;
    bool is_candidate;
  } cases[] = {
      {"undecided peers", {{"a", Says({51})}}, {.own = 1}, true},
      {"must wait", {{"a", Says({51})}, {"b", Silent()}}, {.own = 1}, false},
      {"a lower candidate", {{"a", votes(49, 49)}}, {.own = 1}, true},
      {"no name server", {}, {.own = 0, .failures = {"no DNS"}}, false},
      {"not listed", {{"a", Says({51})}}, {.own = 0}, false},
      {"cannot dial", {{"a", Silent()}, {"b", Refuses()}}, {.own = 1}, false},
      {"seen by too few", {{"a", votes(51, 51)}, {"b", votes(52, 51)}}, {.own = 1}, false},
  };
  for (const auto& [name, peers, listing, is_candidate] : cases) {
    Replica replica{peers, listing};
    EXPECT_EQ(replica.Pass(6), "") << name;
    EXPECT_EQ(IsCandidate(replica), is_candidate) << name;
  }
}

TEST(Formation, OneSurveyWithoutAMajorityChangesNeitherVoteNorCandidacy) {
  Replica replica{{{"a", Says({49})}, {"b", Says({52})}}};
  replica.Pass(3);
  replica.peers = {{"a", Refuses()}, {"b", Refuses()}};
  replica.Pass(0.3);
  EXPECT_TRUE(IsCandidate(replica));
  EXPECT_EQ(replica.note().vote, 49u);
  replica.Pass(0.3);
  EXPECT_FALSE(IsCandidate(replica));
  EXPECT_EQ(replica.note().vote, 0u);
}

TEST(Formation, ACandidateFoundsAGroupAlthoughEverySecondSurveyMissesItsPeers) {
  const Peers electors = {{"a", Says({.id = 51, .vote = kOwnId})},
                          {"b", Says({.id = 52, .vote = kOwnId})}};
  const Peers absent = {{"a", Refuses()}, {"b", Refuses()}};
  Replica replica;
  std::string done;
  for (int survey = 0; survey < 20 && done.empty(); ++survey) {
    replica.peers = survey % 2 == 0 ? electors : absent;
    done = replica.Pass(0.3);
  }
  EXPECT_EQ(done, "found");
}

TEST(Formation, ANewCandidateGivesItsPeersTheTimeToSeeIt) {
  Replica replica{{{"a", Says({.id = 51, .vote = 51})}}};
  for (int tick = 0; tick < 40; ++tick, replica.Pass(0.1)) ASSERT_TRUE(IsCandidate(replica));
}

TEST(Formation, ANodeIsNoCandidateForFiveSecondsAfterAPause) {
  Replica replica{{{"a", Says({.id = 49, .vote = 49})}}};
  replica.Pass(1);
  replica.now = replica.now + absl::Milliseconds(1100);
  for (int tick = 0; tick < 49; ++tick) {
    replica.Pass(0.1);
    ASSERT_FALSE(IsCandidate(replica));
  }
  replica.Pass(0.3);
  EXPECT_TRUE(IsCandidate(replica));
}

TEST(Formation, ANodeThatIsTooSlowOrIsClosingIsNoCandidate) {
  Replica slow{{{"a", Says({51})}}}, closing = slow;
  for (Replica* replica : {&slow, &closing}) {
    replica->Pass(3);
    ASSERT_TRUE(IsCandidate(*replica));
  }
  for (int i = 0; i < 3; ++i) {
    slow.now = slow.now + Formation::kVoteValidity;
    slow.Pass(0.1);
  }
  EXPECT_FALSE(IsCandidate(slow));
  closing.formation.Close();
  EXPECT_FALSE(IsCandidate(closing));
}

TEST(Formation, ANodeWhoseFoundingHasFailedLetsTheOthersTry) {
  Replica replica;
  EXPECT_EQ(replica.Pass(20), "found start-over");
  EXPECT_FALSE(IsCandidate(replica));
  EXPECT_EQ(replica.Pass(5), "found");
}

// Returns the only voter of a group. `starved` of its `replicas` have received almost nothing.
Replica OnlyVoterWith(const std::set<std::string>& replicas, size_t starved) {
  Replica replica;
  EXPECT_EQ(replica.Pass(3), "found");
  replica.node = {.is_open = true,
                  .lineage = {7},
                  .is_master = true,
                  .confirmed_at = MonoTime::InfiniteFuture()};
  EXPECT_EQ(replica.Pass(60), "attach");
  replica.node.replicas = replicas;
  replica.node.starved_replicas = starved;
  return replica;
}

TEST(Formation, TheOnlyVoterStartsOverIfSeveralNodesCannotCopyFromIt) {
  Replica replica = OnlyVoterWith({"a", "b"}, 2);
  EXPECT_EQ(replica.Pass(9), "");
  const InnerNodeFacts connected = replica.node;
  replica.node.replicas = {};
  replica.node.starved_replicas = 0;
  EXPECT_EQ(replica.Pass(1), "");
  replica.node = connected;
  EXPECT_EQ(replica.Pass(2), "start-over");
  EXPECT_THAT(replica.warnings, ::testing::Contains(HasSubstr("failed to copy from it")));
  replica.peers = {{"a", Says({51})}, {"b", Says({52})}};
  replica.Pass(15);
  EXPECT_FALSE(IsCandidate(replica));
}

TEST(Formation, ReplicasThatWereStarvedLongAgoDoNotCountAgainstTheOnlyVoter) {
  Replica replica = OnlyVoterWith({"a", "b"}, 2);
  EXPECT_EQ(replica.Pass(9), "");
  const InnerNodeFacts connected = replica.node;
  replica.node.replicas = {};
  replica.node.starved_replicas = 0;
  EXPECT_EQ(replica.Pass(10), "");
  replica.node = connected;
  EXPECT_EQ(replica.Pass(9), "");
}

TEST(Formation, AGroupGoesOnBesideStarvedReplicasIfAnotherNodeFollows) {
  EXPECT_EQ(OnlyVoterWith({"a"}, 1).Pass(60), "");
  EXPECT_EQ(OnlyVoterWith({"a", "b", "c"}, 2).Pass(60), "");

  Replica one_of_several_voters = OnlyVoterWith({"a", "b"}, 2);
  one_of_several_voters.is_confirmed = true;
  EXPECT_EQ(one_of_several_voters.Pass(60), "");
}

TEST(Formation, AGroupStartsOverIfMostListedAddressesStayStrangers) {
  const sentinel::AskResult copies =
      Says({.id = 51, .has_group = true, .member_of = {7}, .short_lease = {}, .long_lease = {}});
  const struct {
    const char* name;
    Peers peers;
    double lease;  // 0 if it does not end.
  } cases[] = {
      {"half are silent", {{"a", Silent()}}, 0},
      {"most are silent", {{"a", Silent()}, {"b", Silent()}}, 60},
      {"most close connections", {{"a", Closes()}, {"b", Closes()}}, 600},
      {"most have no group", {{"a", Says({51})}, {"b", Says({52})}}, 60},
      {"most have another group", {{"a", InLineage(8)}, {"b", InLineage(8)}}, 60},
      {"most refuse", {{"a", Refuses()}, {"b", Refuses()}}, 600},
      {"one is silent, one refuses", {{"a", Silent()}, {"b", Refuses()}}, 600},
      {"most are vacant", {{"127.0.0.1:1", Refuses()}, {"127.0.0.1:2", Refuses()}}, 0},
      {"one copies", {{"a", copies}, {"b", Silent()}}, 0},
  };
  for (const auto& [name, peers, lease] : cases) {
    Replica replica = OnlyVoterWith({}, 0);
    replica.peers = peers;
    EXPECT_EQ(replica.Pass(lease == 0 ? 700 : lease - 2.5), "") << name;
    EXPECT_GT(replica.lease_end, replica.now) << name;
    if (lease == 0) continue;
    EXPECT_EQ(replica.Pass(2.5).substr(0, 10), "start-over") << name;
    EXPECT_THAT(replica.warnings, ::testing::Contains(HasSubstr("outside its group"))) << name;
  }
}

TEST(Formation, GoodSurveysRenewAnOutnumberedGroupsLeaseInFullOnlyAfterThirtySeconds) {
  for (const double life : {28, 34}) {
    Replica replica = OnlyVoterWith({}, 0);
    replica.peers = {{"a", Silent()}, {"b", Silent()}};
    ASSERT_EQ(replica.Pass(55), "");
    replica.listing.own = 2;
    ASSERT_EQ(replica.Pass(life), "");
    replica.listing.own = 1;
    EXPECT_EQ(replica.Pass(90 - 55 - life), life < 30 ? "start-over" : "");
  }
}

TEST(Formation, WhileTheNameFailsOneSilentAddressEndsTheLease) {
  Replica replica = OnlyVoterWith({}, 0);
  replica.listing.is_outdated = true;
  replica.peers = {{"a", InLineage(7)}};
  EXPECT_EQ(replica.Pass(100), "");
  replica.peers = {{"b", Silent()}};
  EXPECT_EQ(replica.Pass(55), "");
  EXPECT_THAT(replica.warnings, ElementsAre(HasSubstr("does not resolve")));
  EXPECT_EQ(replica.Pass(5), "start-over");
}

TEST(Formation, OnlyANodeInAGroupJudgesByTheLastAnswerOfAFailingName) {
  EXPECT_TRUE(OnlyVoterWith({}, 0).last_query.keeps_last_answers);
  Replica local;
  local.Pass(1);
  EXPECT_FALSE(local.last_query.keeps_last_answers);
}

TEST(Formation, APauseCountsAgainstTheLeaseEvenBeforeTheNextTick) {
  Replica replica = OnlyVoterWith({}, 0);
  replica.now = replica.now + absl::Seconds(55);
  EXPECT_EQ(replica.Pass(10), "");
  replica.now = replica.now + absl::Seconds(60);
  EXPECT_LE(replica.lease_end, replica.now);
  EXPECT_EQ(replica.note().short_lease, absl::ZeroDuration());
  EXPECT_EQ(replica.Pass(0.1), "start-over");
}

TEST(Formation, AMasterWithACappedAnswerCountsWhatItsReplicasNameServersList) {
  Replica replica = OnlyVoterWith({"advertised", "omitted"}, 0);
  PeerNote note{.id = 51, .has_group = true, .lineage = {7}, .short_lease = {}};
  note.listed = {"x", "y", "z"};
  replica.peers = {{"advertised", Says(note)}};
  replica.listing.answer = {"advertised"};
  EXPECT_EQ(replica.Pass(57), "");
  EXPECT_THAT(replica.Pass(6), StartsWith("start-over"));
}

TEST(Formation, AClosingMasterStillRenewsTheLeaseForAReplicaThatCopies) {
  Replica replica = OnlyVoterWith({"a"}, 0);
  replica.formation.Close();
  replica.Pass(100);
  EXPECT_GT(replica.note().short_lease, absl::Seconds(55));
  EXPECT_TRUE(replica.formation.DelaysClose(replica.node));
}

TEST(Formation, ANewNodeWaitsForAFoundingThatWasDecidedWithoutIt) {
  Replica replica{{{"a", Says({.id = 51, .vote = kOwnId})}}};
  EXPECT_EQ(replica.Pass(1.4), "");
  EXPECT_EQ(replica.note().vote, 0u);
  replica.peers["a"] = InLineage(7);
  EXPECT_EQ(replica.Pass(1), "join(a)");
}

TEST(Formation, ANodeVotesForAnotherCandidateOnlyAfterItsFormerVoteHasExpired) {
  Replica replica{{{"a", Says({49})}}};
  replica.Pass(2);
  ASSERT_EQ(replica.note().vote, 49u);
  replica.peers["b"] = Says({48});
  replica.Pass(1.5);
  EXPECT_EQ(replica.note().vote, 0u);
  replica.Pass(1);
  EXPECT_EQ(replica.note().vote, 48u);
}

// Returns how many of four replicas found a group within 15 seconds. Replica 0 has the lowest id,
// starts after `delay`, and cannot reach replica 1.
int FoundersWithALateReplica(absl::Duration delay) {
  std::vector<Replica> replicas;
  for (const uint64_t id : {1, 2, 3, 4}) {
    const MonoTime start = MonoTime{1} + (id == 1 ? delay : absl::ZeroDuration());
    replicas.push_back({.now = start, .formation = {id, start}});
  }
  for (MonoTime now{1}; now < MonoTime{} + absl::Seconds(15); now = now + Formation::kTick) {
    for (size_t i = 0; i < replicas.size(); ++i) {
      for (size_t peer = 0; peer < replicas.size(); ++peer) {
        if (peer == i || replicas[peer].now > now + Formation::kTick) continue;
        replicas[i].listing.others.insert(std::to_string(peer));
        if (i + peer != 1) replicas[i].peers[std::to_string(peer)] = Says(replicas[peer].note());
      }
      if (replicas[i].now != now || replicas[i].Pass(0.1) != "found") continue;
      replicas[i].node.lineage = {7};
      replicas[i].is_confirmed = true;
    }
  }
  return std::ranges::count(
      replicas, 1u, [](const Replica& each) { return each.formation.counters().foundings; });
}

TEST(Formation, OneGroupIsFoundedWheneverAReplicaStartsBehindACutLink) {
  for (int ticks = 0; ticks < 80; ++ticks)
    EXPECT_EQ(FoundersWithALateReplica(ticks * Formation::kTick), 1) << ticks;
}

TEST(Formation, ALongFullSyncIsNoReasonToStartOverOrToWarn) {
  Replica replica{{{"a", InLineage(7)}}};
  ASSERT_EQ(replica.Pass(1), "join(a)");
  replica.node.follows_quorum = true;
  EXPECT_EQ(replica.Pass(600), "");
  EXPECT_THAT(replica.warnings, IsEmpty());
}

TEST(Formation, AnOutageThatTheSentinelNoticesLateCountsFromTheLastConfirmation) {
  const struct {
    bool is_voter, is_catching_up;
    double seconds_left;
  } cases[] = {{false, false, 5}, {false, true, 10}, {true, false, 10}};
  for (const auto& [is_voter, is_catching_up, seconds_left] : cases) {
    Replica replica;
    replica.BecomeMemberOf(7);
    replica.peers = {{"a", Silent()}};
    replica.is_confirmed = false;
    replica.node.follows_quorum = true;
    replica.node.is_voter = is_voter;
    replica.node.is_catching_up = is_catching_up;
    EXPECT_EQ(replica.Pass(7), "");
    replica.node.follows_quorum = replica.node.is_catching_up = false;
    EXPECT_EQ(replica.Pass(seconds_left - 0.1), "");
    EXPECT_EQ(replica.Pass(0.1), "start-over");
  }
}

TEST(Formation, APauseOfTheProcessIsNoReasonToStartOver) {
  Replica replica;
  replica.BecomeMemberOf(7);
  replica.is_confirmed = false;
  replica.now = replica.now + absl::Seconds(50);
  EXPECT_FALSE(replica.note().lineage) << "the group may have ended meanwhile";
  replica.Pass(0.1);
  EXPECT_FALSE(replica.note().lineage);
  EXPECT_EQ(replica.Pass(5), "");
}

TEST(Formation, ANodeThatCannotJoinOrOpenTriesAgain) {
  Replica replica{{{"a", InLineage(7)}}};
  EXPECT_EQ(replica.Pass(11), "join(a) start-over join(a)");
  Replica unopened{.peers = {{"a", Silent()}}, .node = {}};
  EXPECT_EQ(unopened.Pass(30), "start-over");
}

TEST(Formation, ANodeThatReturnsToItsLineageClearsNothing) {
  Replica replica;
  replica.BecomeMemberOf(7);
  replica.LoseGroup();
  replica.BecomeMemberOf(7);
  EXPECT_EQ(replica.formation.counters().restarts, 1u);
}

TEST(Formation, ANodeMergesIntoALowerLineageAndServesItOnlyAfterTheClear) {
  Replica replica;
  replica.BecomeMemberOf(7);
  replica.peers["b"] = InLineage(8);
  EXPECT_EQ(replica.Pass(5), "");
  replica.peers["b"] = InLineage(6);
  EXPECT_EQ(replica.Pass(3), "join(b) clear");
  EXPECT_EQ(replica.formation.counters().merges, 1u);
  EXPECT_EQ(replica.ArriveIn(6), "");
  replica.formation.OnCleared(replica.clear, std::nullopt, replica.now);
  EXPECT_EQ(replica.Pass(1), "clear");
  EXPECT_TRUE(replica.formation.DelaysClose(replica.node));

  replica.formation.OnCleared(replica.clear, replica.node.epoch, replica.now);
  replica.is_confirmed = false;
  EXPECT_EQ(replica.Pass(1), "") << "the node's own data may lack the clear";
  EXPECT_EQ(replica.ArriveIn(6), "attach");
}

TEST(Formation, AMergeClearsBeforeTheCopyAndAgainOnlyUnderAnotherMaster) {
  const Epoch first{1, {0xa}}, other{1, {0xb}};
  for (const Epoch& at_arrival : {first, other}) {
    Replica replica;
    replica.BecomeMemberOf(7);
    replica.peers["b"] = InLineage(6);
    EXPECT_EQ(replica.Pass(3), "join(b) clear");
    replica.formation.OnCleared(replica.clear, first, replica.now);
    replica.node.follows_quorum = replica.node.is_catching_up = true;
    EXPECT_EQ(replica.Pass(60), "");
    EXPECT_FALSE(replica.formation.owes_clear());
    replica.node.epoch = at_arrival;
    EXPECT_EQ(replica.ArriveIn(6), at_arrival == first ? "attach" : "clear");
  }
}

TEST(Formation, ANodeThatKeepsFailingToJoinClearsTheGroupOnce) {
  Replica replica;
  replica.BecomeMemberOf(7);
  replica.peers = {{"b", InLineage(6)}};
  EXPECT_EQ(replica.Pass(3), "join(b) clear");
  replica.formation.OnCleared(replica.clear, Epoch{1, {0xa}}, replica.now);
  EXPECT_EQ(replica.Pass(22), "start-over join(b) start-over join(b)");
}

TEST(Formation, ANodeThatClosesInItsCopyClearsAgainUnderAnotherMaster) {
  Replica replica;
  replica.BecomeMemberOf(7);
  replica.peers = {{"b", InLineage(6)}};
  EXPECT_EQ(replica.Pass(3), "join(b) clear");
  replica.formation.OnCleared(replica.clear, Epoch{1, {0xa}}, replica.now);
  replica.node.epoch = {1, {0xb}};
  EXPECT_EQ(replica.Pass(1), "");
  replica.formation.Close();
  EXPECT_TRUE(replica.formation.DelaysClose(replica.node));
  EXPECT_EQ(replica.Pass(1), "clear");
}

TEST(Formation, ASettledNodeAsksOnlyAddressesOutsideItsGroup) {
  Replica replica;
  replica.BecomeMemberOf(7);
  replica.node.is_master = true;
  replica.node.replicas = {"advertised"};
  replica.Pass(5);
  replica.probes = 0;
  replica.peers["a"] = InLineage(6);
  EXPECT_EQ(replica.Pass(60), "");
  EXPECT_EQ(replica.probes, 0);
  replica.node.replicas.clear();
  EXPECT_EQ(replica.Pass(3), "join(a) clear");
}

Peers NinetyNine(const sentinel::AskResult& answer) {
  Peers peers;
  for (int i = 0; i < 99; ++i) peers[std::to_string(i)] = answer;
  return peers;
}

TEST(Formation, InAFleetOfAHundredANodeJoinsAfterTwoProbes) {
  Replica replica{NinetyNine(InLineage(7))};
  EXPECT_THAT(replica.Pass(0.2), HasSubstr("join"));
  EXPECT_EQ(replica.probes, 2);
}

TEST(Formation, InAFleetOfAHundredANodeThatHasAwaitedTheNameServerJoinsAfterTwoProbes) {
  Replica replica{{}, {.failures = {"no answer yet"}, .is_resolving = true}};
  replica.Pass(1);
  replica.peers = NinetyNine(InLineage(7));
  replica.listing = {.own = 1};
  EXPECT_THAT(replica.Pass(0.4), HasSubstr("join"));
  EXPECT_EQ(replica.probes, 2);
}

TEST(Formation, InAFleetOfAHundredAMajorityFoundsAGroupAfterItsWait) {
  Replica replica;
  for (int i = 0; i < 99; ++i) {
    const std::string address = std::to_string(100 + i);
    if (i % 2 == 0) replica.peers[address] = Elector(51 + i);
    replica.listing.others.insert(address);
  }
  EXPECT_EQ(replica.Pass(120), "");
  EXPECT_THAT(replica.warnings.back(), HasSubstr("no answer; and 41 more)"));
  EXPECT_EQ(replica.Pass(10), "found");
}

// The group's master has last renewed the lease 30 seconds before this node joins.
TEST(Formation, InAFleetOfAHundredNeitherAJoinNorANewMasterExtendsTheLease) {
  for (const bool becomes_master : {false, true}) {
    Replica replica;
    PeerNote note{.id = 99, .has_group = true, .lineage = {7}, .short_lease = absl::Seconds(30)};
    replica.peers = {{"a", Says(note)}};
    ASSERT_EQ(replica.Pass(0.2), "join(a)");
    note.short_lease = {};
    replica.peers = NinetyNine(Silent());
    for (int i = 0; i < 49; ++i) replica.peers[std::to_string(i)] = Says(note);
    replica.peers["new"] = Silent();
    ASSERT_EQ(replica.ArriveIn(7), "attach");
    replica.node.is_master = becomes_master;
    EXPECT_EQ(replica.Pass(29.7), "");
    EXPECT_EQ(replica.Pass(0.1), "start-over");
  }
}

TEST(Formation, InAFleetOfAHundredAReplicaCopiesTheLeaseFromItsMaster) {
  Replica replica;
  replica.BecomeMemberOf(7);
  replica.peers = NinetyNine(Silent());
  replica.peers["master"] = InLineage(7);
  replica.unlisted = {"master"};
  replica.node.master_address = "master";
  EXPECT_EQ(replica.Pass(200), "");
  EXPECT_GT(replica.lease_end - replica.now, absl::Seconds(50));
}

TEST(Formation, InAFleetOfAHundredANodeVotesOnlyAfterItHasAskedAll) {
  for (int member = 0; member < 99; ++member) {
    Replica replica{NinetyNine(Says({49}))};
    replica.peers[std::to_string(member)] = InLineage(7);
    for (int ticks = 0; replica.Pass(0.1).empty(); ++ticks) {
      ASSERT_EQ(replica.note().vote, 0u);
      ASSERT_LT(ticks, 50);
    }
  }
}

TEST(Formation, InAFleetOfAHundredANodeWithoutAGroupAsksEveryTwoSeconds) {
  Replica replica{NinetyNine(Says({49}))};
  replica.Pass(5);
  EXPECT_EQ(replica.note().vote, 49u);
  replica.probes = 0;
  replica.Pass(10);
  EXPECT_EQ(replica.probes, 5 * 99);
}

TEST(Formation, InAFleetOfAHundredALateAnswerHalvesTheProbesButALateFailureDoesNot) {
  for (const bool is_answer : {false, true}) {
    Replica replica{NinetyNine(Says({49}))};
    replica.Pass(5);
    replica.formation.OnProbed(/*request=*/1, "0", is_answer ? Says({49}) : Silent());
    replica.probes = 0;
    replica.Pass(20);
    EXPECT_EQ(replica.probes, (is_answer ? 5 : 10) * 99);
    EXPECT_EQ(replica.note().vote, 49u);
  }
}

TEST(Formation, InAFleetOfAHundredAMajorityThatBacksOffKeepsItsWait) {
  Replica replica{NinetyNine(Silent())};
  for (int i = 0; i < 50; ++i) replica.peers[std::to_string(i)] = Elector(51 + i);
  replica.Pass(1);
  replica.formation.OnProbed(/*request=*/1, "0", Elector());
  EXPECT_EQ(replica.Pass(119), "");
  EXPECT_EQ(replica.Pass(15), "found");
}

TEST(Formation, InAFleetOfAHundredHearsayOutlastsTwoSurveysOfANodeThatBacksOff) {
  Replica replica{NinetyNine(Says({49}))};
  replica.peers["0"] = Says({.id = 49, .listed = {"heard"}});
  replica.Pass(1);
  replica.formation.OnProbed(/*request=*/1, "0", Says({49}));
  replica.Pass(10);
  for (replica.probes = 0; replica.probes == 0;) replica.Pass(0.1);
  replica.peers["0"] = Says({49});
  replica.Pass(9);
  EXPECT_THAT(replica.last_query.more, ElementsAre("heard"));
  replica.Pass(4);
  EXPECT_THAT(replica.last_query.more, IsEmpty());
}

TEST(Formation, InAFleetOfAHundredAMemberAsksInTurnAndStillFindsAnotherGroup) {
  for (int other = 0; other < 99; other += 7) {
    Replica replica;
    replica.BecomeMemberOf(7);
    replica.peers = NinetyNine(InLineage(7));
    replica.peers[std::to_string(other)] = InLineage(6);
    std::string done;
    for (int surveys = 0; surveys <= 50 && done.empty(); ++surveys) {
      replica.probes = 0;
      done = replica.Pass(2);
      ASSERT_LE(replica.probes, done.empty() ? 2 : 4);
    }
    EXPECT_EQ(done, "join(" + std::to_string(other) + ") clear");
  }
}

TEST(Formation, ANodeSaysWhyTheMasterRefusesIt) {
  Replica replica{{{"a", InLineage(7)}}};
  ASSERT_EQ(replica.Pass(1), "join(a)");
  replica.node.refusal = "the group is full";
  EXPECT_EQ(replica.Pass(10), "start-over join(a)");
  EXPECT_THAT(replica.warnings, ElementsAre(HasSubstr("is full"), HasSubstr("is full")));
}

TEST(Formation, AClosingNodeFoundsNothingAndInvitesNobody) {
  Replica alone, member;
  alone.formation.Close();
  EXPECT_EQ(alone.Pass(5), "");
  member.BecomeMemberOf(7);
  member.formation.Close();
  EXPECT_THAT(member.note().Encode(), StartsWith("cache-node 50 1 0 0 7 "));
}

TEST(InnerNodeFacts, ANodeInAFullSyncFollowsAQuorum) {
  replication::ReplicatorStatus status;
  status.view.healthy = true;
  EXPECT_FALSE(InnerNodeFacts::Of(status, {}, /*reaches_quorum=*/true).follows_quorum);
  status.syncing = true;
  EXPECT_TRUE(InnerNodeFacts::Of(status, {}, /*reaches_quorum=*/true).follows_quorum);
}

TEST(PeerNote, HasItsFieldsInOrderAndNeedsThemAll) {
  PeerNote note{5, true, {7}, 3, {8}, absl::Seconds(1), absl::Seconds(2), true, {}, {"a:1"}};
  EXPECT_EQ(note.Encode(), "cache-node 5 1 7 3 8 1000 2000 1 a:1");
  EXPECT_EQ(PeerNote::Decode(note.Encode()), note);
  note.registry.emplace(absl::Seconds(3), 9);
  EXPECT_EQ(note.Encode(), "cache-node 5 1 7 3 8 1000 2000 1 registry=3000/9 a:1");
  EXPECT_EQ(PeerNote::Decode(note.Encode()), note);
  EXPECT_FALSE(PeerNote::Decode("cache-node 5 1 7 3 8 1000 2000"));
}

TEST(PeerNote, NodesPassOnDifferentPartsOfALongAnswer) {
  PeerNote note;
  for (int i = 0; i < 48; ++i) note.listed.push_back("192.0.2." + std::to_string(i) + ":7001");
  std::set<std::string> all;
  for (note.id = 0; note.id < 48; note.id += 16) {
    EXPECT_LE(note.Encode().size(), 512u);
    const PeerNote read = PeerNote::Decode(note.Encode()).value();
    all.insert(read.listed.begin(), read.listed.end());
  }
  EXPECT_THAT(all, ::testing::UnorderedElementsAreArray(note.listed));
}

TEST(PeerNames, ANameThatStopsResolvingListsNobodyOrItsLastAnswer) {
  absl::StatusOr<std::vector<std::string>> answer =
      std::vector<std::string>{"192.0.2.1:7001", "192.0.2.2:7001"};
  replication::Resolver resolver([&](const auto&, auto found) { found(answer); });
  PeerNames names({.peers = {"shop:7001"}, .listen = "127.0.0.1:1", .advertise = "192.0.2.2:7001"},
                  resolver);
  EXPECT_EQ(names.List({}, {}).own, 1u);
  EXPECT_THAT(names.List({}, {}).others, ElementsAre("192.0.2.1:7001"));
  answer = absl::UnavailableError("SERVFAIL");
  const PeerListing last = names.List({.keeps_last_answers = true}, MonoTime{} + absl::Seconds(2));
  EXPECT_EQ(last.own, 1u);
  EXPECT_THAT(last.others, ElementsAre("192.0.2.1:7001"));
  EXPECT_THAT(last.failures, IsEmpty());
  EXPECT_TRUE(last.is_outdated);
  EXPECT_THAT(last.answer, IsEmpty()) << "only a present answer is passed on";
  const PeerListing later = names.List({}, MonoTime{} + absl::Seconds(4));
  EXPECT_EQ(later.own, 0u);
  EXPECT_THAT(later.others, IsEmpty());
  EXPECT_THAT(later.failures, ElementsAre(HasSubstr("SERVFAIL")));
  EXPECT_THAT(names.List({.keeps_last_answers = true}, MonoTime{} + absl::Seconds(6)).others,
              IsEmpty())
      << "the node's next group does not inherit the old answer";
}

TEST(PeerNames, TheListIsNotOutdatedWhileAnotherNameResolves) {
  bool has_stopped = false;
  replication::Resolver resolver([&](const std::string& address, const auto& found) {
    if (has_stopped && address.starts_with("b")) return found(absl::NotFoundError("no such name"));
    found(std::vector<std::string>{address.starts_with("b") ? "192.0.2.2:1" : "192.0.2.1:1"});
  });
  PeerNames names({.peers = {"a:1", "b:1"}, .listen = "127.0.0.1:1", .advertise = "192.0.2.1:1"},
                  resolver);
  names.List({}, {});
  has_stopped = true;
  const PeerListing last = names.List({.keeps_last_answers = true}, MonoTime{} + absl::Seconds(2));
  EXPECT_THAT(last.others, ElementsAre("192.0.2.2:1"));
  EXPECT_FALSE(last.is_outdated);
}

TEST(PeerNames, ANameIsResolvingUntilItsFirstLookUpEndsOrHangs) {
  replication::Resolver::Found answer;
  replication::Resolver resolver([&](const auto&, auto found) { answer = found; });
  PeerNames names({.peers = {"shop:7001"}}, resolver);
  EXPECT_TRUE(names.List({}, MonoTime{1}).is_resolving);
  EXPECT_FALSE(names.List({}, MonoTime{1} + absl::Seconds(8)).is_resolving);
  answer(absl::NotFoundError("no such name"));
  EXPECT_FALSE(names.List({}, MonoTime{1} + absl::Seconds(9)).is_resolving);
}

TEST(PeerNames, AnAddressThatWasOnlyHeardIsListedButNotPassedOn) {
  replication::Resolver resolver([&](const auto&, auto found) {
    found(std::vector<std::string>{"192.0.2.1:1", "127.0.1.1:1"});
  });
  PeerNames names({.peers = {"shop:1"}, .listen = "127.0.0.1:1", .advertise = "192.0.2.2:1"},
                  resolver);
  const PeerListing listing = names.List(
      {.more = {"192.0.2.2:1", "192.0.2.3:1", "127.0.0.9:1", "name:1", "unix:/a", "word", ""}}, {});
  EXPECT_EQ(listing.own, 1u);
  EXPECT_FALSE(listing.answer_has_own);
  EXPECT_THAT(listing.others, ElementsAre("127.0.1.1:1", "192.0.2.1:1", "192.0.2.3:1"));
  EXPECT_THAT(listing.answer, ElementsAre("192.0.2.1:1"));
}

TEST(PeerNames, AnOldAnswerExpiresWhileTheNameServerHangs) {
  replication::Resolver resolver([is_first = true](const auto&, auto found) mutable {
    if (std::exchange(is_first, false)) found(std::vector<std::string>{"127.0.0.1:7001"});
  });
  PeerNames names({.peers = {"shop:7001"}}, resolver);
  for (const int second : {0, 2, 8, 10})
    EXPECT_EQ(names.List({}, MonoTime{} + absl::Seconds(second)).own, second < 10) << second;
  EXPECT_FALSE(names.HasLost("127.0.0.2:7001"));
  EXPECT_TRUE(names.HasLost("203.0.113.9:7001"));
}

TEST(CacheNodeOptions, ErrorsNameTheOption) {
  const std::string secret(16, 's');
  const std::pair<CacheNodeOptions, std::string> cases[] = {
      {{}, "OK"},
      {{.group = "g", .peers = {"localhost:1"}}, "OK"},
      {{.group = "g", .peers = {"[2001:db8::1]:1"}, .secret = secret}, "OK"},
      {{.group = "g", .peers = std::vector<std::string>(256, "localhost:1")}, "OK"},
      {{.group = "g", .peers = std::vector<std::string>(257, "localhost:1")}, "up to 256"},
      {{.group = "g", .peers = {"shop:1"}}, "FAILED_PRECONDITION: protected mode"},
      {{.peers = {"shop:1"}, .secret = secret}, "group is"},
      {{.group = "g", .peers = {"shop"}}, "peers[] is"},
      {{.group = "g", .peers = {"2001:db8::1"}}, "peers[] is"},
      {{.group = "g", .peers = {"a:1", "a:2"}}, "listen is"},
      {{.group = "g", .peers = {"a:1"}, .listen = "a:1"}, "not a host name"},
      {{.group = "g"}, "INVALID_ARGUMENT: peers is empty"},
      {{.secret = secret}, "peers is empty"},
      {{.second_secret = secret}, "peers is empty"},
      {{.secret = "short"}, "16 to 1024 bytes"},
      {{.max_memory = 0}, "max_memory is"},
      {{.registry_lease = absl::Seconds(4)}, "5s to 1h"},
  };
  for (const auto& [options, text] : cases)
    EXPECT_THAT(options.Validate().ToString(), HasSubstr(text));
}

}  // namespace
}  // namespace vigil::formation_test
