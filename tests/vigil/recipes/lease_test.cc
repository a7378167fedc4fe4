#include "vigil/internal/recipes/lease.h"

#include <gtest/gtest.h>

#include <tuple>

#include "vigil/internal/recipes/contender.h"
#include "vigil/internal/recipes/queue_commands.h"

namespace vigil::recipes {
namespace {

constexpr absl::Duration kTtl = absl::Seconds(10);
MonoTime At(double seconds) { return MonoTime{} + absl::Seconds(seconds); }

TEST(Lease, CountsFromTheSendingAndIsNeverRevived) {
  Lease lease(kTtl, At(0));
  EXPECT_EQ(lease.renew_at(), At(2));
  lease.OnFailed(At(2));
  EXPECT_EQ(lease.renew_at(), At(2.5));
  EXPECT_EQ(lease.ends_at(), At(8));
  lease.OnRenewed(At(3), At(7));
  EXPECT_EQ(lease.ends_at(), At(11));
  lease.OnRenewed(At(10), At(11));
  EXPECT_FALSE(lease.ValidAt(At(11)));
}

class Contending {
 public:
  explicit Contending(absl::Duration wait)
      : contender(
            {"x", {.ttl = kTtl}}, wait, [this] { return numbers_ += 2; }, [this] { return now_; }) {
    contender.Start(now_);
  }

  // The master answers.
  CallStep Sees(double at, uint64_t beat, absl::Duration age = {}, bool taken = false,
                bool unseen = false) {
    Outcome outcome;
    outcome.receipt.index = 42;
    outcome.unseen = unseen;
    internal::TupleWriter<>(outcome.tuple).Add(taken, beat, kTtl, age);
    return contender.OnOutcome(outcome, now_ = At(at));
  }
  // Its next asking: the caller, and the heartbeat that it calls stale.
  std::pair<uint64_t, uint64_t> Asks(double at) {
    const CallStep step = contender.OnWaited(false, now_ = At(at));
    const auto [caller, ttl, grant, waits, stale] =
        internal::TupleReader(step.command->arguments)
            .Read<std::tuple<uint64_t, int64_t, uint64_t, bool, uint64_t>>();
    return {caller, stale};
  }

 private:
  uint64_t numbers_ = 0;
  MonoTime now_;

 public:
  Contender contender;
};

TEST(Contender, NeedsTheHoldersHeartbeatToStayUnchangedForItsTtl) {
  Contending waiter(absl::Seconds(100));
  EXPECT_EQ(waiter.Sees(0, 7).until, At(2));
  waiter.Sees(10, 9);
  EXPECT_EQ(waiter.Asks(19).second, 0u);
  EXPECT_EQ(waiter.Sees(19, 9, absl::Hours(1)).until, At(20));
  EXPECT_EQ(waiter.Asks(20).second, 9u);
}

TEST(Contender, OutlastsItsDeadlineOnlyForAHolderThatSeemsDead) {
  EXPECT_EQ(Contending({}).Sees(1, 7).kind, CallStep::kEnd);
  Contending dead({}), alive({});
  EXPECT_EQ(dead.Sees(1, 7, kTtl).kind, CallStep::kAwait);
  EXPECT_EQ(dead.Asks(11).second, 7u);
  alive.Sees(1, 7, kTtl);
  EXPECT_EQ(alive.Sees(2, 9, kTtl).kind, CallStep::kEnd);
}

TEST(Contender, ReleasesALockGrantedTooLateAndRetriesUnderANewId) {
  Contending waiter(absl::Seconds(100));
  const uint64_t caller = waiter.Asks(0).first;
  const CallStep step = waiter.Sees(8, 7, {}, /*taken=*/true);
  EXPECT_EQ(step.kind, CallStep::kPause);
  EXPECT_EQ(internal::TupleReader(step.undo->arguments).Unsigned(), caller);
  EXPECT_NE(waiter.Asks(9).first, caller);
}

TEST(Contender, HandsOutTheLockOnlyWhenItsNodeHasTheRecord) {
  Contending patient({}), late({});
  for (Contending* each : {&patient, &late}) {
    const CallStep step = each->Sees(1, 7, {}, /*taken=*/true, /*unseen=*/true);
    ASSERT_EQ(step.kind, CallStep::kExecute);
    EXPECT_EQ(step.command->kind, Command::Kind::kWait);
    EXPECT_EQ(step.command->receipt.index, 42u);
    EXPECT_FALSE(each->contender.result.ok());
  }
  EXPECT_EQ(patient.Sees(2, 0).kind, CallStep::kEnd);
  EXPECT_EQ(patient.contender.result.value().token, 42u);

  const CallStep end = late.Sees(5, 0, {}, /*taken=*/false, /*unseen=*/true);
  EXPECT_EQ(end.kind, CallStep::kEnd);
  EXPECT_EQ(end.undo->rule, internal::RuleId("lock.release"));
  EXPECT_TRUE(absl::IsUnavailable(late.contender.result.status()));
}

TEST(Popper, HandsOutAJobOnlyWhenItsNodeHasTheRecordAndElseGivesItBackWithinItsLease) {
  const auto queue = std::make_shared<QueueCommands>(
      "q", QueueOptions{.lease = absl::Seconds(4), .ack = Ack::kQuorum});
  Outcome seen, unseen;
  internal::TupleWriter<>(unseen.tuple).Add(Job{.data = "mail"});
  unseen.unseen = true;
  const auto popped = [&] {
    auto popper = std::make_unique<Popper>(queue, absl::ZeroDuration(), [] { return 7; });
    popper->Start(At(0));
    EXPECT_EQ(popper->OnOutcome(unseen, At(1)).command->timeout, absl::Seconds(1));
    return popper;
  };
  const auto patient = popped();
  EXPECT_EQ(patient->OnOutcome(seen, At(1.5)).undo, nullptr);
  EXPECT_EQ(patient->result.value().data, "mail");

  const auto late = popped(), cancelled = popped();
  for (const CallStep& end :
       {late->OnOutcome(unseen, At(2)), cancelled->Abort(absl::CancelledError())}) {
    EXPECT_EQ(end.kind, CallStep::kEnd);
    EXPECT_EQ(end.undo->rule, internal::RuleId("queue.give_back"));
  }
  EXPECT_TRUE(absl::IsUnavailable(late->result.status()));
}

}  // namespace
}  // namespace vigil::recipes
