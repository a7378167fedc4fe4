#include "vigil/recipes/queue.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <functional>
#include <future>
#include <latch>
#include <set>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "engine/engine.h"
#include "engine/transaction/transaction.h"
#include "engine/types/invocation.h"
#include "tests/support/fakes/manual_clock.h"
#include "tests/vigil/recipes/waits.h"
#include "vigil/internal/recipes/queue_commands.h"
#include "vigil/testing.h"
#include "vigil/vigil.h"

namespace vigil {
namespace {

using ::testing::HasSubstr;

const QueueOptions kPatient{.lease = absl::Hours(10), .timeout = absl::Minutes(1)};

// Ready, running, delayed, dead.
using Counts = std::array<uint64_t, 4>;
Counts CountsOf(const Queue& queue) {
  const QueueStatus status = queue.status().value();
  return {status.ready, status.running, status.delayed, status.dead};
}

class Queues : public ::testing::Test {
 protected:
  std::unique_ptr<Node> node_ = Node::Open({}).value();
  const Queue queue_{*node_, "q", kPatient};
};

TEST_F(Queues, PushManyAddsAllJobsInOrderOrNone) {
  const std::string too_large(Queue::kMaxJobBytes + 1, 'x');
  EXPECT_TRUE(absl::IsInvalidArgument(queue_.PushMany({"a", too_large})));
  EXPECT_TRUE(absl::IsInvalidArgument(queue_.PushMany({"a"}, {.id = "one"})));
  EXPECT_EQ(queue_.PushMany({}), absl::OkStatus());
  EXPECT_EQ(queue_.PushMany({"a", "b"}), absl::OkStatus());
  const auto body = [&](Transaction& t) {
    return queue_.In(t).PushMany({"c", "d"}, {.priority = 1});
  };
  ASSERT_TRUE(node_->Update({queue_.key()}, body).ok());
  for (const char* data : {"c", "d", "a", "b"}) {
    const Job job = queue_.Pop().value();
    EXPECT_EQ(job.data, data);
    EXPECT_EQ(queue_.Retry(job, {.delay = absl::Hours(1), .error = "later"}), absl::OkStatus());
  }
  EXPECT_EQ(CountsOf(queue_), (Counts{0, 0, 4, 0}));
}

TEST_F(Queues, DeliverByPriorityThenInOrderAndDelayedJobsWhenDue) {
  ASSERT_EQ(queue_.Push("later", {.delay = absl::Hours(1)}).status(), absl::OkStatus());
  ASSERT_TRUE(queue_.Push("low", {.priority = -100}).ok());
  for (const char* data : {"a", ""}) ASSERT_TRUE(queue_.Push(data).ok());
  ASSERT_TRUE(queue_.Push("high", {.priority = 100}).ok());
  const Job job = queue_.Pop().value();
  EXPECT_EQ(job.data, "high");
  EXPECT_EQ(CountsOf(queue_), (Counts{3, 1, 1, 0}));
  EXPECT_EQ(queue_.Extend(job), absl::OkStatus());
  EXPECT_EQ(queue_.Done(job), absl::OkStatus());
  for (const char* data : {"a", "", "low"}) EXPECT_EQ(queue_.Pop().value().data, data);

  auto waiter = std::async(std::launch::async, [&] { return queue_.Pop(kForever); });
  EXPECT_TRUE(absl::IsNotFound(queue_.Pop(kSoon).status()));
  ASSERT_TRUE(queue_.Push("soon", {.delay = kSoon}).ok());
  EXPECT_EQ(waiter.get().value().data, "soon");
  EXPECT_EQ(queue_.Clear(), absl::OkStatus());
  EXPECT_EQ(CountsOf(queue_), Counts{});
}

TEST_F(Queues, AllOfManyJobsFallDue) {
  for (int i = 0; i < 1000; ++i) ASSERT_TRUE(queue_.Push(std::to_string(i), {.delay = kSoon}).ok());
  for (int i = 0; i < 1000; ++i) ASSERT_EQ(queue_.Pop(kForever).value().data, std::to_string(i));
}

TEST_F(Queues, RefuseWhatIsOutOfRange) {
  for (const absl::Status& refused :
       {queue_.Push("", {.delay = kForever}).status(), queue_.Push("", {.priority = 101}).status(),
        queue_.Push("", {.id = std::string(257, 'i')}).status(),
        queue_.Push(std::string(Queue::kMaxJobBytes + 1, 'x')).status(), queue_.Retry({}, kForever),
        Queue(*node_, "q", {.max_attempts = 0}).Pop().status(),
        Queue(*node_, "q", {.time_limit = {}}).Pop().status(),
        Queue(*node_, "q", {.lease = {}}).async().Push("").Then(nullptr).status()})
    EXPECT_TRUE(absl::IsInvalidArgument(refused)) << refused;
}

TEST_F(Queues, PushReturnsTheIdThatCancelsTheJob) {
  const PushResult blocking = queue_.Push("a").value();
  std::promise<absl::StatusOr<PushResult>> answer;
  ASSERT_TRUE(
      queue_.async().Push("b").Then([&](auto pushed) { answer.set_value(pushed); }).accepted());
  const PushResult async = answer.get_future().get().value();
  EXPECT_EQ(async.receipt.index, blocking.receipt.index + 1);
  std::string in_transaction;
  const auto push = [&](Transaction& t) {
    in_transaction = queue_.In(t).Push("c").value().id;
    return absl::OkStatus();
  };
  ASSERT_TRUE(node_->Update({queue_.key()}, push).ok());
  EXPECT_EQ(queue_.Push("d", {.id = "7"}).value().id, "7");

  for (const std::string& id : {blocking.id, async.id, in_transaction})
    EXPECT_EQ(queue_.Cancel(id), absl::OkStatus());
  EXPECT_EQ(queue_.status().value().ready, 1u);
}

TEST_F(Queues, JobOfASilentWorkerComesBackAndThenIsADeadLetter) {
  ASSERT_TRUE(queue_.Push("a", {.id = "7"}).ok());
  const Job first = Queue(*node_, "q", {.lease = kSoon}).Pop().value();
  const Queue last_try(*node_, "q", {.lease = kPatient.lease, .max_attempts = 2});
  const Job second = last_try.Pop(kForever).value();
  EXPECT_EQ(second.attempt, 2);
  EXPECT_THAT(second.error, HasSubstr("silent"));
  for (const absl::Status& over : {queue_.Done(first), queue_.Retry(first), queue_.Release(first),
                                   queue_.Extend(first), Queue(*node_, "other").Done(second)})
    EXPECT_TRUE(absl::IsNotFound(over)) << over;
  EXPECT_EQ(queue_.Retry(second, {}, "no space"), absl::OkStatus());
  EXPECT_EQ(CountsOf(queue_), (Counts{0, 0, 0, 1}));
  EXPECT_EQ(queue_.DeadLetters().value().at(0).error, "no space");

  EXPECT_TRUE(absl::IsInvalidArgument(queue_.Redrive("").status()));
  EXPECT_EQ(queue_.Redrive("8").value(), 0u);
  EXPECT_EQ(queue_.Redrive("7").value(), 1u);
  EXPECT_EQ(queue_.Release(queue_.Pop().value()), absl::OkStatus());
  EXPECT_EQ(queue_.Pop().value().attempt, 1);
}

TEST_F(Queues, AnIdDeduplicatesAndCancels) {
  ASSERT_TRUE(queue_.Push("a", {.id = "7", .delay = absl::Hours(1)}).ok());
  EXPECT_TRUE(absl::IsAlreadyExists(queue_.Push("b", {.id = "7"}).status()));
  EXPECT_EQ(queue_.Cancel("7"), absl::OkStatus());
  EXPECT_TRUE(absl::IsNotFound(queue_.Cancel("7")));
  ASSERT_TRUE(queue_.Push("c", {.id = "7"}).ok());
  const Job job = Queue(*node_, "q", {.max_attempts = 1}).Pop().value();
  ASSERT_TRUE(queue_.Retry(job).ok());
  EXPECT_EQ(queue_.Push("in place of the dead letter", {.id = "7"}).status(), absl::OkStatus());
  EXPECT_EQ(CountsOf(queue_), (Counts{1, 0, 0, 0}));
  EXPECT_EQ(ReasonOf(node_->Hash(queue_.key()).Remove("7").status()), Reason::kWrongType);
}

TEST_F(Queues, AnAsyncPushThatIsBegunTwiceAddsItsJobsTwice) {
  // The master applies an asynchronous write before Then returns.
  const Deferred<PushResult> push = queue_.async().Push("a");
  for (int i = 0; i < 2; ++i) ASSERT_TRUE(push.Then(nullptr).accepted());
  EXPECT_EQ(CountsOf(queue_), (Counts{2, 0, 0, 0}));
  const Deferred<Receipt> push_many = queue_.async().PushMany({"b", "c"});
  for (int i = 0; i < 2; ++i) ASSERT_TRUE(push_many.Then(nullptr).accepted());
  EXPECT_EQ(CountsOf(queue_), (Counts{6, 0, 0, 0}));
}

TEST_F(Queues, APushOfARunningIdRunsOnceMoreHoweverTheAttemptEnds) {
  const Queue last_try(*node_, "q", {.lease = kPatient.lease, .max_attempts = 1});
  const std::function<absl::Status(const Job&)> ends[] = {
      [&](const Job& job) { return queue_.Done(job); },
      [&](const Job& job) { return queue_.Retry(job, absl::Hours(1), "no"); },
      [&](const Job& job) { return queue_.Release(job); },
      [&](const Job& job) { return Queue(*node_, "q", {.lease = kSoon}).Extend(job); }};
  for (const Queue& worker : {queue_, last_try}) {
    for (const auto& end : ends) {
      ASSERT_TRUE(queue_.Push("old", {.id = "7"}).ok());
      const Job running = worker.Pop().value();
      for (const char* data : {"new", "newest"})
        EXPECT_EQ(queue_.Push(data, {.id = "7"}).status(), absl::OkStatus());
      EXPECT_EQ(CountsOf(queue_), (Counts{0, 1, 0, 0}));
      ASSERT_EQ(end(running), absl::OkStatus());

      const Job again = queue_.Pop(absl::Minutes(1)).value();
      EXPECT_EQ(again.data, "newest");
      EXPECT_EQ(again.attempt, 1);
      EXPECT_EQ(again.error, "");
      EXPECT_TRUE(absl::IsNotFound(queue_.Done(running)));
      EXPECT_EQ(queue_.Done(again), absl::OkStatus());
      EXPECT_EQ(CountsOf(queue_), Counts{});
    }
  }
}

TEST_F(Queues, APushOfARunningIdKeepsItsPriorityAndDelay) {
  ASSERT_TRUE(queue_.Push("old", {.id = "7"}).ok());
  Job job = queue_.Pop().value();
  ASSERT_TRUE(queue_.Push("other").ok());
  ASSERT_TRUE(queue_.Push("urgent", {.id = "7", .priority = 1}).ok());
  ASSERT_TRUE(queue_.Done(job).ok());
  job = queue_.Pop().value();
  EXPECT_EQ(job.data, "urgent");
  ASSERT_TRUE(queue_.Push("later", {.id = "7", .delay = absl::Hours(1)}).ok());
  ASSERT_TRUE(queue_.Done(job).ok());
  EXPECT_EQ(CountsOf(queue_), (Counts{1, 0, 1, 0}));
}

TEST_F(Queues, AHandlerMayOutlastTheStore) {
  ASSERT_TRUE(queue_.Push("a").ok());
  const auto handler = [&](const Job&) {
    node_.reset();
    return absl::OkStatus();
  };
  EXPECT_TRUE(absl::IsCancelled(queue_.Work(handler)));
}

TEST_F(Queues, WorkRetriesWhatFailsAndReleasesItsJobAtTheEnd) {
  QueueOptions options = kPatient;
  options.backoff = kSoon;
  ASSERT_TRUE(queue_.Push("done").ok());
  ASSERT_TRUE(queue_.Push("a").ok());
  std::stop_source cancel;
  const auto handler = [&](const Job& job, const std::stop_token& stop) {
    if (job.data == "done") return absl::OkStatus();
    if (job.attempt == 1) throw std::runtime_error("first");
    EXPECT_THAT(job.error, HasSubstr(job.attempt == 2 ? "first" : "second"));
    if (job.attempt == 3) cancel.request_stop();
    EXPECT_EQ(stop.stop_requested(), job.attempt == 3);
    return absl::InternalError("second");
  };
  EXPECT_TRUE(absl::IsCancelled(Queue(*node_, "q", options).Work(handler, cancel.get_token())));
  EXPECT_EQ(CountsOf(queue_), (Counts{1, 0, 0, 0}));
  EXPECT_EQ(queue_.Pop().value().attempt, 3);
}

// It learns that its job is gone only because it tries to extend the lease.
TEST_F(Queues, WorkExtendsTheLeaseAndReportsItsLoss) {
  ASSERT_TRUE(queue_.Push("a").ok());
  std::stop_source cancel;
  const auto handler = [&](const Job&, const std::stop_token& stop) {
    const Version version = node_->Inspect(queue_.key().name, {kProtectedDatabase})->version;
    while (!stop.stop_requested() &&
           node_->Inspect(queue_.key().name, {kProtectedDatabase})->version == version)
      std::this_thread::yield();
    EXPECT_TRUE(queue_.Clear().ok());
    AwaitStop(stop);
    cancel.request_stop();
    return absl::OkStatus();
  };
  Queue(*node_, "q", {.lease = absl::Milliseconds(500)})
      .Work(handler, cancel.get_token())
      .IgnoreError();
}

TEST_F(Queues, AHandlerThatHangsIsStoppedAtTheTimeLimit) {
  ASSERT_TRUE(queue_.Push("a").ok());
  std::stop_source cancel;
  const auto handler = [&](const Job& job, const std::stop_token& stop) {
    if (job.attempt == 2) {
      EXPECT_THAT(job.error, HasSubstr("time limit"));
      cancel.request_stop();
    }
    AwaitStop(stop);
    return absl::CancelledError("");
  };
  const Queue queue(*node_, "q", {.lease = kPatient.lease, .backoff = {}, .time_limit = kSoon});
  EXPECT_TRUE(absl::IsCancelled(queue.Work(handler, cancel.get_token())));
}

TEST_F(Queues, AHandlerThatHangsAndIgnoresItsTokenLosesItsJob) {
  ASSERT_TRUE(queue_.Push("a").ok());
  std::stop_source cancel;
  const auto handler = [&](const Job&) {
    EXPECT_EQ(queue_.Pop(absl::Minutes(1)).value().attempt, 2);
    cancel.request_stop();
    return absl::OkStatus();
  };
  Queue(*node_, "q", {.lease = absl::Milliseconds(200), .time_limit = kSoon})
      .Work(handler, cancel.get_token())
      .IgnoreError();
  EXPECT_EQ(CountsOf(queue_), (Counts{0, 1, 0, 0}));
}

TEST_F(Queues, CancelStopsARunningJobAndDropsItsNextRun) {
  ASSERT_TRUE(queue_.Push("a", {.id = "7"}).ok());
  std::stop_source cancel;
  const auto handler = [&](const Job& job, const std::stop_token& stop) {
    queue_.Push("b", {.id = job.id}).IgnoreError();
    EXPECT_EQ(queue_.Cancel(job.id), absl::OkStatus());
    AwaitStop(stop);
    cancel.request_stop();
    return absl::CancelledError("");
  };
  Queue(*node_, "q", {.lease = absl::Milliseconds(500)})
      .Work(handler, cancel.get_token())
      .IgnoreError();
  EXPECT_EQ(CountsOf(queue_), Counts{});
}

TEST_F(Queues, WorkAndWaitsEndWithTheNode) {
  ASSERT_TRUE(queue_.Push("a").ok());
  std::latch working(1);
  const auto handler = [&](const Job&, const std::stop_token& stop) {
    working.count_down();
    AwaitStop(stop);
    return absl::CancelledError("");
  };
  auto worker = std::async(std::launch::async, [&] { return queue_.Work(handler); });
  working.wait();
  auto waiter =
      std::async(std::launch::async, [&] { return Queue(*node_, "other").Pop(kForever); });
  EXPECT_EQ(node_->Close(), absl::OkStatus());
  EXPECT_EQ(CountsOf(queue_), (Counts{1, 0, 0, 0}));
  EXPECT_TRUE(absl::IsCancelled(worker.get()));
  EXPECT_TRUE(absl::IsCancelled(waiter.get().status()));
}

TEST_F(Queues, AreInTheStatusAndTheMetrics) {
  for (int i = 0; i < 150; ++i) ASSERT_TRUE(Queue(*node_, std::to_string(1000 + i)).Push("").ok());
  ASSERT_TRUE(Queue(*node_, "1000").Clear().ok());
  const NodeStatus status = node_->status();
  ASSERT_EQ(status.queues.size(), NodeStatus::kMaxRecipes);
  EXPECT_EQ(status.queues.front().name, "1001");
  EXPECT_EQ(status.queues.back().name, "1100");
  EXPECT_THAT(Metrics(status), HasSubstr("vigil_queue_jobs{state=\"ready\",queue=\"1001\"} 1\n"));
}

TEST(QueuesInAGroup, AJobAndItsDataAreOneWriteThatConflictsWithNoWorker) {
  testing::Group group(3, {.configure = NoFailover});
  const Queue rival(group[group.master()], "q", kPatient);
  const std::string data(Queue::kMaxJobBytes, 'x');
  for (Store* const store : EachWay(group)) {
    const Queue queue(*store, "q", kPatient);
    int runs = 0;
    const auto order = [&](Transaction& t) {
      ++runs;
      const absl::Status pushed = queue.In(t).Push(data, {.id = "7", .priority = 1}).status();
      if (store != &group[group.master()]) std::jthread([&] { EXPECT_TRUE(rival.Push("").ok()); });
      EXPECT_TRUE(absl::IsFailedPrecondition(queue.In(t).Pop().status()));
      return pushed.ok() ? t.Set("order", "open").status() : pushed;
    };
    for (int i = 0; i < 2; ++i)
      ASSERT_EQ(store->Update({"order", queue.key()}, order).status(), absl::OkStatus());
    EXPECT_EQ(runs, 2);

    const Job job = queue.Pop(kForever).value();
    EXPECT_TRUE(job.data == data);
    const auto finish = [&](Transaction& t) {
      queue.In(t).Done(job).IgnoreError();
      return t.Append("order", ", done").status();
    };
    EXPECT_EQ(store->Update({"order", queue.key()}, finish).status(), absl::OkStatus());
    EXPECT_TRUE(absl::IsNotFound(store->Update({"order", queue.key()}, finish).status()));
    EXPECT_EQ(store->Get("order").value().data, "open, done");
    ASSERT_TRUE(queue.Clear().ok());
  }
}

TEST(QueuesInAGroup, ATransactionThatPushesARunningIdIsFollowedByAJob) {
  testing::Group group(3, {.configure = NoFailover});
  for (Store* const store : EachWay(group)) {
    const Queue queue(*store, "q", kPatient);
    ASSERT_TRUE(queue.Push("old", {.id = "doc"}).ok());
    const Job running = queue.Pop().value();
    const auto change = [&](Transaction& t) {
      const absl::Status pushed = queue.In(t).Push("new", {.id = "doc"}).status();
      return pushed.ok() ? t.Set("doc", "new").status() : pushed;
    };
    ASSERT_TRUE(store->Update({"doc", queue.key()}, change).ok());
    ASSERT_TRUE(queue.Done(running).ok());
    EXPECT_EQ(queue.Pop().value().data, "new");
    ASSERT_TRUE(queue.Clear().ok());
  }
}

TEST(QueuesInAGroup, IdleWorkersWriteNothingAndIsolatedWorkersReportAnError) {
  testing::Group group(3, {.configure = NoFailover});
  const std::vector<Store*> stores = EachWay(group);
  const uint64_t before = group[group.master()].status().last_index;
  for (Store* const store : stores)
    EXPECT_TRUE(absl::IsNotFound(Queue(*store, "q", kPatient).Pop(kSoon).status()));
  EXPECT_EQ(group[group.master()].status().last_index, before);
  group.Isolate(group.master());
  for (Store* const store : {stores[1], stores[2]})
    EXPECT_TRUE(absl::IsUnavailable(Queue(*store, "q", {.timeout = kSoon}).Pop(kSoon).status()));
}

TEST(QueuesInAGroup, OnlyTheMastersClockCounts) {
  testing::Group group(3, {.configure = NoFailover});
  const int ahead = group.replicas()[0];
  group.MoveClock(ahead, absl::Hours(20));
  const Queue queue(group[ahead], "q", kPatient);
  ASSERT_TRUE(queue.Push("a").ok());
  const auto later = [&](Transaction& t) {
    return queue.In(t).Push("b", {.delay = absl::Hours(1)}).status();
  };
  ASSERT_TRUE(group[ahead].Update({queue.key()}, later).ok());
  ASSERT_TRUE(queue.Pop().ok());
  EXPECT_TRUE(absl::IsNotFound(queue.Pop(kSoon).status()));
  EXPECT_EQ(CountsOf(queue), (Counts{0, 1, 1, 0}));

  group.MoveClock(group.master(), absl::Hours(2));
  EXPECT_EQ(queue.Pop(kForever).value().data, "b");
}

TEST(QueuesInAGroup, NoJobIsLostWithTheMasterAndItsWorker) {
  testing::Group group(3);
  const QueueOptions options{.lease = kSoon, .max_attempts = 1000, .timeout = kPatient.timeout};
  const Queue queue(group.Connect(), "q", options);
  std::set<std::string> open = {"a", "b", "c"};
  for (const std::string& data : open) ASSERT_EQ(queue.Push(data).status(), absl::OkStatus());
  ASSERT_TRUE(Queue(group[group.master()], "q", options).Pop(kForever).ok());
  group.Kill(group.master());
  while (!open.empty()) {
    const Job job = queue.Pop(kForever).value();
    open.erase(job.data);
    queue.Done(job).IgnoreError();
  }
}

// The rules on an engine, in virtual time, beside other versions of Vigil.
class QueueRules : public ::testing::Test {
 protected:
  using Command = internal::Command;
  using Made = absl::StatusOr<std::shared_ptr<const Command>>;

