// Tests of the freshness of reads, in a group of real replicators and engines in one process.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "tests/vigil/node_writers.h"
#include "vigil/internal/read/fresh_reader.h"

namespace vigil {
namespace {

using replication::EngineGroup;

constexpr absl::Duration kLong = absl::Seconds(30);
const LogPosition kNever{1, UINT64_MAX, 1'000'000};

// A group of three with "a" as master of epoch 1, and a reader on each node.
class FreshReads : public testing::Test {
 protected:
  struct Reader {
    explicit Reader(EngineGroup::Node& of)
        : node(of), reader(*of.engine, *of.replicator, executor, clock, staleness) {}
    ~Reader() {
      reader.Stop();
      node.replicator->Stop();
    }
    // Returns the value of "k", or "" if there is none.
    absl::StatusOr<std::string> Get(const Freshness& freshness, absl::Duration timeout = kLong) {
      std::string value;
      const auto point = reader.Read(
          freshness,
          [&] {
            const auto entry = node.engine->Get("k");
            value = entry ? entry->value : "";
          },
          timeout);
      if (!point.ok()) return point.status();
      seen = *point;
      return value;
    }

    EngineGroup::Node& node;
    const SystemClock clock;
    Executor executor;
    const StalenessLimit staleness{{clock}, absl::InfiniteDuration()};
    FreshReader reader;
    ReadPoint seen;  // by the last Get()
  };

  explicit FreshReads(absl::Duration isolation_timeout = absl::Minutes(10))
      : group_(With(isolation_timeout)) {
    group_.Bootstrap();
    EXPECT_TRUE(group_.AreLevel(a_.node, b_.node));
    EXPECT_TRUE(group_.AreLevel(a_.node, c_.node));
  }
  static replication::GroupOptions With(absl::Duration isolation_timeout) {
    replication::GroupOptions options;
    options.replication.isolation_timeout = isolation_timeout;
    return options;
  }

  Receipt Set(EngineGroup::Node& node, const std::string& value) {
    const Epoch epoch = node.replicator->master_epoch();
    return {{epoch.number, epoch.leader.value, node.Set("k", value)}, Ack::kMemory};
  }
  // Cuts off "a", promotes "b" in epoch 2, and makes "c" its replica.
  void FailOver() {
    group_.Separate();
    const Epoch epoch{2, NodeId{7}};
    const auto fenced = group_.Fence(b_.node, epoch);
    group_.Fence(c_.node, epoch);
    ASSERT_TRUE(group_.Promote(b_.node, epoch, fenced));
    group_.Follow(c_.node, b_.node, epoch);
  }

