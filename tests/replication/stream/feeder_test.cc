// Tests of how the log is fed to replicas: to one (Feeder), and to several at once (LinkTable).
#include "replication/stream/feeder.h"

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <variant>
#include <vector>

#include "replication/stream/link_table.h"
#include "tests/support/fakes/manual_clock.h"
#include "tests/support/fakes/memory_storage.h"
#include "tests/support/mutation.h"
#include "tests/support/threads.h"
#include "vigil/testing/in_process_transport.h"

namespace vigil::replication {
namespace {

// The replica's end of a stream. It receives everything at once, and acknowledges when the test
// tells it to.
class Replica final : public Link {
 public:
  bool Send(Message message) override {
    MutexLock lock(mu_);
    while (full_ && !closed_) came_.Wait(mu_);
    if (closed_) return false;
    sender_ = std::this_thread::get_id();
    if (std::holds_alternative<EntriesEnd>(message)) {
      has_snapshot_ = true;
      came_.NotifyAll();
    }
    if (!std::holds_alternative<Records>(message)) return true;
    const auto& records = std::get<Records>(message);
    seen_ += !records.ack_later;
    if (!records.records.empty()) {
      in_order_ &= records.first == last_ + 1 && records.last >= records.first;
      last_ = records.last;
      ++with_records_;
    }
    marks_ = {.commit = records.commit, .round = records.round};
    came_.NotifyAll();
    return true;
  }
  bool HasRoom() override {
    MutexLock lock(mu_);
    return !full_;
  }
  void Close() override {
    MutexLock lock(mu_);
    closed_ = true;
    came_.NotifyAll();
  }

  void SetFull(bool full) {
    MutexLock lock(mu_);
    full_ = full;
    came_.NotifyAll();
  }
  ReplicaAck ack() {
    MutexLock lock(mu_);
    return {.held = last_, .formed = true, .seen = seen_};
  }
  bool last_came_from_this_thread() {
    MutexLock lock(mu_);
    return sender_ == std::this_thread::get_id();
  }
  uint64_t commit() {
    MutexLock lock(mu_);
    return marks_.commit;
  }
  // Waits until the replica has the log up to `last`.
  void Await(uint64_t last) {
    MutexLock lock(mu_);
    while (last_ < last) came_.Wait(mu_);
  }
  void AwaitSeen(uint64_t messages) {
    MutexLock lock(mu_);
    while (seen_ < messages) came_.Wait(mu_);
  }
  void AwaitSnapshot() {
    MutexLock lock(mu_);
    while (!has_snapshot_) came_.Wait(mu_);
  }
  void AwaitRound(uint64_t round) {
    MutexLock lock(mu_);
    while (marks_.round < round) came_.Wait(mu_);
  }
  uint64_t last() {
    MutexLock lock(mu_);
    return last_;
  }
  uint64_t seen() {
    MutexLock lock(mu_);
    return seen_;
  }
  int with_records() {
    MutexLock lock(mu_);
    return with_records_;
  }
  bool closed() {
    MutexLock lock(mu_);
    return closed_;
  }
  bool in_order() {
    MutexLock lock(mu_);
    return in_order_;
  }

 private:
  Mutex mu_;
  CondVar came_;
  uint64_t last_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t seen_ ABSL_GUARDED_BY(mu_) = 0;
  bool has_snapshot_ ABSL_GUARDED_BY(mu_) = false;
  int with_records_ ABSL_GUARDED_BY(mu_) = 0;
  bool in_order_ ABSL_GUARDED_BY(mu_) = true;
  Records marks_ ABSL_GUARDED_BY(mu_);
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
  bool full_ ABSL_GUARDED_BY(mu_) = false;
  std::thread::id sender_ ABSL_GUARDED_BY(mu_);
};

class FeederTest : public ::testing::Test {
 protected:
  static constexpr absl::Duration kHeartbeat = absl::Seconds(1);

  // Returns when the replica is level at index 1, and the feeder's thread has ended:
  // only then is it this thread that sends.
  FeederTest() {
    engine_->OpenGate({});
    Set();
    PaceAfter(kHeartbeat);
    replica_->Await(1);
    EXPECT_TRUE(test::EventuallyEnds("vigil-feed"));
    feeder_.Acknowledged(replica_->ack());
  }
  ~FeederTest() override { EXPECT_TRUE(replica_->in_order()); }

