#include "sentinel/monitor.h"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/base/out_of_memory.h"
#include "sentinel/discovery.h"

namespace vigil::sentinel {
namespace {

// An unanswered question expires after this time, or after failover_timeout if that is longer. No
// caller waits so long, so the expiry only frees memory.
constexpr absl::Duration kReplyTimeout = absl::Seconds(10);

}  // namespace

Monitor::Monitor(const Options& options, const PersistentState& state, Ports ports)
    : options_(options),
      ports_(std::move(ports)),
      core_(std::make_unique<Sentinel>(options, state, ports_.clock.Mono())) {
  MutexLock lock(mu_);
  status_at_ = ports_.clock.Mono();
  status_ = core_->status(status_at_);
}

void Monitor::Start() {
  thread_ = Thread("vigil-sentinel", [this] { Run(); });
}

void Monitor::Stop() {
  queue_->Close();
  // Fail the open questions before joining the thread, which may be blocked on the disk.
  pending_->Close(absl::UnavailableError("this node is closing"));
  CancelRecovery();
  thread_.Join();
}

void Monitor::CancelRecovery() {
  MutexLock lock(mu_);
  cancelled_ = true;
  status_changed_.NotifyAll();
}

void Monitor::SetOptions(const Options& options) {
  failover_timeout_ms_ = absl::ToInt64Milliseconds(options.failover_timeout);
  queue_->Put(OptionsChanged{options});
}

void Monitor::Answer(Question question,
                     std::function<void(absl::StatusOr<sentinel::Answer>)> reply) {
  const absl::Duration timeout =
      std::max(kReplyTimeout, absl::Milliseconds(failover_timeout_ms_.load()));
  const uint64_t token = pending_->Add(std::move(reply), ports_.clock.Mono() + timeout);
  if (token != 0) queue_->Put(QuestionAsked{token, std::move(question)});
}

void Monitor::AskFailover(std::string target, MonoTime deadline, bool leaving,
                          std::function<void(absl::Status)> done) {
  const uint64_t token =
      pending_->Add([done = std::move(done)](
                        const absl::StatusOr<sentinel::Answer>& answer) { done(answer.status()); },
                    deadline + kReplyTimeout);
  if (token != 0) queue_->Put(FailoverAsked{token, std::move(target), deadline, leaving});
}

Status Monitor::status() const {
  MutexLock lock(mu_);
  Status status = status_;
  const absl::Duration since = ports_.clock.Mono() - status_at_;
  for (PeerReport& peer : status.peers) peer.last_seen += since;
  if (status.last_failover) status.last_failover->age += since;
  return status;
}

std::optional<MonoTime> Monitor::no_quorum_since() const {
  MutexLock lock(mu_);
  return status_.no_quorum_since;
}

Voters Monitor::voters() const {
  MutexLock lock(mu_);
  return status_.voters;
}

absl::StatusOr<RecoveryPlan> Monitor::PlanRecovery(MonoTime deadline) {
  MutexLock lock(mu_);
  while (!cancelled_ && absl::IsUnavailable(status_.recovery.status()) &&
         status_changed_.WaitUntil(mu_, deadline)) {
  }
  if (cancelled_) return absl::CancelledError("the node is being destroyed; nothing was changed");
  absl::StatusOr<RecoveryPlan> plan = status_.recovery;
  if (!plan.ok()) {
    return absl::Status(plan.status().code(),
                        absl::StrCat(plan.status().message(), "; nothing was changed"));
  }
  return plan;
}

absl::StatusOr<std::string> Monitor::Recover(const RecoveryPlan& plan, MonoTime deadline) {
  MutexLock lock(mu_);
  queue_->Put(RecoveryAsked{plan.survivors, deadline - ports_.clock.Mono()});
  while (!cancelled_ && status_.recovered <= plan.previous &&
         status_changed_.WaitUntil(mu_, deadline)) {
  }
  if (status_.recovered > plan.previous) return status_.master;
  if (cancelled_)
    return absl::CancelledError("the node is being destroyed; the outcome is unknown");
  return absl::DeadlineExceededError(
      absl::StrCat("the recovery was not complete in time, and may still take effect: see the "
                   "members in the status",
                   status_.unavailable_reason.empty() ? "" : "; ", status_.unavailable_reason));
}

absl::Status Monitor::TakeOver(MonoTime deadline) {
  const NodeId id = ports_.member.view().id;
  MutexLock lock(mu_);
  const Epoch before = status_.recovered;
  queue_->Put(TakeoverAsked{deadline});
  while (status_.recovered <= before || status_.recovered.leader != id) {
    if (cancelled_)
      return absl::CancelledError("the node is being destroyed; the outcome is unknown");
    if (!status_changed_.WaitUntil(mu_, deadline)) {
      return absl::DeadlineExceededError(
          "this node did not become master in time. It needs the group's data, and a disk that "
          "works");
    }
  }
  return absl::OkStatus();
}

void Monitor::Run() {
  while (std::optional<Event> event = queue_->Take(core_->wake())) {
    const bool done = CatchBadAlloc([&] {
      StepAndExecute(*event);
      pending_->Expire(ports_.clock.Mono(),
                       absl::DeadlineExceededError("the member did not answer"));
    });
    if (done) continue;
    // Treat running out of memory as a failed save, which stops this sentinel from voting. It may
    // have decided on a vote without saving it. The text is short enough to need no allocation.
    save_failure_ = "out of memory";
    if (ports_.on_out_of_memory) ports_.on_out_of_memory();
  }
}

void Monitor::StepAndExecute(const Event& event) {
  const replication::MemberView own = ports_.member.view();
  if (const std::optional<Options> next = core_->OptionsIfDetached(own))
    core_ = std::make_unique<Sentinel>(*next, PersistentState{}, ports_.clock.Mono());
  std::vector<Action> actions = core_->Step(event, own, ports_.clock.Mono());
  {
    MutexLock lock(mu_);
    status_at_ = ports_.clock.Mono();
    status_ = core_->status(status_at_);
    status_changed_.NotifyAll();
  }
  for (Action& action : actions) {
    if (save_failure_.empty()) {
      std::visit([&](auto& what) { Execute(what); }, action);
    } else {
      Abandon(action);
    }
  }
  if (!save_failure_.empty()) {
    StepAndExecute(SaveFailed{std::exchange(save_failure_, {})});
  }
}

void Monitor::Execute(Ask& action) {
  if (action.to == options_.name) {
    AskOwnMember(action.question,
                 [queue = queue_, from = action.to, round = action.round](sentinel::Answer answer) {
                   queue->Put(Answered{from, round, std::move(answer)});
                 });
    return;
  }
  Send(action, ports_.transport, queue_);
  if (!action.all_listed) return;
  for (const std::string& address : ports_.transport.List(action.address)) {
    action.to = Discovery::ProbeOf(address);
    action.address = address;
    if (address != options_.address) Send(action, ports_.transport, queue_);
  }
}

void Monitor::Execute(SendReply& action) {
  if (ports_.note && action.answer.ok()) {
    if (Pong* pong = std::get_if<Pong>(&*action.answer)) pong->note = ports_.note();
  }
  pending_->Answer(action.token, std::move(action.answer));
}

void Monitor::Execute(PassToMember& action) {
  AskOwnMember(action.question,
               [pending = pending_, token = action.token](sentinel::Answer answer) {
                 pending->Answer(token, std::move(answer));
               });
}

void Monitor::Execute(SaveState& action) {
  const absl::Status saved = ports_.save(action.bytes);
  if (!saved.ok()) save_failure_ = saved.ToString();
}

void Monitor::Execute(sentinel::Announce& action) { ports_.announce(action.event); }

// Drops an action that follows a failed SaveState. A caller that waits for its reply gets an error.
void Monitor::Abandon(const Action& action) {
  const absl::Status why = absl::InternalError(save_failure_);
  if (const auto* reply = std::get_if<SendReply>(&action)) {
    pending_->Answer(reply->token, why);
  } else if (const auto* pass = std::get_if<PassToMember>(&action)) {
    pending_->Answer(pass->token, why);
  }
}

// Passes a request to the local member, which calls `done` later on its own thread, or never.
void Monitor::AskOwnMember(const Question& question, std::function<void(sentinel::Answer)> done) {
  using replication::FenceRequest;
  using replication::PromoteRequest;
  using replication::ReplicaOfRequest;
  if (const auto* fence = std::get_if<FenceRequest>(&question.body)) {
    ports_.member.Fence(*fence, std::move(done));
  } else if (const auto* promote = std::get_if<PromoteRequest>(&question.body)) {
    ports_.member.Promote(core_->WithLivingPeers(*promote), std::move(done));
  } else if (const auto* follow = std::get_if<ReplicaOfRequest>(&question.body)) {
    ports_.member.ReplicaOf(*follow, std::move(done));
  }
}

}  // namespace vigil::sentinel
