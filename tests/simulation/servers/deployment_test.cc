// What happens to deployments of vigil-server. Each repetition (--gtest_repeat) takes new seeds;
// VIGIL_SEED=N traces one.

#include <algorithm>
#include <array>
#include <cstdlib>

#include "absl/strings/match.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/simulation/servers/site.h"

namespace vigil::simulation {
namespace {

struct Seed {
  static inline uint64_t seeds = 0;
  const char* const traced = std::getenv("VIGIL_SEED");
  const uint64_t seed = traced != nullptr ? std::stoull(traced) : ++seeds;
  const testing::ScopedTrace trace{__FILE__, __LINE__, "VIGIL_SEED=" + std::to_string(seed)};
};

class Deployment : public testing::TestWithParam<int>, private Seed, protected Site {
 protected:
  using Site::Run;

  explicit Deployment(bool strict = false, bool stores = true, bool always_tight = false)
      : Site(seed, strict, stores, always_tight || seed % 2 == 1, traced != nullptr) {}

  // Ends with the key "old" on all servers.
  void Deploy(bool watched = true) {
    stranger().Start();
    DeployWithoutStranger(watched);
    ASSERT_TRUE(stranger().Set("strange"));
    Run(0.1);  // until that write is on its disk
  }
  void DeployWithoutStranger(bool watched = true) {
    StartAll();
    if (watched) StartSentinels();
    Run(8);
    ASSERT_TRUE(a().Set("old"));
    Fill(a());
    ASSERT_TRUE(BecomesOneGroupWith("old"));
  }
  void DrawFiles() {
    const bool rewrites = Toss(), has_hints = Toss();
    for (Server* server : all()) {
      server->rewrites = rewrites;
      if (has_hints) server->hints = {"a", "b", "c"};
    }
  }
  void TearDown() override { EXPECT_TRUE(!stranger().serves() || stranger().Has("strange")); }

  void DetachForGood() {
    Deploy(/*watched=*/false);
    c().ReplicaOf("").IgnoreError();
    Run(2);
    for (int i = 0; i < 300; ++i, Run(0.1)) ASSERT_TRUE(c().Set("forked"));
    EXPECT_TRUE(c().Has("old") && a().Set("new") && !a().Has("forked"));
  }
  void DetachUnderSentinels() {
    Deploy();
    c().ReplicaOf("").IgnoreError();
    Run(8);
    ASSERT_TRUE(a().Set("new") && c().Set("forked"));
    EXPECT_TRUE(BecomesOneGroupWith("new"));
  }
  void WipeTwoAtOnce() {
    Deploy();
    for (Server* server : {&a(), &b()}) server->Wipe();
    for (Server* server : {&a(), &b()}) server->Start(), RunUpTo(1);
    // By now the sentinels have seen it, so whatever it takes must stay.
    Run(2);
    const bool taken = a().Set("new");
    EXPECT_TRUE(BecomesOneGroupWith("old"));
    EXPECT_TRUE(!taken || AllHave("new"));
  }

  void RestartEmptyWithoutSentinels() {
    Deploy(/*watched=*/false);
    a().Wipe();
    a().Start();
    Run(1);
    const bool writes = Toss();
    ASSERT_TRUE(!writes || a().Set("new"));
    Run(10);
    EXPECT_EQ(Master(), &a());
    EXPECT_FALSE(b().Has("old") || c().Has("old"));
    EXPECT_TRUE(!writes || AllHave("new"));
  }

  // The first server is damaged while it is master. No file names another server to it.
  void RepairWithCrashes() {
    DeployWithoutStranger();
    for (int step = 1; !a().crash_is_pending(); ++step) {
      Master()->Failover(a());
      Run(2);
      a().Damage();
      Run(3);
      a().CrashAtStep(step);
      a().Start();
      for (int i = 0; i < 50; ++i, Run(0.1))
        ASSERT_FALSE(a().Set("alone")) << "a second group, at step " << step;
      ASSERT_TRUE(a().serves() && BecomesOneGroupWith("old")) << "step " << step;
    }
  }