  uint64_t Set(size_t bytes = 1) {
    return *engine::SetKey(*engine_, "key", std::string(bytes, 'v'), {},
                           MonoTime::InfiniteFuture());
  }
  bool PaceAfter(absl::Duration pause) {
    clock_.Advance(pause);
    return feeder_.Pace(kHeartbeat);
  }

  ManualClock clock_;
  const std::unique_ptr<engine::Engine> engine_ =
      *engine::Engine::Open({.background = false}, nullptr, clock_, nullptr);
  FeedMarks marks_;
  const std::shared_ptr<Replica> replica_ = std::make_shared<Replica>();
  Feeder feeder_{replica_,
                 {.answer = Welcome{.epoch = {1, NodeId{9}}}},
                 /*message_bytes=*/64 << 10,
                 *engine_,
                 clock_,
                 marks_};
};

TEST_F(FeederTest, RecordsWithoutAWaiterAreBatchedIntoTheNextPacedMessage) {
  const int before = replica_->with_records();
  uint64_t last = 0;
  for (int i = 0; i < 500; ++i) last = Set();
  EXPECT_FALSE(PaceAfter(kPace / 2));
  EXPECT_TRUE(PaceAfter(kPace / 2));
  replica_->Await(last);
  EXPECT_EQ(replica_->with_records(), before + 1);
}

TEST_F(FeederTest, ASequentialWriterSendsOnItsOwnThread) {
  for (int i = 0; i < 1000; ++i) {
    const uint64_t index = Set();
    feeder_.FlushNow();
    replica_->Await(index);
    feeder_.Acknowledged(replica_->ack());
  }
  EXPECT_TRUE(replica_->last_came_from_this_thread());
}

TEST_F(FeederTest, AReplicaThatWritesIsAskedForAnAcknowledgementOnlyNowAndThen) {
  const uint64_t before = replica_->seen();
  const auto send_after = [&](absl::Duration pause) {
    clock_.Advance(pause);
    const uint64_t index = Set();
    EXPECT_TRUE(feeder_.SendWith("answer", /*acknowledge=*/false));
    EXPECT_EQ(replica_->last(), index);
    return replica_->seen() - before;
  };
  EXPECT_EQ(send_after(kHeartbeat), 0u);
  EXPECT_EQ(send_after(kPaceMax / 2), 0u);
  EXPECT_EQ(send_after(kPaceMax / 2), 1u);
  EXPECT_EQ(send_after({}), 1u);
  PaceAfter(kPace);
  EXPECT_EQ(replica_->seen() - before, 2u);
}

TEST_F(FeederTest, ACallerWhoWaitsGetsTheAcknowledgementThatWasPutOff) {
  const uint64_t before = replica_->seen();
  Set();
  ASSERT_TRUE(feeder_.SendWith("answer", /*acknowledge=*/false));
  feeder_.FlushNow();
  EXPECT_EQ(replica_->seen(), before + 1);
}

TEST_F(FeederTest, AnAttachmentDoesNotWaitForALargeRecord) {
  const uint64_t index = Set(1 << 20);
  EXPECT_FALSE(feeder_.SendWith("answer", /*acknowledge=*/false));
  replica_->Await(index);
}

TEST_F(FeederTest, RecordsAreBatchedWhileAMessageIsInFlight) {
  const int before = replica_->with_records();
  const uint64_t first = Set();
  feeder_.FlushNow();
  replica_->Await(first);
  uint64_t last = 0;
  for (int i = 0; i < 500; ++i) {
    last = Set();
    feeder_.FlushNow();
  }
  EXPECT_EQ(replica_->last(), first);
  feeder_.Acknowledged(replica_->ack());
  replica_->Await(last);
  EXPECT_EQ(replica_->with_records(), before + 2);
}

TEST_F(FeederTest, ManyWritersAndAcknowledgementsAtOnceLoseNothing) {
  constexpr int kWriters = 4;
  constexpr uint64_t kSets = 5000;
  std::vector<std::thread> writers;
  for (int w = 0; w < kWriters; ++w) {
    writers.emplace_back([&] {
      for (uint64_t i = 0; i < kSets; ++i) {
        Set();
        feeder_.FlushNow();
      }
    });
  }
  for (ReplicaAck ack; ack.held <= kWriters * kSets;) {
    // A repeated one would be answered in any case.
    if (std::exchange(ack, replica_->ack()) != ack) feeder_.Acknowledged(ack);
  }
  for (std::thread& writer : writers) writer.join();
}

TEST_F(FeederTest, AReadRoundIsSentWithoutARecord) {
  for (uint64_t round = 1; round <= 100; ++round) {
    marks_.round = round;
    feeder_.FlushNow();
    replica_->AwaitRound(round);
    feeder_.Acknowledged(replica_->ack());
  }
}

TEST_F(FeederTest, ACommitAloneWaitsForThePace) {
  marks_.commit = 1;
  feeder_.FlushNow();
  EXPECT_EQ(replica_->commit(), 0u);
  PaceAfter(kPace);
  EXPECT_EQ(replica_->commit(), 1u);
}

TEST_F(FeederTest, AHeartbeatComesAfterSilenceOrWhenTheReplicaRepeatsItself) {
  const uint64_t before = replica_->seen();
  PaceAfter(kHeartbeat - kPace);
  EXPECT_EQ(replica_->seen(), before);
  PaceAfter(kPace);
  EXPECT_EQ(replica_->seen(), before + 1);
  feeder_.Acknowledged(replica_->ack());
  EXPECT_EQ(replica_->seen(), before + 1) << "an answer is not answered";
  feeder_.Acknowledged(replica_->ack());
  EXPECT_EQ(replica_->seen(), before + 2);
}

TEST_F(FeederTest, OversizedRecordsAreLeftToTheFeedersThread) {
  const uint64_t index = Set(1 << 20);
  feeder_.FlushNow();
  replica_->Await(index);
  EXPECT_FALSE(replica_->last_came_from_this_thread());
}

TEST_F(FeederTest, OnlyItsOwnThreadWaitsForAReplicaThatDoesNotRead) {
  replica_->SetFull(true);
  uint64_t last = 0;
  for (int i = 0; i < 3; ++i) {
    last = Set();
    feeder_.FlushNow();
    PaceAfter(kPace);
  }
  replica_->SetFull(false);
  replica_->Await(last);
}

constexpr size_t kStepBytes = SendWindow::kBytesMax / SendWindow::kSteps;

TEST_F(FeederTest, SendsTheLogOnlyAWindowAhead) {
  uint64_t last = 0;
  for (size_t i = 0; i < SendWindow::kSteps; ++i) {
    last = Set(kStepBytes);
    PaceAfter(kPace);
    replica_->Await(last);
  }
  ASSERT_TRUE(test::EventuallyEnds("vigil-feed"));
  Set();
  PaceAfter(kPace);  // with room, this thread would send it
  EXPECT_EQ(replica_->last(), last);
  feeder_.Acknowledged(replica_->ack());
  replica_->Await(last + 1);
}

// The replica counts only messages of the log, and the log is at rest.
TEST_F(FeederTest, SendsASnapshotOnlyAWindowAhead) {
  // Many keys for a step: the random hash decides which of them share a message.
  constexpr size_t kKeysInStep = 128;
  for (size_t i = 0; i < 2 * SendWindow::kSteps * kKeysInStep; ++i) {
    ASSERT_TRUE(engine::SetKey(*engine_, std::to_string(i),
                               std::string(kStepBytes / kKeysInStep, 'v'), {},
                               MonoTime::InfiniteFuture())
                    .ok());
  }
  const auto empty = std::make_shared<Replica>();
  const Welcome full{.epoch = {1, NodeId{9}}, .full = true, .target = engine_->last_index()};
  Feeder feeder(empty, {.answer = full}, 64 << 10, *engine_, clock_, marks_);
  empty->AwaitSeen(SendWindow::kSteps);
  feeder.Acknowledged({.seen = 1});
  empty->AwaitSeen(SendWindow::kSteps + 1);
  feeder.Close();  // releases its thread, which waits for room
  ASSERT_TRUE(test::EventuallyEnds("vigil-feed"));
  EXPECT_EQ(empty->seen(), SendWindow::kSteps + 1);
}

// --- Several replicas

// For a table that dials nobody.
class NullHandler final : public LinkHandler {
  void OnMessage(LinkId, Message) override {}
  void OnClosed(LinkId, std::string) override {}
};

// A disk that answers no reader of the log until the test lets it, or for half a minute, so that a
// test which waits for it fails.
class SlowDisk final : public engine::MemoryStorage {
 public:
  SlowDisk() : MemoryStorage(std::make_shared<engine::MemoryDisk>()) {}

