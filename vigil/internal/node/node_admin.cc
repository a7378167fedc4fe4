#include "vigil/internal/node/node_admin.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace vigil {

absl::Status NodeAdminImpl::Change(const replication::ChangeRequest& request,
                                   Duration timeout) {
  if (guard_.refuses()) return guard_.Refusal();
  return parts_.member_changes->Make(request, timeout);
}

absl::Status NodeAdminImpl::Failover(const std::string& target,
                                     Duration timeout) {
  if (guard_.refuses()) return guard_.Refusal();
  if (parts_.handovers) return parts_.handovers->Failover(target, timeout);
  return absl::FailedPreconditionError(
      "a private store has no other member to hand over to; nothing was "
      "changed");
}

absl::StatusOr<RecoveryReport> NodeAdminImpl::Recover(
    const RecoverOptions& options) {
  if (guard_.refuses()) return guard_.Refusal();
  if (!parts_.monitor) {
    return absl::FailedPreconditionError(
        "a private store has no group to recover; nothing was changed");
  }
  const MonoTime deadline =
      parts_.clock.Mono() + std::clamp<absl::Duration>(options.timeout,
                                                       absl::ZeroDuration(),
                                                       absl::Hours(24));
  const auto plan = parts_.monitor->PlanRecovery(deadline);
  if (!plan.ok()) return plan.status();
  RecoveryReport report{.lost = plan->lost,
                        .master = plan->master,
                        .epoch = plan->position.epoch.number,
                        .index = plan->position.index,
                        .possible_loss = plan->possible_loss};
  for (const replication::Member& member : plan->survivors)
    report.survivors.push_back(member.name);
  if (const std::optional<RecoveryReport>& agreed = options.confirmed;
      agreed && (report.survivors != agreed->survivors ||
                 std::pair(report.epoch, report.index) <
                     std::pair(agreed->epoch, agreed->index))) {
    return absl::AbortedError(
        "the survivors or their data have changed since the dry run; nothing "
        "was changed; look at a new one");
  }
  if (options.dry_run) return report;
  const absl::StatusOr<std::string> master =
      parts_.monitor->Recover(*plan, deadline);
  if (!master.ok()) return master.status();
  report.master = *master;
  return report;
}

absl::Status NodeAdminImpl::TakeOver(Duration timeout) {
  if (guard_.refuses()) return guard_.Refusal();
  const Options options = GetOptions();
  if (!options.autopilot || !options.sentinel.unclean_election_after) {
    return absl::FailedPreconditionError(
        "a takeover needs the options autopilot and unclean_election_after; "
        "use Failover or Recover");
  }
  return parts_.monitor->TakeOver(
      parts_.clock.Mono() + std::clamp<absl::Duration>(timeout,
                                                       absl::ZeroDuration(),
                                                       absl::Hours(24)));
}

absl::Status NodeAdminImpl::SetOptions(const OptionChanges& changes) {
  if (guard_.refuses()) return guard_.Refusal();
  const absl::StatusOr<bool> must_save = parts_.live_options->Set(
      changes, parts_.replicator->view().configuration.size());
  if (!must_save.ok() || !*must_save) return must_save.status();
  return parts_.memory_limit->AwaitSaved();
}

absl::Status NodeAdminImpl::UpdateSecurity(const SecurityOptions& security,
                                           Duration timeout) {
  if (guard_.refuses()) return guard_.Refusal();
  return parts_.security->Update(security, Limit::In(timeout));
}

absl::Status NodeAdminImpl::Backup(const std::string& dir,
                                   const WorkOptions& options) {
  if (guard_.refuses()) return guard_.Refusal();
  return parts_.backups->MakeNow(dir,
                                 Limit::In(options.timeout, options.cancel));
}

absl::Status NodeAdminImpl::Checkpoint(const WorkOptions& options) {
  if (guard_.refuses()) return guard_.Refusal();
  return parts_.backups->Checkpoint(*parts_.engine,
                                    Limit::In(options.timeout, options.cancel));
}

Options NodeAdminImpl::GetOptions() const {
  return guard_.forked() ? Options{} : *parts_.live_options->get();
}

absl::Status NodeAdminImpl::ConfigSet(const OptionTexts& options) {
  const absl::StatusOr<OptionChanges> changes = ParseOptions(options);
  return changes.ok() ? SetOptions(*changes) : changes.status();
}

absl::StatusOr<OptionTexts> NodeAdminImpl::ConfigGet() const {
  if (guard_.forked()) return guard_.Refusal();
  return FormatOptions(GetOptions());
}

}  // namespace vigil