  // All stop, and a returns empty and takes writes.
  void BeginAnew() {
    for (Server* server : all()) server->Kill();
    a().Wipe();
    a().Start();
    if (Toss()) std::ranges::for_each(sentinels_, &VirtualWitness::Restart);
    Run(1);
    ASSERT_TRUE(a().Set("new"));
  }
  // REPLICAOF NO ONE to `master` and REPLICAOF to the others, in any order. A master that asks for
  // its replicas to be moved first gets the command again at the end.
  void Operate(Server& master) {
    std::vector<Server*> turns = all();
    std::rotate(turns.begin(), turns.begin() + static_cast<int>(world_.random.Uniform(3)),
                turns.end());
    for (size_t i = 0; i < turns.size(); ++i) {
      Server* const server = turns[i];
      const std::string target = server == &master ? "" : master.address();
      absl::Status done;
      while (!HasFailure() && absl::IsUnavailable(done = server->ReplicaOf(target))) Run(0.1);
      if (i < 3 && absl::StrContains(done.message(), "replicas first")) turns.push_back(server);
      RunUpTo(1);
    }
  }
  // Stops a, and then each new master. Each of those has a write that the servers before it lack.
  // All files are then as at first. Returns the servers in that order.
  std::vector<Server*> StopMastersInTurn() {
    DrawFiles();
    Deploy();
    std::vector<Server*> stopped;
    for (const char* key : {"first", "second", "third"}) {
      Server* const master = Master();
      EXPECT_TRUE(master != nullptr && master->Set(key));
      if (master == nullptr) return all();
      Run(0.5);
      master->Terminate();
      stopped.push_back(master);
      Run(10);  // The second master finds no successor, so the third takes over.
    }
    a().file = {};
    b().file = c().file = {"a"};
    if (GetParam() % 2 == 1) return stopped;  // The sentinels still name the last master.
    for (VirtualWitness& sentinel : sentinels_) sentinel.RestartWith({"a"});
    return stopped;
  }
  // The server `stale` misses the key "new". All stop, and `stale` restarts long before the others.
  void RestartTheStaleServerFirst(Server& stale) {
    // As in Redis, a server whose file still named the former master would follow that server.
    for (Server* server : all()) server->rewrites = true;
    Deploy();
    stale.Kill();
    ASSERT_TRUE(BecomesOneGroup() && Master()->Set("new"));
    Run(2);
    const std::string master = Master()->address();
    for (Server* server : all()) server->Kill();
    Run(14);
    stale.Start();
    // A sentinel that restarts in the outage starts its witness when the first server answers.
    if (GetParam() % 2 == 1) {
      for (VirtualWitness& sentinel : sentinels_) {
        sentinel.RestartWith({master, "a", "b", "c"}, /*outage=*/absl::Seconds(14));
      }
    }
    Run(20);
    StartAll();
    EXPECT_TRUE(BecomesOneGroupWith("new"));
  }
};

INSTANTIATE_TEST_SUITE_P(Seeds, Deployment, testing::Range(0, 4));

TEST_P(Deployment, HealsFromWipesAndRestarts) {
  DrawFiles();
  Deploy();
  Server& unwiped = Any();
  for (int i = 0; i < 16; ++i) {
    Server& server = Any();
    const uint64_t fault = world_.random.Uniform(6);
    if (fault == 0) server.Kill();
    if (fault == 1) server.Terminate();
    // Not while the last copy is away: the others would begin anew, as in Redis.
    if (fault == 2 && &server != &unwiped && unwiped.serves()) server.Wipe();
    if (fault > 2) unwiped.Start(), server.Start();
    RunUpTo(3);
  }
  unwiped.Start();
  StartAll();
  EXPECT_TRUE(BecomesOneGroupWith("old"));
}

TEST_P(Deployment, AnOperatorRepairsStrayReplicaOfRequests) {
  DrawFiles();
  Deploy(/*watched=*/Toss());
  for (int i = 0; i < 12; ++i) {
    Server& server = Any();
    Server& other = Any();
    const uint64_t fault = world_.random.Uniform(7);
    if (fault == 0) server.Kill();
    if (fault == 1) server.Wipe();
    if (fault == 2) server.ReplicaOf("").IgnoreError();
    if (fault == 3 || fault == 4) server.ReplicaOf(other.address()).IgnoreError();
    if (fault == 4) other.ReplicaOf(server.address()).IgnoreError();
    if (fault > 4) server.Start();
    RunUpTo(3);
  }
  StartAll();
  Run(20);
  Server& chosen = Any();
  Operate(chosen);
  ASSERT_TRUE(BecomesOneGroup());
  // Sentinels may overrule the choice, as in Redis.
  EXPECT_TRUE(!sentinels_.empty() || Master() == &chosen);
}

TEST_P(Deployment, AMasterThatReturnsEmptyUnderANewNameBecomesAReplica) {
  DeployWithoutStranger();
  a().Kill();
  world_.network.SwapAddresses(a().machine(), stranger().machine());
  RunUpTo(20);
  stranger().Start();
  Run(40);
  EXPECT_TRUE(stranger().Has("old") && AllHave("old"));
  stranger().Kill();
}

TEST_P(Deployment, AGroupKeepsItsDataIfAForeignServerGetsAMembersAddress) {
  Deploy();
  Server& moved = Any();
  moved.Kill();
  stranger().Kill();
  world_.network.SwapAddresses(moved.machine(), stranger().machine());
  stranger().Start();
  RunUpTo(40);
  moved.Start();
  EXPECT_TRUE(BecomesOneGroupWith("old"));
  stranger().Kill();  // As in Redis, the sentinels may have made it a replica.
}

TEST_P(Deployment, SentinelsReclaimAReplicaButNotTheForeignServerThatItFollows) {
  Deploy();
  ASSERT_EQ(c().ReplicaOf("d"), absl::OkStatus());
  Run(40);
  EXPECT_TRUE(BecomesOneGroupWith("old"));
}

TEST_P(Deployment, AReplicaMovedToAForeignServerDoesNotMergeTwoGroups) {
  Deploy(/*watched=*/false);
  if (Toss()) a().Kill();
  ASSERT_EQ(c().ReplicaOf("d"), absl::OkStatus());
  Run(4);
  ASSERT_EQ(c().ReplicaOf(""), absl::OkStatus());
  Run(0.1);
  ASSERT_EQ(stranger().ReplicaOf("c"), absl::OkStatus());
  RunUpTo(10);
  a().Start();
  Run(80);
  EXPECT_TRUE(a().Has("old") && b().Has("old") && a().Set("new"));
  EXPECT_TRUE(c().Has("strange") && c().Set("own"));
}

TEST_P(Deployment, SentinelsTakeBackAReplicaThatWasDetachedInTheirAbsence) {
  DetachUnderSentinels();
}

TEST_P(Deployment, WithoutSentinelsADetachedReplicaStaysMaster) { DetachForGood(); }

TEST_P(Deployment, AWipedMajorityTakesNoWritesWhileTheLastCopyTakesOver) { WipeTwoAtOnce(); }

TEST_P(Deployment, AWipedMasterYieldsToItsReplicasWhileTheSentinelsWaitForThem) {
  Deploy();
  // Its clock may even say that its new group is the older one.
  if (Toss()) NodeOf(a()).JumpClock(-absl::Hours(24));
  BeginAnew();
  RunUpTo(5);
  if (Toss()) a().Terminate();
  StartAll();
  Run(20);
  EXPECT_TRUE(BecomesOneGroupWith("old"));
}

TEST_P(Deployment, ASwitchByHandHoldsIfTheThirdServerIsToldLate) {
  DrawFiles();
  Deploy();
  ASSERT_EQ(b().ReplicaOf(""), absl::OkStatus());
  Run(0.1);
  RunUpTo(4);
  ASSERT_EQ(a().ReplicaOf("b"), absl::OkStatus());
  for (int i = 0; i < 100; ++i, Run(0.2)) ASSERT_TRUE(b().Set("new") && !c().Set("split"));
  ASSERT_EQ(c().ReplicaOf("b"), absl::OkStatus());
  EXPECT_TRUE(BecomesOneGroupWith("new"));
}

TEST_P(Deployment, ACopyForStagingLeavesProductionAlone) {
  DrawFiles();
  Deploy();
  ASSERT_EQ(c().ReplicaOf(""), absl::OkStatus());
  Run(0.1);
  ASSERT_TRUE(c().Delete("old"));
  Run(3);
  EXPECT_TRUE(a().Has("old") && b().Has("old") && a().Set("new"));
  EXPECT_EQ(a().facts().Find("c"), nullptr) << "the voter was not dropped";
  RunUpTo(4);
  for (VirtualWitness& sentinel : sentinels_) sentinel.RestartWith({"a"});  // SENTINEL RESET
  Run(30);
  EXPECT_TRUE(c().Set("own") && !c().Has("new") && a().Has("old"));
}

TEST_P(Deployment, ACopyOfARunningServerDoesNotStart) {
  DeployWithoutStranger();
  stranger().CopyPlacementFileOf(Any());
  stranger().Start();
  EXPECT_FALSE(stranger().serves());
}

TEST_P(Deployment, ARefusedCopyDoesNotStartWhileItsOriginalIsDownUntilAnOperatorAllowsIt) {
  DeployWithoutStranger();
  Server& original = Any();
  stranger().CopyPlacementFileOf(original);
  stranger().Start();
  original.Kill();
  stranger().Start();
  EXPECT_FALSE(stranger().serves());
  stranger().LiftRefusal();
  stranger().Start();
  EXPECT_TRUE(stranger().serves());
  stranger().Kill();  // It is no stranger to the group, which is what the fixture would check.
}

TEST_P(Deployment, AReplicaOfAReplicaVotesOnlyWhenItsSourceIsMaster) {
  DeployWithoutStranger();
  stranger().file = {"c"};
  stranger().Start();
  Run(5);
  a().Failover(b());
  Run(5);
  ASSERT_TRUE(b().Set("strange"));
  Run(1);
  EXPECT_TRUE(stranger().Has("strange"));
  EXPECT_EQ(sentinels_[0].report().nodes.size(), 3) << "it is offered to clients";
  b().Failover(c());
  Run(8);
  EXPECT_TRUE(stranger().facts().votes);
}

TEST_P(Deployment, AReplicaOfAReplicaFollowsItsSourceWhenTheSourceDetaches) {
  DeployWithoutStranger(/*watched=*/false);
  stranger().file = {"c"};
  stranger().Start();
  Run(5);
  ASSERT_EQ(c().ReplicaOf(""), absl::OkStatus());
  Run(0.1);
  ASSERT_TRUE(c().Set("strange"));
  Run(5);
  EXPECT_FALSE(a().Has("strange") || b().Has("strange"));
}

TEST_P(Deployment, AKnownServerThatNamesAReplicaGetsItsVoteBack) {
  Deploy();
  a().Failover(c());
  Run(2);
  // A takeover drops b from the group, so that only the sentinels know it.
  if (Toss()) a().Kill();
  b().Wipe();
  Run(20);
  StartAll();
  Run(20);
  EXPECT_TRUE(b().facts().votes);
}

TEST_P(Deployment, TheSentinelsDecideBetweenABackupAndAForgottenMaster) {
  Deploy();
  a().Failover(c());
  Run(2);
  c().Kill(), a().Wipe(), b().Wipe();
  a().GiveDump("backup");
  sentinels_[0].RestartWith({"a"}), sentinels_[1].RestartWith({"a"});
  sentinels_[2].RestartWith({"c"});
  a().Start(), b().Start();
  Run(5);
  c().file = {};
  c().Start();
  for (int i = 0; i < 100; ++i, Run(0.3))
    ASSERT_TRUE(a().Set("new") && !c().Set("lost")) << "the majority has lost";
  EXPECT_TRUE(BecomesOneGroupWith("backup"));
}

TEST_P(Deployment, ABackupThatArrivesLateWaitsForAnOperator) {
  a().rewrites = true;
  Deploy();
  for (Server* server : all()) server->Wipe();
  b().file = {}, c().file = {"b"};
  b().Start(), c().Start();
  ASSERT_TRUE(BecomesOneGroup() && b().Set("new"));
  a().GiveDump("backup");
  for (int start = 0; start < 2; ++start) {
    a().Kill(), a().Start();
    Run(15);
    ASSERT_FALSE(a().facts().has_group());
    EXPECT_THAT(a().Explanation(), testing::HasSubstr("start this server first"));
  }
  const bool restores = GetParam() % 2 == 0;
  if (restores) {
    a().Kill(), b().Wipe(), c().Wipe();
    a().Start();
    Run(8);
    StartAll();
  } else {
    ASSERT_EQ(a().ReplicaOf("b"), absl::OkStatus());
  }
  EXPECT_TRUE(BecomesOneGroupWith(restores ? "backup" : "new"));
}

TEST_P(Deployment, NoServerBelievesAnAnswerWithoutAProof) {
  Deploy(/*watched=*/false);
  a().impostor = stranger().facts();
  a().impostor->proven = false;
  a().impostor->has_writes = true;
  a().impostor->origin = Origin::kBackup;
  a().Kill();
  Run(30);
  EXPECT_TRUE(AllHave("old")) << "old is lost";
}

TEST_P(Deployment, ARepairSurvivesACrashAtEachStep) { RepairWithCrashes(); }

TEST_P(Deployment, AFailoverByHandSurvivesACrashAtEachStep) {
  DrawFiles();
  Deploy(/*watched=*/false);
  for (int step = 1; step <= 8; ++step) {
    Server& next = servers_[static_cast<size_t>(step % 3)];
    for (Server* server : all()) server->CrashAtStep(step);
    Operate(next);
    Run(3);
    for (Server* server : all()) server->CrashAtStep(0);
    Run(1);
    ASSERT_TRUE(BecomesOneGroupWith("old")) << "step " << step;
    ASSERT_EQ(Master(), &next) << "step " << step;
  }
}

TEST_P(Deployment, AForeignServerAtAStaleAddressOfTheSentinelsGetsNoReplica) {
  stranger().Start();
  Run(1);
  ASSERT_TRUE(stranger().Set("strange"));
  Run(Toss() ? 1 : 70);
  for (Server* server : all()) server->hints = {"a", "b", "c", "d"};
  StartAll();
  StartSentinels();
  for (VirtualWitness& sentinel : sentinels_) sentinel.RestartWith(a().hints);
  Run(40);
  EXPECT_FALSE(a().Has("strange"));
  EXPECT_TRUE(a().Set("new") && stranger().Has("strange"));
}

TEST_P(Deployment, AServerThatMissedTheChangeOfTheModeGivesUpItsTakeover) {
  Deploy();
  b().Kill(), c().Kill();
  Run(30);
  for (const size_t changed : {1u, 0u}) {
    servers_[changed].Terminate();
    nodes_[changed].asks_strict = true;
    servers_[changed].Start();
    Run(10);
  }
  ASSERT_TRUE(a().facts().strict && (a().Set("kept") || b().Set("kept")));
  Run(1);
  a().Kill(), b().Kill();
  c().Start();
  Run(30);
  ASSERT_TRUE(c().Set("alone"));
  StartAll();
  Run(25);
  EXPECT_NE(Master(), nullptr);
  EXPECT_TRUE(BecomesOneGroupWith("kept"));
}

TEST_P(Deployment, AnOldServerThatBootsBesideANewerGroupFollowsIt) {
  DrawFiles();
  Deploy();
  if (Toss()) a().Failover(c()), Run(2);
  c().Kill(), a().Wipe(), b().Wipe();
  a().file = {}, b().file = {"a"};
  for (VirtualWitness& sentinel : sentinels_) sentinel.RestartWith({"a"});
  a().Start(), b().Start();
  ASSERT_TRUE(BecomesOneGroup() && a().Set("new"));
  c().Start();
  for (int i = 0; i < 100; ++i, Run(0.3)) ASSERT_TRUE(a().Set("later"));
  EXPECT_TRUE(BecomesOneGroupWith("new"));
}

TEST_P(Deployment, AWipedMasterWithoutWritesFollowsASingleOldReplicaThatNoSentinelKnows) {
  Deploy();
  b().Kill(), c().Kill(), a().Wipe();
  a().Start();
  for (VirtualWitness& sentinel : sentinels_) sentinel.RestartWith({"a"});
  Run(15);
  b().Start();
  EXPECT_TRUE(BecomesOneGroupWith("old"));
}

TEST_P(Deployment, AMasterThatWasKilledWaitsForAnotherVoter) {
  Deploy();
  a().Kill();
  Run(3);
  ASSERT_TRUE(b().Set("new") || c().Set("new"));
  Run(0.5);
  b().Kill(), c().Kill();
  for (VirtualWitness& sentinel : sentinels_) sentinel.RestartWith({"a"});
  a().Start();
  Run(40);
  EXPECT_FALSE(a().Set("stale"));
  EXPECT_THAT(a().Explanation(), testing::HasSubstr("REPLICAOF NO ONE"));
  if (GetParam() >= 2) {
    (GetParam() % 2 == 0 ? c() : b()).Wipe();
    (GetParam() % 2 == 0 ? c() : b()).Start();
    Run(40);
    EXPECT_FALSE(a().Set("stale")) << "beside an empty voter";
  }
  (GetParam() % 2 == 0 ? b() : c()).Start();
  EXPECT_TRUE(BecomesOneGroupWith("new"));
}

TEST_P(Deployment, ServersThatStartInTheOrderOfTheirStopsWaitForTheLastMaster) {
  for (Server* server : StopMastersInTurn()) {
    server->Start();
    Run(40);
  }
  EXPECT_TRUE(BecomesOneGroupWith("third"));
}

TEST_P(Deployment, AServerWhoseLastMasterStaysAwaySaysHowToGoOn) {
  StopMastersInTurn();
  for (int start = 0; start < 2; ++start) {
    a().Kill(), a().Start();
    Run(40);
    ASSERT_FALSE(a().Set("stale"));
    EXPECT_THAT(a().Explanation(), testing::HasSubstr("REPLICAOF NO ONE"));
  }
  ASSERT_EQ(a().ReplicaOf(""), absl::OkStatus());
  EXPECT_TRUE(BecomesOneGroupWith("first"));
}

TEST_P(Deployment, TwoServersGoOnWithoutTheirLastMasterWhenTheLaterOneIsToldTo) {
  const std::vector<Server*> stopped = StopMastersInTurn();
  stopped[0]->Start(), stopped[1]->Start();
  Run(40);
  ASSERT_EQ(Master(), nullptr);
  EXPECT_THAT(stopped[0]->ReplicaOf("").ToString(), testing::HasSubstr("has newer data"));
  ASSERT_EQ(stopped[1]->ReplicaOf(""), absl::OkStatus());
  EXPECT_TRUE(BecomesOneGroupWith("second"));
}

TEST_P(Deployment, ARestartedServerHelpsToReplaceASuccessorThatHasDied) {
  Deploy();
  a().Terminate();
  Run(2);
  ASSERT_NE(Master(), nullptr);
  Master()->Kill();
  a().Start();
  Run(absl::ToDoubleSeconds(kDownAfter) + 3);  // It has not seen the successor die.
  EXPECT_NE(Master(), nullptr);
}

TEST_P(Deployment, AFirewallThatRejectsForLessThanDownAfterCausesNoFailover) {
  Deploy();
  // The master keeps the sentinel on its host, or none, or all of them.
  const size_t kept = std::array<size_t, 4>{1, 0, 3, 1}[static_cast<size_t>(GetParam())];
  std::vector<int> inside = {a().machine()}, outside = {b().machine(), c().machine()};
  for (size_t i = 0; i < sentinels_.size(); ++i)
    (i < kept ? inside : outside).push_back(sentinels_[i].machine());
  for (const int one : inside) {
    for (const int other : outside) world_.network.Reject(one, other);
  }
  for (int i = 0; i < 100; ++i, Run(0.1))
    ASSERT_TRUE(a().Set("new") && !b().Set("split") && !c().Set("split")) << i;
  world_.network.Mend();
  EXPECT_TRUE(BecomesOneGroupWith("new"));
}

TEST_P(Deployment, AFirewallCausesNoFailoverAmongRestartedServersThatNoSentinelHasReached) {
  Deploy();
  for (Server* replica : {&b(), &c()}) {
    for (VirtualWitness& sentinel : sentinels_) {
      world_.network.Cut(sentinel.machine(), replica->machine());
      world_.network.Cut(replica->machine(), sentinel.machine());
    }
    replica->Kill(), replica->Start();
    Run(5);
  }
  for (Server* replica : {&b(), &c()}) {
    world_.network.Reject(replica->machine(), a().machine());
    world_.network.Reject(a().machine(), replica->machine());
  }
  for (int i = 0; i < 100; ++i, Run(0.1))
    ASSERT_TRUE(a().Set("new") && !b().Set("split") && !c().Set("split")) << i;
}

TEST_P(Deployment, AKilledMasterIsReplacedAtOnceIfASentinelRunsOnItsHost) {
  Deploy();
  a().Kill();
  Run(1.5);  // A simulated sentinel learns of the death only by its next ping.
  EXPECT_TRUE(b().Set("new") || c().Set("new"));
}

TEST_P(Deployment, ABackupThatIsPutOnEveryServerAfterAFailoverIsRestored) {
  for (Server* server : all()) server->rewrites = true;
  Deploy();
  a().Failover(b());
  Run(3);
  for (Server* server : all()) server->Wipe(), server->GiveDump("backup");
  b().Start();
  Run(8);
  StartAll();
  EXPECT_TRUE(BecomesOneGroupWith("backup"));
}

TEST_P(Deployment, AReusedServerThatTheSentinelsHaveForgottenKeepsItsWrites) {
  Deploy();
  b().Wipe(), c().Wipe();
  Run(30);  // The master takes over, and remembers the two.
  for (VirtualWitness& sentinel : sentinels_) sentinel.RestartWith({"a"});  // SENTINEL RESET
  world_.network.Cut(a().machine(), c().machine());
  c().file = {};
  c().Start();
  Run(1);
  ASSERT_TRUE(c().Set("own"));
  world_.network.Mend();
  Run(30);
  EXPECT_TRUE(c().Has("own") && a().Has("old"));
}

TEST_P(Deployment, AFirewallThatRefusesTheReplicasCausesNoFailover) {
  Deploy();
  for (Server* replica : {&b(), &c()}) world_.network.Reject(replica->machine(), a().machine());
  RunUpTo(30);
  ASSERT_TRUE(a().Set("new"));
  EXPECT_FALSE(b().Set("split") || c().Set("split"));
  world_.network.Mend();
  EXPECT_TRUE(BecomesOneGroupWith("new"));
}

TEST_P(Deployment, AnOutdatedReplicaIsPromotedOnlyAfterARestartAsInRedis) {
  Deploy();
  c().Kill();
  world_.network.Cut(a().machine(), b().machine());
  world_.network.Cut(b().machine(), a().machine());
  ASSERT_TRUE(a().Set("new"));
  Run(200);
  a().Kill();
  if (Toss()) std::ranges::for_each(sentinels_, &VirtualWitness::Restart);
  Run(30);
  EXPECT_FALSE(b().Set("stale"));
  b().Kill();
  b().Start();
  EXPECT_TRUE(BecomesOneGroupWith("old"));
}

TEST_P(Deployment, AStaleReplicaThatRestartsFirstWaitsForTheNextFailoverAttempt) {
  RestartTheStaleServerFirst(c());
}

TEST_P(Deployment, AFormerMasterThatRestartsFirstWaitsForTheNextFailoverAttempt) {
  RestartTheStaleServerFirst(a());
}

TEST_P(Deployment, AStaleReplicaIsPromotedIfNoOtherServerReturns) {
  Deploy();
  c().Kill();
  ASSERT_TRUE(a().Set("new"));
  Run(2);
  a().Kill(), b().Kill();
  if (Toss()) std::ranges::for_each(sentinels_, [](auto& each) { each.RestartWith({"a", "c"}); });
  Run(14);
  c().Start();
  const bool is_forced = GetParam() % 2 == 1;
  Run(is_forced ? 2 : 22);
  if (is_forced) sentinels_[0].ForceFailover();
  Run(8);
  EXPECT_TRUE(c().Set("alone"));
}

TEST_P(Deployment, AMasterWhoseVotersWouldReplaceItRefusesToFollowAForeignServer) {
  Deploy();
  EXPECT_THAT(a().ReplicaOf("d").ToString(), testing::HasSubstr("replicas first"));
  Run(1);
  ASSERT_TRUE(a().ReplicaOf("").ok() && a().Set("new"));
  EXPECT_TRUE(BecomesOneGroupWith("new") && AllHave("old"));
}

TEST_P(Deployment, AReplicaTakesOverFromASoleVoterThatIsWipedAfterItsTakeover) {
  Deploy();
  a().Kill();
  Run(3);
  Server& master = *Master();
  Server& replica = &master == &b() ? c() : b();
  replica.Kill();
  Run(15);
  ASSERT_TRUE(master.Set("new"));
  replica.Start();
  Run(0.9);  // It catches up, but gets no vote yet.
  ASSERT_TRUE(replica.Has("new") && !replica.facts().votes);
  master.Wipe();
  Run(1);
  a().Start(), master.Start();
  EXPECT_TRUE(BecomesOneGroupWith("new"));
}

TEST_P(Deployment, StartingSentinelsPreferTheGroupOfTheirMasterToAnOldServerThatAnswersSooner) {
  Deploy();
  c().Kill(), a().Wipe(), b().Wipe();
  a().Start(), b().Start();
  ASSERT_TRUE(BecomesOneGroup() && a().Set("new"));
  Run(3);
  a().Kill(), b().Kill(), c().Start();
  for (VirtualWitness& sentinel : sentinels_) sentinel.RestartWith({"a", "b", "c"});
  Run(2);
  StartAll();
  EXPECT_TRUE(BecomesOneGroupWith("new"));
}

TEST_P(Deployment, StartingSentinelsPreferTheLastCopyToTwoEmptiedServers) {
  Deploy();
  c().Kill(), a().Wipe(), b().Wipe();
  for (VirtualWitness& sentinel : sentinels_) sentinel.RestartWith({"a", "b", "c"});
  a().Start(), b().Start();
  Run(4);
  ASSERT_TRUE(a().Set("new"));
  c().Start();
  EXPECT_TRUE(BecomesOneGroupWith("old"));
}

TEST_P(Deployment, AGroupThatHasDeletedAllItsKeysStillOutranksAWipedMaster) {
  stranger().Start();
  StartAll();
  StartSentinels();
  Run(8);
  // No server sees the key between two of its decisions.
  ASSERT_TRUE(a().Set("gone") && a().Delete("gone") && stranger().Set("strange"));
  Run(1);
  const uint64_t lineage = a().facts().lineage;
  BeginAnew();
  StartAll();
  ASSERT_TRUE(BecomesOneGroup());
  EXPECT_EQ(a().facts().lineage, lineage);
}

TEST_P(Deployment, WithoutSentinelsReplicasFollowAWipedMaster) { RestartEmptyWithoutSentinels(); }

// Servers that store nothing.
class Caches : public Deployment {
 protected:
  Caches() : Deployment(/*strict=*/false, /*stores=*/false) {}
};

INSTANTIATE_TEST_SUITE_P(Seeds, Caches, testing::Range(0, 4));

TEST_P(Caches, KeepTheirDataWhileOneServerRuns) {
  DrawFiles();
  Deploy();
  for (int i = 0; i < 6; ++i) {
    Server& spared = Any();
    for (Server* server : all()) {
      if (server != &spared && Toss()) {
        if (Toss()) {
          server->Kill();
        } else {
          server->Terminate();
        }
      }
    }
    RunUpTo(8);
    StartAll();
    ASSERT_TRUE(BecomesOneGroupWith("old"));
    Run(4);  // until all vote
  }
}

TEST_P(Caches, ReplicasWithLeftoverDumpsFollowAMasterThatHasNoWrites) {
  b().GiveDump("leftover"), c().GiveDump("leftover");
  StartAll();
  Run(3);
  EXPECT_EQ(Master(), &a());
}

TEST_P(Caches, AMasterThatRestartsWithTheSentinelsYieldsToItsReplicas) {
  Deploy();
  a().Kill(), a().Start();
  for (int i = 0; i < 100 && !a().Set("new"); ++i) Run(0.01);
  for (VirtualWitness& sentinel : sentinels_) sentinel.RestartWith({"a", "b", "c"});
  EXPECT_TRUE(BecomesOneGroupWith("old"));
}

TEST_P(Caches, WithoutSentinelsARestartedMasterThatFindsItsReplicasLoadsItsDump) {
  a().hints = {"a", "b", "c"};
  Deploy(/*watched=*/false);
  a().Kill();
  a().GiveDump("saved", GetParam() % 2 == 0 ? Origin::kOwnDump : Origin::kBackup);
  Run(1);
  a().Start();
  EXPECT_TRUE(BecomesOneGroupWith("saved"));
}

TEST_P(Caches, FailOverByHand) {
  Deploy(/*watched=*/false);
  if (Toss()) a().Kill();
  RunUpTo(3);
  b().ReplicaOf("").IgnoreError();
  Run(1);
  for (Server* other : {&a(), &c()}) RunUpTo(15), other->ReplicaOf("b").IgnoreError();
  EXPECT_TRUE(BecomesOneGroupWith("old"));
  EXPECT_EQ(Master(), &b());
}

TEST_P(Caches, KeepTheirDataIfTheNewMasterDiesDuringASwitchByHand) {
  Deploy(/*watched=*/false);
  ASSERT_EQ(b().ReplicaOf(""), absl::OkStatus());
  Run(0.5);
  for (Server* other : {&a(), &c()}) ASSERT_EQ(other->ReplicaOf("b"), absl::OkStatus());
  Run(0.05 * GetParam());
  b().Kill();
  Run(3);
  ASSERT_EQ(a().ReplicaOf(""), absl::OkStatus());
  ASSERT_EQ(c().ReplicaOf("a"), absl::OkStatus());
  EXPECT_TRUE(BecomesOneGroupWith("old"));
}

TEST_P(Caches, SentinelsTakeBackADetachedReplica) { DetachUnderSentinels(); }

TEST_P(Caches, WithoutSentinelsADetachedReplicaStaysMaster) { DetachForGood(); }

TEST_P(Caches, ARestartedMajorityTakesNoWritesWhileTheLastCopyTakesOver) { WipeTwoAtOnce(); }

TEST_P(Caches, WithoutSentinelsReplicasFollowARestartedMaster) { RestartEmptyWithoutSentinels(); }

// A second fault strikes while replicas with nearly full memory are in a full sync. The parameter's
// bits say whether the group is strict, and whether its servers store nothing.
class FullSyncs : public Deployment {
 protected:
  FullSyncs()
      : Deployment(is_strict(), /*stores=*/(GetParam() & 2) == 0,
                   /*always_tight=*/true) {}