  absl::StatusOr<engine::LogSlice> ReadLog(uint64_t from, size_t bytes_max) override {
    {
      const MonoTime patience = SystemClock().Mono() + absl::Seconds(30);
      MutexLock lock(mu_);
      reads_ = true;
      changed_.NotifyAll();
      while (!answers_ && changed_.WaitUntil(mu_, patience)) {
      }
    }
    return MemoryStorage::ReadLog(from, bytes_max);
  }
  void AwaitReader() {
    MutexLock lock(mu_);
    while (!reads_) changed_.Wait(mu_);
  }
  void Answer() {
    MutexLock lock(mu_);
    answers_ = true;
    changed_.NotifyAll();
  }

 private:
  Mutex mu_;
  CondVar changed_;
  bool reads_ ABSL_GUARDED_BY(mu_) = false;
  bool answers_ ABSL_GUARDED_BY(mu_) = false;
};

TEST(LinkTable, AReplicaThatIsFedFromDiskHoldsUpNobodyElse) {
  const SystemClock clock;
  auto storage = std::make_unique<SlowDisk>();
  SlowDisk& disk = *storage;
  const auto engine = *engine::Engine::Open({.background = false, .log_memory_bytes = 1 << 20},
                                            std::move(storage), clock, nullptr);
  engine->OpenGate({});
  const auto set = [&](size_t bytes) {
    return *engine::SetKey(*engine, "key", std::string(bytes, 'v'), {}, MonoTime::InfiniteFuture());
  };
  // There is room for one of these two in memory.
  uint64_t old = 0;
  for (int i = 0; i < 2; ++i) {
    old = set(1 << 20);
    ASSERT_TRUE(engine->Persist().ok());
  }

  InProcessNetwork network;
  const auto transport = network.From("a:1");
  FeedMarks marks;
  NullHandler handler;
  LinkTable links({}, *engine, *transport, handler, clock, marks);
  const auto feed = [&](const std::shared_ptr<Replica>& replica, uint64_t from) {
    const LinkId link = links.Accept(replica);
    links.Execute(Feed{link, Welcome{.epoch = {1, NodeId{9}}, .from = from}, {}});
    return link;
  };
  const auto returned = std::make_shared<Replica>();
  feed(returned, 0);
  disk.AwaitReader();
  const auto live = std::make_shared<Replica>();
  const LinkId link = feed(live, old);
  uint64_t last = old;
  for (int i = 0; i < 100; ++i) {
    last = set(1);
    links.SendLogNow();
    live->Await(last);
    links.Acknowledged(link, live->ack());
  }
  EXPECT_EQ(returned->last(), 0u) << "somebody has waited for the disk";
  disk.Answer();
  returned->Await(last);
  EXPECT_TRUE(returned->in_order());
  links.CloseAll();
}

TEST(LinkTable, ThePaceSlowsWhileAReplicaComesBackForMore) {
  ManualClock clock;
  const auto engine = *engine::Engine::Open({.background = false}, nullptr, clock, nullptr);
  InProcessNetwork network;
  const auto transport = network.From("a:1");
  const FeedMarks marks;
  NullHandler handler;
  LinkTable links({}, *engine, *transport, handler, clock, marks);
  const auto replica = std::make_shared<Replica>();
  links.Execute(Feed{links.Accept(replica),
                     Welcome{.epoch = {1, NodeId{9}}},
                     {},
                     /*nonce=*/7});
  engine->OpenGate({});
  ASSERT_TRUE(engine::SetKey(*engine, "k", "v", {}, MonoTime::InfiniteFuture()).ok());
  links.SendLogNow();
  replica->Await(1);
  ASSERT_TRUE(test::EventuallyEnds("vigil-feed"));
  const auto pace_after_answer = [&](absl::Duration back_in) {
    EXPECT_TRUE(links.SendLogTo(7, "answer", /*acknowledge=*/false, back_in));
    absl::Duration pace;
    for (; links.Pace(absl::Seconds(1)) != MonoTime::InfiniteFuture(); pace += kPace)
      clock.Advance(kPace);
    return pace;
  };
  EXPECT_EQ(pace_after_answer(2 * kPace), 4 * kPace);
  EXPECT_EQ(pace_after_answer(absl::Seconds(1)), kPaceMax);
  EXPECT_EQ(pace_after_answer(absl::ZeroDuration()), kPace);
  links.CloseAll();
}

// A master with a member and a read replica, both level.
class NonVoters : public ::testing::Test {
 protected:
  static constexpr absl::Duration kHeartbeat = absl::Seconds(1);

