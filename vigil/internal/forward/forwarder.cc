#include "vigil/internal/forward/forwarder.h"

#include <pthread.h>

#include <algorithm>
#include <cassert>
#include <future>
#include <new>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/base/out_of_memory.h"
#include "engine/base/reason.h"
#include "engine/command/requests.h"
#include "vigil/internal/forward/answer_coding.h"
#include "vigil/internal/forward/write_order.h"
#include "vigil/internal/write/ack.h"
#include "vigil/internal/write/log_position.h"
#include "vigil/store.h"

namespace vigil {
namespace {

// A thread that forwards a write also executes the queued actions of ForwardCore, including those
// for other callers' writes. After this many actions it leaves the rest to the forwarder's own
// thread. The number is enough to handle the answer to a full batch.
constexpr size_t kActionsMax = 4 * kSessionSlots;

// Identifies the calling thread. Never 0.
uint64_t ThisThread() { return pthread_self(); }

absl::StatusOr<Outcome> OutcomeOf(const Command& command,
                                  const absl::StatusOr<ForwardReply>& reply) {
  if (!reply.ok()) return reply.status();
  Outcome outcome;
  outcome.tuple.assign(reply->outcome);
  outcome.popped = reply->popped;
  outcome.unseen = reply->unseen;
  const absl::Status concluded = reply->status.ok() ? Conclude(command, reply->receipt, outcome)
                                                    : Conclude(command, reply->status, outcome);
  if (!concluded.ok()) return concluded;
  return outcome;
}

// Returns the first action, and the actions of its kind that follow it without a gap.
absl::Span<ForwardCore::Action> FirstRunOf(absl::Span<ForwardCore::Action> actions) {
  const auto is_like_first = [&](const auto& each) { return each.index() == actions[0].index(); };
  return actions.first(std::find_if_not(actions.begin(), actions.end(), is_like_first) -
                       actions.begin());
}

// Calls `begin` with a callback, and returns the callback's argument.
absl::StatusOr<Outcome> BlockOn(absl::FunctionRef<void(Forwarder::Done)> begin) {
  // The promise is shared, because set_value() may still be running when get() has returned.
  const auto promise = std::make_shared<std::promise<absl::StatusOr<Outcome>>>();
  begin([promise](auto outcome) { promise->set_value(std::move(outcome)); });
  return promise->get_future().get();
}

}  // namespace

Forwarder::Forwarder(const ForwarderOptions& options, ForwardTransport& transport,
                     replication::Replicator* replica, ForwardHandler* own_server,
                     const Clock& clock)
    : options_(options),
      transport_(transport),
      replica_(replica),
      own_server_(own_server),
      clock_(clock),
      out_of_memory_(absl::DeadlineExceededError(
          "the process ran out of memory while it sent writes to the master. Their outcome is "
          "unknown; open the node or the client again")),
      core_(options.core, options.seed) {}

void Forwarder::SetRoute(std::optional<ForwardRoute> route) {
  MutexLock lock(mu_);
  route_ = std::move(route);
  route_is_new_ = true;
  // Wake the thread only if a write was ever forwarded. Otherwise there is no write to resend and
  // no connection to close.
  if (used_) worker_.Wake();
}

void Forwarder::ApplyRoute(MonoTime now) {
  if (std::exchange(route_is_new_, false)) core_.OnRoute(route_, now);
}

absl::StatusOr<Outcome> Forwarder::Await(const Command& command) {
  return BlockOn([&](Done done) { Begin(command, OnFull::kWait, std::move(done)); });
}

absl::StatusOr<Outcome> Forwarder::AwaitFate(const Command& pop, const Outcome& popped,
                                             const absl::Status& missed) {
  return BlockOn([&](Done done) { BeginAwaitingFate(pop, popped, missed, std::move(done)); });
}

void Forwarder::BeginAwaitingFate(const Command& pop, const Outcome& popped,
                                  const absl::Status& missed, Done done) {
  std::shared_ptr<const Command> copy = CopyCommand(pop);
  bool has_begun = false;
  Step([&](MonoTime now) ABSL_NO_THREAD_SAFETY_ANALYSIS {
    if (stopped_ || !worker_.Hold().ok()) return;
    used_ = true;
    ApplyRoute(now);
    Pending& pending = pending_[core_.BeginAwaitingFate(popped, missed, now)];
    pending = {std::move(copy), std::move(done)};
    has_begun = true;
  });
  if (has_begun) return;
  Outcome outcome = popped;
  const absl::Status concluded = Conclude(pop, missed, outcome);
  if (!concluded.ok()) return done(concluded);
  done(std::move(outcome));
}

uint64_t Forwarder::Begin(const Command& command, OnFull on_full, Done done,
                          std::optional<uint32_t> slot) {
  const size_t bytes = BytesOf(command);
  WriteTraits traits = WriteTraits::Of(command);
  traits.may_go_unseen |= replica_ == nullptr;  // A client has no data that could lack the write.
  // A write with a given slot is the forwarder's own, and belongs to no thread.
  const WriteOrder order = slot ? WriteOrder{} : WriteOrder{ThisThread(), MayBeOvertaken(command)};
  if (const size_t most = options_.command_bytes_max(); bytes > most) {
    done(engine::TooLargeError(
        absl::StrCat("the write has ", bytes, " bytes; allowed when it is forwarded: ", most)));
    return 0;
  }
  absl::StatusOr<uint64_t> number =
      absl::CancelledError("the node is being destroyed; nothing was applied");
  std::shared_ptr<const Command> copy = CopyCommand(command);
  Step([&](MonoTime now) ABSL_NO_THREAD_SAFETY_ANALYSIS {
    if (stopped_ || draining_ || (slot && !core_.Prefer(*slot))) return;
    if (absl::Status held = worker_.Hold(); !held.ok()) {
      number = std::move(held);
      return;
    }
    used_ = true;
    ApplyRoute(now);
    absl::StatusOr<uint64_t> begun =
        core_.Begin(now + command.timeout, on_full == OnFull::kWait, bytes, now, traits, order);
    has_predecessors_ = core_.has_predecessors();
    if (begun.ok()) {
      Pending& pending = pending_[*begun];
      pending = {std::move(copy), std::move(done)};
    } else {
      worker_.Release();
    }
    number = std::move(begun);
  });
  if (number.ok()) return *number;
  done(failed_ ? out_of_memory_ : std::move(number).status());
  return 0;
}

void Forwarder::Cancel(uint64_t write) {
  Step([&](MonoTime) ABSL_NO_THREAD_SAFETY_ANALYSIS { core_.Cancel(write); });
}

void Forwarder::OnNodeFailed() {
  Step([&](MonoTime) ABSL_NO_THREAD_SAFETY_ANALYSIS { core_.OnNodeFailed(); },
       Then::kLeaveToThread);
}

std::optional<WriteId> Forwarder::PredecessorForThisThread() const {
  MutexLock lock(mu_);
  return failed_ ? std::nullopt : core_.PredecessorFor(ThisThread());
}

void Forwarder::OnAttachment(std::string_view attachment) {
  if (auto answer = DecodeAttachment(options_.session, attachment)) OnAnswer(*std::move(answer));
}

void Forwarder::OnAnswer(ForwardAnswer answer) {
  Step([&](MonoTime now)
           ABSL_NO_THREAD_SAFETY_ANALYSIS { core_.OnAnswer(std::move(answer), now); });
}

void Forwarder::OnBroken(uint64_t batch, const absl::Status& why) {
  Step([&](MonoTime now) ABSL_NO_THREAD_SAFETY_ANALYSIS { core_.OnBroken(batch, why, now); });
}

void Forwarder::Drain(MonoTime deadline) {
  MutexLock lock(mu_);
  draining_ = true;
  while (!pending_.empty() && changed_.WaitUntil(mu_, deadline)) continue;
}

void Forwarder::Stop() {
  Step([&](MonoTime) ABSL_NO_THREAD_SAFETY_ANALYSIS {
    stopped_ = true;
    core_.CancelAll();
  });
  worker_.Stop();
  if (TakeLeftActions()) ExecuteActions(SIZE_MAX);
  // Wait for any other thread that is still executing the last actions.
  MutexLock lock(mu_);
  while (executing_) changed_.Wait(mu_);
}

ForwardingStatus Forwarder::counters() const {
  MutexLock lock(mu_);
  return core_.counters();
}

size_t Forwarder::bytes() const {
  MutexLock lock(mu_);
  return core_.bytes();
}

void Forwarder::Step(absl::FunctionRef<void(MonoTime now)> change, Then then) {
  {
    MutexLock lock(mu_);
    if (failed_) return;
    failed_ = !CatchBadAlloc([&]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
      // Do not read the clock after Stop(), because Cancel() may be called after the node and its
      // clock have been destroyed.
      change(stopped_ ? MonoTime{} : clock_.Mono());
      if (!executing_) TakeActions();
    });
    if (executing_ || (next_action_ == actions_.size() && !failed_)) return;
    executing_ = true;
    if (then == Then::kLeaveToThread && !stopped_) return LeaveToThread();
  }
  ExecuteActions(kActionsMax);
}

