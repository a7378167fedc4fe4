#include "vigil/server/placement/placement.h"

#include <gtest/gtest.h>

#include <cctype>

namespace vigil::redis::placement_test {
namespace {

using enum Placement::Step::Kind;
using Kind = Placement::Step::Kind;

// A server is a letter, which is also its address. In `members`, a capital has a vote.
ServerFacts Server(const char* name, const char* lineage, const char* master,
                   std::string_view members, uint64_t version = 1) {
  ServerFacts facts{name, name, lineage, master, master, {}, version};
  for (const char letter : members) {
    const std::string member(1, static_cast<char>(std::tolower(letter)));
    facts.members.push_back({member, member,
                             std::isupper(letter) ? MemberKind::kMember
                                                  : MemberKind::kReadReplica});
  }
  return facts;
}

ServerFacts WithKeys(ServerFacts facts) {
  facts.has_keys = true;
  facts.standing.history = History::kYoung;
  return facts;
}

// Or it has unloaded its keys for a full sync.
ServerFacts Flushed(ServerFacts facts) {
  facts.standing.history = History::kYoung;
  return facts;
}

ServerFacts Pending(ServerFacts facts) {
  facts.pending = true;
  return facts;
}

auto Among(std::vector<ServerFacts> others) {
  return [others](const std::string& address) -> std::optional<ServerFacts> {
    for (const ServerFacts& each : others) {
      if (each.address == address) return each;
    }
    return std::nullopt;
  };
}

// Server b, whose file says `replicaof a` unless it is master.
struct Case {
  const char* what;
  ServerFacts own;
  std::vector<ServerFacts> others;
  Kind step;  // the first that is not kStay
  int second = 0;
  Placement::Settings settings = {};
};

void Nothing(Placement&) {}

void Check(void (*happen)(Placement&), std::vector<Case> cases,
           std::optional<Placement::Lead> lead = {}) {
  for (Case& each : cases) {
    const std::string line = each.settings.replicaof =
        each.own.is_master() ? "" : "a";
    Placement placement({"b", "b", line, line}, each.settings);
    placement.OnOpened(each.own.has_history(), {});
    placement.SetDownAfter(absl::Seconds(30));
    happen(placement);
    std::pair<Kind, int> first(Kind::kStay, 0);
    for (int second = 0; second < 60 && first.first == kStay; ++second) {
      const Kind step =
          placement
              .Decide(each.own, second == 0 ? lead : std::nullopt,
                      Among(each.others), MonoTime{} + absl::Seconds(second))
              .kind;
      if (step != kStay) first = {step, second};
    }
    EXPECT_EQ(first, std::pair(each.step, each.second)) << each.what;
  }
}

// clang-format off
const ServerFacts kEmpty = Server("b", "", "", "");
const ServerFacts kAlone = Server("b", "1", "b", "B");
const ServerFacts kReader = Server("b", "1", "a", "Abc"), kLostReader = Server("b", "1", "", "Abc");
const ServerFacts kVoter = Server("b", "1", "a", "ABC"), kLostVoter = Server("b", "1", "", "ABC");
const ServerFacts kOther = Server("c", "2", "c", "C");

TEST(Placement, ReplicaOfNoOne) {
  Check([](Placement& b) { b.OnOrder("", {}, /*watched=*/false); }, {
      {"a voter whose sentinels are gone", kVoter, {}, kFork},
      {"the same, strict", kVoter, {}, kHandOver, 0, {.strict = true}}});
  Check([](Placement& b) { b.OnOrder("", {}); }, {
      {"a master", kAlone, {}, kStay},
      {"empty", kEmpty, {}, kReplace},
      {"a voter", kVoter, {}, kHandOver},
      {"a voter that is cut off", kLostVoter, {}, kTakeOver},
      {"the same, strict", kLostVoter, {}, kRefuse, 0, {.strict = true}},
      {"no vote", kReader, {}, kFork},
      {"nor a disk", kReader, {}, kFork, 0, {.stores = false}},
      {"nor a master", kLostReader, {}, kTakeOver, 0, {.stores = false}}});
}

TEST(Placement, ReplicaOfAnotherServer) {
  Check([](Placement& b) { b.OnOrder("c", {}); }, {
      {"empty", kEmpty, {}, kReplace},
      {"another group", kAlone, {kOther}, kReplace},
      {"it is down", kAlone, {}, kStay},
      {"it is about to yield", kAlone, {Pending(kOther)}, kStay},
      {"its master is", kAlone, {Server("c", "2", "d", "Dc"), Pending(Server("d", "2", "d", "Dc"))}, kStay},
      {"the same master", kVoter, {Server("c", "1", "a", "ABC")}, kStay},
      {"the own replica", Server("b", "1", "b", "BC"), {Server("c", "1", "b", "BC")}, kHandOver},
      {"a new seed", kLostVoter, {Server("c", "1", "c", "ABC")}, kReopen},
      {"a fork", kReader, {Server("c", "1", "c", "C")}, kReplace},
      {"a takeover gets time", kVoter, {Server("c", "1", "c", "C")}, kReplace, 5},
      {"a voter does not wait for ever", kVoter, {}, kRefuse, 11},
      {"a strict one stays", kVoter, {kOther}, kRefuse, 0, {.strict = true}}});
}

TEST(Placement, AStrictVoterLeavesOnlyAfterARecoveryWithoutIt) {
  Check([](Placement& b) { b.OnOrder("a", {}); }, {
      {"recovered", kLostVoter, {Server("a", "1", "a", "A", 2)}, kReplace, 5, {.strict = true}},
      {"a stale master", kLostVoter, {Server("a", "1", "a", "A")}, kRefuse, 5, {.strict = true}}});
}

TEST(Placement, ARealRedisNeverReplacesAServersOwnKeys) {
  const ServerFacts redis{.name = "c", .address = "c", .is_redis = true};
  ServerFacts promoted = kAlone;
  promoted.has_keys = true;
  ServerFacts external_replica = promoted;
  external_replica.source = "a";
  Check([](Placement& b) { b.OnOrder("c", {}); }, {
      {"it founds a group first", kEmpty, {redis}, kReplace},
      {"no keys", kAlone, {redis}, kFollowRedis},
      {"Redis has failed over", external_replica, {redis}, kFollowRedis},
      {"another external replica was promoted", external_replica, {kOther}, kReplace},
      {"keys of its own", promoted, {redis}, kRefuse},
      {"a replica", kReader, {redis}, kRefuse}});
  Check([](Placement& b) { b.OnOrder("", {}); }, {{"NO ONE", external_replica, {}, kLeaveRedis}});
}

TEST(Placement, AFollowerJoinsTheServerThatHasTakenItsRedisPlace) {
  ServerFacts follower = WithKeys(kAlone);
  follower.source = "c";
  follower.source_lost = true;
  Check(Nothing, {
      {"Redis is down", follower, {}, kStay},
      {"Redis is back", follower, {{.name = "c", .address = "c", .is_redis = true}}, kStay},
      {"a server with keys", follower, {WithKeys(kOther)}, kReplace},
      {"a server that was flushed", follower, {Flushed(kOther)}, kReplace},
      {"an empty one", follower, {kOther}, kStay}});
}

TEST(Placement, ALesserMasterStopsBeforeItFollows) {
  const ServerFacts former = WithKeys(Server("c", "2", "c", "BC"));
  Check(Nothing, {
      {"it is empty", kAlone, {former}, kReplaceIfEmpty, 1},
      {"a replica leads to the rival", kAlone, {Server("c", "2", "d", "BCD"), WithKeys(Server("d", "2", "d", "BCD"))}, kReplaceIfEmpty, 1},
      {"the nodes of a lineage get time", kAlone, {WithKeys(Server("c", "1", "c", "C"))}, kReplaceIfEmpty, 11},
      {"a flush is history, too", Flushed(kAlone), {Server("c", "2", "c", "BC")}, kTell},
      {"the other is about to yield", kAlone, {Pending(former)}, kStay},
      {"the other is the lesser", WithKeys(kAlone), {Server("c", "2", "c", "BC")}, kTell},
      {"its master decides", kVoter, {Server("a", "1", "a", "ABC"), former}, kStay}},
      Placement::Lead{"c", /*claimed=*/true});
  Check(Nothing, {
      {"without a claim it looks itself", Server("b", "1", "b", "BC"), {WithKeys(kOther)}, kReplaceIfEmpty, 2},
      {"a stale hint is a stranger", kAlone, {WithKeys(kOther)}, kStay, 0, {.hints = {"b", "c"}}}});
}

TEST(Placement, TheLineInTheFile) {
  const std::vector moved = {Server("a", "2", "d", "Da"), Server("d", "2", "d", "Da")};
  const std::vector moved_with_writes = {WithKeys(moved[0]), WithKeys(moved[1])};
  const ServerFacts wiped = Server("a", "2", "a", "A");
  const auto with = [&](History history) { ServerFacts master = wiped; master.standing.history = history; return master; };
  Check(Nothing, {
      {"it has a master", kReader, moved, kStay},
      {"its master has changed groups", kLostReader, moved, kReplace, 5},
      {"its master was sent to another group", WithKeys(kLostReader), moved_with_writes, kReplace, 5},
      {"a failover comes first", kLostVoter, moved, kReplace, 40},
      {"strict", WithKeys(kLostVoter), moved, kStay, 0, {.strict = true}},
      {"its master is back empty", WithKeys(kLostReader), {wiped}, kTell, 5},
      {"also in a cache", WithKeys(kLostReader), {wiped}, kTell, 5, {.stores = false}},
      {"also if no key is left", Flushed(kLostReader), {wiped}, kTell, 5},
      {"also under another name, with writes", WithKeys(Server("b", "1", "", "Xbc")), {WithKeys(wiped)}, kTell, 5},
      {"also behind a replica that is back empty", WithKeys(Server("b", "1", "", "abD")), moved_with_writes, kTell, 5},
      {"also long after", WithKeys(kLostReader), {with(History::kEstablished)}, kTell, 5},
      {"also with an old dump of its own", WithKeys(kLostReader), {with(History::kLoaded)}, kTell, 5},
      {"an operator has given it a backup", WithKeys(kLostReader), {with(History::kRestored)}, kReplace, 5},
      {"only the link is down", kLostReader, {Server("a", "1", "a", "Abc")}, kStay},
      {"its seed is empty, too", kEmpty, {{.name = "a", .address = "a", .master_address = "c"}, kOther}, kReplace},
      {"a hint knows the group", kEmpty, {Server("c", "1", "c", "AC")}, kReplace, 0, {.hints = {"a", "b", "c"}}},
      {"a hint is a stranger", kEmpty, {kOther}, kStay, 0, {.hints = {"a", "b", "c"}}}});
}

TEST(Placement, ACopyWhoseOriginalAnswersIsWhatItsFileSays) {
  ServerFacts moved = kVoter, master = Server("b", "1", "b", "ABC"), retired = kLostVoter;
  moved.address = master.address = "x";
  retired.retired = true;
  Check(Nothing, {
      {"the file names no master", master, {kVoter}, kFork},
      {"it names one", moved, {kVoter}, kReplace},
      {"it has only moved", moved, {}, kStay},
      {"another has its address", moved, {Server("b", "2", "b", "B")}, kStay},
      {"an old copy", retired, {Server("c", "1", "c", "ABC")}, kReplace, 0, {.strict = true}},
      {"nobody else has the data", retired, {kOther}, kStay}});
}
// clang-format on

TEST(Placement, AnEmptyServerFoundsAGroupUnlessAHintKnowsOne) {
  const auto begin = [](std::vector<std::string> hints,
                        std::vector<ServerFacts> others,
                        absl::Duration waited = {}, bool strict = false) {
    Placement b({"b", "b"}, {.strict = strict, .hints = hints});
    b.Begin(Among({}));
    b.OnOpened(/*has_writes=*/false, {});
    b.Decide(kEmpty, {}, Among({}), {});
    b.Decide(kEmpty, {}, Among(others), MonoTime{} + waited);
    return b.state().intent == PlacementState::Intent::kUndecided
               ? "waits"
               : b.state().master;
  };
  EXPECT_EQ(begin({}, {}), "");
  EXPECT_EQ(begin({"b", "c"}, {}), "waits");
  EXPECT_EQ(begin({"b", "c"}, {}, kGracePeriod), "");
  EXPECT_EQ(begin({"b", "c"}, {}, absl::Hours(1), /*strict=*/true), "waits");
  EXPECT_EQ(begin({"b", "c"}, {Server("c", "", "", "")}), "");
  EXPECT_EQ(begin({"c", "b"}, {Server("c", "", "", "")}), "waits");
  EXPECT_EQ(begin({"b", "c"}, {kOther}), "");
  EXPECT_EQ(begin({"b", "c"}, {Server("c", "1", "", "BC")}), "c");
}

TEST(Placement, AReplicaWithABackupFollowsOnlyAMasterThatHasKeys) {
  Placement b({"b", "b"}, {.replicaof = "c", .files = History::kRestored});
  b.Begin(Among({kOther}));
  b.OnOpened(/*has_writes=*/false, {});
  EXPECT_EQ(b.Decide(kEmpty, {}, Among({kOther}), {}).kind, kStay);
  EXPECT_NE(b.Refusal(), "");
  EXPECT_EQ(b.Decide(kEmpty, {}, Among({WithKeys(kOther)}), {}).kind, kReplace);
}

// Redis leaves a dump.rdb when it ends, and its sentinel.conf names the other replicas.
TEST(Placement, TheSecondReplicaOfARedisDoesNotJoinTheFirst) {
  const ServerFacts redis{.name = "a", .address = "a", .is_redis = true};
  ServerFacts first = WithKeys(kOther);
  first.source = "a";
  first.standing = {.history = History::kYoung, .hints = {"a", "b", "c"}};
  for (const History files : {History::kEmpty, History::kRestored}) {
    Placement b({"b", "b"},
                {.replicaof = "a", .hints = {"a", "b", "c"}, .files = files});
    b.Begin(Among({redis, first}));
    b.OnOpened(/*has_writes=*/false, {});
    EXPECT_EQ(b.Decide(kEmpty, {}, Among({first}), {}).kind, kStay)
        << "Redis is slow";
    EXPECT_EQ(b.state().master, "a");
    b.Decide(kEmpty, {}, Among({redis, first}), {});
    EXPECT_TRUE(b.state().is_for_redis());
  }
}

TEST(Placement, AServerThatWasRemovedIsNoRivalButOneThatATakeoverDroppedIs) {
  for (const bool is_removed : {true, false}) {
    Placement b({"b", "b"}, {.hints = {"b", "c"}});
    b.Decide(Server("b", "1", "b", "ABC"), {}, Among({}), {});
    const ServerFacts own =
        WithKeys(Server("b", "1", "b", is_removed ? "AB" : "B"));
    b.Decide(own, {}, Among({}), {});
    EXPECT_EQ(b.Decide(own, Placement::Lead{"c"}, Among({kOther}), {}).kind,
              is_removed ? kStay : kTell);
  }
}

TEST(Placement, ItsStandingGoesWithItsData) {
  Placement b({.name = "b",
               .address = "b",
               .company = PlacementState::Company::kVoted,
               .history = History::kEstablished},
              {.strict = true});
  b.Begin(Among({}));
  EXPECT_EQ(b.Describe(kAlone).standing.ToInfo(), Standing().ToInfo());
}

TEST(Placement, AnEditIsAnOrderButNotToAVoter) {
  for (const ServerFacts& own : {kReader, kVoter}) {
    Placement b({"b", "b", "a", "a"}, {.replicaof = "c"});
    EXPECT_EQ(b.Decide(own, {}, Among({kOther}), {}).kind,
              own.SharesVotes() ? kStay : kReplace);
  }
}

TEST(Placement, AFailoverOverrulesTheOrderToFollowADeadMaster) {
  Placement b({"b", "b", "a", "a"}, {.replicaof = "a"});
  b.OnOpened(/*has_writes=*/false, {});
  b.OnOrder("a", {});
  b.Decide(kLostVoter, {}, Among({}), {});
  EXPECT_TRUE(b.pending());
  b.Decide(kAlone, {}, Among({}), {});
  EXPECT_FALSE(b.pending());
}

TEST(Placement, AServerKeepsItsDataWhileItSyncsFromItsOwnGroup) {
  const ServerFacts master{.name = "a",
                           .address = "a",
                           .lineage = "1",
                           .master = "a",
                           .master_address = "a",
                           .members = {{"a", "a"}}};
  const ServerFacts own{
      .name = "b",
      .address = "b",
      .lineage = "1",
      .members = {{"a", "a"}, {"b", "b", MemberKind::kReadReplica}},
      .standing = {.history = History::kYoung},
      .syncing = true};
  const auto look = [&](const std::string&) { return std::optional(master); };
  for (const bool is_ordered : {false, true}) {
    Placement b({"b", "b", "a", "a"}, {.stores = false, .replicaof = "a"});
    b.OnOpened(/*has_writes=*/true, {});
    if (is_ordered) b.OnOrder("a", {});
    for (MonoTime now; now < MonoTime{} + absl::Minutes(1);
         now = now + absl::Seconds(1))
      ASSERT_EQ(b.Decide(own, {}, look, now).kind, kStay) << is_ordered;
  }
}

TEST(ServerFacts, ANodeThatHasUnloadedItsKeysStillHasItsData) {
  NodeStatus status{.loading = true, .lineage = "1"};
  EXPECT_EQ(ServerFacts::Of(status).lineage, "") << "its log has no record";
  status.last_index = 7;
  const ServerFacts facts = ServerFacts::Of(status, /*has_writes=*/true);
  EXPECT_EQ(facts.lineage, "1");
  EXPECT_TRUE(facts.has_history());
}

TEST(PlacementState, IsReadAsItWasWritten) {
  const PlacementState placement_state{"b-1",
                                       "b:1",
                                       "a:1",
                                       "c:1",
                                       PlacementState::Intent::kFollowRedis,
                                       PlacementState::Company::kVoted,
                                       History::kRestored,
                                       {"a-1", "c-1"},
                                       "d:1",
                                       absl::Seconds(25)};
  EXPECT_EQ(PlacementState::Decode({"", placement_state.Encode()}).value(),
            placement_state);
}

TEST(PlacementState, ReadsThatOfVersion03) {
  const auto read = PlacementState::Decode(
      {"",
       "name b-1\naddress b:1\nordered yes\nvoted yes\nfollows-redis yes\n"
       "established yes\ndown-after 0\n"});
  EXPECT_EQ(read.value(),
            (PlacementState{.name = "b-1",
                            .address = "b:1",
                            .intent = PlacementState::Intent::kOrdered,
                            .company = PlacementState::Company::kVoted,
                            .history = History::kEstablished}));
}

TEST(PlacementState, Names) {
  EXPECT_EQ(NodeNameOf("pod", {"::1", 1}), "pod-__1-1");
  EXPECT_EQ(NodeNameOf("pod", {"a.internal", 1}), "a.internal-1");
  const std::string machine(63, 'm');
  EXPECT_LE(NodeNameOf(machine, {"10.0.0.1", 65535}).size(), 64u);
  EXPECT_NE(NodeNameOf(machine, {"10.0.0.1", 1}),
            NodeNameOf(machine, {"10.0.0.2", 1}));
}

}  // namespace
}  // namespace vigil::redis::placement_test
