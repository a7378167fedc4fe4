// Tests of the checker of a chaos run: which losses it accepts, and that it reports all others.
#include "tests/cluster/chaos/checker.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "tests/cluster/chaos/crashes.h"
#include "tests/cluster/chaos/read_checker.h"

namespace vigil::chaos {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

constexpr int kA = 0;  // nodes
constexpr int kB = 1;

class ChaosChecker : public testing::Test {
 protected:
  void Write(const std::string& key, uint64_t number, Promise promise, Outcome outcome,
             uint64_t epoch = 0, uint64_t index = 0) {
    checker_.OnInvoked(key, number, promise);
    checker_.OnCompleted(key, number, outcome, epoch, index);
  }
  void Acknowledge(const std::string& key, uint64_t number, Promise promise, uint64_t epoch,
                   uint64_t index) {
    Write(key, number, promise, Outcome::kAcknowledged, epoch, index);
  }
  void Have(const std::string& key, uint64_t number, uint64_t version) {
    data_.push_back({key, ValueOf(key, number), version});
  }
  void Drop(int node, const std::string& key, uint64_t number, uint64_t epoch, uint64_t index) {
    dropped_.push_back({node, key, ValueOf(key, number), epoch, index});
  }
  Verdict Check() const { return checker_.Check(data_, dropped_, crashes_); }
  void ExpectHolds() const {
    EXPECT_THAT(Check().violations, ElementsAre());
    EXPECT_TRUE(Check().holds());
  }
  void ExpectViolation(const std::string& what) const {
    EXPECT_THAT(Check().violations, testing::Contains(HasSubstr(what)));
    EXPECT_FALSE(Check().holds());
  }

