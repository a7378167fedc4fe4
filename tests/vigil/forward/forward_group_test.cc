// Tests of writes on replicas with real replicators and engines in one process.
// The master applies each write once, whichever messages are lost.
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <future>
#include <latch>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/base/random.h"
#include "engine/record/databases.h"
#include "tests/replication/engine_group.h"
#include "tests/support/fakes/in_process_forwarding.h"
#include "tests/support/fakes/manual_clock.h"
#include "tests/vigil/node_writers.h"
#include "vigil/internal/forward/write_session.h"
#include "vigil/internal/node/transactions.h"
#include "vigil/internal/watch/dropped_feed.h"
#include "vigil/node.h"

namespace vigil {
namespace {

using replication::EngineGroup;
using replication::FenceReply;

constexpr Epoch kFirst{1, NodeId{9}};
constexpr absl::Duration kPatience = absl::Seconds(30);

constexpr SessionId kSession{7, 7};

// A request to the first master to increment "n", in slot 1 of kSession.
ForwardRequest AnIncrement(uint64_t sequence, bool in_doubt = false) {
  return {
      .session = kSession,
      .slot = 1,
      .sequence = sequence,
      .epoch = kFirst,
      .in_doubt = in_doubt,
      .command = CopyCommand(internal::IncrementRequest("n", 1, {.ack = Ack::kMemory}).command()),
      .time_left = kPatience};
}

// A group whose nodes forward to each other.
class Forwarding : public ::testing::Test {
 protected:
  explicit Forwarding(WriterOptions writer = {}) : writer_(writer), group_(replication::Patient()) {
    group_.Bootstrap();
    for (size_t i = 0; i < 3; ++i) OpenWriters(i);
  }

  void OpenWriters(size_t i) {
    nodes_[i] = std::make_unique<NodeWriters>(group_[i], writer_, &net_);
  }

  void Close(size_t i) {
    nodes_[i].reset();
    group_.Close(group_[i]);
  }

  // Increments "n" asynchronously, at kQuorum. `increment_` gets the result.
  void BeginIncrementOn(size_t i) {
    EXPECT_TRUE(nodes_[i]->async.Increment("n", 1, Quorum()).Then(increment_.done()).accepted());
  }
  ForwardReply Serve(size_t i, const ForwardRequest& request) { return nodes_[i]->Serve(request); }

  std::string On(size_t i, const std::string& key) {
    const auto entry = group_[i].engine->Get(key);
    return entry ? entry->value : "(none)";
  }
  WriteOptions Quorum() const { return {.ack = Ack::kQuorum, .timeout = kPatience}; }