bool Forwarder::TakeActions() {
  assert(next_action_ == actions_.size());
  next_action_ = 0;
  actions_ = core_.TakeActions();
  if (actions_.empty() && !stopped_) {
    core_.Flush(clock_.Mono());
    if (core_.next_time() < sleeps_until_) worker_.Wake();
    actions_ = core_.TakeActions();
  }
  return !actions_.empty();
}

void Forwarder::LeaveToThread() {
  by_thread_ = true;
  worker_.Wake();
}

bool Forwarder::TakeLeftActions() {
  MutexLock lock(mu_);
  return std::exchange(by_thread_, false);
}

void Forwarder::ExecuteActions(size_t actions_max) try {
  for (size_t executed = 0;;) {
    absl::Span<ForwardCore::Action> run;
    {
      MutexLock lock(mu_);
      if (failed_) break;
      if (next_action_ == actions_.size() && !TakeActions()) {
        executing_ = false;
        if (stopped_) changed_.NotifyAll();
        return;
      }
      if (executed >= actions_max && !stopped_) return LeaveToThread();
      run = FirstRunOf(absl::MakeSpan(actions_).subspan(next_action_, kSessionSlots));
      next_action_ += run.size();
      executed += run.size();
    }
    std::visit([&]<typename T>(const T&) { Execute(RunOf<T>{run}); }, run.front());
  }
  Fail();
} catch (const std::bad_alloc&) {
  Fail();
}

