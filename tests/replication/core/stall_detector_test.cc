#include "replication/core/stall_detector.h"

#include <map>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "tests/replication/core/test_member.h"

namespace vigil::replication {
namespace {

// "a" is the master of epoch 2. All three members hold its record 11, and record 12 waits.
class WaitingMaster : public testing::Test {
 protected:
  explicit WaitingMaster(Mode mode = Mode::kStrict)
      : master(StateIn(mode), 10, {.policy = {.mode = mode}}) {
    master.BecomeMaster();
    for (const char* name : {"b", "c"}) Dial(name);
    master.Progress(12);
  }

  // The replica opens a new stream, and acknowledges what it had before.
  void Dial(const std::string& name) {
    Hello hello = HelloOf(name);
    hello.formed = true;
    hello.position = {E(2), 11};
    hello.history = H({{1, 1}, {2, 11}});
    hello.damaged = needs_full_syncs;
    master.Receive(links_[name] = ++opened_, hello);
    Acknowledge(name, 11);
  }
  void Acknowledge(const std::string& name, uint64_t held) {
    master.Receive(links_[name], ReplicaAck{.epoch = E(2),
                                            .held = held,
                                            .formed = !needs_full_syncs,
                                            .seen = seen,
                                            .starved = starved});
  }
  // The replicas in `dialling` dial again and again, and those in `waiting` only answer.
  void Pass(int seconds, const std::vector<std::string>& dialling,
            const std::vector<std::string>& waiting = {}) {
    for (int i = 0; i < seconds; ++i) {
      master.now = At(ms_ += 1000);
      for (const std::string& name : dialling) {
        if (ms_ / 1000 % seconds_per_stream == 0) Dial(name);
      }
      for (const std::string& name : waiting) Acknowledge(name, 11);
      master.TickAt(ms_);
    }
  }
  bool Resigns() const { return !master.view().healthy; }

  TestMember master;
  bool needs_full_syncs = false;
  uint64_t seen = 0;     // as in ReplicaAck
  bool starved = false;  // likewise
  int seconds_per_stream = 2;

 private:
  static MemberState StateIn(Mode mode) {
    Configuration group = Group(3);
    group.policy->mode = mode;
    MemberState state = Formed("a", H({{1, 1}}), E(1));
    state.configurations = group;
    return state;
  }

  std::map<std::string, LinkId> links_;
  LinkId opened_ = 0;
  int64_t ms_ = 0;
};

TEST_F(WaitingMaster, ResignsIfTheStreamsOfAMajorityKeepFailing) {
  Pass(2, {"b", "c"});
  EXPECT_FALSE(master->is_stalled());
  Pass(3, {"b", "c"});
  EXPECT_TRUE(master->is_stalled());
  EXPECT_TRUE(Resigns());
  EXPECT_TRUE(master->is_master()) << "only an election replaces it";
}

TEST_F(WaitingMaster, ThatResignsPromisesButDoesNotCount) {
  Pass(5, {"b", "c"});
  EXPECT_FALSE(master.Fence(E(3)));
  EXPECT_FALSE(master->is_master());
  EXPECT_EQ(master.on_disk.promise, E(3));
  EXPECT_TRUE(master.Fence(E(4))) << "the others may need it after all";
}

TEST_F(WaitingMaster, ContinuesWhenARecordArrives) {
  Pass(5, {"b", "c"});
  Acknowledge("b", 12);
  Pass(1, {"c"});
  EXPECT_FALSE(master->is_stalled());
  EXPECT_FALSE(Resigns());
}

TEST_F(WaitingMaster, GivesALargeRecordMoreTime) {
  master.Step(LogProgressed{.last = 13, .held = 13, .durable = 13, .bytes = 256 << 20});
  Pass(200, {}, {"b", "c"});
  EXPECT_FALSE(master->is_stalled());
}

TEST_F(WaitingMaster, OnlyReportsIfTheStreamsLiveAndADiskHangs) {
  Pass(5, {}, {"b", "c"});
  EXPECT_TRUE(master->is_stalled());
  Pass(600, {}, {"b", "c"});
  EXPECT_FALSE(Resigns());
}

TEST_F(WaitingMaster, ResignsIfOnlyTheSmallMessagesOfItsFullSyncsArrive) {
  needs_full_syncs = starved = true;
  seen = 1;
  Pass(5, {"b", "c"});
  EXPECT_TRUE(Resigns());
  starved = false;
  Pass(1, {}, {"b"});
  EXPECT_FALSE(Resigns());
}

TEST_F(WaitingMaster, OnlyReportsIfTheReplicasGiveUpAtOnce) {
  seconds_per_stream = 1;
  Pass(600, {"b", "c"});
  EXPECT_TRUE(master->is_stalled());
  EXPECT_FALSE(Resigns());
}

TEST_F(WaitingMaster, OnlyReportsIfTheOthersAreNoMajority) {
  Pass(600, {"b"});
  EXPECT_TRUE(master->is_stalled());
  EXPECT_FALSE(Resigns());
}

TEST_F(WaitingMaster, DoesNotResignWhenItsReplicasReturn) {
  Pass(1, {}, {"b", "c"});
  for (const char* name : {"b", "c"}) Acknowledge(name, 12);
  master.Progress(13);
  Pass(599, {});
  Pass(2, {"b", "c"});
  Pass(600, {}, {"b", "c"});
  EXPECT_FALSE(Resigns());
}

TEST_F(WaitingMaster, DoesNotCountTheTimeInWhichItStoodStill) {
  for (int i = 0; i < 10; ++i) {
    Pass(1, {"b", "c"});
    master.Step(Ticked{.stalled = true});
  }
  EXPECT_FALSE(master->is_stalled());
}

class WaitingMasterInAvailableMode : public WaitingMaster {
 protected:
  WaitingMasterInAvailableMode() : WaitingMaster(Mode::kAvailable) {}
};

TEST_F(WaitingMasterInAvailableMode, OnlyReports) {
  Pass(600, {"b", "c"});
  EXPECT_TRUE(master->is_stalled());
  EXPECT_FALSE(Resigns());
}

TEST(FailoverBackOff, DoublesWithEachRequestUntilThereIsCalm) {
  const Options options;
  FailoverBackOff back_off;
  int64_t ms = 0;
  for (const int seconds : {2, 4, 8, 16}) {
    back_off.Update(/*asks=*/true, options, At(ms += 1000));
    EXPECT_EQ(back_off.Patience(options), absl::Seconds(seconds));
    back_off.Update(/*asks=*/false, options, At(ms += 1000));
  }
  back_off.Update(/*asks=*/false, options, At(ms + 600'000));
  EXPECT_EQ(back_off.Patience(options), absl::Seconds(32));
  back_off.Update(/*asks=*/false, options, At(ms + 900'000));
  EXPECT_EQ(back_off.Patience(options), absl::Seconds(2));
}

}  // namespace
}  // namespace vigil::replication
