// Procedures, pops and Update, with real replicators and engines in one process.
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "engine/transaction/transaction.h"
#include "tests/replication/engine_group.h"
#include "tests/support/mutation.h"
#include "tests/vigil/node_writers.h"
#include "vigil/internal/forward/forwarded_attempt.h"
#include "vigil/internal/hooks.h"
#include "vigil/internal/node/transactions.h"
#include "vigil/internal/recipes/contender.h"
#include "vigil/types/list.h"
#include "vigil/types/set.h"
#include "vigil/types/stream.h"

namespace vigil {
namespace {

// Node 0 is the master. "count" increments its key, and "take" pops from its key.
class Calls : public ::testing::Test {
 protected:
  using Text = absl::StatusOr<std::string>;
  using Job = WriteResult<std::string>;
  static constexpr absl::Duration kLong = absl::Seconds(30);
  static constexpr Epoch kNext{2, NodeId{9}};

  Calls() {
    group_.Bootstrap();
    for (size_t i = 0; i < 3; ++i)
      nodes_[i] = std::make_unique<NodeWriters>(group_[i], WriterOptions{}, &net_);
    Register("count", [](Transaction& t, auto keys, std::string_view) -> Text {
      return std::to_string(t.Increment(keys[0].name, 1, {.ack = Ack::kQuorum})->value);
    });
    Register("take", [](Transaction& t, auto keys, std::string_view) -> Text {
      return t.List(keys[0]).PopFront().value_or(Job{}).value;
    });
  }

  // Only on node 0.
  void Register(std::string_view name, Procedure procedure) {
    registered_.push_back(writer().procedures().Register(name, std::move(procedure)).value());
  }
  Writer& writer() { return nodes_[0]->commands.writer(); }
  void Push(std::string_view job) {
    ASSERT_TRUE(
        nodes_[0]->List("q").PushBack(job, {.ack = Ack::Replicas(2), .timeout = kLong}).ok());
  }
  AsyncOperation BeginPop(size_t i, Ack ack, absl::Duration timeout = kLong) {
    return nodes_[i]->async.List("q").PopFront({.ack = ack, .timeout = timeout}).Then(job_.done());
  }
  static void ExpectUnconfirmed(const absl::StatusOr<Job>& job) {
    ASSERT_TRUE(job.ok()) << job.status();
    EXPECT_EQ(job->value, "job");
    EXPECT_EQ(job->receipt.reached, Ack::kMemory);
    EXPECT_NE(job->receipt.index, 0u);
  }
  Transactions TransactionsOf(size_t i) {
    return Transactions({*group_[i].engine, nodes_[i]->commands, *nodes_[i]->reader, clock_,
                         nodes_[i]->presence, nodes_[i]->staleness});
  }

