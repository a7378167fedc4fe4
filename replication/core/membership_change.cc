#include "replication/core/membership_change.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "replication/core/upgrade.h"
#include "replication/protocol/change_request.h"

namespace vigil::replication {

void MembershipChange::Request(const ChangeAsked& event, uint64_t last, Actions& actions) {
  if (!pending_) {
    pending_ = Pending{.asked = event, .asked_at = last};
    return;
  }
  actions.push_back(AnswerChange{
      event.token,
      absl::UnavailableError(absl::StrCat(
          "another change is under way: ", ToString(pending_->asked.request), "; one at a time"))});
}

// True if the epoch record and the current configuration are committed.
bool MembershipChange::IsCommitted() const {
  return master_.commit() > 0 && master_.commit() >= state_.configurations.newest_index();
}

// True if the current configuration is final and committed, and no other is being appended.
bool MembershipChange::IsStable() const {
  return !state_.appending && IsCommitted() && !current().joint();
}

bool MembershipChange::MasterIsRemoved() const {
  return IsStable() && current().Find(state_.id) == nullptr;
}

void MembershipChange::Advance(uint64_t last, MonoTime now, Actions& actions) {
  if (state_.appending) return;
  if (const Epoch recovery = std::exchange(recovery_, {});
      recovery > current().recovery && current().Is(Mode::kAvailable)) {
    if (pending_) Answer(absl::UnavailableError("a takeover has replaced the members"), actions);
    return Append(TakenOver(current(), {state_.name, options_.address, state_.id}, recovery), last,
                  actions);
  }
  if (IsCommitted() && current().joint()) {
    std::string waits_for = Uninformed(current(), state_.configurations.newest_index());
    if (pending_) pending_->waits_for = waits_for;
    if (waits_for.empty()) return Append(FinalOf(current()), last, actions);
  }
  if (!pending_) return;
  if (IsStable() && pending_->begun) return Answer(absl::OkStatus(), actions);
  if (now < pending_->asked.deadline) {
    if (!IsStable()) return;
    if (pending_->asked.request.kind == ChangeRequest::Kind::kFinishUpgrade)
      return FinishUpgrade(last, now, actions);
    Begin(last, actions);
  } else if (pending_->begun) {
    Answer(absl::DeadlineExceededError("the change is in the log, and not committed yet: it will "
                                       "be made unless a failover takes it back"),
           actions);
  } else {
    Answer(absl::UnavailableError(pending_->waits_for.empty() ? "the previous change is not done"
                                                              : pending_->waits_for),
           actions);
  }
}

// A group that a recovery or a takeover has reduced to one member has grown before, and must heal.
std::string MembershipChange::RefusalToGrow() const {
  if (!options_.founds_alone || current().size() > 1 || current().recovery) return {};
  return absl::StrCat(
      "'", state_.name,
      "' gives no other node a vote, because it would found a second group if it lost its data. ",
      options_.memory_only ? "Without a data_dir, list all members in the option members"
                           : "First reopen it with its data_dir, and with the other nodes' "
                             "addresses in the option join");
}

absl::Status MembershipChange::CheckRequest(const ChangeRequest& request) const {
  using Kind = ChangeRequest::Kind;
  const bool is_self = request.name == state_.name;
  // Refuse to change the master's own recorded address, because the other nodes could then no
  // longer reach it.
  if (request.kind == Kind::kMove && is_self) {
    return absl::InvalidArgumentError(
        absl::StrCat("'", request.name,
                     "' is the master, which cannot move: fail over to another member first, or, "
                     "if it is alone, just open it at the new address; nothing was changed"));
  }
  const Member* const member = current().Find(request.name);
  const bool gives_vote =
      member == nullptr ? request.kind == Kind::kAddMember : request.kind == Kind::kReplace;
  if (const std::string why = RefusalToGrow(); gives_vote && !why.empty())
    return absl::InvalidArgumentError(why + "; nothing was changed");
  const auto wants_its_place = [&](const auto& link) {
    return link.second.id == member->id && link.second.opened.autopilot;
  };
  if (options_.autopilot && member != nullptr && request.kind != Kind::kAddMember &&
      request.kind != Kind::kAddReader && (is_self || absl::c_any_of(links_, wants_its_place))) {
    return absl::InvalidArgumentError(
        absl::StrCat("'", request.name,
                     "' is running, so the autopilot would undo this change: close that node "
                     "first; nothing was changed"));
  }
  const auto wants_a_vote = [&](const auto& link) {
    return link.second.name == request.name && link.second.opened.autopilot;
  };
  if (options_.autopilot && request.kind == Kind::kAddReader &&
      absl::c_any_of(links_, wants_a_vote)) {
    return absl::InvalidArgumentError(
        absl::StrCat("the autopilot would give '", request.name,
                     "' a vote: open a read replica without that option; nothing was changed"));
  }
  return absl::OkStatus();
}

void MembershipChange::Begin(uint64_t last, Actions& actions) {
  if (absl::Status allowed = CheckRequest(pending_->asked.request); !allowed.ok())
    return Answer(std::move(allowed), actions);
  std::vector<Member> replicas;
  for (const auto& [link, replica] : links_) replicas.push_back(replica);
  absl::StatusOr<ConfigurationChange> change = Decide(pending_->asked.request, current(), replicas);
  // The joining node may not have connected yet, so keep waiting.
  if (absl::IsUnavailable(change.status())) {
    pending_->waits_for = std::string(change.status().message());
    return;
  }
  if (!change.ok()) return Answer(change.status(), actions);
  pending_->waits_for = WaitsFor(*change, pending_->asked_at, last);
  if (!pending_->waits_for.empty()) return;
  pending_->begun = true;
  Append(std::move(change->target), last, actions);
}

void MembershipChange::FinishUpgrade(uint64_t last, MonoTime now, Actions& actions) {
  std::vector<std::string> reasons;
  for (const UpgradeHold& hold : UpgradeHolds(current(), Nodes(), now)) {
    if (!IsRollbackWindow(hold)) reasons.push_back(ToString(hold));
  }
  pending_->waits_for = absl::StrJoin(reasons, "; ");
  if (!reasons.empty()) return;
  if (current().protocol >= options_.protocol) return Answer(absl::OkStatus(), actions);
  pending_->begun = true;
  Upgrade(options_.protocol, last, actions);
}

void MembershipChange::Upgrade(uint32_t protocol, uint64_t last, Actions& actions) {
  actions.push_back(
      Report{.line = absl::StrCat("the upgrade is finished: the group now uses protocol ", protocol,
                                  ", and refuses nodes that do not know it")});
  Append(Upgraded(current(), protocol), last, actions);
}

std::vector<Follower> MembershipChange::Nodes() const {
  std::vector<Follower> nodes = {{{state_.name, options_.address, state_.id},
                                  options_.opened_with(),
                                  options_.protocol,
                                  options_.rollback_until}};
  for (const auto& [link, replica] : links_) nodes.push_back(replica);
  return nodes;
}

// Returns the reason why the change cannot begin yet, or "" if it can. A joining node must have
// caught up (protocol.md). The reachable members must also be able to commit the change, because no
// later record can be committed before it.
std::string MembershipChange::WaitsFor(const ConfigurationChange& change, uint64_t catch_up_to,
                                       uint64_t last) const {
  const auto holds = [&replicas = master_.replicas()](NodeId id, uint64_t index) {
    const auto it = replicas.find(id);
    return it != replicas.end() && it->second.linked && it->second.formed &&
           it->second.held >= index;
  };
  if (change.newcomer && !holds(change.newcomer, catch_up_to)) {
    return absl::StrCat("the joining node has not caught up: it holds the log up to ",
                        master_.HeldBy(change.newcomer), " of ", last);
  }
  const bool in_reach = change.target.IsCommitQuorum(
      [&](const Member& member) { return member.id == state_.id || holds(member.id, 0); });
  if (!in_reach) return "too few members are in reach to commit the change";
  return Uninformed(change.target, 0);
}

// Some members must receive the configuration `joint` before the change completes, because nodes
// that restart without a disk could otherwise elect them under the old member list (see
// MustBeInformed). Returns a message that names such a member if it is disconnected or lacks the
// log up to `index`. Otherwise returns "".
std::string MembershipChange::Uninformed(const Configuration& joint, uint64_t index) const {
  std::vector<Follower> informed = Nodes();
  std::erase_if(informed, [&](const Follower& node) {
    return node.id != state_.id && master_.HeldBy(node.id) < index;
  });
  const Member* const absent = MustBeInformed(joint, informed);
  if (absent == nullptr) return {};
  return absl::StrCat("'", absent->name,
                      "' would miss the change, and members that restart without a data_dir and "
                      "with their old list of members would then elect it. Start it, remove or "
                      "replace it first, or open another member of that list with join");
}

Policy MembershipChange::DuePolicy() const {
  std::vector<std::optional<Policy>> others;
  bool all_hold = true;
  for (const Member& voter : current().members) {
    if (voter.id == state_.id) continue;
    std::optional<Policy>& asked = others.emplace_back();
    for (const auto& [link, replica] : links_) {
      if (replica.id == voter.id) asked = replica.opened.policy;
    }
    all_hold &= master_.HeldBy(voter.id) >= state_.configurations.newest_index();
  }
  return NextPolicy(*current().policy, options_.policy, others, all_hold, options_.inherits_spared);
}

void MembershipChange::OnTick(uint64_t last, MonoTime now, Actions& actions) {
  const bool is_upgraded = current().protocol >= options_.protocol;
  holds_ = is_upgraded ? std::vector<UpgradeHold>() : UpgradeHolds(current(), Nodes(), now);
  if (pending_ || !IsStable()) return;
  if (const uint32_t due = DueProtocol(current(), options_.protocol, holds_);
      due != current().protocol)
    return Upgrade(due, last, actions);
  if (const Policy policy = DuePolicy(); policy != current().policy) {
    Configuration next = current();
    next.policy = policy;
    return Append(std::move(next), last, actions);
  }
  for (ConfigurationChange& change : autopilot_.Propose(current(), now)) {
    if (std::string why = RefusalToGrow(); change.target.joint() && !why.empty()) {
      if (!std::exchange(has_warned_of_refusal_, true))
        actions.push_back(Report{.warning = true, .line = std::move(why)});
      continue;
    }
    const uint64_t catch_up_to =
        change.newcomer ? master_.replicas().at(change.newcomer).caught_up_at : 0;
    if (WaitsFor(change, catch_up_to, last).empty())
      return Append(std::move(change.target), last, actions);
  }
}

// Persists the configuration, still without an index, and then appends it to the log. After a crash
// in between, recovery either finds the configuration in the log after `last`, or knows that it was
// never appended.
void MembershipChange::Append(Configuration configuration, uint64_t last, Actions& actions) {
  std::string record = EncodeConfiguration(configuration);
  if (configuration.version != current().version) {
    actions.push_back(Report{
        .line = absl::StrCat(configuration.joint() ? "changing the members to " : "members: ",
                             ToString(configuration), " (version ", configuration.version, ")")});
  }
  state_.appending = {last, std::move(configuration)};
  actions.push_back(Persist{state_});
  actions.push_back(AppendConfiguration{std::move(record)});
}

void MembershipChange::OnAppended(uint64_t index, MonoTime now, Actions& actions) {
  if (!state_.appending) return;
  const Configuration configuration = std::exchange(state_.appending, {})->configuration;
  if (index != 0) {
    // If this configuration makes the master the only member without a majority's consent, sync it
    // before anybody learns of it, so that a power failure cannot undo it.
    if (configuration.recovery != current().recovery) actions.push_back(SyncLog{});
    if (!current().Is(configuration.policy->mode)) mode_index_ = index;
    state_.configurations.Append(index, configuration);
    state_.configurations.Compact(options_.memory_only ? index : master_.local_durable());
    master_.SetConfiguration(configuration, now);
  }
  actions.push_back(Persist{state_});
}

void MembershipChange::Abandon(Actions& actions) {
  state_.appending.reset();
  if (!pending_) return;
  Answer(pending_->begun
             ? absl::DeadlineExceededError("this node lost its role in the middle of the change: "
                                           "whether it is made is decided by the next master")
             : absl::FailedPreconditionError("this node is no longer the master"),
         actions);
}

void MembershipChange::Answer(absl::Status status, Actions& actions) {
  actions.push_back(AnswerChange{pending_->asked.token, std::move(status)});
  pending_.reset();
}

}  // namespace vigil::replication
