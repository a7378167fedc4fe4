// Tests of what each Ack means, and of when a master refuses or delays writes, in a group of real
// replicators and engines in one process.
#include <gtest/gtest.h>

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <thread>

#include "absl/strings/match.h"
#include "tests/vigil/node_writers.h"
#include "vigil/internal/node/replicator_port.h"
#include "vigil/node.h"
#include "vigil/reason.h"

namespace vigil {
namespace {

using replication::EngineGroup;
using replication::GroupOptions;

const Ack kLevels[] = {Ack::kMemory,     Ack::kDisk,   Ack::Replicas(1),
                       Ack::Replicas(2), Ack::kQuorum, Ack::kQuorumDurable};

// Records are synced only on request, and no master considers itself isolated.
GroupOptions PatientWithoutSyncs() {
  GroupOptions options = replication::Patient();
  options.engine.fsync = Fsync::kNever;
  return options;
}

absl::StatusOr<SetResult> Set(NodeWriters& node, const std::string& key,
                              const Ack& ack = Ack::kMemory,
                              absl::Duration timeout = absl::Seconds(30)) {
  return node.Set(key, "v", {.ack = ack, .timeout = timeout});
}

absl::StatusOr<Receipt> Wait(NodeWriters& node, const Receipt& receipt, const Ack& ack) {
  return node.Wait(receipt, ack, absl::Seconds(30));
}

TEST(AckLevels, EachIsReachedByAWriteByAWaitAndAsynchronously) {
  EngineGroup group(PatientWithoutSyncs());
  group.Bootstrap();
  NodeWriters a(group[0]);
  for (const Ack& ack : kLevels) {
    const auto set = Set(a, "k", ack);
    ASSERT_TRUE(set.ok()) << ToString(ack) << ": " << set.status();
    EXPECT_EQ(set->receipt.reached, ack) << ToString(ack);

    Promised<SetResult> result;
    EXPECT_TRUE(a.async.Set("k", "v", {.ack = ack}).Then(result.done()).accepted());
    EXPECT_EQ(result.Get()->receipt.reached, ack) << ToString(ack);

    const Receipt receipt = Set(a, "k")->receipt;
    const auto waited = Wait(a, receipt, ack);
    ASSERT_TRUE(waited.ok()) << ToString(ack) << ": " << waited.status();
    EXPECT_EQ(waited->reached, ack) << ToString(ack);
    EXPECT_EQ(waited->index, receipt.index);
    Promised<Receipt> later;
    EXPECT_TRUE(
        a.async.Wait(Set(a, "k")->receipt, ack, absl::Seconds(30)).Then(later.done()).accepted());
    EXPECT_EQ(later.Get()->reached, ack) << ToString(ack);
  }
}

TEST(AckLevels, AnIsolatedMasterAnswersForWhatWasCommittedBefore) {
  EngineGroup group;
  group.Bootstrap();
  NodeWriters a(group[0]);
  const Receipt held = Set(a, "k")->receipt;
  ASSERT_TRUE(group[0].AwaitCommit(held.index, absl::Seconds(30)));
  group.Separate();
  ASSERT_TRUE(group.Eventually([&] { return group[0].replicator->isolated(); }));
  const auto waited = Wait(a, held, Ack::kQuorum);
  EXPECT_TRUE(waited.ok()) << waited.status();

  const absl::Status alone = Wait(a, Set(a, "k")->receipt, Ack::kQuorum).status();
  EXPECT_TRUE(absl::IsUnavailable(alone)) << alone;
  EXPECT_EQ(ReasonOf(alone), Reason::kNoQuorum);
  EXPECT_FALSE(absl::StrContains(alone.message(), "nothing was applied"));
}

TEST(AckLevels, ALaterMasterAnswersForWhatItHas) {
  EngineGroup group(PatientWithoutSyncs());
  group.Bootstrap();
  NodeWriters a(group[0]);
  NodeWriters b(group[1]);
  const auto set = Set(a, "k", Ack::Replicas(2));
  ASSERT_TRUE(set.ok()) << set.status();
  const Epoch next{2, NodeId{9}};
  group.Fence(group[2], next);
  const replication::FenceReply fenced = group.Fence(group[1], next);
  ASSERT_TRUE(group.Promote(group[1], next, fenced));
  Receipt lost = set->receipt;
  lost.index += 1000;
  EXPECT_TRUE(absl::IsUnavailable(Wait(b, lost, Ack::kQuorum).status()))
      << "a member that has it could still win the next epoch";
  for (const size_t n : {0, 2}) group.Follow(group[n], group[1], next);
  const auto waited = Wait(b, set->receipt, Ack::kQuorum);
  ASSERT_TRUE(waited.ok()) << waited.status();
  EXPECT_EQ(waited->reached, Ack(Ack::kQuorum));
  EXPECT_EQ(waited->epoch, set->receipt.epoch);
  EXPECT_EQ(waited->index, set->receipt.index);
  EXPECT_TRUE(absl::IsAborted(Wait(b, lost, Ack::kQuorum).status()));
  Receipt rival = set->receipt;  // of another epoch with that number
  ++rival.leader;
  EXPECT_TRUE(absl::IsAborted(Wait(b, rival, Ack::kQuorum).status()));
}

// Calls a function whenever somebody reads the time.
class HookedClock final : public Clock {
 public:
  MonoTime Mono() const override {
    if (on_read) on_read();
    return clock_.Mono();
  }
  WallTime Wall() const override { return clock_.Wall(); }