  const SystemClock clock_;
  Promised<Job> job_;
  InProcessForwarding net_;
  replication::EngineGroup group_{[] {
    replication::GroupOptions options = replication::Patient();
    options.engine.max_value_bytes = 1 << 20;
    return options;
  }()};
  std::array<std::unique_ptr<NodeWriters>, 3> nodes_;
  std::vector<Subscription> registered_;
};

TEST_F(Calls, AreAppliedOnceAndReachTheAckOfTheirBody) {
  net_.LoseAnswers(2);
  for (size_t i = 0; i < 3; ++i) {
    const auto called = nodes_[i]->Call("count", {"n"}, "", {.timeout = kLong});
    ASSERT_TRUE(called.ok()) << called.status();
    EXPECT_EQ(called->value, std::to_string(i + 1));
    EXPECT_TRUE(called->changed);
    EXPECT_EQ(called->receipt.reached, Ack::kQuorum);
  }
}

TEST_F(Calls, ReachACombinedAck) {
  const auto called =
      nodes_[0]->Call("count", {"n"}, "", {.ack = Ack::Replicas(2), .timeout = kLong});
  ASSERT_TRUE(called.ok()) << called.status();
  EXPECT_EQ(called->value, "1");
  EXPECT_EQ(called->receipt.reached.replicas(), 2);
}

TEST_F(Calls, ThatChangeNothingHaveNoReceiptIfTheyMissACombinedAck) {
  const Ack ack = internal::AckForBoth(Ack::kQuorum, Ack::Replicas(2));
  nodes_[2].reset();
  group_.Close(group_[2]);
  const absl::Duration soon = absl::Milliseconds(300);
  const absl::Status missed =
      nodes_[1]->Call("take", {"empty"}, "", {.ack = ack, .timeout = soon}).status();
  EXPECT_EQ(missed.code(), absl::StatusCode::kDeadlineExceeded);
  EXPECT_FALSE(ReceiptOf(missed).has_value());
}

TEST_F(Calls, ANewMasterHasTheResultEvenWithoutTheProcedure) {
  Promised<CallResult> called;
  net_.HoldAnswers(true);
  Async& async = nodes_[1]->async;
  ASSERT_TRUE(async.Call("count", {"n"}, "", {.timeout = kLong}).Then(called.done()).accepted());
  ASSERT_TRUE(
      group_.Eventually([&] { return group_[1].engine->Get("n") && group_[2].engine->Get("n"); }));
  nodes_[0].reset();
  group_.Close(group_[0]);
  group_.FailOver(kNext);
  net_.HoldAnswers(false);
  EXPECT_EQ(called.Get().value().value, "1");
}

TEST_F(Calls, AreNotDeniedByAMasterThatHasCommittedNothing) {
  bool fails = false;
  Register("once", [&](Transaction& t, auto, std::string_view) -> Text {
    if (fails) return absl::AbortedError("a conflict");
    t.Set("k", "v").IgnoreError();
    return "";
  });
  ASSERT_TRUE(group_.Eventually([&] { return group_[1].replicator->view().formed; }));
  group_.Separate();
  Async& async = nodes_[2]->async;
  const AsyncOperation call = async.Call("once", {"k"}, "", {.timeout = kLong}).Then(nullptr);
  ASSERT_TRUE(group_.Eventually([&] { return group_[0].engine->Get("k").has_value(); }));
  call.Cancel();
  ASSERT_TRUE(group_.Promote(group_[1], kNext, group_.Fence(group_[1], kNext)));
  Writer& next = nodes_[1]->commands.writer();
  ASSERT_TRUE(group_.Eventually([&] { return next.master_epoch() == kNext; }));
  ForwardRequest again = net_.requests()[0];
  again.in_doubt = fails = true;
  again.epoch = kNext;
  ForwardedAttempt attempt;
  const auto written = attempt.Apply(again, next, clock_.Wall(), [] { return true; });
  ASSERT_TRUE(written);
  attempt.Complete(written->ack.receipt);
  EXPECT_EQ(attempt.reply.kind, ForwardReply::Kind::kUnknown)
      << "the first master may yet win the next election";
}

TEST_F(Calls, AnyErrorOfTheBodyIsReturnedAsItIsAndAppliesNothing) {
  int runs = 0;
  absl::Status error;
  Register("fail", [&](Transaction& t, auto, std::string_view) -> Text {
    ++runs;
    t.Set("k", "v").IgnoreError();
    return error;
  });
  for (int code = 1; code <= 16; ++code) {
    error = absl::Status(static_cast<absl::StatusCode>(code), "not the master");
    for (const size_t i : {0, 1})
      EXPECT_EQ(nodes_[i]->Call("fail", {"k"}, "", {.timeout = kLong}).status(), error);
  }
  EXPECT_EQ(runs, 32);
  EXPECT_FALSE(group_[0].engine->Get("k"));
}

TEST_F(Calls, ACallThatCannotRunAppliesNothing) {
  Register("odd", [](Transaction& t, auto, std::string_view how) -> Text {
    t.Set("k", "v").IgnoreError();
    if (how == "throw") throw std::runtime_error("oh");
    return std::string(how == "large" ? 33 << 20 : 0, 'x');
  });
  for (const size_t i : {0, 1}) {
    const auto call = [&](KeyName key, std::string_view how, LogPosition read_at = {}) {
      return internal::Access::Execute<CallResult>(
                 *nodes_[i], internal::CallRequest("odd", {key}, how, {.timeout = kLong}, read_at))
          .status();
    };
    EXPECT_TRUE(absl::IsUnknown(call("k", "throw")));
    EXPECT_EQ(ReasonOf(call("k", "large")), Reason::kTooLarge);
    EXPECT_TRUE(absl::IsInvalidArgument(call("other", "")));
    EXPECT_TRUE(absl::IsInvalidArgument(call({"k", {.database = 16}}, "")));
    EXPECT_TRUE(absl::IsAborted(call("k", "", {7, 9, 1})));
    EXPECT_TRUE(absl::IsAborted(call("k", "", {1, /*of_leader=*/12345, 1})));
  }
  registered_.clear();
  EXPECT_TRUE(
      absl::IsUnimplemented(nodes_[1]->Call("odd", {"k"}, "", {.timeout = kLong}).status()));
  EXPECT_FALSE(group_[0].engine->Get("k"));
}

TEST_F(Calls, ALockSaysWhetherItsRecordHasReachedTheCallersNode) {
  const recipes::LockCommands lock{"l", {.ack = Ack::kQuorum, .timeout = kLong}};
  EXPECT_FALSE(nodes_[1]->commands.Execute(*lock.Renew(1)).value().unseen);
  group_.network().Refuse("a:1", "b:1", true);
  group_.network().Cut("a:1", "b:1");
  EXPECT_TRUE(nodes_[1]->commands.Execute(*lock.Renew(1)).value().unseen);
}

using Pops = Calls;

TEST_F(Pops, ThatMissTheirAckDeliverButTransactionsFail) {
  constexpr absl::Duration kShort = absl::Milliseconds(20);
  for (int i = 0; i < 5; ++i) Push("job");
  group_.Separate();
  // A move keeps the element, so an error loses nothing.
  EXPECT_TRUE(absl::IsDeadlineExceeded(
      nodes_[0]->List("q").MoveFrontTo("mine", {.ack = Ack::kQuorum, .timeout = kShort}).status()));
  ExpectUnconfirmed(nodes_[0]->List("q").PopFront({.ack = Ack::kQuorum, .timeout = kShort}));
  for (const size_t i : {0, 1}) {
    // The master's answer must reach node 1 in time.
    const absl::Duration timeout = i == 0 ? kShort : absl::Seconds(2);
    const absl::Status missed =
        nodes_[i]->Call("take", {"q"}, "", {.ack = Ack::kQuorum, .timeout = timeout}).status();
    EXPECT_TRUE(absl::IsDeadlineExceeded(missed)) << missed;
    EXPECT_EQ(UnconfirmedResultOf(missed), "job");
    EXPECT_TRUE(ReceiptOf(missed));
  }
  const auto updated = TransactionsOf(0).Update(
      {"q"}, [](Transaction& t) { return t.List("q").PopFront().status(); },
      {.ack = Ack::kQuorum, .timeout = kShort});
  EXPECT_TRUE(ReceiptOf(updated.status()));
}

TEST_F(Pops, AreHandedOverByAMasterThatRefusesTheirNextCopy) {
  Push("job");
  const Receipt receipt = nodes_[1]->List("q").PopFront({.timeout = kLong})->receipt;
  ForwardRequest again = net_.requests()[0];
  again.in_doubt = true;
  ForwardedAttempt attempt;
  EXPECT_FALSE(attempt.Apply(again, writer(), clock_.Wall(), [] { return false; }));
  EXPECT_TRUE(attempt.reply.popped);
  EXPECT_EQ(attempt.reply.kind, ForwardReply::Kind::kUnknown);
  EXPECT_EQ(attempt.reply.receipt, receipt);
}

// Node 0 could still be elected, with its pop of another element.
TEST_F(Pops, AreNotConfirmedByAMasterThatHasCommittedNothing) {
  Push("job");
  group_.Separate();
  ASSERT_TRUE(nodes_[2]->List("q").PopFront({.timeout = kLong}).ok());
  ASSERT_TRUE(group_.Promote(group_[1], kNext, group_.Fence(group_[1], kNext)));
  Writer& next = nodes_[1]->commands.writer();
  ASSERT_TRUE(group_.Eventually([&] { return next.master_epoch() == kNext; }));
  ForwardRequest again = net_.requests()[0];
  again.in_doubt = true;
  again.epoch = kNext;
  ForwardedAttempt attempt;
  const auto written = attempt.Apply(again, next, clock_.Wall(), [] { return true; });
  ASSERT_TRUE(written);
  attempt.Complete(written->ack.receipt);
  EXPECT_EQ(attempt.reply.kind, ForwardReply::Kind::kUnknown);
  EXPECT_TRUE(attempt.reply.popped);
}

TEST_F(Pops, HaveATrueReceiptOrNoEffectIfTheRoleIsLostAndRegained) {
  Epoch epoch = kNext;
  const auto regain = [&] {
    EXPECT_TRUE(group_.Promote(group_[0], epoch, group_.Fence(group_[0], epoch)));
    EXPECT_TRUE(group_.Eventually([&] { return writer().master_epoch() == epoch; }));
    ++epoch.number;
  };
  const auto write = [&](bool regains_first) {
    return writer().Apply({}, {}, [&](const Admitted& admitted) {
      if (regains_first) regain();
      const auto index = group_[0].engine->Transact(
          {.all_keys = true, .gate = admitted.gate},
          [](engine::Transaction* t) {
            return engine::Mutate(*t, {.key = "k", .value = "v"}).status();
          },
          admitted.deadline);
      if (!regains_first) regain();
      return index;
    });
  };
  EXPECT_TRUE(absl::IsFailedPrecondition(write(true).status()));
  EXPECT_FALSE(group_[0].engine->Get("k"));
  EXPECT_EQ(AnswerOf(write(false).value().ack).value().epoch, kNext.number);
}

TEST_F(Pops, AreAwaitedByANodeThatBeginsToCloseBeforeAnyAnswer) {
  Push("job");
  net_.HoldAnswers(true);
  ASSERT_TRUE(BeginPop(1, Ack::kMemory).accepted());
  Forwarder& forwarder = nodes_[1]->forwarder();
  const std::jthread closer([&] {
    forwarder.Drain(clock_.Mono() + kLong);
    forwarder.Stop();
  });
  EXPECT_TRUE(group_.Eventually([&] { return forwarder.draining(); }));
  net_.HoldAnswers(false);
  ExpectUnconfirmed(job_.Get());
}

TEST_F(Pops, DeliverWhenCancelled) {
  Push("job");
  group_.Separate();
  BeginPop(0, Ack::kQuorum).Cancel();
  ExpectUnconfirmed(job_.Get());
}

TEST_F(Pops, DeliverWhenTheRoleIsLost) {
  Push("job");
  group_.Separate();
  ASSERT_TRUE(BeginPop(0, Ack::kQuorum).accepted());
  group_.Fence(group_[0], kNext);
  ExpectUnconfirmed(job_.Get());
}

TEST_F(Pops, WithTheDefaultAckAreConfirmedByTheNextMaster) {
  writer().admission().SetOffer(Ack::Replicas(2));
  Push("job");
  group_.network().Refuse("a:1", "c:1", true);
  group_.network().Cut("a:1", "c:1");
  BeginPop(0, internal::kOfferedAck, absl::Nanoseconds(1)).Cancel();
  ASSERT_TRUE(group_.AreLevel(group_[0], group_[1]));
  group_.Fence(group_[0], kNext);
  nodes_[1]->commands.writer().admission().SetOffer(Ack::kQuorum);
  ASSERT_EQ(group_.FailOver(kNext), 1u);
  group_.Follow(group_[0], group_[1], kNext);
  const absl::StatusOr<Job> job = job_.Get();
  ASSERT_TRUE(job.ok()) << job.status();
  EXPECT_EQ(job->value, "job");
  EXPECT_EQ(job->receipt.reached, Ack::kQuorum);
  EXPECT_EQ(job->receipt.epoch, 1u);
}

TEST_F(Pops, DeliverWhenTheNodeCloses) {
  Push("job");
  group_.Separate();
  ASSERT_TRUE(BeginPop(0, Ack::kQuorum).accepted());
  nodes_[0].reset();
  ExpectUnconfirmed(job_.Get());
}

TEST_F(Pops, AreToldToTheirSenderLongBeforeTheirTimeOut) {
  Push("job");
  group_.Separate();
  ASSERT_TRUE(BeginPop(1, Ack::kQuorum, absl::Hours(1)).accepted());
  Forwarder& forwarder = nodes_[1]->forwarder();
  ASSERT_TRUE(group_.Eventually([&] { return forwarder.counters().retried > 0; }));
  forwarder.Stop();
  ExpectUnconfirmed(job_.Get());
}

TEST_F(Pops, WithoutAnAnswerHaveAnUnknownOutcome) {
  Push("job");
  net_.HoldAnswers(true);
  ASSERT_TRUE(BeginPop(1, Ack::kMemory).accepted());
  ASSERT_TRUE(group_.Eventually([&] { return !group_[0].engine->Exists("q"); }));
  nodes_[1]->forwarder().Stop();
  net_.HoldAnswers(false);
  const absl::Status status = job_.Get().status();
  EXPECT_EQ(status.code(), absl::StatusCode::kCancelled);
  EXPECT_TRUE(MayHaveBeenApplied(status));
}

TEST_F(Pops, ThatAreForwardedOutlastCancel) {
  Push("job");
  net_.HoldAnswers(true);
  BeginPop(1, Ack::kMemory).Cancel();
  net_.HoldAnswers(false);
  ExpectUnconfirmed(job_.Get());
}

TEST_F(Pops, ALargeElementSurvivesLostAnswersAndIsThenFreed) {
  const std::string large(2 * kOutcomeBytesMax, 'j');
  Push(large);
  net_.LoseAnswers(3);
  ASSERT_TRUE(BeginPop(1, Ack::kMemory).accepted());
  EXPECT_EQ(job_.Get().value().value, large);
  const ForwardRequest pop = net_.requests()[0];
  EXPECT_TRUE(group_.Eventually([&] {
    const auto entry = group_[0].engine->ReadDedupEntry(SessionKey(pop.session, pop.slot));
    return !entry || entry->value.size() < 100;
  }));
}

using Updates = Calls;

// For ThreadSanitizer.
TEST_F(Calls, RunWhileTheirProcedureComesAndGoes) {
  const auto call = [&](size_t i) {
    for (int n = 0; n < 50; ++n) {
      const absl::Status status = nodes_[i]->Call("brief", {}, "", {.timeout = kLong}).status();
      EXPECT_TRUE(status.ok() || absl::IsUnimplemented(status)) << status;
    }
  };
  const std::jthread here(call, 0), there(call, 1);
  for (int n = 0; n < 200; ++n) {
    Register("brief", [](Transaction&, auto, std::string_view) { return ""; });
    registered_.pop_back();
  }
}

TEST_F(Updates, AreReplayedWithTheChanceAndTheTimeThatTheirBodySaw) {
  const auto fill = [](Transaction& t, std::string_view key) {
    for (int i = 0; i < 300; ++i)
      EXPECT_TRUE(t.UnorderedSet(key).Add("member " + std::to_string(i)).ok());
    return absl::OkStatus();
  };
  ASSERT_TRUE(TransactionsOf(0)
                  .Update({"old"}, [&](Transaction& t) { return fill(t, "old"); },
                          {.ack = Ack::Replicas(2), .timeout = kLong})
                  .ok());
  std::map<std::string, std::vector<std::string>> left;
  StreamId id;
  const auto body = [&](Transaction& t) {
    fill(t, "new").IgnoreError();
    for (const char* key : {"old", "new"}) {
      EXPECT_TRUE(t.UnorderedSet(key).Pop().ok());
      EXPECT_TRUE(t.UnorderedSet(key).PopMany(100).ok());
      left[key] = *t.UnorderedSet(key).Members();
    }
    id = t.Stream("log").Add({{"f", "v"}})->value.id;
    return absl::OkStatus();
  };
  net_.LoseRequests(1);  // so the master's clock has moved on
  ASSERT_TRUE(TransactionsOf(1).Update({"old", "new", "log"}, body, {.timeout = kLong}).ok());
  const auto compare = [&](Transaction& t) {
    for (const auto& [key, members] : left)
      EXPECT_EQ(*t.UnorderedSet(key).Members(), members) << key;
    EXPECT_TRUE(t.Stream("log").Range()->at(0).id == id);
    return absl::OkStatus();
  };
  EXPECT_TRUE(TransactionsOf(0).Transact({}, compare, {.all_keys = true}).ok());
}

TEST_F(Updates, OfOneKeyFromAllNodesSucceed) {
  const auto work = [&](size_t i) {
    for (int n = 0; n < 20; ++n) {
      const auto updated = TransactionsOf(i).Update(
          {"n"}, [](Transaction& t) { return t.Increment("n").status(); }, {.timeout = kLong});
      EXPECT_EQ(updated.status(), absl::OkStatus());
    }
  };
  { const std::jthread first(work, 0), second(work, 1), third(work, 2); }
  EXPECT_EQ(group_[0].engine->Get("n")->value, "60");
}

}  // namespace
}  // namespace vigil