  NonVoters() {
    engine_->OpenGate({});
    Set();
    links_.SetNonVoters({reader_link_});
    links_.SendLogNow();
    member_->Await(1);
    reader_->Await(1);
    EXPECT_TRUE(test::EventuallyEnds("vigil-feed"));
    Pass(kPaceMax);
  }
  ~NonVoters() override { links_.CloseAll(); }

  LinkId Accept(const std::shared_ptr<Replica>& replica, uint64_t nonce) {
    const LinkId link = links_.Accept(replica);
    links_.Execute(Feed{link, Welcome{.epoch = {1, NodeId{9}}}, {}, nonce});
    return link;
  }
  uint64_t Set() { return *engine::SetKey(*engine_, "k", "v", {}, MonoTime::InfiniteFuture()); }
  // Only what is new: a repeated acknowledgement would get a heartbeat.
  void Acknowledge(LinkId link, Replica& replica) {
    if (std::exchange(acknowledged_[link], replica.seen()) != replica.seen())
      links_.Acknowledged(link, replica.ack());
  }
  MonoTime Pass(absl::Duration time) {
    Acknowledge(member_link_, *member_);
    Acknowledge(reader_link_, *reader_);
    clock_.Advance(time);
    return links_.Pace(kHeartbeat);
  }

  ManualClock clock_;
  const std::unique_ptr<engine::Engine> engine_ =
      *engine::Engine::Open({.background = false}, nullptr, clock_, nullptr);
  InProcessNetwork network_;
  const std::unique_ptr<Transport> transport_ = network_.From("a:1");
  FeedMarks marks_;
  NullHandler handler_;
  LinkTable links_{{}, *engine_, *transport_, handler_, clock_, marks_};
  const std::shared_ptr<Replica> member_ = std::make_shared<Replica>();
  const std::shared_ptr<Replica> reader_ = std::make_shared<Replica>();
  const LinkId member_link_ = Accept(member_, /*nonce=*/1);
  const LinkId reader_link_ = Accept(reader_, /*nonce=*/2);
  std::map<LinkId, uint64_t> acknowledged_;
};

// Regression test: every node begins a round each second, and each round went to every node.
TEST_F(NonVoters, GetNoMessageForAReadIndexRound) {
  const uint64_t seen = reader_->seen();
  for (uint64_t round = 1; round <= 20; ++round) {
    marks_.round = round;
    links_.SendToVotersNow();
    member_->AwaitRound(round);
    Pass(kPaceMax);
  }
  EXPECT_EQ(reader_->seen(), seen);
  links_.SetNonVoters({});  // it is made a member while a read waits
  Pass(kPace);
  EXPECT_EQ(reader_->seen(), seen + 1);
}

TEST_F(NonVoters, GetEveryOtherHeartbeat) {
  const uint64_t member = member_->seen(), reader = reader_->seen();
  for (int i = 0; i < 10; ++i) Pass(kHeartbeat);
  EXPECT_EQ(member_->seen(), member + 10);
  EXPECT_EQ(reader_->seen(), reader + 5);
}

TEST_F(NonVoters, GetTheLogEveryTenMilliseconds) {
  const MonoTime due = clock_.Mono() + kPaceMax;
  for (int i = 1; i < 10; ++i) {
    const uint64_t last = Set();
    EXPECT_EQ(Pass(kPace), due);
    EXPECT_EQ(member_->last(), last);
  }
  EXPECT_EQ(reader_->last(), 1u);
  EXPECT_EQ(Pass(kPace), MonoTime::InfiniteFuture());
  EXPECT_EQ(reader_->last(), 10u);
}

TEST_F(NonVoters, ANonVoterThatAwaitedAnAnswerGetsTheCommitInTheNextPacedMessage) {
  marks_.commit = Set();
  links_.Execute(SendReadIndex{reader_link_, 1, marks_.commit});
  marks_.commit = Set();
  Pass(kPace);
  EXPECT_EQ(reader_->commit(), marks_.commit);
  Pass(kPaceMax);
  EXPECT_TRUE(links_.SendLogTo(2, "answer", /*acknowledge=*/true, {}));
  marks_.commit = Set();
  Pass(kPace);
  EXPECT_EQ(reader_->commit(), marks_.commit);
}

// The same master, which has just sent the first fill after a quiet time, and its commit.
class SteadyFills : public NonVoters {
 protected:
  SteadyFills() {
    marks_.fills.set_bytes_max(128 << 10);
    first_ = marks_.commit = Fill();
    Pass(kPaceMax);
  }
  uint64_t Fill(size_t bytes = 1) {
    const uint64_t last =
        *engine::SetKey(*engine_, "k", std::string(bytes, 'v'), {}, MonoTime::InfiniteFuture());
    marks_.fills.Add(last - 1, last, clock_.Mono());
    return last;
  }
  void ExpectSent(uint64_t last) {
    Pass(kPaceMax);
    EXPECT_EQ(member_->last(), last);
    EXPECT_EQ(reader_->last(), last);
  }