// Ends all pending writes after an allocation has failed. The core may have lost an action, so
// nothing else would end them.
void Forwarder::Fail() {
  std::unordered_map<uint64_t, Pending> ended;
  {
    MutexLock lock(mu_);
    failed_ = true;
    ended.swap(pending_);
  }
  if (options_.on_out_of_memory) options_.on_out_of_memory();
  for (auto& each : ended) {
    CatchBadAlloc([&] { each.second.done(out_of_memory_); });
    worker_.Release();
  }
  MutexLock lock(mu_);
  executing_ = false;
  changed_.NotifyAll();
}

void Forwarder::Execute(ForwardCore::Send& send) {
  ForwardBatch batch{.number = send.batch, .repeat = send.repeat, .round_trip = send.round_trip};
  batch.requests.reserve(send.copies.size());
  {
    MutexLock lock(mu_);
    // Each write is still in pending_, because its Finish action comes after its Send action.
    for (const ForwardCore::Copy& copy : send.copies)
      batch.requests.push_back(
          copy.Request(options_.session, send.route, pending_.at(copy.write).command));
  }
  if (send.route.here) {
    // Bypass the network, because a node may be unable to reach its own address.
    return own_server_->Serve(batch, [this](ForwardAnswer answer) {
      Step([&](MonoTime now)
               ABSL_NO_THREAD_SAFETY_ANALYSIS { core_.OnAnswer(std::move(answer), now); },
           Then::kLeaveToThread);
    });
  }
  if (replica_ != nullptr) {
    batch.replica = replica_->nonce();
    batch.completes_quorum = replica_->followed().completes_quorum;
  }
  // If sending runs out of memory, the batch is treated as lost on the network.
  CatchBadAlloc([&] { transport_.Send(send.route.address, batch, *this); });
}

void Forwarder::Execute(ForwardCore::AwaitCommit& wait) {
  const auto then = [this, call = wait.call](bool committed) {
    Step([&](MonoTime now)
             ABSL_NO_THREAD_SAFETY_ANALYSIS { core_.OnCommitted(call, committed, now); },
         Then::kLeaveToThread);
  };
  if (replica_ == nullptr) return then(false);
  if (replica_->followed().HasCommitted(wait.epoch, wait.index)) return then(true);
  replica_->AskCommit(wait.epoch, wait.index, wait.deadline,
                      [then](const replication::ReadAnswer& answer) {
                        then(answer.outcome == replication::ReadOutcome::kConfirmed);
                      });
}