  QueueRules() { master_->OpenGate({}); }

  absl::Status Run(const Made& command) { return master_->Execute(**command, outcome_).status(); }
  Made Push(const std::string& id, absl::Duration delay = {}) const {
    return queue_.Push("data", {.id = id, .delay = delay}).command;
  }
  // The token is 7, and the attempt is the job's last.
  Made Pop() const { return queue_.Make({.rule = "queue.pop"}, 7, absl::Hours(1), 1); }
  Made Status() const { return queue_.Make({.rule = "queue.status"}); }
  static Job Attempt(const std::string& id) { return {.data = "", .id = id, .token = 7}; }
  void ExpectRefused(const Made& command,
                     absl::StatusCode code = absl::StatusCode::kUnimplemented) {
    const uint64_t index = master_->last_index();
    EXPECT_EQ(Run(command).code(), code);
    EXPECT_EQ(master_->last_index(), index);
  }

  // Runs a rule of a later version on the queue.
  void RunLaterRule(void (*run)(engine::Invocation&)) {
    const engine::Rule rule{"later", "", engine::Rule::kWrites, run};
    const Made command = Status();
    const auto body = [&](engine::Transaction* transaction) {
      engine::RuleCall call(**command);
      EXPECT_TRUE(call.Decode(master_->limits()).ok());
      call.rule = &rule;
      engine::OperationTimer timer = call.StartTimer(*stats_, clock_);
      return engine::Invocation::Run(call, *transaction, timer, outcome_);
    };
    ASSERT_TRUE(master_->Transact({.all_keys = true}, body).ok());
  }
  static engine::Tree IndexIn(engine::Invocation& op) {
    return op.Open(ValueType::kHash)->tree(1, engine::TreeOrder::kKey);
  }
  static void AddMemberToJobNew(engine::Invocation& op) {
    engine::Tree index = IndexIn(op);
    index.Put("jnew", std::string(*index.Find("jnew")) + "more");
  }