  std::function<void()> on_read;

 private:
  SystemClock clock_;
};

// A writer reads the time for its bounds, after it has asked for the epoch. Each time, the node
// loses its role and gets it back.
TEST(AckLevels, AReceiptNeverNamesTheEpochBeforeThatOfTheRecord) {
  GroupOptions options = PatientWithoutSyncs();
  options.members = 1;
  EngineGroup group(options);
  group.Bootstrap();
  replication::Replicator& master = *group[0].replicator;
  HookedClock clock;
  Epoch epoch{1, NodeId{9}};
  clock.on_read = [&] {
    ++epoch.number;
    ASSERT_TRUE(group.Promote(group[0], epoch, group.Fence(group[0], epoch)));
    ASSERT_TRUE(group.Eventually([&] { return master.master_epoch() == epoch; }));
  };
  ReplicatorPort port(*group[0].engine, master,
                      [] { return absl::FailedPreconditionError("not the master"); });
  Writer writer(*group[0].engine, port, clock, {.bounds = {.time = absl::Hours(1)}});
  const auto set = [&]() -> absl::StatusOr<Receipt> {
    Outcome outcome;
    const auto written =
        writer.Apply(internal::SetRequest("k", "v", {.ack = Ack::kMemory}).command(), {}, outcome);
    return written.ok() ? AnswerOf(written->ack) : written.status();
  };
  const absl::Status refused = set().status();
  EXPECT_TRUE(absl::IsFailedPrecondition(refused)) << refused;
  EXPECT_FALSE(group[0].engine->Get("k"));
  EXPECT_EQ(epoch.number, 3u);

  clock.on_read = nullptr;
  const auto known = set();
  ASSERT_TRUE(known.ok()) << known.status();
  EXPECT_EQ(known->epoch, epoch.number);
}

TEST(AckLevels, AnInventedReceiptTimesOutAndCausesNoLaterSyncs) {
  EngineGroup group(PatientWithoutSyncs());
  group.Bootstrap();
  NodeWriters a(group[0]);
  Receipt invented = Set(a, "k", Ack::kQuorumDurable).value().receipt;
  invented.index = UINT64_MAX;
  EXPECT_TRUE(absl::IsDeadlineExceeded(
      a.Wait(invented, Ack::kQuorumDurable, absl::Milliseconds(1)).status()));
  // A sync that was under way may cover any one of them.
  std::set<uint64_t> durable;
  for (int i = 0; i < 50; ++i) {
    ASSERT_TRUE(Set(a, "k", Ack::kQuorum).ok());
    durable.insert(group[0].engine->durable_index());
  }
  EXPECT_LE(durable.size(), 3u);
}

TEST(AckLevels, QuorumDurableIsSyncedByAMajority) {
  EngineGroup group(PatientWithoutSyncs());
  group.Bootstrap();
  NodeWriters a(group[0]);
  for (int i = 0; i < 20; ++i) {
    const auto set = Set(a, "k", Ack::kQuorumDurable);
    ASSERT_TRUE(set.ok()) << set.status();
    int synced = 0;
    for (size_t n = 0; n < 3; ++n) synced += group[n].engine->durable_index() >= set->receipt.index;
    EXPECT_GE(synced, 2);
  }
}

TEST(AckLevels, AQuorumWithoutTheMastersDiskIsAQuorum) {
  EngineGroup group(PatientWithoutSyncs());
  group.Bootstrap();
  NodeWriters a(group[0]);
  group[0].disk->Hang(true);
  for (const Ack& ack : {Ack(Ack::kQuorumDurable), Ack(Ack::kQuorum)}) {
    const auto set = Set(a, "k", ack);
    ASSERT_TRUE(set.ok()) << set.status();
    EXPECT_LT(group[0].engine->durable_index(), set->receipt.index);
  }
  group[0].disk->Hang(false);
}

TEST(AckLevels, TheOutcomeIsUnknownUntilHangingDisksHaveSynced) {
  EngineGroup group(PatientWithoutSyncs());
  group.Bootstrap();
  NodeWriters a(group[0]);
  for (const size_t n : {1, 2}) group[n].disk->Hang(true);
  const auto late = Set(a, "k", Ack::kQuorumDurable, absl::Milliseconds(30));
  EXPECT_TRUE(absl::IsDeadlineExceeded(late.status())) << late.status();
  const auto receipt = ReceiptOf(late.status());
  ASSERT_TRUE(receipt.has_value());
  EXPECT_EQ(receipt->reached, Ack::kMemory);
  for (const size_t n : {1, 2}) group[n].disk->Hang(false);
  const auto waited = Wait(a, *receipt, Ack::kQuorumDurable);
  ASSERT_TRUE(waited.ok()) << waited.status();
  EXPECT_EQ(waited->reached, Ack::kQuorumDurable);
}

// The value that decided the condition may still be dropped, or be older than another master's,
// until a quorum confirms it.
TEST(AckLevels, ANoOpWriteWaitsForTheQuorumToo) {
  EngineGroup group(PatientWithoutSyncs());
  group.Bootstrap();
  NodeWriters a(group[0]);
  const auto set_if_absent = [&](absl::Duration timeout) {
    return a.Set("k", "other", {.when = When::kIfAbsent, .ack = Ack::kQuorum, .timeout = timeout});
  };
  const auto set = Set(a, "k", Ack::kQuorum);
  ASSERT_TRUE(set.ok()) << set.status();
  const auto there = set_if_absent(absl::Seconds(30));
  ASSERT_TRUE(there.ok()) << there.status();
  EXPECT_FALSE(there->applied);
  EXPECT_GT(there->receipt.index, set->receipt.index);
  EXPECT_EQ(there->receipt.reached, Ack(Ack::kQuorum));
  EXPECT_EQ(group[0].engine->Get("k")->value, "v");
  group.Separate();
  const auto alone = set_if_absent(absl::Milliseconds(50));
  EXPECT_TRUE(absl::IsUnavailable(alone.status())) << alone.status();
  EXPECT_EQ(ReceiptOf(alone.status()), std::nullopt) << "nothing was applied";
  // An error that depends on the data waits for the quorum, too.
  const auto aborted = a.Write(Batch().Set("k", "other", {.when = When::kIfAbsent}),
                               {.ack = Ack::kQuorum, .timeout = absl::Milliseconds(50)});
  EXPECT_TRUE(absl::IsUnavailable(aborted.status())) << aborted.status();
  EXPECT_EQ(ReceiptOf(aborted.status()), std::nullopt);
  // With a weaker Ack the answer comes at once, and no record is written.
  const uint64_t last = group[0].engine->last_index();
  const auto memory = a.Set("k", "other", {.when = When::kIfAbsent});
  ASSERT_TRUE(memory.ok()) << memory.status();
  EXPECT_EQ(memory->receipt.index, last);
  EXPECT_EQ(group[0].engine->last_index(), last);
}

TEST(AckLevels, WithTooFewReplicasTheReceiptReportsTheirNumber) {
  EngineGroup group(PatientWithoutSyncs());
  group.Bootstrap();
  NodeWriters a(group[0]);
  ASSERT_TRUE(Set(a, "k", Ack::Replicas(2)).ok());
  group.network().Refuse("a:1", "c:1", true);
  group.network().Cut("a:1", "c:1");
  const auto set = Set(a, "k", Ack::Replicas(1));
  ASSERT_TRUE(set.ok()) << set.status();
  const auto late = a.Wait(set->receipt, Ack::Replicas(2),
                           /*timeout=*/absl::Milliseconds(1));
  EXPECT_TRUE(absl::IsDeadlineExceeded(late.status())) << late.status();
  EXPECT_TRUE(absl::StrContains(late.status().message(), "is unknown"));
  const auto receipt = ReceiptOf(late.status());
  ASSERT_TRUE(receipt.has_value());
  EXPECT_EQ(receipt->reached, Ack::Replicas(1));
  EXPECT_TRUE(group[0].engine->Exists("k")) << "not failed";
  group.network().Refuse("a:1", "c:1", false);
  EXPECT_TRUE(Wait(a, *receipt, Ack::Replicas(2)).ok());
}

TEST(AckLevels, AreRefusedWhereTheyCannotBeReached) {
  EngineGroup group(PatientWithoutSyncs());
  group.Bootstrap();
  NodeWriters a(group[0]);
  const uint64_t before = group[0].engine->last_index();
  for (const int n : {-1, 0, 3}) {
    const absl::Status refused = Set(a, "k", Ack::Replicas(n)).status();
    EXPECT_TRUE(absl::IsInvalidArgument(refused)) << refused;
    EXPECT_TRUE(absl::StrContains(refused.message(), "the master has 2 replicas")) << refused;
  }
  EXPECT_EQ(group[0].engine->last_index(), before);

  GroupOptions alone = PatientWithoutSyncs();
  alone.members = 1;
  EngineGroup one(alone);
  one.Bootstrap();
  NodeWriters only(one[0]);
  EXPECT_TRUE(absl::IsInvalidArgument(Set(only, "k", Ack::kReplicas).status()));
  EXPECT_TRUE(Set(only, "k", Ack::kQuorumDurable).ok());
}

TEST(RefusedWrites, AreCountedUnlessTheyAreForwarded) {
  EngineGroup group(PatientWithoutSyncs());
  group.Bootstrap();
  NodeWriters b(group[1], {.forwards = true});
  const auto counted = [&] { return b.commands.admission().back_pressure({}).refused.not_master; };
  EXPECT_TRUE(absl::IsFailedPrecondition(Set(b, "k").status()));
  EXPECT_EQ(counted(), 0u) << "the caller forwards it";
  EXPECT_FALSE(Set(b, "k", Ack::kMemory, absl::ZeroDuration()).ok());
  EXPECT_EQ(counted(), 1u);
}

TEST(RefusedWrites, AreCountedByReasonTogetherWithThoseOfTheEngine) {
  EngineGroup group(PatientWithoutSyncs());
  const SystemClock clock;
  ReplicatorPort port(*group[0].engine, *group[0].replicator, absl::OkStatus);
  WriteAdmission admission(*group[0].engine, port, clock, {});
  for (const absl::Status& refusal :
       {absl::FailedPreconditionError("role"), absl::UnavailableError("reach"),
        absl::UnavailableError("reach"), absl::InternalError("disk"),
        // The engine counts these, or the write itself was wrong.
        absl::ResourceExhaustedError("full"), absl::InvalidArgumentError("key"),
        absl::AbortedError("condition")}) {
    admission.Count(refusal, {});
  }
  const BackPressureStatus all = admission.back_pressure(
      {.backlog_bytes = 77, .delayed_writes = 10, .refused = {.memory = 9, .log_full = 8}});
  EXPECT_EQ(all.backlog_bytes, 77u);
  EXPECT_EQ(all.delayed_writes, 10u);
  EXPECT_EQ(all.refused.not_master, 1u);
  EXPECT_EQ(all.refused.quorum, 2u);
  EXPECT_EQ(all.refused.storage, 1u);
  EXPECT_EQ(all.refused.log_full, 8u);
  EXPECT_EQ(all.refused.memory, 9u);
}

// A master that steps down between two questions of a writer.
class SteppingDown : public ReplicationPort {
 public:
  replication::WriteTerms write_terms() const override { return {.epoch = {1, NodeId{9}}}; }
  replication::CommitPoint commit_point() const override { return {}; }
  replication::EndedEpoch ended_epoch() const override { return {}; }
  bool isolated() const override { return false; }
  Epoch EpochAt(uint64_t) const override { return {}; }
  uint64_t epoch_id() const override { return 0; }
  bool Shares(uint64_t, uint64_t) const override { return false; }
  Lineage lineage() const override { return {}; }
  absl::Status NotMaster() const override {
    return absl::FailedPreconditionError("not the master");
  }
  void Want(const replication::Awaited&) override {}
  void Flush() override {}
  void AwaitCommits(MonoTime, absl::FunctionRef<bool()>) override {}
};

TEST(RefusedWrites, AMasterThatStepsDownDoesNotBlameTheNumberOfReplicas) {
  EngineGroup group(PatientWithoutSyncs());
  const SystemClock clock;
  SteppingDown port;
  const WriteAdmission admission(*group[0].engine, port, clock, {});
  EXPECT_EQ(admission.CheckAck(Ack::Replicas(2)).status(), port.NotMaster());
}

TEST(DeferredWrites, TheWritesOfABatchShareOneFlush) {
  struct Port final : SteppingDown {
    replication::WriteTerms write_terms() const override {
      return {.epoch = {1, NodeId{9}}, .strict = true};
    }
    void Want(const replication::Awaited& awaited) override { wanted.push_back(awaited); }
    void Flush() override { ++flushes; }
    std::vector<replication::Awaited> wanted;
    int flushes = 0;
  } port;
  EngineGroup group(PatientWithoutSyncs());
  group.Bootstrap();
  const SystemClock clock;
  Writer writer(*group[0].engine, port, clock, {});
  for (const bool defer_send : {true, true, false}) {
    EXPECT_EQ(port.flushes, 0);
    internal::Request set = internal::SetRequest("k", "v", {.ack = Ack::kInSyncDurable});
    Outcome outcome;
    ASSERT_EQ(writer.Apply(set.command(), {.defer_send = defer_send}, outcome).status(),
              absl::OkStatus());
  }
  EXPECT_EQ(port.flushes, 1);
  ASSERT_EQ(port.wanted.size(), 3u);
  EXPECT_TRUE(port.wanted[2].durable && port.wanted[2].in_sync) << "one message asks for both";
}

// --- min_replicas_to_write

TEST(MinReplicas, AMasterWithTooFewReplicasRefusesWritesUntilTheyReturn) {
  GroupOptions options = PatientWithoutSyncs();
  options.replication.min_replicas_to_write = 1;
  options.replication.min_replicas_max_lag = absl::Seconds(10);
  EngineGroup group(options);
  group.Bootstrap();
  NodeWriters a(group[0]);
  const auto good = [&] { return group[0].status().good_replicas; };
  ASSERT_TRUE(group.Eventually([&] { return good() == 2; }));
  ASSERT_TRUE(Set(a, "k").ok());
  group.Separate();
  absl::Status refused;
  ASSERT_TRUE(group.Eventually([&] {
    refused = Set(a, "k").status();
    return !refused.ok();
  }));
  EXPECT_TRUE(absl::IsUnavailable(refused)) << refused;
  EXPECT_EQ(ReasonOf(refused), Reason::kNoReplicas);
  EXPECT_TRUE(absl::StrContains(refused.message(), "0 good replicas, 1 needed")) << refused;
  EXPECT_FALSE(Set(a, "other").ok());
  EXPECT_FALSE(group[0].engine->Exists("other")) << "nothing was applied";
  group.Join();
  EXPECT_TRUE(group.Eventually([&] { return Set(a, "k").ok(); }));
}

// --- The bounds of what is not replicated

class Bounded : public testing::Test {
 protected:
  // Cuts off the master after all its writes have been committed.
  NodeWriters& CutOff(const WriteBounds& bounds) {
    group_.Bootstrap();
    a_.emplace(group_[0], WriterOptions{.bounds = bounds});
    EXPECT_TRUE(Set(*a_, "k", Ack::Replicas(2)).ok());
    EXPECT_TRUE(group_.Eventually([&] { return a_->unreplicated().operations == 0; }));
    group_.Separate();
    return *a_;
  }
  // Returns the number of writes that are accepted before one is refused.
  int Accepted(absl::Status& refused) {
    for (int accepted = 0;; ++accepted) {
      refused = Set(*a_, "k", Ack::kMemory, absl::Milliseconds(20)).status();
      if (!refused.ok() || accepted == 1000) return accepted;
    }
  }

