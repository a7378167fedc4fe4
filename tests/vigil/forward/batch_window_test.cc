// Tests of how many batches a ForwardCore has in flight, in virtual time. The core talks to a model
// of a master, over a connection with a delay.
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <numeric>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/base/random.h"
#include "vigil/internal/forward/attached_answers.h"
#include "vigil/internal/forward/forward_core.h"

namespace vigil {
namespace {

using absl::Microseconds;
using absl::Milliseconds;
using absl::Seconds;

class BatchWindowTest : public ::testing::Test {
 protected:
  BatchWindowTest() { FailOver(); }

  // Each writer begins its next write a moment after its last write has returned.
  void StartWriters(int writers) {
    for (int i = 0; i < writers; ++i) After(Microseconds(i), [this] { Begin(); });
  }
  void Run(absl::Duration time) {
    const MonoTime end = now_ + time;
    while (now_ < end) {
      MonoTime next = std::min(end, core_.next_time());
      if (!events_.empty()) next = std::min(next, events_.begin()->first);
      now_ = std::max(now_, next);
      if (!events_.empty() && events_.begin()->first <= now_)
        events_.extract(events_.begin()).mapped()();
      core_.OnTime(now_);
      CarryOut();
    }
  }
  // Runs for `warm_up` first, and then measures for `time`.
  void Measure(absl::Duration warm_up, absl::Duration time) {
    Run(warm_up);
    slowest_ = {};
    in_flight_max_ = 0;
    Run(time);
  }

  // What is on the connection is lost. The sender learns that after `unnoticed`.
  void Break(absl::Duration unnoticed) {
    if (!std::exchange(connected_, false)) return;
    ++connection_;
    After(unnoticed, [this, batch = last_batch_] {
      core_.OnBroken(batch, absl::UnavailableError("broken"), now_);
      connected_ = true;
    });
  }
  // The new master has all that the old master has applied.
  void FailOver() {
    ++connection_;
    attached_ = {};
    core_.OnRoute(ForwardRoute{{++epoch_, NodeId{9}}, absl::StrCat(epoch_)}, now_);
  }

  void ExpectEachWriteAppliedOnceAndInOrder() {
    stopped_ = true;
    Run(Seconds(5));
    EXPECT_TRUE(core_.empty());
    std::vector<uint64_t> all(begun_.size());
    std::iota(all.begin(), all.end(), 1);
    EXPECT_EQ(applied_, all);
  }

  ForwardCore core_{{}, 1};
  Random random_{1};
  absl::Duration round_trip_ = Milliseconds(10);
  std::function<absl::Duration()> queueing_ = [] { return absl::Duration(); };
  std::function<bool()> loses_answer_ = [] { return false; };  // with the log
  size_t write_bytes_ = 100;
  bool frozen_ = false;  // the master reads nothing

  absl::Duration slowest_;  // of the writes that have returned
  size_t in_flight_max_ = 0;

 private:
  void After(absl::Duration delay, std::function<void()> event) {
    events_.emplace(now_ + delay, std::move(event));
  }
  void Travel(absl::Duration delay, std::function<void()> arrive) {
    After(delay, [this, on = connection_, arrive = std::move(arrive)] {
      if (on == connection_) arrive();
    });
  }
  void Begin() {
    if (stopped_) return;
    begun_[core_.Begin(now_ + Seconds(5), true, write_bytes_, now_).value()] = now_;
  }

  void CarryOut() {
    while (true) {
      std::vector<ForwardCore::Action> actions = core_.TakeActions();
      if (actions.empty()) {
        core_.Flush(now_);
        in_flight_max_ = std::max(in_flight_max_, core_.batches_in_flight());
        actions = core_.TakeActions();
      }
      if (actions.empty()) return;
      for (const ForwardCore::Action& action : actions) {
        if (const auto* send = std::get_if<ForwardCore::Send>(&action)) {
          Send(*send);
        } else if (const auto* wait = std::get_if<ForwardCore::CatchUp>(&action)) {
          core_.OnCaughtUp(wait->write);
        } else if (const auto* finish = std::get_if<ForwardCore::Finish>(&action)) {
          EXPECT_EQ(finish->result.status(), absl::OkStatus());
          slowest_ = std::max(slowest_, now_ - begun_.at(finish->write));
          After(random_.Between({}, Microseconds(100)), [this] { Begin(); });
        }
      }
    }
  }
  void Send(const ForwardCore::Send& send) {
    if (!connected_)
      return core_.OnBroken(send.batch, NotSentError({.repeat = send.repeat}, "no connection"),
                            now_);
    last_batch_ = std::max(last_batch_, send.batch);
    if (!frozen_) Travel(round_trip_ / 2, [this, send] { Serve(send); });
  }
  void Serve(const ForwardCore::Send& send) {
    ForwardAnswer answer{.batch = send.batch};
    for (const ForwardCore::Copy& copy : send.copies) {
      if (copy.sequence > sequences_[copy.slot]) {
        sequences_[copy.slot] = copy.sequence;
        applied_.push_back(copy.write);
      }
      answer.replies.push_back({.call = copy.call, .kind = ForwardReply::Kind::kDone});
    }
    if (send.repeat) {
      answer = attached_.Repeat(/*replica=*/1, send.batch);
    } else {
      attached_.Keep(/*replica=*/1, answer, now_);
      if (loses_answer_()) return;
    }
    Travel(round_trip_ / 2 + queueing_(), [this, answer] { core_.OnAnswer(answer, now_); });
  }