  static bool is_strict() { return (GetParam() & 1) != 0; }

  // So that no replica has joined through the master that it has now.
  void DeployAndHandOverToB() {
    DeployWithoutStranger();
    a().Failover(b());
    Run(3);
    ASSERT_TRUE(BecomesOneGroupWith("old"));
    ASSERT_EQ(Master(), &b());
  }
};

INSTANTIATE_TEST_SUITE_P(Seeds, FullSyncs, testing::Range(0, 8));

TEST_P(FullSyncs, BothReplicasKeepTheirDataIfTheMasterLosesItsDisk) {
  ASSERT_NO_FATAL_FAILURE(DeployAndHandOverToB());
  ASSERT_TRUE(StallFullSyncs(b(), {&a(), &c()}));
  Run(1);
  b().Wipe();
  world_.network.Mend();
  RunUpTo(20);
  b().Start();
  EXPECT_TRUE(BecomesOneGroupWith("old"));
}

TEST_P(FullSyncs, AReplicaThatIsPromotedByHandHasItsOldData) {
  DeployWithoutStranger(/*watched=*/false);
  ASSERT_TRUE(StallFullSyncs(a(), {&b()}));
  Run(1);
  if (Toss()) a().Kill();
  RunUpTo(3);
  ASSERT_EQ(b().ReplicaOf("").ok(), !is_strict());
  Run(2);
  world_.network.Mend();
  Run(20);
  EXPECT_TRUE(b().Has("old"));
  // A strict voter needs the others for that.
  EXPECT_TRUE(is_strict() || b().Set("new"));
}

TEST_P(FullSyncs, AnyOneFaultLosesNoData) {
  DrawFiles();
  DeployWithoutStranger();
  for (int round = 0; round < 3; ++round) {
    Server& master = *Master();
    std::vector<Server*> replicas = all();
    std::erase(replicas, &master);
    if (Toss()) replicas.erase(replicas.begin() + Toss());
    ASSERT_TRUE(StallFullSyncs(master, replicas));
    RunUpTo(2);
    Server& victim = Toss() ? master : Any();
    const uint64_t fault = world_.random.Uniform(4);
    if (fault == 0) victim.Kill();
    if (fault == 1) victim.Terminate();
    if (fault == 2) victim.Wipe();
    if (fault == 3) victim.ReplicaOf("").IgnoreError();
    RunUpTo(20);
    world_.network.Mend();
    StartAll();
    ASSERT_TRUE(BecomesOneGroupWith("old"));
    Run(4);  // until all vote
    ASSERT_NE(Master(), nullptr);
  }
}

class StrictDeployment : public Deployment {
 protected:
  StrictDeployment() : Deployment(/*strict=*/true) {}
  void TearDown() override {}