  uint64_t first_ = 0;
};

TEST_F(SteadyFills, TheFirstIsSentAtOnceAndLaterOnesWithAHeartbeat) {
  const uint64_t last = Fill();
  ExpectSent(first_);
  Pass(kReaderHeartbeats * kHeartbeat);
  ExpectSent(last);
}

TEST_F(SteadyFills, AnOrdinaryWriteAndItsCommitKeepTheirPaceAmongFills) {
  Fill();
  const uint64_t write = Set();
  ExpectSent(Fill());
  marks_.commit = write;
  Pass(kPaceMax);
  EXPECT_EQ(reader_->commit(), write);
  Fill();
  ExpectSent(write + 1);
}

TEST_F(SteadyFills, AreSentIfACallerWaitsOrEnoughBytesHaveGathered) {
  const uint64_t awaited = Fill();
  links_.SendLogNow();
  ExpectSent(awaited);
  Fill(60'000);
  ExpectSent(awaited);
  ExpectSent(Fill(80'000));
}

TEST_F(SteadyFills, AreNotHeldWhileTheMasterMeasuresLag) {
  const uint64_t last = Fill();
  marks_.fills.set_bytes_max(0);
  ExpectSent(last);
}

TEST(LinkTable, AStreamThatBringsNoHelloIsClosed) {
  ManualClock clock;
  const auto engine = *engine::Engine::Open({.background = false}, nullptr, clock, nullptr);
  InProcessNetwork network;
  const auto transport = network.From("a:1");
  const FeedMarks marks;
  const Options options;
  NullHandler handler;
  LinkTable links(options, *engine, *transport, handler, clock, marks);
  const auto mute = std::make_shared<Replica>();
  const auto fed = std::make_shared<Replica>();
  const auto refused = std::make_shared<Replica>();
  links.Execute(Feed{links.Accept(refused), Refused{}, {}});
  links.Accept(mute);
  links.Execute(Feed{links.Accept(fed), Welcome{.epoch = {1, NodeId{9}}}, {}});
  clock.Advance(options.dial_timeout);
  links.Reap();
  EXPECT_FALSE(mute->closed());
  EXPECT_FALSE(refused->closed());
  clock.Advance(options.tick());
  links.Reap();
  EXPECT_TRUE(mute->closed());
  EXPECT_TRUE(refused->closed());
  EXPECT_FALSE(fed->closed());
  links.CloseAll();
}

}  // namespace
}  // namespace vigil::replication
