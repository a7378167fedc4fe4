#include "vigil/internal/node/node_admin.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <stop_token>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/command/duration_check.h"
#include "vigil/internal/config/layer_options.h"
#include "vigil/internal/config/validation.h"
#include "vigil/internal/hooks.h"
#include "vigil/internal/tasks/deadline_timer.h"
#include "vigil/internal/tasks/one_shot.h"

namespace vigil {

absl::Status NodeAdminImpl::Change(const replication::ChangeRequest& request, Duration timeout) {
  if (guard_.refuses()) return guard_.Refusal();
  if (absl::Status s = internal::CheckDuration("timeout", timeout); !s.ok()) return s;
  const std::stop_token closing = parts_.closing.get_token();
  if (closing.stop_requested())
    return absl::CancelledError("the node is being destroyed; nothing was changed");
  if (parts_.options.is_private() && request.kind != Kind::kRetain &&
      request.kind != Kind::kFinishUpgrade) {
    return absl::FailedPreconditionError(
        "a private store has no address and no other members; nothing was changed. Open its "
        "data_dir with a group, a node_id and itself in members, and the new node with join");
  }
  if (request.kind == Kind::kMove) {
    if (absl::Status s = ValidateAddress("address", request.address); !s.ok()) return s;
  }
  const MonoTime deadline = DeadlineIn(timeout);
  const auto answer = std::make_shared<OneShot<absl::Status>>();
  parts_.replicator->ChangeMembers(
      request, deadline, [answer, &parts = parts_](const absl::Status& made) {
        answer->Set(absl::IsFailedPrecondition(made) ? parts.NotMaster() : made);
      });
  // The node may be destroyed during this wait, so the code below must not use any member.
  if (answer->Await({deadline + DeadlineTimer::kGrace, closing})) return answer->Get();
  if (closing.stop_requested()) {
    return absl::CancelledError(
        "the node is being destroyed; it is unknown whether the change was made");
  }
  return absl::DeadlineExceededError(
      "no answer came in time, perhaps because the disk hangs; it is unknown whether the change "
      "was made");
}

MonoTime NodeAdminImpl::DeadlineIn(absl::Duration timeout) const {
  return parts_.clock.Mono() + std::clamp(timeout, absl::ZeroDuration(), absl::Hours(24));
}

absl::Status NodeAdminImpl::Failover(const std::string& target, Duration timeout) {
  if (guard_.refuses()) return guard_.Refusal();
  if (absl::Status s = internal::CheckDuration("timeout", timeout); !s.ok()) return s;
  if (parts_.handovers)
    return parts_.handovers->Failover(target, timeout, parts_.closing.get_token());
  return absl::FailedPreconditionError(
      "a private store has no other member to hand over to; nothing was changed");
}

absl::StatusOr<RecoveryReport> NodeAdminImpl::Recover(const RecoverOptions& options) {
  if (guard_.refuses()) return guard_.Refusal();
  if (parts_.owner) {
    return absl::InvalidArgumentError(
        "CacheNodes without a quorum found a new group by themselves; nothing was changed");
  }
  if (!parts_.monitor) {
    return absl::FailedPreconditionError(
        "a private store has no group to recover; nothing was changed");
  }
  const MonoTime deadline = DeadlineIn(options.timeout);
  const auto plan = parts_.monitor->PlanRecovery(deadline);
  if (!plan.ok()) return plan.status();
  RecoveryReport report{.lost = plan->lost,
                        .master = plan->master,
                        .epoch = plan->position.epoch.number,
                        .index = plan->position.index,
                        .possible_loss = plan->possible_loss};
  for (const replication::Member& member : plan->survivors) report.survivors.push_back(member.name);
  if (const std::optional<RecoveryReport>& agreed = options.confirmed;
      agreed && (report.survivors != agreed->survivors ||
                 std::pair(report.epoch, report.index) < std::pair(agreed->epoch, agreed->index))) {
    return absl::AbortedError(
        "the survivors or their data have changed since the dry run; nothing was changed; look at "
        "a new one");
  }
  if (options.dry_run) return report;
  const absl::StatusOr<std::string> master = parts_.monitor->Recover(*plan, deadline);
  if (!master.ok()) return master.status();
  report.master = *master;
  return report;
}

absl::StatusOr<CheckReport> NodeAdminImpl::Check(const TaskOptions& options) {
  if (guard_.refuses()) return guard_.Refusal();
  if (absl::Status s = internal::CheckDuration("timeout", options.timeout); !s.ok()) return s;
  const auto answer = std::make_shared<OneShot<absl::StatusOr<CheckReport>>>();
  const std::stop_callback on_close(parts_.closing.get_token(), [answer] {
    answer->Set(absl::CancelledError("the node is being destroyed"));
  });
  const Limit limit = Limit::In(options.timeout, options.cancel);
  if (absl::Status s = limit.Check(); !s.ok()) return s;
  parts_.replicator->Check([answer, &parts = parts_](const auto& report) {
    answer->Set(absl::IsFailedPrecondition(report.status()) ? parts.NotMaster() : report);
  });
  // The node may be destroyed during this wait, so the code below must not use any member.
  if (answer->Await(limit)) return answer->Get();
  return limit.Check();
}

absl::Status NodeAdminImpl::TakeOver(Duration timeout) {
  if (guard_.refuses()) return guard_.Refusal();
  if (absl::Status s = internal::CheckDuration("timeout", timeout); !s.ok()) return s;
  const replication::Configuration group = parts_.replicator->view().configuration;
  if (parts_.options.sentinel.failover_mode == FailoverMode::kStrict ||
      (group.policy && !group.Is(replication::Mode::kAvailable))) {
    return absl::FailedPreconditionError(
        "a takeover needs the available mode, which all members must request by "
        "sentinel.failover_mode; use Failover or Recover");
  }
  return parts_.monitor->TakeOver(DeadlineIn(timeout));
}

absl::Status NodeAdminImpl::SetOptions(const OptionChanges& changes) {
  if (guard_.refuses()) return guard_.Refusal();
  if (parts_.owner) {
    return absl::InvalidArgumentError(
        "a CacheNode keeps the options that it was opened with; nothing was changed. Deploy "
        "replicas with the new options");
  }
  const replication::MemberView own = parts_.replicator->view();
  const absl::Status set = parts_.live_options->Set(changes, own.configuration.size());
  if (!set.ok() || own.role != replication::Role::kMaster ||
      !(changes.max_memory || changes.eviction))
    return set;
  const replication::Policy asked = PolicyOf(GetOptions(), parts_.options);
  replication::ChangeRequest request{.kind = Kind::kRetain};
  if (changes.max_memory) request.max_memory = asked.max_memory;
  if (changes.eviction) request.spared = asked.spared;
  const absl::Status recorded = Change(request, absl::Seconds(10));
  if (recorded.ok()) return recorded;
  return absl::DeadlineExceededError(
      absl::StrCat("this node has the new options, but the group may keep its former max_memory "
                   "and eviction; set them again: ",
                   recorded.message()));
}

absl::Status NodeAdminImpl::UpdateSecurity(const SecurityOptions& security, Duration timeout) {
  if (guard_.refuses()) return guard_.Refusal();
  if (absl::Status s = internal::CheckDuration("timeout", timeout); !s.ok()) return s;
  if (parts_.network != nullptr) {
    if (absl::Status s = parts_.network->CheckProtectedMode(security); !s.ok()) return s;
  }
  return parts_.security->Update(security, Limit::In(timeout));
}

absl::Status NodeAdminImpl::Checkpoint(const TaskOptions& options) {
  if (guard_.refuses()) return guard_.Refusal();
  if (absl::Status s = internal::CheckDuration("timeout", options.timeout); !s.ok()) return s;
  engine::Engine& engine = *parts_.engine;
  if (engine.memory_only()) {
    return absl::FailedPreconditionError(
        "a node without data_dir has no disk to write a checkpoint to");
  }
  return parts_.checkpoints.Do(Limit::In(options.timeout, options.cancel), [&engine](const Limit&) {
    const absl::Status written = engine.Checkpoint();
    return written.ok() ? engine.Sync() : written;
  });
}

absl::Status NodeAdminImpl::SyncLog(const TaskOptions& options) {
  if (guard_.refuses()) return guard_.Refusal();
  if (absl::Status s = internal::CheckDuration("timeout", options.timeout); !s.ok()) return s;
  engine::Engine& engine = *parts_.engine;
  if (engine.memory_only())
    return absl::FailedPreconditionError("a node without data_dir has no disk to sync");
  return parts_.syncs.Do(Limit::In(options.timeout, options.cancel),
                         [&engine](const Limit&) { return engine.Sync(); });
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
  Options shown = WithLimits(GetOptions(), ToLimitsInForce(parts_.engine->limits()));
  shown.eviction = parts_.engine->eviction();
  return FormatOptions(shown);
}

}  // namespace vigil