  // The server a is back without its disk, and the stranger is a new server that names a. Both are
  // cut off from all others.
  void RestartApart(std::vector<std::string> initial_members) {
    DeployWithoutStranger();
    a().Wipe();
    for (Server* inside : {&a(), &stranger()}) {
      for (Server* outside : {&b(), &c()}) {
        world_.network.Cut(inside->machine(), outside->machine());
        world_.network.Cut(outside->machine(), inside->machine());
      }
      for (VirtualWitness& sentinel : sentinels_) sentinel.Lose(inside->machine());
    }
    a().initial_members = std::move(initial_members);
    stranger().file = {"a"};
    stranger().Start();
    a().Start();
    Run(30);
  }
};

INSTANTIATE_TEST_SUITE_P(Seeds, StrictDeployment, testing::Range(0, 2));

TEST_P(StrictDeployment, BeginsWhenAllInitialMembersAnswer) {
  if (Toss()) b().file = c().file = {};
  a().Start(), b().Start();
  Run(30);
  ASSERT_FALSE(a().facts().has_group() || b().facts().has_group()) << "a second group";
  c().Start();
  for (int i = 0; i < 100 && !a().Set("first"); ++i) Run(0.1);
  EXPECT_EQ(a().facts().voters(), 3);
  EXPECT_TRUE(BecomesOneGroupWith("first"));
}

TEST_P(StrictDeployment, AWipedMasterFoundsNoSecondGroup) {
  RestartApart(GetParam() == 0 ? a().initial_members : std::vector<std::string>());
  EXPECT_FALSE(a().facts().has_group()) << "a second group";
  EXPECT_THAT(a().Explanation(), testing::HasSubstr("initial-members"));
  EXPECT_FALSE(a().ReplicaOf("").ok());
  world_.network.Mend();
  EXPECT_TRUE(BecomesOneGroupWith("old"));
}

TEST_P(StrictDeployment, ASoleInitialMemberTakesNoReplicasUntilItListsThem) {
  for (Server* server : all()) server->initial_members = {"a"};
  StartAll();
  Run(10);
  ASSERT_TRUE(a().Set("old"));
  Run(1);
  EXPECT_EQ(a().facts().members.size(), 1u);
  EXPECT_FALSE(b().Has("old") || c().Has("old"));
  EXPECT_EQ(a().Alarm(), "");
  const auto restart_with = [&](std::vector<std::string> initial_members) {
    a().Terminate();
    a().initial_members = std::move(initial_members);
    a().Start();
    EXPECT_TRUE(BecomesOneGroupWith("old"));
  };
  restart_with({"a", "b", "c"});
  EXPECT_EQ(a().Alarm(), "");
  restart_with({"a"});
  EXPECT_THAT(a().Alarm(), testing::HasSubstr("initial-members"));
}

TEST_P(StrictDeployment, ARepairSurvivesACrashAtEachStep) { RepairWithCrashes(); }

TEST_P(StrictDeployment, AVoterRefusesToDetach) {
  DeployWithoutStranger();
  EXPECT_THAT(b().ReplicaOf("").ToString(), testing::HasSubstr("FAILOVER"));
  EXPECT_TRUE(BecomesOneGroupWith("old"));
  EXPECT_EQ(Master(), &a());
}

TEST_P(StrictDeployment, TheYoungerOfTwoGroupsStopsAndKeepsItsKeysUntilTold) {
  RestartApart({"a", "d"});
  ASSERT_TRUE(a().Set("apart"));
  world_.network.Mend();
  Run(30);
  a().Terminate();
  a().Start();
  for (int i = 0; i < 50; ++i, Run(0.1)) ASSERT_FALSE(a().Set("late") || stranger().Set("late"));
  EXPECT_TRUE(a().Has("apart") && stranger().facts().pending);
  EXPECT_TRUE(b().Set("late") || c().Set("late"));
  ASSERT_EQ(a().ReplicaOf("b"), absl::OkStatus());
  EXPECT_TRUE(BecomesOneGroupWith("old"));
}

}  // namespace
}  // namespace vigil::simulation