  MonoTime now_{1'000'000'000};
  std::multimap<MonoTime, std::function<void()>> events_;
  std::map<uint64_t, MonoTime> begun_;  // by write
  bool stopped_ = false;
  uint64_t epoch_ = 0;
  uint64_t connection_ = 0;
  bool connected_ = true;
  uint64_t last_batch_ = 0;
  // The master's state.
  std::map<uint32_t, uint64_t> sequences_;  // by slot
  std::vector<uint64_t> applied_;
  AttachedAnswers attached_;
};

TEST(AttachedAnswers, AreKeptForEveryReplicaOfTheLargestGroup) {
  AttachedAnswers answers;
  for (int64_t replica = 1; replica < 256; ++replica)
    answers.Keep(replica, {.batch = 1, .replies = {{.call = 7}}}, MonoTime{replica});
  EXPECT_EQ(answers.Repeat(/*replica=*/1, /*batch=*/1).replies.size(), 1u);
}

// The first answer tells the sender how slow the network is. The writes that have waited for that
// answer return after the second round trip, which ends the warm-up.
TEST_F(BatchWindowTest, EachOfEightWritersWaitsForOneRoundTrip) {
  StartWriters(8);
  Measure(Milliseconds(21), Seconds(1));
  EXPECT_GE(slowest_, Milliseconds(10));
  EXPECT_LE(slowest_, Milliseconds(12));
}

TEST_F(BatchWindowTest, MoreWritersThanBatchesWaitForOneRoundTripToo) {
  StartWriters(100);
  Measure(Milliseconds(21), Milliseconds(200));
  EXPECT_LE(slowest_, Milliseconds(12));
}

TEST_F(BatchWindowTest, AQuickNetworkHasOneBatchInFlightThoughMostAnswersAreLate) {
  round_trip_ = Microseconds(100);
  queueing_ = [this] { return Milliseconds(random_.Uniform(20) == 0 ? 0 : 30); };
  StartWriters(8);
  Measure(Seconds(3), Seconds(25));
  EXPECT_EQ(in_flight_max_, 1u);
}

TEST_F(BatchWindowTest, AFullBatchDoesNotWaitForAnAnswer) {
  round_trip_ = Microseconds(500);
  StartWriters(4 * kSessionSlots);
  Measure(Milliseconds(5), Milliseconds(5));
  EXPECT_EQ(in_flight_max_, 2u);
  Break(Milliseconds(1));
  Run(Milliseconds(20));
  FailOver();
  ExpectEachWriteAppliedOnceAndInOrder();
}

TEST_F(BatchWindowTest, TheWindowFollowsANetworkThatChanges) {
  StartWriters(2);
  Run(Milliseconds(50));
  round_trip_ = Microseconds(500);
  Measure(Milliseconds(20), Milliseconds(20));
  EXPECT_EQ(in_flight_max_, 1u);
  round_trip_ = Milliseconds(50);
  Measure(Seconds(21), Seconds(1));
  EXPECT_EQ(in_flight_max_, 2u);
}

TEST_F(BatchWindowTest, TheDistanceToANewMasterIsMeasuredAnew) {
  round_trip_ = Microseconds(100);
  StartWriters(8);
  Run(Milliseconds(1));
  round_trip_ = Milliseconds(10);
  FailOver();
  Measure(Milliseconds(21), Milliseconds(100));
  EXPECT_LE(slowest_, Milliseconds(12));
}

TEST_F(BatchWindowTest, AFrozenMasterIsSentOnlyAWindowOfBatches) {
  StartWriters(1);
  Run(Milliseconds(15));
  frozen_ = true;
  for (int i = 0; i < 30; ++i) {
    StartWriters(1);
    Run(Milliseconds(1));
  }
  EXPECT_EQ(in_flight_max_, kWindowBatches);
}

TEST_F(BatchWindowTest, LargeWritesAreSentOneAtATime) {
  write_bytes_ = 1 << 20;
  StartWriters(8);
  Run(Milliseconds(100));
  EXPECT_EQ(in_flight_max_, 1u);
}

TEST_F(BatchWindowTest, EachLostAnswerIsRepeatedAndLeavesNoDoubt) {
  loses_answer_ = [this] { return random_.Uniform(10) == 0; };
  StartWriters(30);
  Run(Seconds(2));
  ExpectEachWriteAppliedOnceAndInOrder();
  EXPECT_GT(in_flight_max_, 8u);
  EXPECT_EQ(core_.counters().retried, 0u);
}

TEST_F(BatchWindowTest, WritesKeepTheirOrderWhenSeveralBatchesAreLost) {
  // Answers may overtake each other.
  queueing_ = [this] { return random_.Between({}, Milliseconds(2)); };
  StartWriters(20);
  int with_several = 0;
  for (int i = 0; i < 100; ++i) {
    Run(random_.Between({}, Milliseconds(100)));
    with_several += core_.batches_in_flight() > 1;
    if (i % 4 == 0) {
      FailOver();
    } else {
      Break(random_.Between({}, Milliseconds(10)));
    }
  }
  ExpectEachWriteAppliedOnceAndInOrder();
  EXPECT_GT(with_several, 30);
}

}  // namespace
}  // namespace vigil