  EngineGroup group_;
  Reader a_{group_[0]};
  Reader b_{group_[1]};
  Reader c_{group_[2]};
};

TEST_F(FreshReads, ALinearizableReadSeesEveryAcknowledgedWriteOnEveryNode) {
  for (int i = 0; i < 200; ++i) {
    const std::string value = std::to_string(i);
    const Receipt receipt = Set(a_.node, value);
    for (Reader* reader : {&b_, &c_, &a_}) {
      const auto read = reader->Get(Freshness::Linearizable());
      ASSERT_TRUE(read.ok()) << reader->node.name << ": " << read.status();
      EXPECT_EQ(*read, value) << reader->node.name;
      EXPECT_EQ(reader->seen.epoch, receipt.epoch);
      EXPECT_GE(reader->seen.index, receipt.index);
      EXPECT_LT(reader->seen.age, kLong);
    }
  }
}

TEST_F(FreshReads, WhatALinearizableReadSawIsCommittedBeforeItIsAnswered) {
  // The replicas freeze after they confirmed the master, but before the value is read.
  bool was_read = false;
  const auto read = [&] {
    was_read = true;
    for (const char* replica : {"b:1", "c:1"}) group_.network().Freeze(replica, true);
    Set(a_.node, "not yet");
  };
  // On a busy machine the replicas may confirm the master too late.
  while (!was_read) {
    EXPECT_EQ(
        a_.reader.Read(Freshness::Linearizable(), read, absl::Milliseconds(100)).status().code(),
        absl::StatusCode::kDeadlineExceeded);
  }
  for (const char* replica : {"b:1", "c:1"}) group_.network().Freeze(replica, false);
  EXPECT_EQ(a_.Get(Freshness::Linearizable()).value(), "not yet");
}

class FreshReadsOfTheIsolated : public FreshReads {
 protected:
  FreshReadsOfTheIsolated() : FreshReads(absl::Milliseconds(500)) {}
};

TEST_F(FreshReadsOfTheIsolated, AMasterThatWasReplacedAnswersNoLinearizableRead) {
  Set(a_.node, "old");
  FailOver();
  Set(b_.node, "new");
  EXPECT_EQ(a_.Get(Freshness::Linearizable()).status().code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(a_.Get(Freshness::Local()).value(), "old") << "but it can be read";
  EXPECT_EQ(c_.Get(Freshness::Linearizable()).value(), "new");
}

TEST_F(FreshReads, ALinearizableReadWaitsForTheNextMaster) {
  Set(a_.node, "v");
  ASSERT_TRUE(group_.AreLevel(a_.node, b_.node));
  ASSERT_TRUE(group_.AreLevel(a_.node, c_.node));
  group_.Separate();
  std::thread failover([&] { FailOver(); });
  EXPECT_EQ(c_.Get(Freshness::Linearizable()).value(), "v");
  EXPECT_EQ(c_.seen.epoch, 2u);
  failover.join();
}

TEST_F(FreshReads, ALocalReadKnowsItsAgeThoughNobodyHasAskedTheMaster) {
  for (Reader* reader : {&a_, &b_, &c_}) {
    EXPECT_TRUE(group_.Eventually([&] {
      return reader->Get(Freshness::Local()).ok() && reader->seen.age < absl::Hours(1);
    })) << reader->node.name;
  }
}

TEST_F(FreshReads, RecordsThatArriveDuringAReadDoNotMakeItFresher) {
  ASSERT_TRUE(b_.Get(Freshness::Linearizable()).ok());
  absl::Duration took;
  const auto point = b_.reader.Read(
      Freshness::Local(),
      [&] {
        const MonoTime begun = b_.clock.Mono();
        const MonoTime later = begun + absl::Milliseconds(10);
        do {
          ASSERT_TRUE(b_.Get(Freshness::Linearizable()).ok());
        } while (b_.node.replicator->fresh_as_of() < later);
        took = b_.clock.Mono() - begun;
      },
      kLong);
  ASSERT_TRUE(point.ok()) << point.status();
  EXPECT_GE(point->age, took);
}

TEST_F(FreshReads, ANodeWithFreshEnoughDataDoesNotAskTheMaster) {
  Set(a_.node, "v");
  ASSERT_TRUE(group_.AreLevel(a_.node, b_.node));
  EXPECT_EQ(b_.Get(Freshness::MaxStaleness(absl::Hours(1))).value(), "v");
  EXPECT_LT(b_.seen.age, absl::Hours(1));
  group_.Separate();
  // It need not ask the master again, and could not.
  EXPECT_TRUE(b_.Get(Freshness::MaxStaleness(absl::Hours(1))).ok());
  EXPECT_EQ(
      b_.Get(Freshness::MaxStaleness(absl::ZeroDuration()), absl::Milliseconds(50)).status().code(),
      absl::StatusCode::kUnavailable);
}

TEST_F(FreshReads, DataThatHaveGrownOlderThanTheBoundAreNotRead) {
  constexpr absl::Duration kBound = absl::Milliseconds(20);
  ASSERT_TRUE(b_.Get(Freshness::Linearizable()).ok());
  group_.Separate();
  ASSERT_TRUE(group_.Eventually(
      [&] { return b_.clock.Mono() - b_.node.replicator->fresh_as_of() > kBound; }));
  const absl::Status refused = b_.Get(Freshness::MaxStaleness(kBound), kBound).status();
  EXPECT_TRUE(absl::IsUnavailable(refused)) << refused;
}

TEST_F(FreshReads, AReceiptIsWaitedForOnAnyNode) {
  group_.network().Freeze("b:1", true);
  const Receipt receipt = Set(a_.node, "v");
  EXPECT_EQ(b_.Get(Freshness::AtLeast(receipt), absl::Milliseconds(20)).status().code(),
            absl::StatusCode::kDeadlineExceeded);
  group_.network().Freeze("b:1", false);
  EXPECT_EQ(b_.Get(Freshness::AtLeast(receipt)).value(), "v");
  EXPECT_EQ(c_.Get(Freshness::AtLeast(b_.seen)).value(), "v");
  EXPECT_GE(c_.seen.index, b_.seen.index) << "time does not run backwards";
  const LogPosition leaderless{receipt.epoch, 0, receipt.index};
  EXPECT_EQ(b_.Get(Freshness::AtLeast(leaderless)).status().code(),
            absl::StatusCode::kInvalidArgument);
}

// The replicator notices a deadline only at its next tick, so reads in a row took a tick each. Only
// the quicker reads are compared, because a busy machine can delay many.
TEST_F(FreshReads, EndAtTheirDeadlineAndNotAtTheNextTick) {
  group_.network().Freeze("b:1", true);
  const Freshness unreachable = Freshness::AtLeast(Set(a_.node, "v"));
  constexpr absl::Duration kShort = absl::Microseconds(100);
  for (const bool blocks : {true, false}) {
    std::vector<absl::Duration> times;
    for (int i = 0; i < 41; ++i) {
      const MonoTime began = b_.clock.Mono();
      std::promise<absl::Status> ended;
      if (blocks) {
        ended.set_value(b_.Get(unreachable, kShort).status());
      } else {
        b_.reader.Begin(unreachable, nullptr, kShort,
                        [&](auto point) { ended.set_value(point.status()); });
      }
      ASSERT_TRUE(absl::IsDeadlineExceeded(ended.get_future().get()));
      times.push_back(b_.clock.Mono() - began);
    }
    std::ranges::sort(times);
    EXPECT_GE(times[0], kShort);
    EXPECT_LT(times[5], With({}).replication.tick() / 2);
  }
}

TEST_F(FreshReads, WithATimeOutOfZeroSucceedOnANodeThatIsFreshEnough) {
  const Receipt receipt = Set(a_.node, "v");
  ASSERT_TRUE(b_.Get(Freshness::AtLeast(receipt)).ok());
  EXPECT_EQ(b_.Get(Freshness::AtLeast(receipt), absl::ZeroDuration()).value(), "v");
}

// The log has the record, but a read would find nothing.
TEST_F(FreshReads, AreRefusedWhileAFullSyncHasFreedTheData) {
  const Receipt receipt = Set(a_.node, "v");
  ASSERT_EQ(c_.Get(Freshness::AtLeast(receipt)).value(), "v");
  engine::Engine& engine = *c_.node.engine;
  ASSERT_TRUE(engine.BeginStaging(receipt.index).ok());
  ASSERT_TRUE(engine.QuarantineDamagedData().ok());
  for (const Freshness& freshness : {Freshness::Local(), Freshness::MaxStaleness(absl::Hours(1)),
                                     Freshness::AtLeast(receipt), Freshness::Linearizable()}) {
    const absl::Status refused = c_.Get(freshness).status();
    EXPECT_TRUE(absl::IsUnavailable(refused)) << refused;
  }
  engine.DropStaging();
  ASSERT_TRUE(group_.Eventually([&] { return !engine.loading(); }));
  EXPECT_EQ(c_.Get(Freshness::AtLeast(receipt)).value(), "v");
}

TEST_F(FreshReads, AReceiptThatAFailoverLostIsSaidToBeLost) {
  group_.Separate();
  const Receipt lost = Set(a_.node, "alone");
  FailOver();
  EXPECT_EQ(b_.Get(Freshness::AtLeast(lost)).status().code(), absl::StatusCode::kAborted);
}

TEST_F(FreshReads, AReadThatARewindOverlapsIsRepeated) {
  group_.Separate();
  Set(a_.node, "alone");
  FailOver();
  const Receipt written = Set(b_.node, "new");
  std::string value;
  const auto point = a_.reader.Read(
      Freshness::Local(),
      [&] {
        value = a_.node.engine->Get("k")->value;
        if (value != "alone") return;
        group_.Join();
        group_.Follow(a_.node, b_.node, b_.node.replicator->master_epoch());
        EXPECT_TRUE(group_.AreLevel(a_.node, b_.node));
      },
      kLong);
  ASSERT_TRUE(point.ok()) << point.status();
  EXPECT_EQ(point->epoch, written.epoch);
  EXPECT_EQ(point->index, written.index);
  EXPECT_EQ(value, "new") << "the value at that point";
}

TEST_F(FreshReads, AReadThatArrivesDuringTheSwitchOfARewindWaitsForIt) {
  group_.Separate();
  Set(a_.node, "alone");
  FailOver();
  const Receipt written = Set(b_.node, "new");
  std::vector<std::string> values;
  Promised<ReadPoint> result;
  a_.node.in_switch = [&] {
    a_.reader.Begin(
        Freshness::Local(), [&] { values.push_back(a_.node.engine->Get("k")->value); }, kLong,
        result.done());
    // The switch goes on when the read has taken its first step.
    const auto begun = std::make_shared<std::promise<void>>();
    a_.executor.Post([begun] { begun->set_value(); });
    begun->get_future().wait();
  };
  group_.Join();
  group_.Follow(a_.node, b_.node, b_.node.replicator->master_epoch());
  const auto point = result.Get();
  ASSERT_TRUE(point.ok()) << point.status();
  EXPECT_EQ(point->epoch, written.epoch);
  EXPECT_EQ(values, std::vector<std::string>{"new"});
}

TEST_F(FreshReads, WorkAsynchronouslyAtEachFreshness) {
  Set(a_.node, "v");
  ASSERT_TRUE(group_.AreLevel(a_.node, b_.node));
  for (const Freshness& freshness :
       {Freshness::Local(), Freshness::MaxStaleness(absl::ZeroDuration()),
        Freshness::Linearizable()}) {
    std::string value;
    Promised<ReadPoint> result;
    b_.reader.Begin(
        freshness, [&] { value = b_.node.engine->Get("k")->value; }, kLong, result.done());
    EXPECT_TRUE(result.Get().ok());
    EXPECT_EQ(value, "v");
  }
}

TEST_F(FreshReads, ACancelledReadIsAnsweredOnce) {
  std::atomic<bool> read{false};
  Promised<ReadPoint> result;
  const uint64_t number = b_.reader.Begin(
      Freshness::AtLeast(kNever), [&] { read = true; }, kLong, result.done());
  b_.reader.Cancel(number);
  EXPECT_EQ(result.Get().status().code(), absl::StatusCode::kCancelled);
  b_.reader.Cancel(number);
  EXPECT_FALSE(read);
}

TEST_F(FreshReads, AWaitingReadIsAnsweredWhenTheNodeCloses) {
  Promised<ReadPoint> result;
  b_.reader.Begin(
      Freshness::AtLeast(kNever), [] {}, kLong, result.done());
  std::thread closing([&] { b_.reader.Stop(); });
  EXPECT_EQ(b_.Get(Freshness::AtLeast(kNever)).status().code(), absl::StatusCode::kCancelled);
  EXPECT_EQ(result.Get().status().code(), absl::StatusCode::kCancelled);
  closing.join();
  EXPECT_EQ(b_.Get(Freshness::Local()).status().code(), absl::StatusCode::kCancelled)
      << "none begins any more";
}

}  // namespace
}  // namespace vigil