  Checker checker_;
  Crashes crashes_;
  std::vector<StoredEntry> data_;
  std::vector<Dropped> dropped_;
};

TEST_F(ChaosChecker, AcceptsAcknowledgedWritesThatAreInTheData) {
  Acknowledge("q", 1, Promise::kQuorum, 1, 10);
  Acknowledge("m", 1, Promise::kMemory, 1, 11);
  Have("q", 1, 10);
  Have("m", 1, 11);
  ExpectHolds();
  EXPECT_EQ(Check().operations, 2u);
  EXPECT_EQ(Check().acknowledged, 2u);
}

TEST_F(ChaosChecker, AQuorumWriteThatIsNotThereIsLost) {
  Acknowledge("q", 1, Promise::kQuorum, 1, 10);
  ExpectViolation("acknowledged by a quorum");
  EXPECT_EQ(Check().lost, 1u);
}

TEST_F(ChaosChecker, AQuorumWriteThatIsOlderThanItWasIsLost) {
  Acknowledge("q", 1, Promise::kQuorum, 1, 10);
  Acknowledge("q", 2, Promise::kQuorum, 1, 11);
  Have("q", 1, 10);
  EXPECT_EQ(Check().lost, 1u);
  EXPECT_FALSE(Check().holds());
}

TEST_F(ChaosChecker, ALaterWriteAccountsForEarlierWritesOfItsKey) {
  Acknowledge("q", 1, Promise::kQuorum, 1, 10);
  Write("q", 2, Promise::kQuorum, Outcome::kUnknown);
  Have("q", 2, 11);
  ExpectHolds();
}

TEST_F(ChaosChecker, ADroppedQuorumWriteIsAViolationEvenIfOverwritten) {
  Acknowledge("q", 1, Promise::kQuorum, 1, 10);
  Acknowledge("q", 2, Promise::kQuorum, 2, 10);
  Have("q", 2, 10);
  Drop(kA, "q", 1, 1, 10);
  ExpectViolation("it was acknowledged by a quorum");
}

TEST_F(ChaosChecker, AMemoryWriteIsThereOrReported) {
  Acknowledge("m", 1, Promise::kMemory, 1, 10);
  ExpectViolation("nobody said so");
  EXPECT_EQ(Check().measured, 1u);
  EXPECT_EQ(Check().reported, 0u);
  Drop(kA, "m", 1, 1, 10);
  ExpectHolds();
  EXPECT_EQ(Check().measured, 1u);
  EXPECT_EQ(Check().reported, 1u);
}

TEST_F(ChaosChecker, SeveralNodesMayReportTheSameDroppedWrite) {
  Acknowledge("m", 1, Promise::kMemory, 1, 10);
  Drop(kA, "m", 1, 1, 10);
  Drop(kB, "m", 1, 1, 10);
  ExpectHolds();
  EXPECT_EQ(Check().reported, 1u);
}

TEST_F(ChaosChecker, ANodeThatReportsADroppedWriteTwiceIsAViolation) {
  Acknowledge("m", 1, Promise::kMemory, 1, 10);
  Drop(kA, "m", 1, 1, 10);
  Drop(kA, "m", 1, 1, 10);
  ExpectViolation("twice");
}

TEST_F(ChaosChecker, AWriteInTheDataMustNotBeReportedAsDropped) {
  Acknowledge("m", 1, Promise::kMemory, 1, 10);
  Have("m", 1, 10);
  Drop(kA, "m", 1, 1, 10);
  ExpectViolation("is in the data and was reported");
  EXPECT_EQ(Check().reported, 1u);
  EXPECT_EQ(Check().measured, 0u);
}

TEST_F(ChaosChecker, ADroppedWriteMustHaveTheValueThatWasWritten) {
  Acknowledge("m", 1, Promise::kMemory, 1, 10);
  dropped_.push_back({kA, "m", "something", 1, 10});
  ExpectViolation("nobody wrote something");
}

TEST_F(ChaosChecker, ADroppedWriteMustHaveThePositionOfItsReceipt) {
  Acknowledge("m", 1, Promise::kMemory, 1, 10);
  Drop(kA, "m", 1, 1, 11);
  ExpectViolation("its receipt says (1, 10)");
}

TEST_F(ChaosChecker, ACopyOfAnOlderEpochMayBeDropped) {
  Acknowledge("m", 1, Promise::kMemory, 2, 10);
  Have("m", 1, 10);
  Drop(kA, "m", 1, 1, 10);
  ExpectHolds();
  EXPECT_EQ(Check().reported_unknown, 1u);
}

TEST_F(ChaosChecker, ARefusedWriteIsNowhere) {
  Write("m", 1, Promise::kMemory, Outcome::kRefused);
  ExpectHolds();
  Have("m", 1, 10);
  ExpectViolation("has the refused write");
  data_.clear();
  Drop(kA, "m", 1, 1, 10);
  ExpectViolation("was refused");
}

TEST_F(ChaosChecker, AWriteOfUnknownOutcomeMayBePresentDroppedOrAbsent) {
  Write("m", 1, Promise::kMemory, Outcome::kUnknown);
  ExpectHolds();
  Drop(kA, "m", 1, 1, 10);
  ExpectHolds();
  dropped_.clear();
  Have("m", 1, 10);
  ExpectHolds();
}

TEST_F(ChaosChecker, AKeyThatNoClientWroteIsAViolation) {
  Have("x", 1, 10);
  ExpectViolation("nobody wrote it");
}

TEST_F(ChaosChecker, TheVersionIsThatOfTheReceipt) {
  Acknowledge("q", 1, Promise::kQuorum, 1, 10);
  Have("q", 1, 12);
  ExpectViolation("has version 12");
}

TEST_F(ChaosChecker, ACounterHasWhatWasAcknowledgedAndAtMostTheUnknown) {
  Acknowledge("c", 1, Promise::kCount, 1, 10);
  Acknowledge("c", 2, Promise::kCount, 1, 11);
  Write("c", 3, Promise::kCount, Outcome::kUnknown);
  Write("c", 4, Promise::kCount, Outcome::kRefused);
  for (const auto& [sum, holds] : {std::pair("1", false), {"2", true}, {"3", true}, {"4", false}}) {
    data_ = {{"c", sum, 12}};
    EXPECT_EQ(Check().holds(), holds) << sum;
  }
}

// ---- transactions -----------------------------------------------------------

// Two writers have committed three transactions.
class ChaosTransactions : public ChaosChecker {
 protected:
  ChaosTransactions() {
    Acknowledge("t:a", 1, Promise::kTransaction, 1, 10);
    Acknowledge("t:a", 2, Promise::kTransaction, 1, 11);
    Acknowledge("t:b", 1, Promise::kTransaction, 1, 12);
    HaveCounts("2", "1", "3");
  }
  void HaveCounts(const char* a, const char* b, const char* total) {
    data_ = {{"t:a", a, 11}, {"t:b", b, 12}, {kTotalKey, total, 12}};
  }
};

TEST_F(ChaosTransactions, ATransactionOfUnknownOutcomeMustBeWholeOrAbsent) {
  Write("t:b", 2, Promise::kTransaction, Outcome::kUnknown);
  ExpectHolds();
  HaveCounts("2", "2", "4");
  ExpectHolds();
  EXPECT_EQ(Check().transactions, 4u);
  HaveCounts("2", "2", "3");
  ExpectViolation("torn");
  HaveCounts("2", "1", "4");
  ExpectViolation("torn");
}

TEST_F(ChaosTransactions, ADuplicatedOrLostTransactionIsDetectedEvenIfWhole) {
  HaveCounts("2", "2", "4");
  ExpectViolation("t:b is 2 after 1 acknowledged");
  HaveCounts("1", "1", "2");
  ExpectViolation("t:a is 1 after 2 acknowledged");
}

TEST_F(ChaosTransactions, ARefusedTransactionMustBeAbsent) {
  Write("t:b", 2, Promise::kTransaction, Outcome::kRefused);
  ExpectHolds();
  HaveCounts("2", "2", "4");
  ExpectViolation("t:b is 2");
}

TEST_F(ChaosTransactions, ATransactionMustBeDroppedAsAWhole) {
  dropped_.push_back({kA, "t:a", "3", 1, 13});
  ExpectViolation("dropped half of the transaction (1, 13)");
  dropped_.push_back({kA, kTotalKey, "4", 1, 13});
  ExpectHolds();
}

TEST_F(ChaosTransactions, MessagesFollowEachOtherUnlessThereIsAGap) {
  checker_.OnHeard(kA, 0, 1);
  checker_.OnHeard(kA, 1, 2);
  checker_.OnHeard(kB, 0, 3);
  ExpectHolds();
  checker_.OnHeard(kA, 2, 2);
  ExpectViolation("heard the total 2 after 2");
  checker_.OnHeard(kB, 1, 3);
  ExpectViolation("heard the total 3 after 1");
}

TEST_F(ChaosTransactions, AnAbsentTransactionMustDeliverNoMessage) {
  checker_.OnHeard(kA, 3, 4);
  ExpectViolation("the total 4 was published");
}

// ---- what goes with a process -----------------------------------------------

class ChaosCrashes : public ChaosChecker {
 protected:
  ChaosCrashes() {
    Acknowledge("m", 1, Promise::kMemory, 3, 50);
    crashes_.OnMaster({kA, 0}, 3, 40);
  }
};

TEST_F(ChaosCrashes, AKilledMasterExcusesTheLossOfWritesMissingFromItsDisk) {
  crashes_.OnCrash({kA, 0});
  crashes_.OnLoaded({kA, 1}, 49);
  ExpectHolds();
  EXPECT_EQ(Check().gone_with_process, 1u);
  EXPECT_EQ(Check().measured, 0u);
}

TEST_F(ChaosCrashes, AMasterCrashDoesNotExcuseTheLossOfWritesOnItsDisk) {
  crashes_.OnCrash({kA, 0});
  crashes_.OnLoaded({kA, 1}, 50);
  ExpectViolation("nobody said so");
}

TEST_F(ChaosCrashes, AMasterCrashDoesNotExcuseTheLossOfPersistedWrites) {
  crashes_.OnMaster({kA, 0}, 3, 50);
  crashes_.OnMaster({kA, 0}, 3, 50);  // still master in the next report
  crashes_.OnCrash({kA, 0});
  crashes_.OnLoaded({kA, 1}, 49);
  ExpectViolation("nobody said so");
}

TEST_F(ChaosCrashes, AMasterCrashDoesNotExcuseTheLossOfSyncedWrites) {
  Acknowledge("d", 1, Promise::kDisk, 3, 50);
  crashes_.OnCrash({kA, 0});
  crashes_.OnLoaded({kA, 1}, 49);
  ExpectViolation("d: 1 (3, 50) is not there");
}

TEST_F(ChaosCrashes, ALostDiskExcusesTheLossOfWritesWithoutAQuorum) {
  Acknowledge("d", 1, Promise::kDisk, 3, 51);
  crashes_.OnDiskLost({kA, 0}, {.epoch = 3, .index = 49});
  ExpectHolds();
  EXPECT_EQ(Check().gone_with_disk, 2u);
  Acknowledge("q", 1, Promise::kQuorum, 3, 52);
  ExpectViolation("acknowledged by a quorum");
}

TEST_F(ChaosCrashes, ALostDiskExplainsNoWriteThatAllCopiesHad) {
  crashes_.OnDiskLost({kA, 0}, {.epoch = 3, .index = 50});
  ExpectViolation("nobody said so");
}

TEST_F(ChaosCrashes, ALostDiskExplainsNoWriteOfAnotherMasterOrEpoch) {
  crashes_.OnDiskLost({kB, 0}, {.epoch = 3, .index = 49});
  crashes_.OnDiskLost({kA, 0}, {.epoch = 4, .index = 49});
  ExpectViolation("nobody said so");
}

TEST_F(ChaosCrashes, ACrashOfAnotherNodeExcusesNoLoss) {
  crashes_.OnCrash({kB, 0});
  crashes_.OnLoaded({kB, 1}, 10);
  ExpectViolation("nobody said so");
}

TEST_F(ChaosCrashes, ACrashOfALaterProcessExcusesNoLoss) {
  crashes_.OnCrash({kA, 1});
  crashes_.OnLoaded({kA, 1}, 60);
  crashes_.OnLoaded({kA, 2}, 10);
  ExpectViolation("nobody said so");
}

TEST_F(ChaosCrashes, NoLossIsExcusedWithoutACrash) { ExpectViolation("nobody said so"); }

TEST_F(ChaosCrashes, AMasterThatDiedBeforeReportingIsIdentifiedByOtherNodes) {
  Acknowledge("m", 2, Promise::kMemory, 4, 70);
  crashes_.OnNamed(kB, 4);
  crashes_.OnCrash({kB, 0});
  crashes_.OnLoaded({kB, 1}, 60);
  Drop(kA, "m", 1, 3, 50);
  ExpectHolds();
}

// ---- power cuts -------------------------------------------------------------

TEST_F(ChaosChecker, APowerCutExcusesNoDefaultWrite) {
  Acknowledge("d", 1, Promise::kDefault, 1, 10);
  checker_.OnPowerCut();
  ExpectViolation("acknowledged by default");
  EXPECT_EQ(Check().lost, 1u);
}

TEST_F(ChaosChecker, APowerCutExcusesOnlyTheQuorumWritesAfterTheLastDefaultWrite) {
  Acknowledge("early", 1, Promise::kQuorum, 1, 9);
  Acknowledge("d", 1, Promise::kDefault, 1, 10);
  Acknowledge("late", 1, Promise::kQuorum, 1, 11);
  Write("d", 2, Promise::kDefault, Outcome::kUnknown, 1, 12);
  checker_.OnPowerCut();
  Have("d", 1, 10);
  ExpectViolation("early: 1");
  Have("early", 1, 9);
  ExpectHolds();
  EXPECT_EQ(Check().gone_with_power, 1u);
}

TEST_F(ChaosChecker, APowerCutExcusesNoLaterQuorumWrite) {
  checker_.OnPowerCut();
  Acknowledge("q", 1, Promise::kQuorum, 2, 10);
  ExpectViolation("acknowledged by a quorum");
}

TEST_F(ChaosChecker, ACounterKeepsItsSyncedIncrementsInAPowerCut) {
  Acknowledge("c", 1, Promise::kCount, 1, 9);
  Acknowledge("d", 1, Promise::kDefault, 1, 10);
  Acknowledge("c", 2, Promise::kCount, 1, 11);
  checker_.OnPowerCut();
  Have("d", 1, 10);
  EXPECT_EQ(Check().lost, 1u);
  data_.push_back({"c", "1", 9});
  ExpectHolds();
  EXPECT_EQ(Check().gone_with_power, 1u);
}

TEST(ChaosPowerCut, TakesWhatTheMasterHadHandedOverUnlessItsLogWasLoadedSince) {
  Crashes crashes;
  crashes.OnMaster({kA, 0}, 1, 20);
  crashes.OnMaster({kA, 0}, 1, 20);
  crashes.OnCrash({kA, 0});
  crashes.OnLoaded({kA, 2}, 10);
  EXPECT_FALSE(crashes.Explains(1, 11));
  crashes.OnPowerCut({kA, 1});
  EXPECT_TRUE(crashes.Explains(1, 11));
  EXPECT_FALSE(crashes.Explains(1, 10));
  crashes.OnLoaded({kA, 1}, 10);
  EXPECT_FALSE(crashes.Explains(1, 11));
}

// ---- plain reads ------------------------------------------------------------

class ChaosReads : public testing::Test {
 protected:
  std::vector<std::string> Violations() const { return checker_.Check().violations; }