void Forwarder::Execute(RunOf<ForwardCore::CatchUp> run) {
  const replication::FollowedLog log = replica_ ? replica_->followed() : replication::FollowedLog{};
  std::vector<ForwardCore::CatchUp> arrived, missing;
  arrived.reserve(run.size());
  for (size_t i = 0; i < run.size(); ++i) {
    const Position record = ToPosition(run[i].receipt);
    const bool has_it = replica_ == nullptr || record.index == 0 || log.Has(record);
    (has_it ? arrived : missing).push_back(run[i]);
  }
  // The arrived records come first, because they may confirm this node for AwaitRecord().
  if (!arrived.empty()) OnCaughtUp(arrived, /*has_records=*/true);
  for (const ForwardCore::CatchUp& wait : missing) AwaitRecord(wait);
}

void Forwarder::AwaitRecord(const ForwardCore::CatchUp& wait) {
  if (wait.is_recent && !options_.catches_up_unconfirmed && replica_->confirmed_at() == MonoTime{})
    return OnCaughtUp({&wait, 1}, /*has_records=*/false);
  replica_->AskRecord(
      ToPosition(wait.receipt), wait.deadline, [this, wait](const replication::ReadAnswer& answer) {
        OnCaughtUp({&wait, 1}, answer.outcome == replication::ReadOutcome::kConfirmed);
      });
}

void Forwarder::OnCaughtUp(absl::Span<const ForwardCore::CatchUp> waits, bool has_records) {
  bool is_recent = false;
  MonoTime confirmed_at;
  for (const ForwardCore::CatchUp& wait : waits) {
    is_recent |= wait.is_recent;
    if (wait.is_recent && IsQuorum(wait.receipt.reached))
      confirmed_at = std::max(confirmed_at, wait.first_sent);
  }
  // Mark this node as caught up, so that it serves reads. A caller that has written through this
  // node must be able to read from it, even before all data has reached the node's disk.
  if (replica_ != nullptr && is_recent && has_records) {
    replica_->NoteCaughtUp();
    if (confirmed_at != MonoTime{}) replica_->NoteConfirmed(confirmed_at);
  }
  Step(
      [&](MonoTime) ABSL_NO_THREAD_SAFETY_ANALYSIS {
        for (const ForwardCore::CatchUp& wait : waits) core_.OnCaughtUp(wait.write, has_records);
      },
      Then::kLeaveToThread);
}

void Forwarder::Execute(RunOf<ForwardCore::Finish> run) {
  for (size_t i = 0; i < run.size(); ++i) {
    if (!run[i].large_entry) continue;
    Begin(
        internal::CommandOf(internal::kBatchRule, WriteOptions{.ack = Ack::kMemory},
                            internal::kFallbackTimeout),
        OnFull::kWait, [](const auto&) {}, run[i].slot);
  }
  std::vector<Pending> ended(run.size());
  {
    MutexLock lock(mu_);
    for (size_t i = 0; i < run.size(); ++i) {
      ended[i] = std::move(pending_.extract(run[i].write).mapped());
      worker_.Release();
    }
    has_predecessors_ = core_.has_predecessors();
    if (draining_) changed_.NotifyAll();
  }
  // Fail() no longer finds these writes, so each gets its answer here even if memory runs out.
  bool has_memory = true;
  for (size_t i = 0; i < run.size(); ++i) {
    const absl::StatusOr<ForwardReply>& result = run[i].result;
    absl::StatusOr<Outcome> outcome = out_of_memory_;
    CatchBadAlloc([&] {
      if (HasMissedQuorum(ended[i].command->ack, result.ok() ? result->status : result.status()))
        options_.on_missed_quorum();
      outcome = OutcomeOf(*ended[i].command, result);
    });
    has_memory &= CatchBadAlloc([&] { std::exchange(ended[i].done, nullptr)(std::move(outcome)); });
  }
  if (!has_memory) throw std::bad_alloc();
}

void Forwarder::Execute(ForwardCore::KeepAlive& keep) {
  // If memory runs out, the next keep-alive takes the place of this one.
  CatchBadAlloc([&] { transport_.KeepAlive(keep.address); });
}

void Forwarder::Execute(ForwardCore::KeepOnly& keep) { transport_.KeepOnly(keep.address); }

MonoTime Forwarder::Run() {
  if (TakeLeftActions()) ExecuteActions(SIZE_MAX);
  Step([&](MonoTime now) ABSL_NO_THREAD_SAFETY_ANALYSIS {
    if (stopped_) return;
    sleeps_until_ = MonoTime{};  // The thread is awake, so TakeActions() need not wake it.
    ApplyRoute(now);
    if (now >= core_.next_time()) core_.OnTime(now);
  });
  MutexLock lock(mu_);
  return sleeps_until_ = failed_ ? Worker::kIdle : core_.next_time();
}

}  // namespace vigil