  EngineGroup group_{PatientWithoutSyncs()};
  std::optional<NodeWriters> a_;
};

TEST_F(Bounded, AWriteAtTheBoundWaitsUnlessItHasNoTimeOrIsAsynchronous) {
  NodeWriters& a = CutOff({.bytes = 1});
  absl::Status refused;
  EXPECT_EQ(Accepted(refused), 1);
  EXPECT_TRUE(absl::IsResourceExhausted(refused)) << refused;
  EXPECT_TRUE(
      absl::IsResourceExhausted(Set(a, "other", Ack::kMemory, absl::ZeroDuration()).status()));
  EXPECT_FALSE(group_[0].engine->Exists("other")) << "nothing was applied";
  EXPECT_EQ(a.unreplicated().operations, 1u);
  EXPECT_GT(a.unreplicated().bytes, 5u);

  Promised<SetResult> result;
  EXPECT_TRUE(
      a.async.Set("other", "v", {.timeout = absl::Hours(1)}).Then(result.done()).accepted());
  EXPECT_TRUE(absl::IsResourceExhausted(result.Get().status()))
      << "an asynchronous one never waits";
  group_.Join();
  EXPECT_TRUE(Set(a, "other").ok()) << "it waits until it is under the bound";
  EXPECT_TRUE(group_.Eventually([&] { return a.unreplicated().operations == 0; }));
  EXPECT_EQ(a.unreplicated().age, absl::ZeroDuration());
}

TEST_F(Bounded, BytesAreBounded) {
  CutOff({.bytes = 1000});
  absl::Status refused;
  const int accepted = Accepted(refused);
  EXPECT_GT(accepted, 10);
  EXPECT_LT(accepted, 100) << "each has some tens of bytes";
  EXPECT_TRUE(absl::StrContains(refused.message(), "max_unreplicated_bytes")) << refused;
  EXPECT_GE(a_->unreplicated().bytes, 1000u);
  EXPECT_LT(a_->unreplicated().bytes, 1100u);
}

TEST_F(Bounded, TimeIsBounded) {
  NodeWriters& a = CutOff({.time = absl::Milliseconds(50)});
  EXPECT_TRUE(Set(a, "k").ok());
  absl::Status refused;
  EXPECT_TRUE(group_.Eventually([&] {
    refused = Set(a, "k", Ack::kMemory, absl::ZeroDuration()).status();
    return !refused.ok();
  }));
  EXPECT_TRUE(absl::StrContains(refused.message(), "max_unreplicated_time")) << refused;
  EXPECT_GE(a.unreplicated().age, absl::Milliseconds(50));
}

TEST_F(Bounded, AWriterThatWaitsLearnsThatItsNodeIsMasterNoMore) {
  NodeWriters& a = CutOff({.bytes = 1});
  ASSERT_TRUE(Set(a, "k").ok());
  std::thread writer([&] {
    const absl::Status result = Set(a, "k").status();
    EXPECT_TRUE(absl::IsFailedPrecondition(result)) << result;
  });
  group_.Fence(group_[0], Epoch{2, NodeId{9}});
  writer.join();
}

}  // namespace
}  // namespace vigil
