#include "vigil/internal/write/turn_waiter.h"

#include <vector>

#include "engine/base/out_of_memory.h"
#include "engine/types/rule.h"
#include "vigil/internal/tasks/one_shot.h"

namespace vigil {
namespace {

// How long a notified caller keeps its place in the wait queue. This limits the delay for other
// waiters if that caller has died or is busy.
constexpr absl::Duration kPlaceKeptMax = absl::Milliseconds(100);

// Returns the key of `turns_` for one waiter at a lock. It combines the lock's key, taken from
// `command`, with the `arguments` that identify the waiter.
std::string NameOfTurn(const Command& command, std::string_view arguments) {
  std::string name;
  internal::TupleWriter(name).Add(command.key.database, command.key.name, arguments);
  return name;
}

}  // namespace

uint64_t TurnWaiter::Begin(const Command& command, const WaitStep& step, Done done) {
  std::shared_ptr<const Command> copy = CopyCommand(command);
  absl::Status begun = engine_.CheckDatabase(command.key.database);
  if (begun.ok()) {
    const MutexLock lock(mu_);
    begun = stopped_ ? WaitCancelled() : thread_.Hold();
    if (begun.ok()) {
      waits_.emplace(++numbers_, Wait{std::move(copy), step, std::move(done)});
      Wake(numbers_);
      return numbers_;
    }
  }
  done(begun);
  return 0;
}

absl::StatusOr<bool> TurnWaiter::Await(const Command& command, const WaitStep& step) {
  OneShot<absl::StatusOr<bool>> answer;
  Begin(command, step, [&](auto again) { answer.Set(again); });
  return answer.Get();
}

void TurnWaiter::Cancel(uint64_t number) {
  const MutexLock lock(mu_);
  if (!waits_.contains(number)) return;
  waits_.at(number).cancelled = true;
  Wake(number);
}

void TurnWaiter::Stop() {
  {
    const MutexLock lock(mu_);
    stopped_ = true;
    for (const auto& [number, wait] : waits_) Schedule(number, MonoTime{});
  }
  Run();
}

void TurnWaiter::Schedule(uint64_t number, MonoTime due) {
  Wait& wait = waits_.at(number);
  if (due >= wait.due) return;
  schedule_.erase({std::exchange(wait.due, due), number});
  schedule_.emplace(due, number);
}

void TurnWaiter::Wake(uint64_t number) {
  Schedule(number, MonoTime{});
  thread_.Wake();
}

MonoTime TurnWaiter::Run() {
  const MutexLock running(run_mu_);
  std::vector<uint64_t> due;
  {
    const MutexLock lock(mu_);
    for (const auto& [time, number] : schedule_) {
      if (time > clock_.Mono()) break;
      due.push_back(number);
    }
  }
  for (const uint64_t number : due) Serve(number);
  const MutexLock lock(mu_);
  return schedule_.empty() ? Worker::kIdle : schedule_.begin()->first;
}

void TurnWaiter::Serve(uint64_t number) {
  Wait* wait = nullptr;
  bool cancelled = false;
  {
    const MutexLock lock(mu_);
    wait = &waits_.at(number);
    cancelled = wait->cancelled || stopped_;
    schedule_.erase({std::exchange(wait->due, MonoTime::InfiniteFuture()), number});
  }
  const bool goes_on = Advance(number, *wait, cancelled);
  if (!goes_on && wait->ticket) engine_.waiters()->Leave(*wait->ticket);
  const MutexLock lock(mu_);
  if (goes_on) return Schedule(number, wait->step.until);
  schedule_.erase({wait->due, number});
  turns_.erase({std::move(wait->turn), number});
  waits_.erase(number);
  thread_.Release();
}

// Runs the next step of a wait. Returns true if the wait continues, and false if it can be removed.
bool TurnWaiter::Advance(uint64_t number, Wait& wait, bool cancelled) {
  const auto end = [&](const absl::StatusOr<bool>& answer) {
    std::exchange(wait.done, nullptr)(answer);
    return false;
  };
  if (!wait.done) return false;
  if (cancelled) return end(WaitCancelled());
  const bool has_time = clock_.Mono() < wait.step.until;
  if (wait.step.is_pause) return has_time || end(true);
  if (!wait.ticket) {
    const absl::Status joined = CatchOutOfMemory([&] { return Join(number, wait); });
    return joined.ok() || end(joined);
  }
  if (!WouldAnswer(*wait.command)) {
    if (!wait.turn.empty()) WakeWhoseTurnItIs(*wait.command);
    return has_time || end(false);
  }
  end(true);
  wait.step.until = clock_.Mono() + kPlaceKeptMax;
  return wait.command->kind != Command::Kind::kRead;
}

absl::Status TurnWaiter::Join(uint64_t number, Wait& wait) {
  engine::RuleCall call(*wait.command);
  if (absl::Status s = call.Decode({.databases = engine_.limits().databases}); !s.ok()) return s;
  const bool takes_turns = call.rule->has(engine::Rule::kTakesTurns);
  if (takes_turns) {
    wait.turn = NameOfTurn(*wait.command, wait.command->arguments);
    const MutexLock lock(mu_);
    turns_.emplace(wait.turn, number);
    Wake(number);  // Check again at once, because it may already be this waiter's turn.
  }
  // Blocking pops on a key share a queue, in which only the first waiter is woken. A read consumes
  // nothing, so it waits outside that queue, unless it waits for its turn at a lock. This holds
  // even for a pop command that was sent as a read. Otherwise a read-only client could occupy the
  // head of the queue, and delay the real pops.
  const bool alone = wait.command->kind == Command::Kind::kRead && !takes_turns;
  wait.ticket = engine_.waiters()->Join(call.AwaitedKeys(), alone ? "" : call.Queue(),
                                        wait.step.since, [this, number] {
                                          const MutexLock lock(mu_);
                                          Wake(number);
                                        });
  return absl::OkStatus();
}

bool TurnWaiter::WouldAnswer(const Command& command) const {
  const absl::StatusOr<Outcome> outcome = DryRun(command);
  // An error of the dry run also ends the wait, so that the caller tries the command and gets the
  // error itself. The exception is a node that is still loading its data: there the wait continues.
  return outcome.ok() ? !outcome->tuple.empty() : !engine_.loading();
}

void TurnWaiter::WakeWhoseTurnItIs(const Command& command) {
  Command anybody = command;
  anybody.arguments = {};
  const absl::StatusOr<Outcome> whose = DryRun(anybody);
  if (!whose.ok() || whose->tuple.empty()) return;
  const std::string turn = NameOfTurn(command, whose->tuple.view());
  const MutexLock lock(mu_);
  for (auto it = turns_.lower_bound({turn, 0}); it != turns_.end() && it->first == turn; ++it)
    Wake(it->second);
}

absl::StatusOr<Outcome> TurnWaiter::DryRun(const Command& command) const {
  using Mode = engine::TransactionScope::Mode;
  const bool reads = command.kind == Command::Kind::kRead;
  Outcome outcome;
  const absl::Status ran = CatchOutOfMemory([&] {
    return engine_.Execute(command, outcome, {.mode = reads ? Mode::kRead : Mode::kPropose})
        .status();
  });
  if (!ran.ok()) return ran;
  return outcome;
}

}  // namespace vigil
