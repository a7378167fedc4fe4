#include "tests/simulation/node/client_run.h"

#include <optional>
#include <variant>

#include "vigil/internal/client/remote_transaction.h"
#include "vigil/types/list.h"

namespace vigil::simulation {
namespace {

constexpr absl::Duration kResendAfter = absl::Milliseconds(300);

}  // namespace

ClientRun::ClientRun(World& world, std::vector<std::unique_ptr<Process>>& processes, Process& home,
                     std::shared_ptr<TransactionPath::Call> call)
    : world_(world),
      processes_(processes),
      home_(home),
      home_starts_(home.starts()),
      call_(std::move(call)),
      further_steps_(world.random.Uniform(4) == 0 ? 26 : 0),
      keys_(call_->keys) {
  // The master keeps only a transaction of some size.
  static const std::string kLongName(400, 'k');
  keys_.push_back({kLongName, {.database = 0}});
}

void ClientRun::Start() {
  call_->OnRunBegins();
  RunBody();
}

void ClientRun::RunBody() {
  if (home_.clock().Mono() >= call_->deadline)
    return call_->OnDone(absl::UnavailableError("nothing was applied"));
  size_t step = 0;
  std::optional<admin::DryRunRequest> next;
  absl::Duration next_pause;
  const auto answer = [&](const admin::Request& request,
                          absl::Duration pause) -> absl::StatusOr<admin::Reply> {
    if (step < answers_.size()) return answers_[step++];
    next = std::get<admin::DryRunRequest>(request);
    next_pause = pause;
    return absl::UnavailableError("the answer is not here yet");
  };
  const TransactOptions options{.ack = call_->ack};
  const auto body = [&](Transaction& t) {
    for (uint64_t i = 0; i < further_steps_; ++i) t.List(keys_.back()).Size().IgnoreError();
    return call_->Body(t);
  };
  absl::StatusOr<Proposal> proposal = RemoteTransaction(keys_, options, answer).Run(body);
  if (next) return Send(*next, next_pause);
  if (!proposal.ok()) return call_->OnDone(proposal.status());
  if (proposal->stale) return home_.transactions().Update(call_);
  ++world_.faults["client_run_proposed"];
  home_.transactions().Commit(call_, std::move(proposal), read_at_);
}

bool ClientRun::Carries(const Process& from, const Process& to) {
  return world_.network.Reaches(from.machine(), to.machine()) && !world_.network.Loses();
}

void ClientRun::Send(const admin::DryRunRequest& request, absl::Duration pause) {
  if (pause > absl::ZeroDuration()) ++world_.faults["step_paused"];
  const auto self = shared_from_this();
  const size_t step = answers_.size();
  home_.Post(pause + kResendAfter, [self, step] {
    if (self->answers_.size() == step) self->RunBody();
  });
  const uint64_t first = world_.random.Uniform(processes_.size());
  for (size_t i = 0; i < processes_.size(); ++i) {
    Process& master = *processes_[(first + i) % processes_.size()];
    if (!master.alive() || !master.member().commit_point().epoch) continue;
    if (!Carries(home_, master)) return;
    return master.Post(pause + world_.network.Delay(),
                       [self, &master, request, step] { self->Serve(master, request, step); });
  }
}

void ClientRun::Serve(Process& master, const admin::DryRunRequest& request, size_t step) {
  Position read_at;
  const Answer answer = master.transactions().Step(request, read_at);
  if (answer.ok() && answer->lacks_room) ++world_.faults["step_lacks_room"];
  if (request.resumes != 0) ++world_.faults[answer.ok() ? "step_resumed" : "step_not_resumed"];
  if (request.resumes != 0 && answer.ok() && step == answers_.size())
    CheckAgainstReplay(master, request, *answer);
  if (!home_.alive() || home_.starts() != home_starts_ || !Carries(master, home_)) return;
  home_.Post(world_.network.Delay(), [self = shared_from_this(), request, step, answer, read_at] {
    if (step != self->answers_.size() || self->home_.clock().Mono() >= self->call_->deadline)
      return;
    self->answers_.push_back(answer);
    if (answer.ok()) {
      if (request.resumes == 0) self->proposal_.clear();
      self->proposal_ += answer->proposal;
      self->read_at_ = read_at;
    }
    self->RunBody();
  });
}

void ClientRun::CheckAgainstReplay(Process& master, admin::DryRunRequest request,
                                   const admin::DryRunReply& resumed) {
  request.resumes = 0;
  request.suspends = false;
  request.all_keys = true;
  request.proposal = proposal_;
  Position read_at;
  const Answer replayed = master.transactions().Step(request, read_at);
  if (!replayed.ok() || replayed->outcome != resumed.outcome ||
      replayed->refusal != resumed.refusal) {
    world_.checks.Fail("serial: a resumed step differs from its replay: " +
                       replayed.status().ToString());
  }
}

}  // namespace vigil::simulation
