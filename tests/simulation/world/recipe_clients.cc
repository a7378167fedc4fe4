#include "tests/simulation/world/recipe_clients.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "vigil/internal/write/log_position.h"

namespace vigil::simulation {

void RecipeClients::Start() {
  world_.scheduler.After(world_.random.Between({}, absl::Milliseconds(50)), [this] {
    if (world_.calm) return;
    Process& process = *processes_[world_.random.Uniform(processes_.size())];
    const uint64_t kind = world_.random.Uniform(8);
    if (process.alive() && !process.paused()) {
      if (kind < 3) {
        Contend(process);
      } else if (kind < 5) {
        Push(process, std::to_string(++numbers_));
      } else {
        Work(process);
      }
      if (kind == 0) Limit(process);
    }
    Start();
  });
}

void RecipeClients::Contend(Process& process) {
  const auto contender = std::make_shared<recipes::Contender>(
      lock_, absl::Seconds(world_.random.Uniform(2)), [this] { return world_.random.Next(); },
      [&process] { return process.clock().Mono(); });
  Run(process, contender, contender->Start(process.clock().Mono()), [=, this, &process] {
    if (!contender->result.ok()) return;
    CheckHasGrant(process, "lock");
    if (holder_ && holder_->grant.token >= contender->result->token)
      Note("lock: a token has fallen");
    if (holder_ && holder_->process.alive() && holder_->process.starts() == holder_->starts &&
        holder_->grant.lease.ValidAt(holder_->process.clock().Mono()))
      Note("lock: it has two holders");
    ++grants_;
    holder_ = std::make_shared<Holder>(Holder{process, process.starts(), *contender->result});
    Hold(holder_, world_.random.Uniform(5));
  });
}

void RecipeClients::CheckHasGrant(Process& process, const std::string& what) {
  if (!process.member().branch().Holds(ToPosition(answered_)))
    Note(what + ": " + process.name() + " has handed out a grant whose record it lacks");
}

// In the end it releases the lock, or falls silent.
void RecipeClients::Hold(const std::shared_ptr<Holder>& holder, uint64_t renewals) {
  Process& process = holder->process;
  recipes::LockGrant& grant = holder->grant;
  process.Post(recipes::Lease::Period(lock_.options.ttl), [=, this, &process, &grant] {
    const MonoTime sent = process.clock().Mono();
    if (renewals == 0 || !grant.lease.ValidAt(sent)) {
      if (world_.random.Uniform(4) == 0) return;
      grant.lease.End();
      return Execute(process, *lock_.Release(grant.caller, grant.grant, {}), [](auto&) {});
    }
    Execute(process, *lock_.Renew(grant.grant), [=, this, &process, &grant](const Answer& answer) {
      if (answer.ok() && answer->As<bool>()) grant.lease.OnRenewed(sent, process.clock().Mono());
      Hold(holder, renewals - 1);
    });
  });
}

void RecipeClients::Push(Process& process, const std::string& id) {
  const int version = ++histories_[id].sent;
  const PushOptions options{id, absl::Milliseconds(world_.random.Uniform(2) * 200),
                            static_cast<int>(world_.random.Uniform(2))};
  Execute(process, **queue_->Push(std::to_string(version), options).command,
          [this, id, version](const Answer& answer) {
            if (answer.ok() && answer->As<bool>())
              histories_[id].pushed[version] = world_.scheduler.now();
          });
}

void RecipeClients::Work(Process& process) {
  const auto popper = std::make_shared<recipes::Popper>(queue_, absl::Milliseconds(200),
                                                        [this] { return world_.random.Next(); });
  const MonoTime began = world_.scheduler.now();
  Run(process, popper, popper->Start(process.clock().Mono()), [=, this, &process] {
    if (!popper->result.ok()) return;
    const Job& job = *popper->result;
    CheckHasGrant(process, "jobs");
    CheckAttempt(job, began);
    // Most of these find the job running.
    if (std::stoi(job.data) == histories_[job.id].sent && world_.random.Uniform(3) == 0)
      Push(process, job.id);
    // Some take longer than their lease.
    process.Post(world_.random.Between({}, absl::Milliseconds(400)),
                 [this, &process, job] { Finish(process, job); });
  });
}

// `began`: when the worker asked for a job.
void RecipeClients::CheckAttempt(const Job& job, MonoTime began) {
  const JobHistory& history = histories_[job.id];
  const int version = std::stoi(job.data);
  for (const auto& [done, at] : history.done) {
    if (at < began && version <= done) Note("jobs: one came back after Done");
  }
  for (const auto& [pushed, at] : history.pushed) {
    if (at < began && version < pushed) Note("jobs: one ran with data that a push had replaced");
  }
}

void RecipeClients::Finish(Process& process, const Job& job) {
  const uint64_t kind = world_.random.Uniform(6);
  if (kind < 2) {
    const auto call =
        kind == 0 ? queue_->Release(job) : queue_->Retry(job, absl::Milliseconds(50), "no");
    return Execute(process, **call.command, [](auto&) {});
  }
  JobHistory& history = histories_[job.id];
  const int version = std::stoi(job.data);
  history.finished = std::max(history.finished, version);
  Execute(process, **queue_->Done(job).command, [this, &history, version](const Answer& answer) {
    if (!answer.ok()) return;
    ++jobs_done_;
    if (!history.done.emplace(version, world_.scheduler.now()).second)
      Note("jobs: one was done twice");
  });
}

// Clocks jump, so only a window that never ends has a bound. The short one slides, which gives the
// checks of the copies two keys that expire.
void RecipeClients::Limit(Process& process) {
  constexpr int64_t kLimit = 3;
  const bool endless = world_.random.Uniform(2) == 0;
  const recipes::LimiterCommands limiter{
      "r",
      {.limit = kLimit,
       .window = endless ? absl::InfiniteDuration() : absl::Seconds(2),
       .ack = internal::kRecipeAck,
       .timeout = absl::Milliseconds(500)}};
  if (world_.random.Uniform(8) == 0) {
    resets_ += endless;
    return Execute(process, **limiter.Reset("k").command, [](auto&) {});
  }
  const auto take = limiter.Take("k", 1);
  Execute(process, **take.command, [this, endless, take](const Answer& answer) {
    if (!endless || !answer.ok() || !take.convert(*answer).value().allowed) return;
    if (++allowed_ > kLimit * (1 + resets_)) Note("limiter: it allowed more than its limit");
  });
}

void RecipeClients::Run(Process& process, const std::shared_ptr<StepMachine>& machine,
                        const CallStep& step, const std::function<void()>& ended) {
  if (step.undo) Execute(process, *step.undo, [](auto&) {});
  if (step.kind == CallStep::kEnd) return ended();
  if (step.kind == CallStep::kExecute) {
    return Execute(process, *step.command, [=, this, &process](const Answer& answer) {
      if (answer.ok()) answered_ = answer->receipt;
      Run(process, machine, machine->OnOutcome(answer, process.clock().Mono()), ended);
    });
  }
  // WaitPath checks the wake-ups. Here it is enough to look now and then.
  process.Post(absl::Milliseconds(20), [=, this, &process] {
    const MonoTime now = process.clock().Mono();
    Outcome found;
    const bool ready = step.kind == CallStep::kPause
                           ? now >= step.until
                           : process.engine()
                                     .Execute(*step.command, found,
                                              {.mode = engine::TransactionScope::Mode::kPropose})
                                     .ok() &&
                                 !found.tuple.empty();
    CallStep next = step;
    next.undo = nullptr;
    Run(process, machine, ready || now >= step.until ? machine->OnWaited(ready, now) : next, ended);
  });
}

// The checks know a write by its bytes, so it gets a number that its rule does not read.
void RecipeClients::Execute(Process& process, const Command& command,
                            std::function<void(const Answer&)> done) {
  if (world_.calm) return;
  std::string arguments(command.arguments);
  // The number is negative, because CollectionClients may call the same rule with its own numbers.
  engine::TupleWriter(arguments).Add(-1 - static_cast<int64_t>(++numbers_));
  Command numbered = command;
  numbered.arguments = arguments;
  sender_.Execute(process, numbered, NameOf(numbered), [&process, done](const Answer& answer) {
    if (process.alive()) process.Post({}, [done, answer] { done(answer); });
  });
}

void RecipeClients::CheckAtEnd(Process& master) {
  for (const auto& [id, history] : histories_) {
    Outcome found;
    master.engine()
        .Execute(**queue_->Make({.kind = Command::Kind::kRead, .rule = "hash.get"}, id), found,
                 {.mode = engine::TransactionScope::Mode::kRead})
        .IgnoreError();
    const int stored = std::stoi(found.As<std::optional<std::string>>().value_or("0"));
    for (const auto& [pushed, at] : history.pushed) {
      if (pushed > std::max(history.finished, stored))
        Note(pushed == 1 ? "jobs: one was pushed, and is lost"
                         : "jobs: one was pushed again, and did not run again");
    }
    if (stored != 0 && history.done.lower_bound(stored) != history.done.end())
      Note("jobs: one is back after Done");
  }
  if (!world_.checks.HasExcusedAny()) world_.checks.Fail(wrong_);
}

}  // namespace vigil::simulation
