// Tests of the outcome of forwarded writes, whichever answers arrive or are lost.
#include "vigil/internal/forward/forward_core.h"

#include <gtest/gtest.h>

#include <functional>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"
#include "vigil/node.h"

namespace vigil {
namespace {

using Kind = ForwardReply::Kind;

const ForwardRoute kA{{1, NodeId{9}}, "a:1"};
const ForwardRoute kB{{2, NodeId{9}}, "b:1"};
constexpr absl::Duration kTimeout = absl::Seconds(5);

ForwardReply DoneAt(uint64_t index) {
  return {.kind = Kind::kDone, .receipt = {{1, 9, index}, Ack::kMemory}};
}
// The write was applied, but has not reached its Ack.
ForwardReply UnknownAt(uint64_t index) {
  return {.kind = Kind::kUnknown,
          .status = absl::DeadlineExceededError("d"),
          .receipt = {{1, 9, index}, Ack::kMemory}};
}
ForwardReply UncommittedAt(uint64_t index, bool changed = true) {
  return {.kind = Kind::kUncommitted,
          .receipt = {{1, 9, index}, Ack::kQuorum},
          .record = index,
          .changed = changed};
}
ForwardReply Refused(absl::Status status, Kind kind = Kind::kRefused) {
  return {.kind = kind, .status = std::move(status)};
}
const absl::Status kBroken = absl::UnavailableError("broken");

class ForwardCoreTest : public ::testing::Test {
 protected:
  void SetUp() override { Restart(kA); }

  // Begins with a new core, which knows `master` if there is one.
  void Restart(const std::optional<ForwardRoute>& master) {
    core_ = ForwardCore(options_, 1);
    ended_.reset();
    if (master) core_.OnRoute(*master, now_);
  }

  uint64_t Begin(bool wait_if_full = true, size_t bytes = 100) {
    const auto number = core_.Begin(now_ + kTimeout, wait_if_full, bytes, now_);
    EXPECT_TRUE(number.ok()) << number.status();
    core_.Flush(now_);
    return number.value_or(0);
  }
  uint64_t BeginOnThread(uint64_t thread) {
    return core_.Begin(now_ + kTimeout, true, 1, now_, {}, {thread, /*may_be_overtaken=*/false})
        .value();
  }
  uint64_t BeginPop() {
    const uint64_t pop = core_.Begin(now_ + kTimeout, true, 1, now_, {.pops = true}).value();
    core_.Flush(now_);
    return pop;
  }

  struct Sent : ForwardCore::Copy {
    uint64_t batch = 0;
    ForwardRoute route;
    absl::Duration round_trip;
  };
  // The requests that the core wants to send.
  std::vector<Sent> Sends() {
    core_.Flush(now_);
    std::vector<Sent> sends;
    for (ForwardCore::Action& action : core_.TakeActions()) {
      if (auto* send = std::get_if<ForwardCore::Send>(&action)) {
        repeats_ += send->repeat;
        for (const ForwardCore::Copy& copy : send->copies)
          sends.push_back({copy, send->batch, send->route, send->round_trip});
      } else if (auto* finish = std::get_if<ForwardCore::Finish>(&action)) {
        EXPECT_FALSE(ended_) << "answered twice";
        ended_ = std::move(finish->result);
      } else if (auto* wait = std::get_if<ForwardCore::CatchUp>(&action)) {
        catch_up_ = *wait;
      } else if (auto* commit = std::get_if<ForwardCore::AwaitCommit>(&action)) {
        commit_ = *commit;
      } else if (std::holds_alternative<ForwardCore::KeepAlive>(action)) {
        ++keep_alives_;
      }
    }
    return sends;
  }
  Sent TheSend() {
    const auto sends = Sends();
    EXPECT_EQ(sends.size(), 1u);
    return sends.empty() ? Sent{} : sends[0];
  }
  void Answer(const Sent& send, absl::StatusOr<ForwardReply> reply) {
    if (!reply.ok()) return core_.OnBroken(send.batch, reply.status(), now_);
    reply->call = send.call;
    core_.OnAnswer({send.batch, {*std::move(reply)}}, now_);
  }
  // The master has the batch, and its writes wait.
  void Receive(const Sent& send) { core_.OnAnswer({send.batch}, now_); }
  // Advances the clock to the next retry or deadline.
  void Wait() {
    now_ = core_.next_time();
    core_.OnTime(now_);
  }
  absl::Status Ended() {
    Sends();
    EXPECT_TRUE(ended_.has_value()) << "it has not ended";
    return ended_ ? ended_->status() : absl::OkStatus();
  }

