#include "vigil/internal/forward/forwarder.h"

#include <pthread.h>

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
    if (executing_ || (actions_.empty() && !failed_)) return;
    executing_ = true;
    if (then == Then::kLeaveToThread && !stopped_) return LeaveToThread();
  }
  ExecuteActions(kActionsMax);
}

bool Forwarder::TakeActions() {
  std::vector<ForwardCore::Action> taken = core_.TakeActions();
  if (taken.empty() && !stopped_) {
    core_.Flush(clock_.Mono());
    if (core_.next_time() < sleeps_until_) worker_.Wake();
    taken = core_.TakeActions();
  }
  for (ForwardCore::Action& each : taken) actions_.push_back(std::move(each));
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
  for (size_t i = 0;; ++i) {
    std::optional<ForwardCore::Action> action;
    {
      MutexLock lock(mu_);
      if (failed_) break;
      if (actions_.empty() && !TakeActions()) {
        executing_ = false;
        if (stopped_) changed_.NotifyAll();
        return;
      }
      if (i == actions_max && !stopped_) return LeaveToThread();
      action.emplace(std::move(actions_.front()));
      actions_.pop_front();
    }
    std::visit([this](auto& each) { Execute(each); }, *action);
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

void Forwarder::Execute(ForwardCore::CatchUp& wait) {
  const Position record = ToPosition(wait.receipt);
  // True if having `record` proves that this node has caught up with the master. That holds for a
  // write, whose record was the end of the master's log a moment ago. It does not hold for a Wait
  // command, which may name a record of any age.
  bool recent = false;
  {
    MutexLock lock(mu_);
    recent = replica_ != nullptr && record.index != 0 &&
             pending_.at(wait.write).command->kind != Command::Kind::kWait;
  }
  const auto then = [this, recent, wait](bool has_it) {
    // Mark this node as caught up, so that it serves reads. A caller that has written through this
    // node must be able to read from it, even before all data has reached the node's disk.
    if (recent && has_it) replica_->NoteCaughtUp();
    if (recent && has_it && IsQuorum(wait.receipt.reached))
      replica_->NoteConfirmed(wait.first_sent);
    Step([&](MonoTime) ABSL_NO_THREAD_SAFETY_ANALYSIS { core_.OnCaughtUp(wait.write, has_it); },
         Then::kLeaveToThread);
  };
  if (replica_ == nullptr || record.index == 0 || replica_->followed().Has(record))
    return then(true);
  if (recent && !options_.catches_up_unconfirmed && replica_->confirmed_at() == MonoTime{})
    return then(false);
  replica_->AskRecord(record, wait.deadline, [then](const replication::ReadAnswer& answer) {
    then(answer.outcome == replication::ReadOutcome::kConfirmed);
  });
}

void Forwarder::Execute(ForwardCore::Finish& finish) {
  if (finish.large_entry) {
    Begin(
        internal::CommandOf(internal::kBatchRule, WriteOptions{.ack = Ack::kMemory},
                            internal::kFallbackTimeout),
        OnFull::kWait, [](const auto&) {}, finish.slot);
  }
  Pending ended;
  {
    MutexLock lock(mu_);
    const auto it = pending_.find(finish.write);
    ended = std::move(it->second);
    pending_.erase(it);
    has_predecessors_ = core_.has_predecessors();
    worker_.Release();
    if (draining_) changed_.NotifyAll();
  }
  absl::StatusOr<Outcome> outcome = out_of_memory_;
  CatchBadAlloc([&] {
    const absl::Status& status =
        finish.result.ok() ? finish.result->status : finish.result.status();
    if (HasMissedQuorum(ended.command->ack, status)) options_.on_missed_quorum();
    outcome = OutcomeOf(*ended.command, finish.result);
  });
  ended.done(std::move(outcome));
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