  const WriterOptions writer_;
  Promised<IncrementResult> increment_;
  InProcessForwarding net_;
  EngineGroup group_;
  std::array<std::unique_ptr<NodeWriters>, 3> nodes_;
};

TEST_F(Forwarding, WaitingWritesOfClientsLeavePermitsForTheNodes) {
  Close(1);
  Close(2);
  const SystemClock clock;
  Writer& writer = nodes_[0]->commands.writer();
  std::vector<ForwardReply::Kind> replies;
  ForwardServer server(*group_[0].engine, *group_[0].replicator, writer, clock, /*permits=*/2);
  uint32_t slot = 0;
  const auto serve = [&](Ack ack, bool from_client) {
    ForwardRequest request = AnIncrement(1);
    request.slot = ++slot;
    request.command = CopyCommand(internal::IncrementRequest("n", 1, {.ack = ack}).command());
    server.Serve({.requests = {request}, .from_client = from_client}, [&](ForwardAnswer answer) {
      for (const ForwardReply& reply : answer.replies) replies.push_back(reply.kind);
    });
  };
  serve(Ack::kQuorum, /*from_client=*/true);
  serve(Ack::kQuorum, /*from_client=*/true);
  serve(Ack::kMemory, /*from_client=*/false);
  EXPECT_EQ(replies, (std::vector{ForwardReply::Kind::kBackPressure, ForwardReply::Kind::kDone}));
}

TEST_F(Forwarding, TheLateRepliesOfOneConnectionShareAnAnswer) {
  Close(1);
  Close(2);
  ManualClock clock;
  // For each connection, the sizes of its late answers.
  std::array<std::vector<size_t>, 2> answers;
  std::latch replies(3);
  ForwardServer server(*group_[0].engine, *group_[0].replicator, nodes_[0]->commands.writer(),
                       clock, /*permits=*/8);
  uint32_t slot = 0;
  for (auto* const connection : {&answers[0], &answers[1], &answers[0]}) {
    ForwardRequest request = AnIncrement(1);
    request.slot = ++slot;
    request.command = CopyCommand(internal::IncrementRequest("n", 1, Quorum()).command());
    server.Serve({.requests = {request}, .connection = connection},
                 [connection, &replies](ForwardAnswer answer) {
                   if (answer.replies.empty()) return;
                   connection->push_back(answer.replies.size());
                   replies.count_down(std::ssize(answer.replies));
                 });
  }
  // Let the server's thread time the writes out, and wake it by a write that does not wait. If this
  // thread ended the waits, the server's thread could send the first reply before the others exist.
  clock.Advance(SystemClock().Mono() + kPatience - clock.Mono());
  ForwardRequest waking = AnIncrement(1);
  waking.slot = ++slot;
  server.Serve({.requests = {waking}}, [](ForwardAnswer) {});
  replies.wait();
  server.Stop();
  EXPECT_EQ(answers[0], std::vector<size_t>{2});
  EXPECT_EQ(answers[1], std::vector<size_t>{1});
}

TEST_F(Forwarding, AWriteOnAReplicaIsDoneByTheMasterAndSeenHereAtOnce) {
  for (int i = 1; i <= 20; ++i) {
    const auto done = nodes_[1]->Increment("n", 1, {.timeout = kPatience});
    ASSERT_TRUE(done.ok()) << done.status();
    EXPECT_EQ(done->value, i);
    EXPECT_EQ(done->receipt.epoch, kFirst.number);
    EXPECT_EQ(On(1, "n"), absl::StrCat(i)) << "read your own writes";
  }
  EXPECT_EQ(nodes_[1]->forwarder().counters().sent, 20u);
  EXPECT_EQ(nodes_[0]->server().counters().received, 20u);
  EXPECT_EQ(nodes_[0]->server().counters().duplicates, 0u);
}

TEST_F(Forwarding, EveryOperationGivesWhatItGivesOnTheMaster) {
  NodeWriters& b = *nodes_[1];
  const WriteOptions quorum = Quorum();
  const auto set = b.Set("k", "5", {.return_previous = true, .ack = Ack::kQuorum});
  ASSERT_TRUE(set.ok()) << set.status();
  EXPECT_TRUE(set->applied);
  EXPECT_FALSE(set->previous.has_value());
  EXPECT_EQ(set->receipt.reached, Ack::kQuorum);
  const auto refused = b.Set("k", "6", {.when = When::kIfAbsent, .return_previous = true});
  EXPECT_FALSE(refused->applied);
  EXPECT_EQ(refused->previous->data, "5");
  EXPECT_EQ(refused->previous->version, set->receipt.index);
  EXPECT_EQ(b.Increment("k", 3, quorum)->value, 8);
  EXPECT_EQ(b.IncrementFloat("k", 0.5, quorum)->value, 8.5);
  EXPECT_EQ(b.Append("k", "00", {.ack = Ack::kDisk})->receipt.reached, Ack::kDisk);
  EXPECT_EQ(b.SetRange("k", 0, "9")->size, 5u);
  EXPECT_TRUE(b.Rename("k", "n")->applied);
  EXPECT_EQ(On(1, "n"), "9.500");
  EXPECT_TRUE(absl::IsNotFound(b.Rename("k", "n").status()));
  EXPECT_TRUE(b.Expire("n", absl::Hours(1))->applied);
  EXPECT_NE(group_[1].engine->Get("n")->expires_at, WallTime{});
  EXPECT_FALSE(b.Expire("n", absl::Hours(2), {.when = ExpireIf::kNoExpiry})->applied);
  EXPECT_TRUE(b.Persist("n")->applied);
  EXPECT_TRUE(b.ExpireAt("n", absl::InfinitePast())->applied);
  EXPECT_EQ(On(1, "n"), "(none)");
  const auto batch = b.Write(Batch().Set("x", "1").Set("y", "2").Increment("x"), quorum);
  ASSERT_EQ(batch->results.size(), 3u);
  EXPECT_EQ(batch->results[2].integer, 2);
  EXPECT_TRUE(absl::IsAborted(b.Write(Batch().CheckAbsent("x")).status()));
  EXPECT_EQ(b.Wait(batch->receipt, Ack::kDisk, kPatience)->reached, Ack::kDisk);
  EXPECT_TRUE(absl::IsAborted(b.Wait({0, 0, 1}, Ack::kDisk, kPatience).status()));
  const LogPosition leaderless{batch->receipt.epoch, 0, batch->receipt.index};
  EXPECT_TRUE(absl::IsInvalidArgument(b.Wait(leaderless, Ack::kDisk, kPatience).status()));
  EXPECT_TRUE(b.Delete("x")->applied);
  ASSERT_TRUE(b.Set("x", "v", {.database = 3}).ok());
  EXPECT_EQ(b.DeleteMany({"x", "y"}, {.database = 3})->deleted, 1u);
  EXPECT_EQ(b.DeleteMany({"x", "y", "y"})->deleted, 1u);
  ASSERT_TRUE(b.Set("z", "v", {.database = 1}).ok());
  EXPECT_TRUE(b.SwapDatabases(0, 1, quorum).ok());
  EXPECT_EQ(On(1, "z"), "v");
  EXPECT_TRUE(b.FlushDatabase().ok());
  EXPECT_EQ(On(1, "z"), "(none)");
  EXPECT_TRUE(b.FlushAll(quorum).ok());
  EXPECT_TRUE(absl::IsInvalidArgument(b.Set(std::string(65537, 'k'), "v").status()));
  // Past the replica's own check: the master may have fewer databases.
  EXPECT_TRUE(absl::IsInvalidArgument(
      b.forwarder()
          .Await(internal::DeleteRequest("k", {.ack = Ack::kMemory, .database = 16}).command())
          .status()));
}

TEST_F(Forwarding, AnAnswerThatIsLostIsGivenAgainAndNothingIsDoneTwice) {
  net_.LoseAnswers(3);
  const auto done = nodes_[1]->Increment("n", 1, {.timeout = kPatience});
  ASSERT_TRUE(done.ok()) << done.status();
  EXPECT_EQ(done->value, 1);
  EXPECT_EQ(On(0, "n"), "1");
  EXPECT_EQ(done->receipt.index, group_[0].engine->Get("n")->version)
      << "of the write, not of the answer";
  EXPECT_EQ(nodes_[0]->server().counters().duplicates, 3u);
  EXPECT_EQ(nodes_[1]->forwarder().counters().retried, 3u);
}

TEST_F(Forwarding, ARequestThatIsLostIsDoneByTheNextCopy) {
  net_.LoseRequests(2);
  EXPECT_EQ(nodes_[1]->Increment("n", 1, {.timeout = kPatience})->value, 1);
  EXPECT_EQ(nodes_[0]->server().counters().duplicates, 0u);
}

TEST_F(Forwarding, ALostWriteIsAppliedBeforeTheNextOne) {
  net_.LoseRequests(1);
  Promised<SetResult> older;
  Promised<SetResult> newer;
  const SetOptions options{.timeout = kPatience};
  AsyncImpl& async = nodes_[1]->async;
  EXPECT_TRUE(async.Set("k", "older", options).Then(older.done()).accepted());
  EXPECT_TRUE(async.Set("k", "newer", options).Then(newer.done()).accepted());
  EXPECT_TRUE(older.Get().ok());
  EXPECT_TRUE(newer.Get().ok());
  EXPECT_EQ(On(0, "k"), "newer");
}

TEST_F(Forwarding, AWriteInDoubtThatWasNotAppliedIsNotAppliedByALateDuplicate) {
  net_.LoseRequests(1);
  const auto refused = nodes_[1]->Set("k", "v", {.when = When::kIfPresent, .timeout = kPatience});
  ASSERT_TRUE(refused.ok()) << refused.status();
  EXPECT_FALSE(refused->applied);
  // The condition holds now, and the delayed copy of the request arrives.
  group_[0].Set("k", "there");
  EXPECT_TRUE(Serve(0, net_.requests()[0]).duplicate);
  EXPECT_EQ(On(0, "k"), "there");
}

TEST_F(Forwarding, AWriteInDoubtThatFailedKeepsItsErrorOnRetry) {
  group_[0].Set("n", "no number");
  net_.LoseRequests(1);
  EXPECT_TRUE(
      absl::IsInvalidArgument(nodes_[1]->Increment("n", 1, {.timeout = kPatience}).status()));
  group_[0].Set("n", "1");
  EXPECT_EQ(ReasonOf(Serve(0, net_.requests()[0]).status), Reason::kNotAnInteger);
  EXPECT_EQ(On(0, "n"), "1");
}

// Another copy may be in the log of a node that could be elected.
TEST_F(Forwarding, AnErrorInDoubtIsReturnedOnlyWhenItsAckIsReached) {
  group_[0].Set("n", "no number");
  group_.Separate();
  net_.LoseRequests(1);
  const uint64_t before = group_[0].engine->last_index();
  BeginIncrementOn(1);
  ASSERT_TRUE(group_.Eventually([&] { return group_[0].engine->last_index() > before; }));
  EXPECT_EQ(nodes_[1]->forwarder().counters().in_flight, 1u);
  group_.Join();
  EXPECT_TRUE(absl::IsInvalidArgument(increment_.Get().status()));
  EXPECT_GT(group_[0].replicator->commit_point().index, before);
}

TEST_F(Forwarding, ACopyForAnEpochThatIsOverDoesNothing) {
  net_.HoldAnswers(true);
  BeginIncrementOn(1);
  ASSERT_TRUE(group_.Eventually([&] { return On(2, "n") == "1"; }));
  const ForwardRequest copy = net_.requests()[0];
  const size_t master = group_.FailOver({2, NodeId{9}}, {0, 1, 2});
  for (size_t i = 0; i < 3; ++i) EXPECT_EQ(Serve(i, copy).kind, ForwardReply::Kind::kNotMaster);
  net_.HoldAnswers(false);
  EXPECT_EQ(increment_.Get()->value, 1);
  EXPECT_EQ(On(master, "n"), "1");
}

TEST_F(Forwarding, AfterAFailoverTheNewMasterDeduplicatesReplicatedWrites) {
  // The master dies while its answer is in flight; both replicas have the write.
  net_.HoldAnswers(true);
  BeginIncrementOn(1);
  ASSERT_TRUE(group_.Eventually([&] { return On(1, "n") == "1" && On(2, "n") == "1"; }));
  Close(0);
  const size_t master = group_.FailOver({2, NodeId{9}});
  net_.HoldAnswers(false);
  const auto done = increment_.Get();
  ASSERT_TRUE(done.ok()) << done.status();
  EXPECT_EQ(done->value, 1);
  EXPECT_EQ(done->receipt.epoch, kFirst.number) << "that is who wrote it";
  EXPECT_EQ(On(master, "n"), "1");
  EXPECT_EQ(nodes_[master]->server().counters().duplicates, 1u);
}

// With the epoch of the new master it would be the receipt of a lost write.
TEST_F(Forwarding, TheReceiptOfAnUnknownOutcomeNamesTheMasterThatWroteIt) {
  const auto done = nodes_[1]->Increment("n", 1, {.ack = Ack::Replicas(2), .timeout = kPatience});
  ASSERT_TRUE(done.ok()) << done.status();
  Close(0);
  const Epoch second{2, NodeId{9}};
  const size_t master = group_.FailOver(second);
  ASSERT_TRUE(
      group_.Eventually([&] { return group_[master].replicator->master_epoch() == second; }));
  // Another copy arrives there, and can no longer reach its Ack.
  ForwardRequest copy = net_.requests()[0];
  copy.epoch = second;
  copy.in_doubt = true;
  copy.time_left = absl::Milliseconds(20);
  const ForwardReply reply = Serve(master, copy);
  EXPECT_EQ(reply.kind, ForwardReply::Kind::kUnknown) << reply.status;
  EXPECT_EQ(reply.receipt.epoch, kFirst.number);
  EXPECT_EQ(reply.receipt.index, done->receipt.index);
}

TEST_F(Forwarding, AWriteThatIsLostWithTheOldMasterIsDoneByTheNewOne) {
  group_.Separate();
  net_.HoldAnswers(true);
  BeginIncrementOn(1);
  ASSERT_TRUE(group_.Eventually([&] { return On(0, "n") == "1"; }));
  const size_t master = group_.FailOver({2, NodeId{9}});
  net_.HoldAnswers(false);
  const auto done = increment_.Get();
  ASSERT_TRUE(done.ok()) << done.status();
  EXPECT_EQ(done->receipt.epoch, 2u);
  // The old master returns, and drops its own copy.
  group_.Join();
  group_.Fence(group_[0], {2, NodeId{9}});
  group_.Follow(group_[0], group_[master], {2, NodeId{9}});
  ASSERT_TRUE(group_.AreLevel(group_[0], group_[master]));
  for (size_t i = 0; i < 3; ++i) EXPECT_EQ(On(i, "n"), "1");
  EXPECT_EQ(group_[0].status().counters.full_syncs, 0u) << "a rewind is enough";
}

TEST_F(Forwarding, AnUpdateIsNotFooledByAVersionThatAFailoverGaveToAnotherValue) {
  constexpr Epoch kSecond{2, NodeId{9}};
  group_.Separate();
  uint64_t version = 0;
  for (int i = 0; i < 10; ++i) version = group_[0].Set("k", "lost");
  const size_t master = group_.FailOver(kSecond);
  while (group_[master].Set("k", "kept") < version) {
  }
  ASSERT_EQ(group_[master].engine->Get("k")->version, version);
  // The old master forwards its writes, but has not dropped its own yet.
  group_.Fence(group_[0], kSecond);
  group_[0].on_role = nullptr;
  nodes_[0]->forwarder().SetRoute(
      ForwardRoute{.epoch = kSecond, .address = group_[master].address});

  const SystemClock clock;
  Transactions transactions({*group_[0].engine, nodes_[0]->commands, *nodes_[0]->reader, clock,
                             nodes_[0]->presence, nodes_[0]->staleness});
  const uint64_t received = nodes_[master]->server().counters().received;
  auto updated = std::async(std::launch::async, [&] {
    return transactions.Update({"k"}, [](Transaction& t) { return t.Append("k", "+").status(); },
                               {.timeout = kPatience});
  });
  ASSERT_TRUE(
      group_.Eventually([&] { return nodes_[master]->server().counters().received > received; }));
  group_.Join();
  group_.Follow(group_[0], group_[master], kSecond);
  EXPECT_EQ(updated.get().status(), absl::OkStatus());
  EXPECT_EQ(On(master, "k"), "kept+");
}

TEST_F(Forwarding, AWriteWaitsForTheMasterThatIsToCome) {
  group_.Fence(group_[0], {2, NodeId{9}});
  BeginIncrementOn(0);
  group_.FailOver({3, NodeId{9}}, {0, 1, 2});
  const auto done = increment_.Get();
  ASSERT_TRUE(done.ok()) << done.status();
  EXPECT_EQ(done->value, 1);
}

// During a clean shutdown a node serves forwarded writes a little longer than its own callers.
TEST_F(Forwarding, AMasterThatEndsLeavesTheWritesOfOthersToTheNextOne) {
  nodes_[0]->commands.Close();
  BeginIncrementOn(1);
  ASSERT_TRUE(group_.Eventually([&] { return nodes_[1]->forwarder().counters().retried > 0; }));
  Close(0);
  group_.FailOver({2, NodeId{9}});
  const auto done = increment_.Get();
  ASSERT_TRUE(done.ok()) << done.status();
  EXPECT_EQ(done->value, 1);
}

TEST_F(Forwarding, WithoutAMasterTheErrorSaysThatNothingWasApplied) {
  Close(0);
  const auto late = nodes_[1]->Increment("n", 1, {.timeout = absl::Milliseconds(50)});
  // The write was sent to the old master's address, so its outcome may be unknown.
  EXPECT_TRUE(absl::IsDeadlineExceeded(late.status()) || absl::IsUnavailable(late.status()))
      << late.status();
  const auto at_once = nodes_[1]->Increment("n", 1, {.timeout = absl::ZeroDuration()});
  EXPECT_TRUE(absl::IsFailedPrecondition(at_once.status())) << at_once.status();
}

TEST_F(Forwarding, TheEndOfTheNodeAnswersWaitingWrites) {
  net_.HoldAnswers(true);
  BeginIncrementOn(1);
  nodes_[1].reset();
  EXPECT_TRUE(absl::IsCancelled(increment_.Get().status()));
}

TEST_F(Forwarding, AChangeStreamAndTheKeysOfTheApplicationDoNotKnowOfSessions) {
  net_.LoseRequests(1);
  ASSERT_TRUE(nodes_[1]->Increment("n", 1, Quorum()).ok());
  ASSERT_TRUE(group_.AreLevel(group_[0], group_[1]));
  for (size_t i = 0; i < 2; ++i) EXPECT_EQ(group_[i].engine->status().keys, 1u);
}

TEST_F(Forwarding, ConcurrentDuplicatesAreAppliedOnce) {
  constexpr uint64_t kWrites = 100;
  constexpr int kCopies = 4;
  for (uint64_t i = 1; i <= kWrites; ++i) {
    const ForwardRequest request = AnIncrement(i, /*in_doubt=*/true);
    std::atomic<int> wrong{0};
    std::vector<std::thread> copies;
    for (int c = 0; c < kCopies; ++c) {
      copies.emplace_back([&] {
        const ForwardReply reply = Serve(0, request);
        const auto result = internal::TupleReader(reply.outcome).Read<OperationResult>();
        wrong += result.integer != static_cast<int64_t>(i);
      });
    }
    for (std::thread& copy : copies) copy.join();
    EXPECT_EQ(wrong, 0) << "all get the same answer";
  }
  EXPECT_EQ(On(0, "n"), absl::StrCat(kWrites));
  EXPECT_EQ(nodes_[0]->server().counters().duplicates, kWrites * (kCopies - 1));
}

// If the present master applied a write again, the old master's copy is not a lost write, however
// much the sender has written since.
TEST_F(Forwarding, AReappliedWriteIsStillRecognizedAfterLaterWrites) {
  for (const uint64_t sequence : {1, 2, 3, 4})
    Serve(0, AnIncrement(sequence, /*in_doubt=*/sequence == 2));
  const auto done_again = [&](uint64_t sequence) {
    const std::string key = SessionKey(kSession, 1);
    const std::string entry = EncodeSessionEntry({.sequence = sequence});
    return WasReexecuted(*group_[0].engine, {.type = engine::RecordType::kSet,
                                             .key = key,
                                             .value = entry,
                                             .database = engine::kOwnDatabase});
  };
  EXPECT_TRUE(done_again(2));
  EXPECT_TRUE(done_again(4));
  EXPECT_FALSE(done_again(1));
  EXPECT_FALSE(done_again(3));
  EXPECT_FALSE(done_again(5));
}

TEST_F(Forwarding, AWriteThatItsSenderHasGivenUpDoesNothingBehindTheNextOne) {
  EXPECT_TRUE(Serve(0, AnIncrement(5)).status.ok());
  EXPECT_TRUE(absl::IsDeadlineExceeded(Serve(0, AnIncrement(4)).status));
  EXPECT_EQ(On(0, "n"), "1");
  EXPECT_TRUE(Serve(0, AnIncrement(6)).status.ok());
  EXPECT_EQ(On(0, "n"), "2");
}

// A receipt would mean that the caller has the lock.
TEST_F(Forwarding, ANoOpWriteHasNoReceiptWhenItsOutcomeIsUnknown) {
  group_[0].Set("lock", "another's");
  group_.Separate();
  const auto result = nodes_[1]->Set(
      "lock", "mine",
      {.when = When::kIfAbsent, .ack = Ack::kQuorum, .timeout = absl::Milliseconds(300)});
  EXPECT_TRUE(absl::IsDeadlineExceeded(result.status())) << result.status();
  EXPECT_FALSE(ReceiptOf(result.status()).has_value());
  group_.Join();
}

TEST_F(Forwarding, OnlyTheExistenceOfALargePreviousValueIsRemembered) {
  group_[0].Set("k", std::string(kOutcomeBytesMax + 1, 'x'));
  const auto result = nodes_[1]->Set("k", "1", {.return_previous = true, .timeout = kPatience});
  ASSERT_TRUE(result.ok()) << result.status();
  EXPECT_EQ(result->previous->data.size(), kOutcomeBytesMax + 1);
  group_[0].Set("k", std::string(kOutcomeBytesMax + 1, 'x'));
  net_.LoseAnswers(1);
  const auto lost = nodes_[1]->Set("k", "2", {.return_previous = true, .timeout = kPatience});
  EXPECT_TRUE(absl::IsDeadlineExceeded(lost.status())) << lost.status();
  ASSERT_TRUE(ReceiptOf(lost.status()).has_value());
  EXPECT_EQ(ReceiptOf(lost.status())->index, group_[0].engine->Get("k")->version);
  EXPECT_EQ(On(0, "k"), "2");
}

class OrderOfWrites : public Forwarding {
 protected:
  // Begins `first` and `second` on a replica. Both reach the master in one batch, whose answer is
  // lost. Returns the status of `first`.
  template <typename First, typename Second>
  absl::Status WithALostAnswer(Deferred<First> first, Deferred<Second> second) {
    Promised<First> earlier;
    Promised<Second> later;
    group_[1].on_role = nullptr;
    nodes_[1]->forwarder().SetRoute(std::nullopt);
    EXPECT_TRUE(std::move(first).Then(earlier.done()).accepted());
    EXPECT_TRUE(std::move(second).Then(later.done()).accepted());
    net_.LoseAnswers(1);
    nodes_[1]->forwarder().SetRoute(ForwardRoute{kFirst, group_[0].address});
    EXPECT_EQ(later.Get().status(), absl::OkStatus());
    return earlier.Get().status();
  }