  ManualClock clock_;
  const std::unique_ptr<engine::Stats> stats_ =
      std::make_unique<engine::Stats>(absl::InfiniteDuration(), 0);
  const std::unique_ptr<engine::Engine> master_ =
      engine::Engine::Open({.background = false}, nullptr, clock_, nullptr).value();
  const recipes::QueueCommands queue_{"q", {.ack = Ack::kQuorum}};
  internal::Outcome outcome_;
};

TEST_F(QueueRules, AJobWithUnknownMembersIsAnErrorAndStaysAsItIs) {
  ASSERT_TRUE(Run(Push("new")).ok());
  RunLaterRule(AddMemberToJobNew);
  ExpectRefused(Pop());
  ExpectRefused(Push("new"));
  ExpectRefused(queue_.Make({.rule = "queue.cancel"}, "new"));
}

TEST_F(QueueRules, AJobInAnUnknownStageIsAnErrorAndIsNotOverlooked) {
  ASSERT_TRUE(Run(Push("new")).ok());
  RunLaterRule([](engine::Invocation& op) {
    engine::Tree index = IndexIn(op);
    const std::string place(index.At(1).key);
    index.Erase(place);
    index.Put('p' + place.substr(1));
    index.Put("jnew", engine::TupleOf('p'));
  });
  ExpectRefused(Push("new"));
  ExpectRefused(Pop());
  ExpectRefused(Status());
}

TEST_F(QueueRules, AQueueWithUnknownMetadataIsAnErrorAndStaysAsItIs) {
  ASSERT_TRUE(Run(Push("a")).ok());
  RunLaterRule([](engine::Invocation& op) {
    op.Open(ValueType::kHash)->set_metadata(engine::TupleOf(1, 1));
  });
  ExpectRefused(Push("b"));
  ExpectRefused(Pop());
  ExpectRefused(Status());
}

TEST_F(QueueRules, TheTimerStopsAtAnUnknownJobAndPopSaysSo) {
  ASSERT_TRUE(Run(Push("old", absl::Seconds(1))).ok());
  ASSERT_TRUE(Run(Push("new", absl::Seconds(2))).ok());
  RunLaterRule(AddMemberToJobNew);
  clock_.Advance(absl::Seconds(3));
  master_->DeleteExpired();
  const uint64_t index = master_->last_index();
  master_->DeleteExpired();
  EXPECT_EQ(master_->last_index(), index);
  ASSERT_TRUE(Run(Pop()).ok());
  EXPECT_EQ(outcome_.As<Job>().id, "old");
  ExpectRefused(Pop());
}

TEST_F(QueueRules, AnUnknownJobDoesNotFailTheRenewalOfOtherLeases) {
  std::string renewals;
  for (const char* id : {"new", "old"}) {
    ASSERT_TRUE(Run(Push(id)).ok());
    ASSERT_TRUE(Run(Pop()).ok());
    internal::TupleWriter(renewals).Add(**queue_.Extend(Attempt(id)).command);
  }
  RunLaterRule(AddMemberToJobNew);
  ExpectRefused(queue_.Extend(Attempt("new")).command);
  ExpectRefused(queue_.Done(Attempt("new")).command);
  ASSERT_TRUE(master_->Execute({.rule = "batch", .value = renewals}, outcome_).ok());
  internal::TupleReader results(outcome_.tuple.view());
  EXPECT_FALSE(internal::TupleReader(results.String()).Bool());
  EXPECT_TRUE(internal::TupleReader(results.String()).Bool());
}

}  // namespace
}  // namespace vigil