  MonoTime now_{1'000'000'000};
  // Without keep-alives, Wait() always advances to a retry or a deadline.
  ForwardCoreOptions options_{.slots = 2,
                              .writes_max = 4,
                              .bytes_max = 1000,
                              .keep_alive_period = absl::InfiniteDuration()};
  ForwardCore core_{options_, 1};
  std::optional<absl::StatusOr<ForwardReply>> ended_;
  std::optional<ForwardCore::CatchUp> catch_up_;
  std::optional<ForwardCore::AwaitCommit> commit_;
  int repeats_ = 0;
  int keep_alives_ = 0;
};

TEST_F(ForwardCoreTest, AWriteThatWasNeverSentIsNotInDoubt) {
  Begin();
  for (auto sends = Sends(); !ended_; sends = Sends()) {
    for (const auto& send : sends) {
      EXPECT_FALSE(send.in_doubt);
      Answer(send, NotSentError({}, "refused"));
    }
    Wait();
  }
  EXPECT_EQ(Ended(), absl::UnavailableError("the master could not be reached in "
                                            "time (refused); nothing was applied"));
  EXPECT_EQ(core_.counters().retried, 0u);
}

TEST_F(ForwardCoreTest, ACancelledPopThatWasRefusedIsNotSentAgain) {
  core_.Cancel(BeginPop());
  Answer(TheSend(), Refused({}, Kind::kNotMaster));
  EXPECT_EQ(Ended(), absl::CancelledError("the write was cancelled; nothing was applied"));
}

TEST_F(ForwardCoreTest, ACancelledPopThatFoundNothingUnconfirmedAwaitsItsNextCopy) {
  core_.Cancel(BeginPop());
  Answer(TheSend(), UnknownAt(0));
  Wait();
  EXPECT_TRUE(TheSend().in_doubt);
  EXPECT_FALSE(ended_);
}

TEST_F(ForwardCoreTest, APopInDoubtOutlastsCancelButNotItsDeadline) {
  const MonoTime deadline = now_ + kTimeout;
  core_.Cancel(BeginPop());
  for (Sends(); !ended_; Sends()) Wait();
  EXPECT_EQ(now_, deadline);
  EXPECT_TRUE(absl::IsDeadlineExceeded(Ended()));
}

// The new master may lack the first pop, and take another element.
TEST_F(ForwardCoreTest, AfterAFailoverAPopDeliversWhatTheNewMasterHasTaken) {
  const uint64_t pop = BeginPop();
  ForwardReply reply = UnknownAt(5);
  reply.popped = true;
  Answer(TheSend(), reply);
  core_.OnRoute(kB, now_);
  core_.Flush(now_);
  core_.Cancel(pop);
  reply.outcome = "another";
  Answer(TheSend(), reply);
  ASSERT_EQ(Ended(), absl::OkStatus());
  EXPECT_EQ((*ended_)->outcome, "another");
}

class DefaultPop : public ForwardCoreTest {
 protected:
  // The master has popped "job" at index 5, and has not reached a quorum.
  uint64_t BeginUnconfirmed() {
    const uint64_t pop =
        core_.Begin(now_ + kTimeout, true, 1, now_, {.pops = true, .awaits_fate = true}).value();
    ForwardReply reply = UnknownAt(5);
    reply.popped = true;
    reply.outcome = "job";
    Answer(TheSend(), reply);
    return pop;
  }
  Sent SendAfter(absl::Duration pause) {
    core_.OnTime(now_ = now_ + pause);
    return TheSend();
  }
  std::string Delivered() {
    Sends();
    if (catch_up_) core_.OnCaughtUp(catch_up_->write, /*has_record=*/false);
    return Ended().ok() ? (*ended_)->outcome : Ended().ToString();
  }
};

TEST_F(DefaultPop, OutlastsItsDeadlineAndCancelUntilAMasterConfirmsIt) {
  core_.Cancel(BeginUnconfirmed());
  Answer(SendAfter(2 * kTimeout), Refused(absl::UnavailableError("no quorum")));
  core_.OnRoute(kB, now_);
  Answer(TheSend(), UnknownAt(0));  // An empty list is no final answer either.
  const Sent last = SendAfter(kTimeout);
  EXPECT_FALSE(ended_);
  EXPECT_FALSE(last.asks_about);
  ForwardReply confirmed = DoneAt(9);
  confirmed.popped = true;
  confirmed.outcome = "another";
  Answer(last, confirmed);
  EXPECT_EQ(Delivered(), "another");
}

TEST_F(DefaultPop, OnlyAsksAboutItsRecordOnceAResendCouldPopTwice) {
  BeginUnconfirmed();
  const Sent question = SendAfter(2 * kRetryFor);
  EXPECT_EQ(question.asks_about, LogPosition(1, 9, 5));
  ForwardReply undecided = Refused(absl::UnavailableError("ask again"), Kind::kDone);
  Answer(question, undecided);
  Answer(SendAfter(kTimeout), DoneAt(5));
  EXPECT_EQ(Delivered(), "job");
  EXPECT_EQ(catch_up_->first_sent, MonoTime{}) << "an old record confirms no data";
}

TEST_F(DefaultPop, WhoseRecordIsLostWasNotAppliedUnlessASecondMasterHadACopy) {
  for (const bool is_resent : {false, true}) {
    Restart(kA);
    BeginUnconfirmed();
    if (!is_resent) now_ = now_ + 2 * kRetryFor;
    core_.OnRoute(kB, now_);
    if (is_resent) Answer(TheSend(), kBroken);
    Answer(SendAfter(2 * kRetryFor), Refused(absl::AbortedError("lost"), Kind::kDone));
    EXPECT_EQ(Ended().code(),
              is_resent ? absl::StatusCode::kDeadlineExceeded : absl::StatusCode::kUnavailable);
  }
}

TEST_F(DefaultPop, DeliversItsElementIfItsNodeClosesOrFails) {
  for (const auto end : {&ForwardCore::CancelAll, &ForwardCore::OnNodeFailed}) {
    Restart(kA);
    BeginUnconfirmed();
    (core_.*end)();
    EXPECT_EQ(Delivered(), "job");
  }
}

TEST_F(ForwardCoreTest, NoErrorOfAWriteInDoubtClaimsThatNothingWasApplied) {
  const absl::StatusOr<ForwardReply> answers[] = {
      NotSentError({}, "refused"), Refused({}, Kind::kNotMaster),
      Refused(absl::UnavailableError("too few; nothing was applied")),
      Refused(absl::UnavailableError("nothing was applied, because"), Kind::kUnknown)};
  for (const auto& answer : answers) {
    Restart(kA);
    Begin();
    Answer(TheSend(), kBroken);
    while (!ended_) {
      Wait();
      for (const auto& send : Sends()) Answer(send, answer);
    }
    const absl::Status ended = Ended();
    EXPECT_TRUE(absl::IsDeadlineExceeded(ended)) << ended;
    EXPECT_FALSE(absl::StrContains(ended.message(), "nothing was")) << ended;
  }
}

TEST_F(ForwardCoreTest, ADoneWriteEndsWhenThisNodesLogHasIt) {
  Begin();
  const auto send = TheSend();
  EXPECT_EQ(send.route, kA);
  EXPECT_FALSE(send.in_doubt);
  EXPECT_LT(send.time_left, kTimeout) << "the answer has to travel, too";
  Answer(send, DoneAt(7));
  Sends();
  ASSERT_TRUE(catch_up_.has_value());
  EXPECT_EQ(catch_up_->receipt.index, 7u);
  EXPECT_FALSE(ended_.has_value());
  core_.OnCaughtUp(send.write);
  Sends();
  ASSERT_TRUE(ended_.has_value());
  EXPECT_EQ((*ended_)->receipt.index, 7u);
  EXPECT_TRUE(core_.empty());
}

TEST_F(ForwardCoreTest, ANodeThatIsFarBehindDoesNotHoldTheAnswerForLong) {
  Begin();
  Answer(TheSend(), DoneAt(7));
  const MonoTime answered = now_;
  Sends();
  Wait();
  EXPECT_EQ(now_ - answered, options_.catch_up_max);
  EXPECT_TRUE(Ended().ok());
}

TEST_F(ForwardCoreTest, AnOrdinaryWriteFailsWithItsReceiptUnlessThisNodeGetsIt) {
  const std::function<void(uint64_t)> ends[] = {
      [&](uint64_t) { core_.OnTime(now_ + kTimeout); },
      [&](uint64_t write) { core_.OnCaughtUp(write, /*has_record=*/false); },
      [&](uint64_t write) { core_.Cancel(write); }};
  for (const auto& end : ends) {
    Restart(kA);
    const uint64_t write =
        core_.Begin(now_ + kTimeout, true, 1, now_, {.may_go_unseen = false}).value();
    Answer(TheSend(), DoneAt(7));
    core_.OnTime(now_ + 2 * options_.catch_up_max);
    Sends();
    ASSERT_FALSE(ended_);
    end(write);
    Sends();
    ASSERT_TRUE(ended_ && !ended_->ok());
    EXPECT_TRUE(MayHaveBeenApplied(ended_->status()));
    EXPECT_EQ(ReceiptOf(ended_->status()), DoneAt(7).receipt);
  }
}

TEST_F(ForwardCoreTest, WithoutAMasterAWriteWaitsAndReportsThatNothingWasApplied) {
  Restart(std::nullopt);
  Begin();
  EXPECT_TRUE(Sends().empty());
  Wait();
  EXPECT_TRUE(absl::IsUnavailable(Ended())) << Ended();
  Begin();
  ended_.reset();
  core_.OnRoute(kA, now_);
  EXPECT_FALSE(TheSend().in_doubt);
}

TEST_F(ForwardCoreTest, AnUnansweredWriteIsResentAsInDoubt) {
  Begin();
  const auto first = TheSend();
  Answer(first, kBroken);
  EXPECT_TRUE(Sends().empty()) << "not at once";
  Wait();
  const auto second = TheSend();
  EXPECT_TRUE(second.in_doubt);
  EXPECT_EQ(second.slot, first.slot);
  EXPECT_EQ(second.sequence, first.sequence);
  Answer(second, DoneAt(3));
  core_.OnCaughtUp(first.write);
  EXPECT_TRUE(Ended().ok());
  EXPECT_EQ(core_.counters().sent, 1u);
  EXPECT_EQ(core_.counters().retried, 1u);
}

TEST_F(ForwardCoreTest, ALostWriteIsNotOvertaken) {
  Begin();
  const auto older = TheSend();
  Answer(older, kBroken);
  Begin();
  EXPECT_TRUE(Sends().empty());
  EXPECT_GT(core_.next_time(), now_) << "nothing is due before it";
  Wait();
  const auto sends = Sends();
  ASSERT_EQ(sends.size(), 2u);
  EXPECT_EQ(sends[0].write, older.write);
  EXPECT_FALSE(sends[1].in_doubt);
}

TEST_F(ForwardCoreTest, ARefusedWriteHoldsBackOnlyTheLaterWritesOfItsThread) {
  options_.slots = 3;
  Restart(kA);
  BeginOnThread(1);
  const Sent first = TheSend();
  Answer(first, Refused(absl::ResourceExhaustedError("full"), Kind::kBackPressure));
  BeginOnThread(1);
  const uint64_t unrelated = BeginOnThread(2);
  const Sent other = TheSend();
  EXPECT_EQ(other.write, unrelated);
  EXPECT_FALSE(other.predecessor);
  Receive(other);
  Wait();
  const auto resent = Sends();
  ASSERT_EQ(resent.size(), 2u);
  EXPECT_EQ(resent[1].predecessor, (WriteId{first.slot, first.sequence}));
}

TEST_F(ForwardCoreTest, AWriteThatCameOutOfOrderIsResentWhenItsPredecessorHasFailed) {
  BeginOnThread(1);
  BeginOnThread(1);
  const auto sent = Sends();
  ASSERT_EQ(sent.size(), 2u);
  Answer(sent[0], Refused(absl::InvalidArgumentError("bad")));
  Answer(sent[1], Refused(absl::ResourceExhaustedError("early"), Kind::kOutOfOrder));
  Wait();
  const Sent again = TheSend();
  EXPECT_EQ(again.write, sent[1].write);
  EXPECT_FALSE(again.predecessor);
  EXPECT_FALSE(again.in_doubt);
}

TEST_F(ForwardCoreTest, WritesGatherUntilTheMasterHasAnsweredTheLastBatch) {
  options_.slots = 4;
  Restart(kA);
  Begin();
  const auto lone = TheSend();
  const uint64_t second = Begin();
  Begin();
  EXPECT_TRUE(Sends().empty());
  Receive(lone);
  const auto batch = Sends();
  ASSERT_EQ(batch.size(), 2u);
  EXPECT_EQ(batch[0].write, second);
  EXPECT_EQ(batch[0].batch, batch[1].batch);
}

TEST_F(ForwardCoreTest, ASenderThatMostlyWaitsTellsItsRoundTrip) {
  for (const int pause_ms : {2, 4}) {
    Restart(kA);
    Begin();
    const auto first = TheSend();
    EXPECT_EQ(first.round_trip, absl::ZeroDuration());
    now_ = now_ + absl::Milliseconds(3);
    Receive(first);
    now_ = now_ + absl::Milliseconds(pause_ms);
    Begin();
    EXPECT_EQ(TheSend().round_trip, absl::Milliseconds(pause_ms < 3 ? 3 : 0));
  }
}

TEST_F(ForwardCoreTest, ALargeWriteIsAloneInItsBatch) {
  options_ = {.batch_bytes_max = 250};
  Restart(std::nullopt);
  for (const size_t bytes : {100u, 100u, 100u, 300u, 1u}) Begin(true, bytes);
  core_.OnRoute(kA, now_);
  for (const size_t writes : {2u, 1u, 1u, 1u}) {
    const auto batch = Sends();
    ASSERT_EQ(batch.size(), writes);
    Receive(batch[0]);
  }
}

TEST_F(ForwardCoreTest, WritesQueuedForAFrozenMasterAreNeverSentAndNotInDoubt) {
  ASSERT_TRUE(core_.Begin(MonoTime::InfiniteFuture(), true, 1, now_).ok());
  TheSend();
  Begin();
  while (!ended_) {
    Wait();
    EXPECT_TRUE(Sends().empty());
  }
  EXPECT_TRUE(absl::IsUnavailable(Ended())) << Ended();
  EXPECT_EQ(repeats_, 1);
}

TEST_F(ForwardCoreTest, AnUnansweredBatchCausesAKeepAliveEachSecondEvenAfterItsWritesHaveEnded) {
  options_ = {};
  Restart(kA);
  const MonoTime end = now_ + 2 * kTimeout;
  Begin();
  const Sent sent = TheSend();
  while (now_ < end) {
    Wait();
    Sends();
  }
  EXPECT_TRUE(core_.empty());
  EXPECT_EQ(keep_alives_, 10);
  Answer(sent, kBroken);
  EXPECT_EQ(core_.next_time(), MonoTime::InfiniteFuture());
}

TEST_F(ForwardCoreTest, AWriteThatWaitsForItsAckCausesKeepAlives) {
  options_ = {};
  Restart(kA);
  const MonoTime begun = now_;
  Begin();
  Receive(TheSend());
  Wait();
  Sends();
  EXPECT_EQ(keep_alives_, 1);
  EXPECT_EQ(now_ - begun, absl::Seconds(1));
}

TEST_F(ForwardCoreTest, ABrokenConnectionLosesEarlierBatchesTooButOneNotSentDoesNot) {
  for (const bool sent : {true, false}) {
    Restart(kA);
    Begin();
    Receive(TheSend());
    Begin();
    Answer(TheSend(), sent ? kBroken : NotSentError({}, "refused"));
    now_ = now_ + options_.retry_min;
    core_.OnTime(now_);
    const auto again = Sends();
    ASSERT_EQ(again.size(), sent ? 2u : 1u);
    EXPECT_EQ(again.back().in_doubt, sent);
  }
}

TEST_F(ForwardCoreTest, AnUncommittedWriteIsDoneWhenThisNodeSeesTheCommit) {
  Begin();
  const auto send = TheSend();
  Answer(send, UncommittedAt(7));
  Sends();
  ASSERT_TRUE(commit_ && !catch_up_ && !ended_);
  EXPECT_EQ(commit_->epoch, kA.epoch);
  EXPECT_EQ(commit_->index, 7u);
  core_.OnCommitted(commit_->call, true, now_);
  core_.OnCaughtUp(send.write);
  ASSERT_EQ(Ended(), absl::OkStatus());
  EXPECT_EQ((*ended_)->receipt.reached, Ack::kQuorum);
}

TEST_F(ForwardCoreTest, IfThisNodeCannotSeeTheCommitTheMasterIsAskedAgain) {
  for (const bool another_master : {false, true}) {
    Restart(kA);
    Begin();
    Answer(TheSend(), UncommittedAt(7));
    Sends();
    if (another_master) core_.OnRoute(kB, now_);
    core_.OnCommitted(commit_->call, another_master, now_);
    if (!another_master) Wait();
    EXPECT_TRUE(TheSend().in_doubt);
    EXPECT_FALSE(catch_up_ || ended_);
  }
}

TEST_F(ForwardCoreTest, ANodeThatLagsLeavesTheWaitForTheQuorumToTheMaster) {
  Begin();
  Answer(TheSend(), UncommittedAt(7));
  const MonoTime answered = now_;
  Wait();
  EXPECT_EQ(now_ - answered, options_.commit_wait_max);
  Wait();
  EXPECT_TRUE(TheSend().in_doubt);
  EXPECT_FALSE(ended_);
}

TEST_F(ForwardCoreTest, AnUncommittedWriteHasAnUnknownOutcomeAtItsDeadline) {
  for (const bool changed : {true, false}) {
    Restart(kA);
    Begin();
    Answer(TheSend(), UncommittedAt(7, changed));
    now_ = now_ + kTimeout;
    core_.OnTime(now_);
    const absl::Status ended = Ended();
    EXPECT_TRUE(absl::IsDeadlineExceeded(ended)) << ended;
    EXPECT_EQ(ReceiptOf(ended).has_value(), changed);
    EXPECT_EQ(ReceiptOf(ended).value_or(Receipt{}).reached, Ack::kMemory);
  }
}

TEST_F(ForwardCoreTest, AnUncommittedPopDeliversItsElementWhenItIsCancelled) {
  core_.Cancel(BeginPop());
  ForwardReply reply = UncommittedAt(7);
  reply.popped = true;
  Answer(TheSend(), reply);
  ASSERT_EQ(Ended(), absl::OkStatus());
  EXPECT_EQ((*ended_)->receipt.reached, Ack::kMemory);
}

TEST_F(ForwardCoreTest, TheEndOfALostWriteLetsTheLaterOnesContinue) {
  for (const bool cancelled : {false, true}) {
    SCOPED_TRACE(cancelled);
    Restart(kA);
    const MonoTime soon = now_ + options_.retry_min / 10;
    ASSERT_TRUE(core_.Begin(soon, true, 1, now_).ok());
    const auto lost = TheSend();
    Answer(lost, kBroken);
    const uint64_t later = Begin();
    EXPECT_TRUE(Sends().empty());
    if (cancelled) {
      core_.Cancel(lost.write);
    } else {
      Wait();
      EXPECT_EQ(now_, soon);
    }
    EXPECT_EQ(TheSend().write, later);
    EXPECT_TRUE(ended_.has_value());
  }
}

TEST_F(ForwardCoreTest, AnUnsentWriteBehindALostWriteIsReportedAsNotApplied) {
  ASSERT_TRUE(core_.Begin(MonoTime::InfiniteFuture(), true, 1, now_).ok());
  Answer(TheSend(), kBroken);
  const MonoTime soon = now_ + options_.retry_min / 10;
  ASSERT_TRUE(core_.Begin(soon, true, 1, now_).ok());
  Wait();
  EXPECT_EQ(now_, soon);
  EXPECT_TRUE(absl::IsUnavailable(Ended())) << Ended();
}

// The master has it, so a later one comes behind it anyway.
TEST_F(ForwardCoreTest, AnAckThatIsNotReachedHoldsNobodyUp) {
  Begin();
  Answer(TheSend(), UnknownAt(8));
  const uint64_t later = Begin();
  EXPECT_EQ(TheSend().write, later);
}

TEST_F(ForwardCoreTest, AnotherMasterIsAskedAtOnceAndLateAnswersAreNoAnswers) {
  Begin();
  const auto first = TheSend();
  core_.OnRoute(kB, now_);
  const auto second = TheSend();
  EXPECT_EQ(second.route, kB);
  EXPECT_TRUE(second.in_doubt);
  Answer(first, Refused(absl::InvalidArgumentError("late")));
  Answer(first, DoneAt(3));
  EXPECT_TRUE(Sends().empty());
  EXPECT_FALSE(ended_ || catch_up_);
}

TEST_F(ForwardCoreTest, WhileNoMasterIsKnownTheOldOneMayStillAnswer) {
  Begin();
  const auto send = TheSend();
  core_.OnRoute(std::nullopt, now_);
  Answer(send, DoneAt(3));
  core_.OnCaughtUp(send.write);
  EXPECT_TRUE(Ended().ok());
}

TEST_F(ForwardCoreTest, ARefusalEndsAWriteOnlyIfNoOtherCopyCanBeApplied) {
  struct Case {
    const char* name;
    ForwardReply reply;
    bool wait_if_full;
    // The expected status; nullopt if the write is retried.
    std::optional<absl::StatusCode> first;  // no earlier copy was sent
    std::optional<absl::StatusCode> in_doubt;
  };
  const absl::Status invalid = absl::InvalidArgumentError("i");
  const absl::Status unavailable = absl::UnavailableError("u");
  const absl::Status full = absl::ResourceExhaustedError("f");
  constexpr auto kUnknown = absl::StatusCode::kDeadlineExceeded;
  const Case cases[] = {
      {"invalid", Refused(invalid), true, absl::StatusCode::kInvalidArgument, kUnknown},
      {"too few members", Refused(unavailable), true, absl::StatusCode::kUnavailable, std::nullopt},
      {"memory is full", Refused(full), true, absl::StatusCode::kResourceExhausted, std::nullopt},
      {"back-pressure, and it waits", Refused(full, Kind::kBackPressure), true, std::nullopt,
       std::nullopt},
      {"back-pressure, and it does not", Refused(full, Kind::kBackPressure), false,
       absl::StatusCode::kResourceExhausted, std::nullopt},
      {"not master", Refused(unavailable, Kind::kNotMaster), false, std::nullopt, std::nullopt},
      {"decided to be wrong", Refused(invalid, Kind::kDone), true,
       absl::StatusCode::kInvalidArgument, absl::StatusCode::kInvalidArgument},
  };
  for (const Case& c : cases) {
    for (const bool in_doubt : {false, true}) {
      SCOPED_TRACE(absl::StrCat(c.name, in_doubt ? ", in doubt" : ""));
      Restart(kA);
      Begin(c.wait_if_full);
      auto send = TheSend();
      if (in_doubt) {
        Answer(send, kBroken);
        Wait();
        send = TheSend();
      }
      Answer(send, c.reply);
      const auto& expected = in_doubt ? c.in_doubt : c.first;
      if (expected) {
        EXPECT_EQ(Ended().code(), *expected);
        continue;
      }
      Sends();
      EXPECT_FALSE(ended_.has_value());
      Wait();
      EXPECT_EQ(TheSend().in_doubt, in_doubt);
    }
  }
}

TEST_F(ForwardCoreTest, AnAckThatIsNotReachedIsAskedForAgainAndReturnedAtTheEnd) {
  Begin();
  Answer(TheSend(), UnknownAt(8));
  Wait();
  const auto again = TheSend();
  EXPECT_TRUE(again.in_doubt);
  Receive(again);
  Wait();
  const absl::Status ended = Ended();
  EXPECT_TRUE(absl::IsDeadlineExceeded(ended)) << ended;
  ASSERT_TRUE(ReceiptOf(ended).has_value());
  EXPECT_EQ(ReceiptOf(ended)->index, 8u);
  EXPECT_EQ(core_.counters().unknown, 1u);
}

// The write may be lost with the old master, and be applied by the new one.
TEST_F(ForwardCoreTest, AnOldMastersReceiptIsNotReturnedOnceAnotherIsAsked) {
  Begin();
  Answer(TheSend(), UnknownAt(8));
  core_.OnRoute(kB, now_);
  Receive(TheSend());
  Wait();
  const absl::Status ended = Ended();
  EXPECT_TRUE(absl::IsDeadlineExceeded(ended)) << ended;
  EXPECT_FALSE(ReceiptOf(ended).has_value());
}

TEST_F(ForwardCoreTest, TheNextWriteOfASlotHasTheNextSequence) {
  Begin();
  const auto first = TheSend();
  Answer(first, DoneAt(1));
  Begin();
  const auto second = TheSend();
  EXPECT_EQ(second.slot, first.slot);
  EXPECT_EQ(second.sequence, first.sequence + 1);
}

TEST_F(ForwardCoreTest, WritesWithoutASlotWaitInABoundedQueue) {
  Restart(std::nullopt);
  for (int i = 0; i < 4; ++i) Begin();
  core_.OnRoute(kA, now_);
  const auto sends = Sends();
  ASSERT_EQ(sends.size(), 2u);
  EXPECT_EQ(core_.counters().waiting, 2u);
  EXPECT_TRUE(absl::IsResourceExhausted(core_.Begin(now_ + kTimeout, true, 1, now_).status()))
      << "too many";
  Answer(sends[1], DoneAt(1));
  const auto third = TheSend();
  EXPECT_EQ(third.write, 3u);
  EXPECT_EQ(third.slot, sends[1].slot);
  core_.OnCaughtUp(sends[1].write);
  Sends();
  EXPECT_TRUE(absl::IsResourceExhausted(core_.Begin(now_ + kTimeout, true, 701, now_).status()))
      << "too much";
}

TEST_F(ForwardCoreTest, ASingleWriteMayExceedTheBound) {
  Begin(true, 5000);
  EXPECT_EQ(Sends().size(), 1u);
}

TEST_F(ForwardCoreTest, AWriteIsNotRetriedOnceItsDedupEntryMayHaveExpired) {
  ASSERT_TRUE(core_.Begin(MonoTime::InfiniteFuture(), true, 1, now_).ok());
  auto send = TheSend();
  now_ = now_ + kRetryFor + absl::Seconds(1);
  Answer(send, kBroken);
  Wait();
  EXPECT_TRUE(absl::IsDeadlineExceeded(Ended())) << Ended();
}

TEST_F(ForwardCoreTest, AWriteIsNotSentToANewMasterOnceItsDedupEntryMayHaveExpired) {
  ASSERT_TRUE(core_.Begin(MonoTime::InfiniteFuture(), true, 1, now_).ok());
  Sends();
  now_ = now_ + kRetryFor + absl::Seconds(1);
  core_.OnRoute(kB, now_);
  EXPECT_TRUE(absl::IsDeadlineExceeded(Ended())) << Ended();
}

TEST_F(ForwardCoreTest, ACancelledWriteSaysWhetherItMayHaveBeenApplied) {
  Restart(std::nullopt);
  const uint64_t waits = Begin();
  core_.Cancel(waits);
  EXPECT_TRUE(absl::IsCancelled(Ended()));
  EXPECT_FALSE(MayHaveBeenApplied(Ended()));
  ended_.reset();
  core_.OnRoute(kA, now_);
  const uint64_t sent = Begin();
  core_.Cancel(sent);
  EXPECT_TRUE(absl::IsCancelled(Ended()));
  EXPECT_TRUE(MayHaveBeenApplied(Ended()));
}

// A master sends only a code and a reason, so this holds with a master of any version.
TEST_F(ForwardCoreTest, ARefusedWriteMayHaveBeenAppliedOnlyIfACopyWasLost) {
  for (const absl::Status& refusal :
       {absl::UnavailableError(""), absl::ResourceExhaustedError(""),
        absl::InvalidArgumentError(""), absl::InternalError(""), absl::CancelledError("")}) {
    for (const bool lost : {false, true}) {
      Restart(kA);
      Begin();
      if (lost) Answer(TheSend(), kBroken);
      for (auto sends = Sends(); !ended_; sends = Sends()) {
        for (const auto& send : sends) Answer(send, Refused(refusal));
        if (sends.empty()) Wait();
      }
      EXPECT_EQ(MayHaveBeenApplied(Ended()), lost) << Ended();
    }
  }
}

TEST_F(ForwardCoreTest, AnAnsweredWriteEndsWithItsResultEvenIfItIsCancelled) {
  const uint64_t answered = Begin();
  Answer(TheSend(), DoneAt(7));
  core_.Cancel(answered);
  EXPECT_TRUE(Ended().ok()) << Ended();
  EXPECT_EQ((*ended_)->receipt.index, 7u);
}

TEST_F(ForwardCoreTest, PausesGrowUpToTheirBoundAndVary) {
  ASSERT_TRUE(core_.Begin(MonoTime::InfiniteFuture(), true, 1, now_).ok());
  auto send = TheSend();
  absl::Duration last;
  for (int i = 0; i < 40; ++i) {
    Answer(send, kBroken);
    const MonoTime before = now_;
    Wait();
    last = now_ - before;
    EXPECT_LE(last, options_.retry_max);
    EXPECT_GE(last, options_.retry_min / 2);
    send = TheSend();
  }
  EXPECT_GE(last, options_.retry_max / 2);
}

TEST_F(ForwardCoreTest, AWriteWaitsBrieflyForTheReplicasOfANewMaster) {
  const absl::Status lack = engine::WithReason(Reason::kNoReplicas, absl::UnavailableError("few"));
  const MonoTime began = now_;
  Begin();
  for (int retry = 0; retry < 6; ++retry, Wait()) Answer(TheSend(), Refused(lack));
  Answer(TheSend(), Refused(lack));
  EXPECT_EQ(Ended(), lack);
  EXPECT_LT(now_ - began, absl::Milliseconds(333));
}

}  // namespace
}  // namespace vigil