  Async& async_ = nodes_[1]->async;
};

TEST_F(OrderOfWrites, AWriteThatChangedNothingIsNotExecutedAgainAfterALaterOne) {
  EXPECT_TRUE(
      WithALostAnswer(async_.Delete("k"), async_.Set("k", "new", {.ack = Ack::kQuorum})).ok());
  EXPECT_EQ(On(0, "k"), "new");
}

TEST_F(OrderOfWrites, AWriteThatFailedIsNotExecutedAgainAfterALaterOne) {
  EXPECT_TRUE(absl::IsNotFound(WithALostAnswer(async_.Rename("k", "l"), async_.Set("k", "new"))));
  EXPECT_EQ(On(0, "k"), "new");
}

TEST_F(OrderOfWrites, AWriteAtTheMemoryLimitDoesNotUseTheMemoryThatALaterOneFrees) {
  const std::string large(600 << 10, 'x');
  group_[0].Set("old", large);
  engine::EngineOptions limited;
  limited.max_memory = group_[0].engine->status().memory.used_bytes + large.size() / 2;
  group_[0].engine->SetOptions(limited);
  const absl::Status first =
      WithALostAnswer(async_.Set("k", large), async_.DeleteMany({"old", "k"}));
  EXPECT_EQ(ReasonOf(first), Reason::kOutOfMemory) << first;
  EXPECT_FALSE(group_[0].engine->Get("k"));
}

TEST_F(OrderOfWrites, AMasterRefusesAWriteUntilItHasExecutedItsPredecessor) {
  ForwardRequest second = AnIncrement(1);
  second.slot = 2;
  second.predecessor = WriteId{.slot = 1, .sequence = 1};
  EXPECT_EQ(Serve(0, second).kind, ForwardReply::Kind::kOutOfOrder);
  EXPECT_EQ(On(0, "n"), "(none)");
  Serve(0, AnIncrement(1));
  EXPECT_EQ(Serve(0, second).kind, ForwardReply::Kind::kDone);
  EXPECT_EQ(On(0, "n"), "2");
}

TEST_F(OrderOfWrites, ANewMasterExecutesAThreadsForwardedWritesBeforeItsNewOnes) {
  constexpr Epoch kThird{3, NodeId{9}};
  // Any node may win the failover, so each has a write that waits for a master.
  for (size_t i = 0; i < 3; ++i) {
    group_[i].on_role = nullptr;
    group_.Fence(group_[i], {2, NodeId{9}});
    nodes_[i]->forwarder().SetRoute(std::nullopt);
    ASSERT_TRUE(nodes_[i]->async.Append("k", "1", Quorum()).Then(nullptr).accepted());
  }
  const size_t winner = group_.FailOver(kThird, {0, 1, 2});
  NodeWriters& master = *nodes_[winner];
  ASSERT_TRUE(group_.Eventually([&] { return master.commands.writer().master_epoch() == kThird; }));

  const auto append = [](Transaction& t) { return t.Append("k", "3").status(); };
  ASSERT_TRUE(master.async.Append("k", "2", Quorum()).Then(nullptr).accepted());
  EXPECT_FALSE(master.transactions.Transact({"k"}, append, {}).ok());
  EXPECT_FALSE(master.Append("k", "!", {.timeout = absl::Milliseconds(1)}).ok());
  std::thread([&] { EXPECT_TRUE(master.Append("k", "0").ok()) << "of another thread"; }).join();

  // Once the writes are executed, the thread does not wait for their answers.
  net_.HoldAnswers(true);
  master.forwarder().SetRoute(ForwardRoute{kThird, group_[winner].address});
  ASSERT_TRUE(group_.Eventually([&] { return On(winner, "k").size() >= 3; }));
  EXPECT_EQ(master.transactions.Transact({"k"}, append, {}).status(), absl::OkStatus());
  EXPECT_EQ(On(winner, "k"), "0123");
}

class ForwardingToABoundedMaster : public Forwarding {
 protected:
  ForwardingToABoundedMaster() : Forwarding({.bounds = {.bytes = 1}}) {}
};

TEST_F(ForwardingToABoundedMaster, ABlockingWriteWaitsOutItsBackPressure) {
  group_.Separate();
  ASSERT_TRUE(nodes_[0]->Set("k", "v").ok());
  Promised<IncrementResult> refused;
  EXPECT_TRUE(
      nodes_[1]->async.Increment("n", 1, {.timeout = kPatience}).Then(refused.done()).accepted());
  EXPECT_TRUE(absl::IsResourceExhausted(refused.Get().status()));
  const auto late = nodes_[1]->Increment("n", 1, {.timeout = absl::Milliseconds(50)});
  // A copy may be under way at the deadline: then the outcome is unknown.
  EXPECT_TRUE(absl::IsResourceExhausted(late.status()) || absl::IsDeadlineExceeded(late.status()))
      << late.status();
  EXPECT_EQ(On(0, "n"), "(none)");
  std::thread waits(
      [&] { EXPECT_TRUE(nodes_[1]->Increment("n", 1, {.timeout = kPatience}).ok()); });
  group_.Join();
  waits.join();
  EXPECT_EQ(On(0, "n"), "1");
}

// Many threads increment counters through replicas while one master after the other is killed and
// answers are lost. Every increment that returned OK was applied exactly once; beyond these only
// increments with an unknown outcome may have been applied.
TEST_F(Forwarding, ManyIncrementsOverManyFailoversAreAppliedOnceEach) {
  constexpr int kThreads = 4;
  constexpr int kRounds = 6;
  std::atomic<bool> stop{false};
  std::array<std::atomic<int>, kThreads> done{};
  std::array<std::atomic<int>, kThreads> unknown{};
  // The masters alternate between nodes 0 and 2; node 1 stays up and forwards.
  std::vector<std::thread> threads;
  for (int t = 0; t < kThreads; ++t) {
    threads.emplace_back([&, t] {
      const std::string key = absl::StrCat("n", t);
      while (!stop) {
        const auto result = nodes_[1]->Increment(key, 1, Quorum());
        if (result.ok()) {
          ++done[t];
        } else if (absl::IsDeadlineExceeded(result.status())) {
          ++unknown[t];
        } else {
          ADD_FAILURE() << result.status();
          return;
        }
      }
    });
  }
  Random random(7);
  size_t master = 0;
  bool was_master = false;
  for (int round = 0; round < kRounds; ++round) {
    Epoch epoch{static_cast<uint64_t>(2 + round), NodeId{9}};
    const int target = done[0] + 5;
    EXPECT_TRUE(group_.Eventually([&] { return done[0] >= target; }));
    net_.LoseAnswers(static_cast<int>(random.Uniform(4)));
    Close(master);
    const size_t other = 2 - master;
    FenceReply fenced = group_.Fence(group_[other], epoch);
    const FenceReply forwards = group_.Fence(group_[1], epoch);
    // Node 1 must not stay master. If the other node is behind, it first catches up with node 1.
    if (forwards.view.position > fenced.view.position) {
      was_master = true;
      const Epoch first{epoch.number, NodeId{10}};
      group_.Fence(group_[other], first);
      ASSERT_TRUE(group_.Promote(group_[1], first, group_.Fence(group_[1], first)));
      group_.Follow(group_[other], group_[1], first);
      ASSERT_TRUE(group_.AreLevel(group_[1], group_[other]));
      epoch = {epoch.number, NodeId{11}};
      group_.Fence(group_[1], epoch);
      fenced = group_.Fence(group_[other], epoch);
    }
    ASSERT_TRUE(group_.Promote(group_[other], epoch, fenced));
    group_.Follow(group_[1], group_[other], epoch);
    master = other;
    group_.Open(group_[2 - master]);
    OpenWriters(2 - master);
    group_.Fence(group_[2 - master], epoch);
    group_.Follow(group_[2 - master], group_[master], epoch);
    ASSERT_TRUE(group_.Eventually([&] { return group_[2 - master].status().view.formed; }));
  }
  const int target = done[0] + 5;
  EXPECT_TRUE(group_.Eventually([&] { return done[0] >= target; }));
  stop = true;
  for (std::thread& thread : threads) thread.join();
  ASSERT_TRUE(group_.AreLevel(group_[1], group_[master]));
  for (int t = 0; t < kThreads; ++t) {
    const int value = std::stoi(On(1, absl::StrCat("n", t)));
    EXPECT_GE(value, done[t]) << "what was acknowledged is lost";
    EXPECT_LE(value, done[t] + unknown[t]) << "something was done twice";
    // Writes that node 1 accepts as master are not forwarded, and become unknown when it loses the
    // role.
    EXPECT_TRUE(was_master || unknown[t] == 0) << "there was a master in time";
  }
}

}  // namespace
}  // namespace vigil
