#include "tests/simulation/node/virtual_monitor.h"

#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "sentinel/protocol/event_names.h"

namespace vigil::simulation {
namespace {

constexpr char kMeta[] = "sentinel";

sentinel::PersistentState SavedState(const engine::Engine& engine) {
  const std::string saved = engine.ReadMeta(kMeta);
  return saved.empty() ? sentinel::PersistentState{} : *sentinel::DecodePersistentState(saved);
}

}  // namespace

VirtualMonitor::VirtualMonitor(const Surroundings& surroundings, const sentinel::Options& options)
    : world_(surroundings.world),
      host_(surroundings.host),
      calls_(surroundings.calls),
      engine_(surroundings.engine),
      member_(surroundings.member),
      clock_(surroundings.clock),
      machine_at_(surroundings.machine_at),
      options_(options),
      core_(std::in_place, options, SavedState(engine_), clock_.Mono()) {}

void VirtualMonitor::Start() {
  calls_.Listen(host_.machine(), this);
  Put(sentinel::TimePassed{});
}

void VirtualMonitor::OnQuestion(const sentinel::Question& question, Reply reply) {
  const uint64_t token = ++tokens_;
  replies_[token] = {question, std::move(reply)};
  Put(sentinel::QuestionAsked{token, question});
}

void VirtualMonitor::AskFailover(const std::string& target, MonoTime deadline, bool leaving,
                                 std::function<void(absl::Status)> done) {
  const uint64_t token = ++tokens_;
  ++failover_calls_;
  replies_[token].second = [this, done = std::move(done)](const auto& answer) {
    --failover_calls_;
    done(answer.status());
  };
  Put(sentinel::FailoverAsked{token, target, deadline, leaving});
}

void VirtualMonitor::Put(sentinel::Event event) {
  host_.Post(absl::Microseconds(10), [this, event = std::move(event)] { Step(event); });
}

void VirtualMonitor::Step(const sentinel::Event& event) {
  const replication::MemberView own = member_.view();
  if (const auto next = core_->OptionsIfDetached(own))
    core_.emplace(*next, sentinel::PersistentState{}, clock_.Mono());
  std::vector<sentinel::Action> actions = core_->Step(event, own, clock_.Mono());
  for (sentinel::Action& action : actions) {
    if (world_.profile.crash_one_in > 0 && world_.Bad(world_.profile.crash_one_in)) {
      return host_.Crash("between_actions");
    }
    if (!save_failure_.empty()) {
      if (const auto* reply = std::get_if<sentinel::SendReply>(&action))
        Answer(reply->token, absl::InternalError(save_failure_));
      continue;
    }
    std::visit([&](auto& what) { Execute(what); }, action);
    if (host_.dead()) return;
  }
  if (!save_failure_.empty()) return Step(sentinel::SaveFailed{std::exchange(save_failure_, {})});
  PlanWake();
}

void VirtualMonitor::PlanWake() {
  const MonoTime at =
      std::max(clock_.When(core_->wake()), world_.scheduler.now() + absl::Microseconds(1));
  if (std::exchange(wake_, at) == at) return;  // planned already
  host_.Post(at - world_.scheduler.now(), [this, at] {
    if (at == wake_) Step(sentinel::TimePassed{});
  });
}

void VirtualMonitor::Execute(sentinel::Ask& action) {
  if (action.to == options_.name) {
    return AskOwnMember(action.question,
                        [this, from = action.to, round = action.round](sentinel::Answer answer) {
                          Put(sentinel::Answered{from, round, std::move(answer)});
                        });
  }
  if (const auto* vote = std::get_if<sentinel::VoteRequest>(&action.question.body);
      vote != nullptr && !vote->pre) {
    TellVote(vote->number, options_.id);
  }
  const auto done = [&](const std::string& name) {
    return host_.Guarded<sentinel::AskResult>(
        [this, to = name, round = action.round,
         topic = TopicOf(action.question.body)](sentinel::AskResult result) {
          if (result.answer.ok() && TopicOf(*result.answer) == topic) {
            return Put(sentinel::Answered{to, round, *std::move(result.answer)});
          }
          Put(sentinel::AskFailed{to, topic, round, result.failure, "no answer"});
        });
  };
  if (action.all_listed && action.address == kAllPeers) {
    for (int machine = 0; machine < world_.profile.members; ++machine) {
      if (machine == host_.machine()) continue;
      calls_.Ask(host_.machine(), machine, action.question, action.timeout,
                 done(sentinel::Discovery::ProbeOf(world_.network.AddressOf(machine))));
    }
  }
  calls_.Ask(host_.machine(), machine_at_(action.address), action.question, action.timeout,
             done(action.to));
}

void VirtualMonitor::Execute(sentinel::SendReply& action) {
  if (note && action.answer.ok()) {
    if (auto* pong = std::get_if<sentinel::Pong>(&*action.answer)) pong->note = note();
  }
  Answer(action.token, std::move(action.answer));
}

void VirtualMonitor::Execute(sentinel::PassToMember& action) {
  AskOwnMember(action.question, [this, token = action.token](sentinel::Answer answer) {
    Answer(token, std::move(answer));
  });
}

void VirtualMonitor::Execute(sentinel::SaveState& action) {
  const absl::Status saved = engine_.WriteMeta(kMeta, action.bytes);
  if (!saved.ok()) save_failure_ = saved.ToString();
}

void VirtualMonitor::Execute(sentinel::Announce& action) {
  world_.trace.Say(host_.name(), absl::StrCat(action.event.name, " ", action.event.text));
  if (action.event.name == sentinel::event_names::kHandoverDrained) host_.OnHandoverDrained();
  if (action.event.name == sentinel::event_names::kClaimed) host_.OnClaimed(action.event.text);
}

void VirtualMonitor::Answer(uint64_t token, absl::StatusOr<sentinel::Answer> answer) {
  auto reply = replies_.extract(token);
  if (reply.empty()) return;
  const auto& [question, tell] = reply.mapped();
  if (const auto* asked = std::get_if<sentinel::VoteRequest>(&question.body);
      asked != nullptr && !asked->pre && answer.ok() &&
      std::get<sentinel::VoteReply>(*answer).granted) {
    TellVote(asked->number, question.id);
  }
  tell(std::move(answer));
}

void VirtualMonitor::TellVote(uint64_t number, NodeId candidate) {
  world_.checks.OnVote(options_.id, number, candidate, engine_.ReadMeta(kMeta));
}

void VirtualMonitor::AskOwnMember(const sentinel::Question& question,
                                  std::function<void(sentinel::Answer)> done) {
  using replication::FenceRequest;
  using replication::PromoteRequest;
  using replication::ReplicaOfRequest;
  if (const auto* fence = std::get_if<FenceRequest>(&question.body)) {
    member_.Fence(*fence, std::move(done));
  } else if (const auto* promote = std::get_if<PromoteRequest>(&question.body)) {
    world_.checks.OnPromoteAsked(promote->epoch, host_.machine());
    member_.Promote(core_->WithLivingPeers(*promote), std::move(done));
  } else if (const auto* follow = std::get_if<ReplicaOfRequest>(&question.body)) {
    member_.ReplicaOf(*follow, std::move(done));
  }
}

}  // namespace vigil::simulation