  const int64_t staleness_ = absl::ToInt64Nanoseconds(kMaxStaleness);
  ReadChecker checker_;
};

TEST_F(ChaosReads, ANodeInSyncMustShowAWriteInWhateverOrderTheReportsArrive) {
  checker_.OnRead("b", {.count = 6, .at = 40});
  checker_.OnSeenInSync({.node = "b", .from = 20, .until = 30});
  checker_.OnRaised({.count = 5, .at = 15});
  EXPECT_THAT(Violations(), ElementsAre());
  EXPECT_EQ(checker_.Check().in_sync, 1u);
  checker_.OnRaised({.count = 7, .at = 10});
  EXPECT_THAT(Violations(), ElementsAre(HasSubstr("node b was in sync after the count 7")));
}

TEST_F(ChaosReads, AReportOfInSyncCoversOnlyEarlierWritesAndLaterReadsOfThatNode) {
  checker_.OnRaised({.count = 1, .at = 10});
  checker_.OnRaised({.count = 2, .at = 25});
  checker_.OnSeenInSync({.node = "b", .from = 20, .until = 30});
  checker_.OnRead("b", {.count = 0, .at = 29});
  checker_.OnRead("b", {.count = 1, .at = 40});
  checker_.OnRead("c", {.count = 0, .at = 40});
  EXPECT_THAT(Violations(), ElementsAre());
  EXPECT_EQ(checker_.Check().reads, 3u);
}

TEST_F(ChaosReads, AnyNodeMayMissAWriteOnlyForMaxStaleness) {
  checker_.OnRaised({.count = 1, .at = 10});
  checker_.OnRead("c", {.count = 0, .at = 10 + staleness_});
  checker_.OnRead("b", {.count = 1, .at = 11 + staleness_});
  EXPECT_THAT(Violations(), ElementsAre());
  checker_.OnRead("c", {.count = 0, .at = 11 + staleness_});
  EXPECT_THAT(Violations(), ElementsAre(HasSubstr("node c served data older than max_staleness")));
}

}  // namespace
}  // namespace vigil::chaos
