#include "tests/simulation/node/member_probe.h"

#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"

namespace vigil::simulation {

MemberProbe::MemberProbe(World& world, Host& host, const engine::Engine& engine,
                         const replication::ReplicationCore& core)
    : world_(world), host_(host), engine_(engine), core_(core) {
  AdoptHistory();
}

bool MemberProbe::counts() const {
  const replication::Configuration& members = core_.configuration();
  return members.version == 0 ? members.Find(host_.name()) != nullptr
                              : members.Find(core_.state().id) != nullptr;
}

// The engine's log now has the lineage and history of the core's state.
void MemberProbe::AdoptHistory() {
  lineage_ = core_.state().lineage;
  history_ = core_.state().history;
}

// The state that others are about to learn must be on disk, unless they also learn that the disk is
// broken.
void MemberProbe::CheckPersisted() {
  if (!engine_.health().ok()) return;
  // A copy of a directory has the identity of its original, but not its promises.
  if (host_.machine() >= world_.profile.members + world_.profile.readers) return;
  if (!core_.is_master()) recovery_at_ = 0;
  world_.checks.OnTold(core_.state(), core_.is_master(), engine_.ReadMeta("member"));
  if (recovery_at_ > engine_.durable_index() && !engine_.memory_only())
    world_.checks.Fail("9: a recovery is told and not on disk");
}

void MemberProbe::OnStatus() {
  // If the disk has failed at the end of a sync, the core has the history of a log that was never
  // installed. StatusPublisher does not publish that history either.
  if (engine_.health().ok() || core_.is_master()) AdoptHistory();
  // The state of a member with a broken disk does not count.
  if (!engine_.health().ok()) return;
  const Branch log = branch();
  const replication::Configuration& members = core_.state().configurations.At(log.last);
  world_.checks.OnState(host_.machine(), core_.state().formed && counts(), log);
  if (members.version != 0) world_.checks.fences.OnLog(members, history_.PositionAt(log.last));
  // ConfigurationLog keeps only the last few entries. A log that is behind them all goes by the
  // oldest.
  const auto& kept = core_.state().configurations.entries();
  if (!kept.empty() && log.last < kept.front().index) return;
  host_.Observe();
  world_.checks.OnConfiguration(members, log);
}

// What a master counts as committed must survive, even if no client learns of it.
void MemberProbe::OnCommit(const replication::CommitPoint& commit) {
  if (!commit.epoch || commit.index == 0) return;
  host_.Observe();
  world_.checks.OnMasterCommitted(commit.epoch, commit.index);
  world_.checks.OnToldAsCommitted(history_.PositionAt(commit.index), commit.epoch);
  if (commit.durable == 0) return;
  world_.checks.OnToldAsCommitted(history_.PositionAt(commit.durable), commit.epoch,
                                  /*durable=*/true);
}

// So must what a replica concludes to be committed.
void MemberProbe::OnFollowed(const replication::FollowedLog& log) {
  const Position at{log.epoch, log.commit};
  if (log.commit <= log.last && log.commit != 0 && std::exchange(followed_commit_, at) != at) {
    host_.Observe();
    world_.checks.OnToldAsCommitted(at, log.epoch);
  }
}

void MemberProbe::BeforeEvent(const replication::Event& event) {
  const auto* promote = std::get_if<replication::PromoteAsked>(&event);
  if (promote == nullptr) return;
  const replication::PromoteRequest& request = promote->request;
  promotion_ = {.all_members = request.all_members,
                .was_unformed = !core_.state().formed,
                .tells_of_loss = !request.possible_loss.empty()};
  request_ = request;
  const replication::MemberView own = core_.ViewAt(engine_.last_index());
  if (own.healthy && own.position == request.position && own.configuration.version != 0) {
    world_.checks.Fail(world_.checks.fences.OnChosen(request.configuration, own.position));
  }
}

void MemberProbe::BeforeAction(const replication::Action& action) {
  std::visit([this](const auto& each) { Before(each); }, action);
}

void MemberProbe::AfterAction(const replication::Action& action, bool succeeded) {
  // Even if the sync has failed, the next start may find a promotion.
  if (const auto* persist = std::get_if<replication::Persist>(&action))
    AfterPersist(persist->state);
  if (succeeded && std::holds_alternative<replication::CommitStaging>(action)) AdoptHistory();
}

void MemberProbe::AfterPersist(const replication::MemberState& state) {
  const uint64_t last = engine_.last_index();
  if (!core_.is_master() || state.history.EpochAt(last) >= core_.master_epoch()) return;
  for (const auto& member : core_.configuration().members)
    promotion_.members |= uint32_t{1} << (member.name[0] - 'a');
  Checks& checks = world_.checks;
  promotion_.members &= checks.consent.Fenced(core_.master_epoch());
  checks.Fail(checks.consent.OnPromoted(request_, world_.profile));
  checks.fences.OnLog(core_.configuration(), history_.PositionAt(last));
  promotion_.recovery = core_.configuration().recovery;
  promotion_.provisional = request_.witnessed && request_.leap;
  if (world_.profile.takeovers() && !checks.IsGivenUp(host_.machine()) &&
      promotion_.recovery == core_.master_epoch()) {
    world_.Fault("takeover", host_.name());
    checks.OnTakeover(core_.master_epoch(), promotion_.recovery);
  }
  checks.OnPromoted(host_.machine(), core_.master_epoch(), branch(), promotion_);
}

void MemberProbe::Before(const replication::OpenGate&) {
  AdoptHistory();
  CheckPersisted();
  const Epoch epoch = core_.master_epoch();
  if (core_.configuration().recovery == epoch)
    recovery_at_ = core_.state().configurations.newest_index();
  world_.checks.held.OnMembers(epoch, 0, core_.configuration());
  world_.checks.OnMaster(host_.machine(), epoch, branch(), promotion_);
  world_.trace.Say(host_.name(), absl::StrCat("master of ", ToString(epoch)));
}

void MemberProbe::Before(const replication::AppendConfiguration& action) {
  const auto next = *replication::DecodeConfiguration(action.record);
  world_.checks.held.OnMembers(core_.master_epoch(), engine_.last_index() + 1, next);
  if (next.recovery != core_.configuration().recovery) {
    if (!world_.profile.takeovers()) world_.checks.Fail("3: a takeover without the options");
    world_.checks.OnTakeover(core_.master_epoch(), next.recovery);
    if (!core_.replica_links().empty())
      world_.checks.Fail("9: a stream carries a takeover that is not on disk");
    recovery_at_ = engine_.last_index() + 1;
  }
  const auto& autopilot = core_.options().autopilot;
  if (!autopilot || next.members.size() >= next.before.size()) return;
  world_.Fault("removal", host_.name());
  const std::string& asked = world_.removed_by_operator;
  const bool is_asked =
      !asked.empty() && std::ranges::count(next.members, asked, &replication::Member::name) == 0;
  if (next.size() < autopilot->min_members && !is_asked)
    world_.checks.Fail("5: the autopilot leaves too few members");
}

void MemberProbe::Before(const replication::AppendCheckResult& action) {
  const CheckReport report = replication::DecodeCheckReport(action.check_result);
  world_.trace.Say(host_.name(), ToString(report));
  ++world_.faults["check"];
  if (!DifferingCopies(report).empty() && world_.profile.script != Script::kDamage)
    world_.checks.Fail("2: a false alarm: " + ToString(report));
}

void MemberProbe::Before(const replication::Dial&) { CheckPersisted(); }

void MemberProbe::Before(const replication::Feed& action) {
  CheckPersisted();
  const auto* welcome = std::get_if<replication::Welcome>(&action.answer);
  if (welcome == nullptr || !welcome->resumed) return;
  world_.trace.Say(host_.name(), absl::StrCat("resumes a full sync at ", welcome->from));
  ++world_.resumed_syncs;
}

void MemberProbe::Before(const replication::SendAck& action) {
  CheckPersisted();
  host_.Observe();
  world_.checks.OnAckSent(action.ack.epoch, core_.state().promise);
}

void MemberProbe::Before(const replication::BeginRewind& action) {
  world_.trace.Say(host_.name(), absl::StrCat("rewinds to ", action.common));
  ++world_.rewinds;
  world_.OnRecovery("rewind", host_.machine());
}

void MemberProbe::Before(const replication::BeginStaging& action) {
  world_.trace.Say(host_.name(), absl::StrCat("full sync at ", action.begin_index));
  ++world_.full_syncs;
  world_.OnRecovery("full_sync", host_.machine());
  if (action.repairs && world_.profile.script != Script::kDamage)
    world_.checks.Fail("2: a repair without damage");
}

void MemberProbe::Before(const replication::DropStaging&) {
  if (engine_.loading()) ++world_.faults["reload"];
}

void MemberProbe::Before(const replication::SettleDropped&) {
  host_.Observe();
  world_.checks.OnSettled(core_.ViewAt(engine_.last_index()).epoch);
}

void MemberProbe::Before(const replication::AnswerFence& action) {
  CheckPersisted();
  if (!action.promised) return;
  world_.checks.fences.OnFenced(core_.state().promise, core_.state().id);
  world_.checks.consent.OnFenced(core_.state().promise, host_.machine(),
                                 /*joins=*/core_.options().listed.empty());
}

void MemberProbe::Before(const replication::AnswerPromote&) { CheckPersisted(); }

void MemberProbe::Before(const replication::AnswerReplicaOf&) { CheckPersisted(); }

void MemberProbe::Before(const replication::AnswerRead&) { host_.Observe(); }

void MemberProbe::Before(const replication::Report& action) {
  world_.trace.Say(host_.name(), action.line);
}

}  // namespace vigil::simulation
