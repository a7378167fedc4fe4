#include "replication/core/handshake.h"

#include <functional>

#include "gtest/gtest.h"
#include "tests/replication/core/core_test_values.h"

namespace vigil::replication {
namespace {

// "a" is the master of epoch 3, which begins at index 20. The log of "b" ends at 25.
MemberState MasterState() { return Formed("a", H({{1, 1}, {3, 20}}), E(3)); }

HandshakeFacts FactsOf(const MemberState& state) {
  return {.state = state, .is_master = true, .epoch = E(3), .last_index = 30, .log_holds_from = 1};
}

Hello HelloOfB() {
  return {.group = "g",
          .name = "b",
          .id = IdOf("b"),
          .lineage = kLineage,
          .epoch = E(3),
          .position = {E(3), 25},
          .history = H({{1, 1}, {3, 20}}),
          .nonce = 77,
          .formed = true};
}

TEST(Handshake, RefusesIneligibleReplicas) {
  struct Case {
    const char* why;  // a part of the refusal
    std::function<void(Hello&, HandshakeFacts&)> change;
  };
  const Case cases[] = {
      {"protocol 6 does not work", [](Hello& h, auto&) { h.protocol = 6; }},
      {"cannot be mixed", [](Hello& h, auto&) { h.protocol = kProtocol + 2; }},
      {"knows 'b' at b:1, not at b:2", [](Hello& h, auto&) { h.address = "b:2"; }},
      {"group 'other'", [](Hello& h, auto&) { h.group = "other"; }},
      {"cannot follow itself", [](Hello& h, auto&) { h.id = IdOf("a"); }},
      {"not master", [](auto&, HandshakeFacts& f) { f.is_master = false; }},
      {"not master of epoch 2", [](Hello& h, auto&) { h.epoch = E(2); }},
      {"not master of epoch 3", [](Hello& h, auto&) { h.epoch = E(3, NodeId{1}); }},
      {"another lineage", [](Hello& h, auto&) { h.lineage = Lineage{5}; }},
      {"ends at 25 and had acknowledged 26", [](auto&, HandshakeFacts& f) { f.acknowledged = 26; }},
  };
  for (const Case& c : cases) {
    const MemberState state = MasterState();
    Hello hello = HelloOfB();
    HandshakeFacts facts = FactsOf(state);
    c.change(hello, facts);
    const auto answer = DecideHandshake(hello, facts);
    const Refused* refused = std::get_if<Refused>(&answer);
    ASSERT_NE(refused, nullptr) << c.why;
    EXPECT_NE(refused->why.find(c.why), std::string::npos) << refused->why;
    EXPECT_EQ(refused->promise, IsOfThisGroup(hello, state) ? E(3) : Epoch{}) << c.why;
  }
}

TEST(Handshake, AReplicaThatMayHaveLostAcknowledgedRecordsMayFollow) {
  const MemberState state = MasterState();
  HandshakeFacts facts = FactsOf(state);
  facts.acknowledged = 26;
  Hello hello = HelloOfB();
  hello.formed = false;
  EXPECT_TRUE(std::holds_alternative<Welcome>(DecideHandshake(hello, facts)));
}

// Such a node does not count until a configuration names it.
TEST(Handshake, ANodeOutsideTheConfigurationMayFollow) {
  const MemberState state = MasterState();
  Hello stranger = HelloOfB();
  stranger.name = "z";
  stranger.id = NodeId{99};
  Hello wiped = HelloOfB();
  wiped.id = NodeId{99};
  wiped.lineage = {};
  wiped.history = {};
  wiped.position = {};
  for (const Hello& hello : {stranger, wiped}) {
    const auto answer = DecideHandshake(hello, FactsOf(state));
    EXPECT_TRUE(std::holds_alternative<Welcome>(answer)) << hello.name;
  }
}

TEST(Handshake, AFullGroupRefusesAJoiningNodeButNeverAMember) {
  const MemberState state = MasterState();
  Hello joining = HelloOfB();
  joining.name = "z";
  joining.id = NodeId{99};
  HandshakeFacts facts = FactsOf(state);
  facts.nodes_max = 10;
  facts.other_followers = 8;
  EXPECT_TRUE(std::holds_alternative<Welcome>(DecideHandshake(joining, facts)));
  facts.other_followers = 9;
  EXPECT_TRUE(std::holds_alternative<Welcome>(DecideHandshake(HelloOfB(), facts)));
  EXPECT_TRUE(std::holds_alternative<Welcome>(DecideHandshake(joining, facts))) << "it returns";
  joining.lineage = {};
  const auto answer = DecideHandshake(joining, facts);
  ASSERT_TRUE(std::holds_alternative<Refused>(answer));
  EXPECT_TRUE(std::get<Refused>(answer).why.starts_with("the group is full: it has 10 nodes"));
}

TEST(Handshake, AFullSyncResumesFromDataStagedFromThisMaster) {
  struct Case {
    const char* what;
    bool resumed;
    std::function<void(Hello&, HandshakeFacts&)> change;
  };
  const Case cases[] = {
      {"as it is", true, [](auto&, auto&) {}},
      {"with a tail, too", true,
       [](Hello& h, HandshakeFacts& f) {
         h.position = {E(2), 15};
         h.history = H({{1, 1}, {2, 10}});
         f.log_holds_from = 1;
       }},
      {"of an earlier epoch", false, [](Hello& h, auto&) { h.staged->epoch = E(2); }},
      {"of another leader's", false, [](Hello& h, auto&) { h.staged->epoch = E(3, NodeId{1}); }},
      {"the log is gone", false, [](auto&, HandshakeFacts& f) { f.log_follows_staged = false; }},
      {"ahead of the master", false, [](Hello& h, auto&) { h.staged->last = 31; }},
      {"nothing", false, [](Hello& h, auto&) { h.staged.reset(); }},
  };
  for (const Case& c : cases) {
    SCOPED_TRACE(c.what);
    const MemberState state = MasterState();
    Hello hello = HelloOfB();
    hello.position = {E(1), 5};
    hello.history = H({{1, 1}});
    hello.staged = StagedSync{.epoch = E(3), .last = 28};
    HandshakeFacts facts = FactsOf(state);
    facts.log_holds_from = 20;
    facts.log_follows_staged = true;
    c.change(hello, facts);
    const auto answer = DecideHandshake(hello, facts);
    const Welcome* welcome = std::get_if<Welcome>(&answer);
    ASSERT_NE(welcome, nullptr);
    EXPECT_TRUE(welcome->full);
    EXPECT_EQ(welcome->resumed, c.resumed);
    if (c.resumed) {
      EXPECT_EQ(welcome->from, 28u);
    }
  }
}

TEST(Handshake, AReplicaThatCanContinueItsLogNeedsNoStagedData) {
  const MemberState state = MasterState();
  Hello hello = HelloOfB();
  hello.staged = StagedSync{.epoch = E(3), .last = 28};
  HandshakeFacts facts = FactsOf(state);
  facts.log_follows_staged = true;
  const auto answer = DecideHandshake(hello, facts);
  EXPECT_FALSE(std::get<Welcome>(answer).full);
  EXPECT_FALSE(std::get<Welcome>(answer).resumed);
}

// Regression test: a replica that dialled a node of another group by mistake took that group's
// promise for one of its own group, and from then on refused its own leaders.
TEST(Handshake, AnotherGroupIsNotToldThePromise) {
  const MemberState state = MasterState();
  Hello hello = HelloOfB();
  hello.group = "other";
  EXPECT_EQ(std::get<Refused>(DecideHandshake(hello, FactsOf(state))).promise, Epoch{});
}

TEST(Handshake, ContinuesAPrefixRewindsATailAndSyncsTheRestInFull) {
  enum Answer { kContinue, kRewind, kFull };
  struct Case {
    const char* why;
    Lineage lineage;
    History history;
    uint64_t last;
    uint64_t held_from;
    Answer answer;
    uint64_t from;
    bool no_rewind = false;
  };
  const Case cases[] = {
      {"level", kLineage, H({{1, 1}, {3, 20}}), 30, 1, kContinue, 30},
      {"level, and nothing else is held", kLineage, H({{1, 1}, {3, 20}}), 30, 31, kContinue, 30},
      {"behind", kLineage, H({{1, 1}, {3, 20}}), 25, 26, kContinue, 25},
      {"missed the epoch", kLineage, H({{1, 1}}), 19, 1, kContinue, 19},
      {"welcomed to an epoch that left nothing", kLineage, H({{1, 1}, {2, 20}}), 19, 1, kContinue,
       19},
      {"new", Lineage{}, {}, 0, 1, kContinue, 0},
      {"new, but the log's start is gone", Lineage{}, {}, 0, 2, kFull, 0},
      {"away for too long", kLineage, H({{1, 1}}), 5, 7, kFull, 5},
      {"the tail of an old master", kLineage, H({{1, 1}}), 22, 20, kRewind, 19},
      {"the tail of a lost epoch", kLineage, H({{1, 1}, {2, 15}}), 18, 1, kRewind, 14},
      {"a tail, away for too long", kLineage, H({{1, 1}, {2, 15}}), 18, 16, kFull, 14},
      {"a tail that cannot be rewound", kLineage, H({{1, 1}, {2, 15}}), 18, 1, kFull, 14, true},
      {"no tail, whatever it can", kLineage, H({{1, 1}}), 19, 1, kContinue, 19, true},
      {"nothing in common", kLineage, H({{2, 1}}), 18, 1, kFull, 0},
      {"ahead of the master in its own epoch", kLineage, H({{1, 1}, {3, 20}}), 31, 1, kRewind, 30},
      {"records without a history", kLineage, {}, 7, 1, kFull, 0},
  };
  for (const Case& c : cases) {
    const MemberState state = MasterState();
    Hello hello = HelloOfB();
    hello.lineage = c.lineage;
    hello.history = c.history;
    hello.position = c.history.PositionAt(c.last);
    hello.no_rewind = c.no_rewind;
    HandshakeFacts facts = FactsOf(state);
    facts.log_holds_from = c.held_from;
    const auto answer = DecideHandshake(hello, facts);
    const Welcome* welcome = std::get_if<Welcome>(&answer);
    ASSERT_NE(welcome, nullptr) << c.why;
    EXPECT_EQ(welcome->full, c.answer == kFull) << c.why;
    EXPECT_EQ(welcome->rewind, c.answer == kRewind) << c.why;
    EXPECT_EQ(welcome->from, c.from) << c.why;
    EXPECT_EQ(welcome->target, 30u);
    EXPECT_EQ(welcome->nonce, 77u);
    EXPECT_EQ(welcome->epoch, E(3));
    EXPECT_EQ(welcome->lineage, kLineage);
    EXPECT_EQ(welcome->history, state.history);
    EXPECT_EQ(welcome->configurations, state.configurations);
  }
}

TEST(Handshake, AnEmptyReplicaTakesASnapshotInsteadOfALongLog) {
  const MemberState state = MasterState();
  const auto is_full = [&](uint64_t replica_last, uint64_t master_last) {
    Hello hello = HelloOfB();
    hello.position = hello.history.PositionAt(replica_last);
    HandshakeFacts facts = FactsOf(state);
    facts.last_index = master_last;
    return std::get<Welcome>(DecideHandshake(hello, facts)).full;
  };
  EXPECT_FALSE(is_full(0, kReplayedMax));
  EXPECT_TRUE(is_full(0, kReplayedMax + 1));
  EXPECT_FALSE(is_full(1, 100 * kReplayedMax));
}

TEST(Handshake, WelcomesTheNextVersion) {
  const MemberState state = MasterState();
  Hello hello = HelloOfB();
  hello.protocol = kProtocol + 1;
  EXPECT_TRUE(std::holds_alternative<Welcome>(DecideHandshake(hello, FactsOf(state))));
}

}  // namespace
}  // namespace vigil::replication
