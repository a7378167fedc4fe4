// Changes of members, as the master makes them:
//
//   asked ─▶ caught up? ─▶ joint appended ─▶ committed ─▶ final appended ─▶ committed
//            enough in reach?  in force at once              in force at once   └ answered
//
// A new master that finds a joint configuration in its log completes it in the
// same way, whoever asked for it. A new request waits until that is done.
//
// A node that lost its identity (it has a new disk, or none at all), and
// follows again under its old name and address, gets its place back without a
// request.
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "replication/core/replication_core.h"
#include "replication/protocol/change_request.h"

namespace vigil::replication {

void ReplicationCore::On(const ChangeAsked& event, MonoTime) {
  absl::Status refusal;
  if (!leader_) {
    refusal = absl::FailedPreconditionError("this node is not the master");
  } else if (change_.has_value()) {
    refusal = absl::UnavailableError(absl::StrCat(
        "another change is under way: ", ToString(change_->request),
        "; one at a time"));
  }
  if (!refusal.ok()) {
    actions_.push_back(AnswerChange{event.token, std::move(refusal)});
    return;
  }
  change_ = {.token = event.token,
             .request = event.request,
             .deadline = event.deadline,
             .asked_at = log_.last,
             .waits_for = {}};
}

void ReplicationCore::On(const ConfigurationAppended& event, MonoTime now) {
  if (!leader_ || !state_.appending.has_value()) return;
  const Configuration configuration =
      std::exchange(state_.appending, {})->configuration;
  if (event.index != 0) {
    state_.configurations.Append(event.index, configuration);
    leader_->SetConfiguration(configuration, now);
  }
  actions_.push_back(Persist{state_});
}

// The configuration is on disk before it is in the log, but without its index.
// After a crash in between, it is either found in the log after `after`, or was
// never appended.
void ReplicationCore::Append(Configuration configuration) {
  std::string record = EncodeConfiguration(configuration);
  actions_.push_back(Report{
      .line = absl::StrCat(
          configuration.joint() ? "changing the members to " : "members: ",
          ToString(configuration), " (version ", configuration.version, ")")});
  state_.appending = {log_.last, std::move(configuration)};
  actions_.push_back(Persist{state_});
  actions_.push_back(AppendConfiguration{std::move(record)});
}

void ReplicationCore::AdvanceChange(MonoTime now) {
  if (!leader_ || state_.appending.has_value()) return;
  const Configuration& present = configuration();
  const bool committed =
      leader_->commit() > 0 &&
      leader_->commit() >= state_.configurations.newest_index();
  if (committed && present.joint()) return Append(FinalOf(present));
  if (committed && change_.has_value()) {
    if (change_->begun) {
      AnswerChangeAsked(absl::OkStatus());
    } else if (now < change_->deadline) {
      BeginChange();
    }
  }
  if (change_.has_value() && now >= change_->deadline) {
    AnswerChangeAsked(
        change_->begun
            ? absl::DeadlineExceededError(
                  "the change is in the log, and not committed yet: it will "
                  "be made unless a failover takes it back")
            : absl::UnavailableError(change_->waits_for.empty()
                                         ? "the previous change is not done"
                                         : change_->waits_for));
  }
  if (!state_.appending.has_value() && committed && !present.joint() &&
      present.Find(state_.id) == nullptr) {
    StepDown("it is no longer a member");
  }
}

void ReplicationCore::BeginChange() {
  std::vector<Member> followers;
  for (const auto& [link, follower] : replica_links_)
    followers.push_back(follower);
  absl::StatusOr<Change> change =
      Decide(change_->request, configuration(), followers);
  // The newcomer may not follow yet.
  if (absl::IsUnavailable(change.status())) {
    change_->waits_for = std::string(change.status().message());
    return;
  }
  if (!change.ok()) return AnswerChangeAsked(change.status());
  change_->waits_for = WhyNotYet(*change, change_->asked_at);
  if (!change_->waits_for.empty()) return;
  change_->begun = true;
  Append(std::move(change->target));
}

// Why the change cannot begin yet; empty: it can. A newcomer must have caught
// up (protocol.md). And the members in reach must be able to commit the change:
// until it is committed, nothing else can be.
std::string ReplicationCore::WhyNotYet(const Change& change,
                                       uint64_t upto) const {
  const auto& replicas = leader_->replicas();
  const auto level = [&](NodeId id, uint64_t index) {
    const auto it = replicas.find(id);
    return it != replicas.end() && it->second.linked && it->second.formed &&
           it->second.held >= index;
  };
  if (change.newcomer && !level(change.newcomer, upto)) {
    const auto it = replicas.find(change.newcomer);
    const uint64_t held = it == replicas.end() ? 0 : it->second.held;
    return absl::StrCat(
        "the newcomer has not caught up: it holds the log up "
        "to ",
        held, " of ", log_.last);
  }
  const bool in_reach = change.target.IsCommitQuorum([&](const Member& member) {
    return member.id == state_.id || level(member.id, 0);
  });
  return in_reach ? "" : "too few members are in reach to commit the change";
}

// Gives nodes that lost their identity their places back. Name and address are
// enough to recognize them: two processes cannot share an address.
void ReplicationCore::TakeBackMembers() {
  if (change_.has_value() || state_.appending.has_value()) return;
  const Configuration& present = configuration();
  const uint64_t commit = leader_->commit();
  if (present.joint() || commit == 0 ||
      commit < state_.configurations.newest_index()) {
    return;
  }
  for (const auto& [link, follower] : replica_links_) {
    const auto lost_by_it = [&, &back = follower](const Member& member) {
      const auto old = leader_->replicas().find(member.id);
      return member.name == back.name && member.address == back.address &&
             member.id != back.id && member.id != state_.id &&
             (old == leader_->replicas().end() || !old->second.linked);
    };
    using Kind = ChangeRequest::Kind;
    ChangeRequest request{.name = follower.name, .newcomer = follower.name};
    if (absl::c_any_of(present.members, lost_by_it)) {
      request.kind = Kind::kReplace;
    } else if (absl::c_any_of(present.readers, lost_by_it)) {
      request.kind = Kind::kAddReader;
    } else {
      continue;
    }
    absl::StatusOr<Change> change = Decide(request, present, {follower});
    const uint64_t upto = leader_->replicas().at(follower.id).caught_up_at;
    if (change.ok() && WhyNotYet(*change, upto).empty())
      return Append(std::move(change->target));
  }
}

void ReplicationCore::AnswerChangeAsked(const absl::Status& status) {
  if (!change_.has_value()) return;
  actions_.push_back(AnswerChange{change_->token, status});
  change_.reset();
}

std::string ReplicationCore::change_waits_for() const {
  return change_.has_value() ? change_->waits_for : "";
}

}  // namespace vigil::replication
