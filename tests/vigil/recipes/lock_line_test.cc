// What a long line of waiters costs: real contenders, rules and wake-ups, in virtual time.
#include <gtest/gtest.h>

#include <cstdio>
#include <deque>
#include <memory>
#include <utility>

#include "engine/base/random.h"
#include "engine/engine.h"
#include "tests/support/fakes/manual_clock.h"
#include "vigil/internal/recipes/contender.h"
#include "vigil/internal/write/turn_waiter.h"

namespace vigil::recipes {
namespace {

// One lock on a master. A replica applies its log.
class WaitingLine {
 public:
  struct Cost {
    double records, log_bytes, dry_runs;
  };

  // The first caller gets the lock.
  explicit WaitingLine(int waiters) {
    master_->OpenGate({});
    for (int i = 0; i <= waiters; ++i) Ask();
  }
  ~WaitingLine() { turns_.Stop(); }

  // The holder releases the lock, and asks again. The next has it before any time has passed.
  void Turn() {
    const LockGrant grant = line_.front()->result.value();
    line_.pop_front();
    Execute(*commands_.Release(grant.caller, grant.grant, {})).value();
    Ask();
    ASSERT_TRUE(line_.front()->result.ok());
    ASSERT_GT(line_.front()->result->token, grant.token);
    Pass(absl::Milliseconds(1));
  }
  void Pass(absl::Duration time) {
    clock_.Advance(time);
    Settle();
  }

  Cost CostOf(int times, absl::FunctionRef<void()> all) {
    const Cost before = Total();
    all();
    const Cost after = Total();
    return {(after.records - before.records) / times, (after.log_bytes - before.log_bytes) / times,
            (after.dry_runs - before.dry_runs) / times};
  }
  // Whether the log brings a replica to the same line.
  bool Replicates() const {
    const auto replica = Open();
    while (replica->last_index() < master_->last_index()) {
      const auto log = master_->ReadLog(replica->last_index() + 1, SIZE_MAX);
      if (!replica->Apply(log.value().records).ok()) return false;
    }
    return replica->Get("lock:beat:x", kProtectedDatabase).value().value ==
           master_->Get("lock:beat:x", kProtectedDatabase).value().value;
  }

 private:
  std::unique_ptr<engine::Engine> Open() const {
    return engine::Engine::Open({}, nullptr, clock_, nullptr).value();
  }
  Cost Total() const {
    const auto& operations = master_->stats().operations;
    return {static_cast<double>(master_->last_index()),
            static_cast<double>(master_->appended_bytes()),
            static_cast<double>(operations.calls(engine::OperationKind::kGet))};
  }
  absl::StatusOr<Outcome> Execute(const Command& command) {
    Outcome outcome;
    outcome.receipt.index = master_->Execute(command, outcome).value();
    return outcome;
  }
  // Each call has begun before those ahead of it in the line, as it may if threads race. So this
  // node's order of waiters is not that of the line.
  void Ask() {
    began_ = began_ + -absl::Nanoseconds(1);
    Contender& contender = *line_.emplace_back(std::make_unique<Contender>(
        commands_, absl::Hours(1), [this] { return random_.Next(); },
        [this] { return clock_.Mono(); }));
    Follow(contender, contender.Start(began_));
    Settle();
  }
  void Follow(Contender& contender, CallStep step) {
    while (step.kind == CallStep::kExecute)
      step = contender.OnOutcome(Execute(*step.command), clock_.Mono());
    if (step.kind == CallStep::kEnd) return;
    turns_.Begin(*step.command, {step.since, step.until},
                 [this, &contender](const absl::StatusOr<bool>& ready) {
                   if (ready.ok()) woken_.push_back(&contender);
                 });
  }
  void Settle() {
    while (turns_.Run() <= clock_.Mono() || !woken_.empty()) {
      if (woken_.empty()) continue;
      Contender& contender = *woken_.front();
      woken_.pop_front();
      Follow(contender, contender.OnWaited(true, clock_.Mono()));
    }
  }

  const LockCommands commands_{"x", {.holder = "ann", .ack = Ack::kQuorum}};
  ManualClock clock_;
  MonoTime began_ = clock_.Mono();
  Random random_{1};
  const std::unique_ptr<engine::Engine> master_ = Open();
  AckWaiter unused_thread_{[] { return AckProgress{}; }, master_->durable(), nullptr, clock_, 0};
  TurnWaiter turns_{*master_, unused_thread_, clock_};
  std::deque<std::unique_ptr<Contender>> line_;  // the holder is first
  std::deque<Contender*> woken_;
};

void ExpectAlike(const char* what, WaitingLine::Cost few, WaitingLine::Cost many) {
  for (const auto& [waiters, cost] : {std::pair(25, few), {500, many}}) {
    std::printf("%s, %d waiters: %.1f records, %.0f bytes, %.1f dry runs\n", what, waiters,
                cost.records, cost.log_bytes, cost.dry_runs);
  }
  EXPECT_LE(many.records, few.records);
  EXPECT_LE(many.log_bytes, few.log_bytes);
  EXPECT_GT(few.dry_runs, 0);
  EXPECT_LE(many.dry_runs, few.dry_runs);
}

TEST(LockLine, ATurnCostsTheSameWith500WaitersAsWith25) {
  const auto cost = [](int waiters) {
    constexpr int kTurns = 100;
    WaitingLine line(waiters);
    const auto each = line.CostOf(kTurns, [&] {
      for (int i = 0; i < kTurns && !HasFailure(); ++i) line.Turn();
    });
    EXPECT_TRUE(line.Replicates());
    return each;
  };
  ExpectAlike("a turn", cost(25), cost(500));
}

TEST(LockLine, AHeartbeatNeitherLogsNorWakesTheWaitQueue) {
  const auto cost = [](int waiters) {
    WaitingLine line(waiters);
    const auto each = line.CostOf(waiters, [&] { line.Pass(Lease::Period(LockOptions().ttl)); });
    EXPECT_EQ(each.records, 1);
    EXPECT_TRUE(line.Replicates());
    return each;
  };
  ExpectAlike("a heartbeat", cost(25), cost(500));
}

}  // namespace
}  // namespace vigil::recipes
