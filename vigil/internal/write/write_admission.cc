#include "vigil/internal/write/write_admission.h"

#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"
#include "vigil/internal/write/ack.h"

namespace vigil {
namespace {

constexpr char kAdviceForPair[] =
    ". A group of two needs both members: start the other one. If a witness runs, one member can "
    "go "
    "on alone after a restart with default_ack memory and max_staleness inf, but a failover then "
    "loses acknowledged writes";

}  // namespace

absl::StatusOr<Epoch> WriteAdmission::Admit(const Command& command, OnFull on_full,
                                            const Deadline& deadline, bool from_source) {
  const replication::WriteTerms terms = port_.write_terms();
  // Fast path: admit a write with Ack::kMemory at once if none of the conditions that could refuse
  // it holds.
  if (command.ack == Ack::kMemory && terms.epoch && !terms.lacks_replicas && !closed_ &&
      !suspended_ && has_fast_path_ && !has_bounds())
    return terms.epoch;
  return AdmitOrRefuse(command, on_full, deadline, from_source);
}

[[gnu::noinline]] absl::StatusOr<Epoch> WriteAdmission::AdmitOrRefuse(const Command& command,
                                                                      OnFull on_full,
                                                                      const Deadline& deadline,
                                                                      bool from_source) {
  if (options_.caches_only) {
    if (absl::Status s = CheckWriteOfCacheNode(command, options_.holds_state); !s.ok()) return s;
  }
  absl::StatusOr<Epoch> epoch = TryAdmit(command, from_source);
  const auto at_bound = [&] { return !epoch.ok() && engine::IsBackPressure(epoch.status()); };
  if (!at_bound()) return epoch;
  if (on_full == OnFull::kWait) {
    std::optional<WaitMeter::Wait> wait;
    if (clock_.Mono() < deadline.at()) wait.emplace(delays_);
    port_.AwaitCommits(deadline.at(), [&] {
      epoch = TryAdmit(command, from_source);
      if (!at_bound()) return true;
      port_.Want({.quorum = true});
      port_.Flush();
      return false;
    });
  }
  if (at_bound()) CountRefusal(&RefusedWrites::unreplicated);
  return epoch;
}

// Runs the checks once, without waiting. Counts every refusal except one at a max_unreplicated_
// bound, because the caller may still wait there and succeed.
absl::StatusOr<Epoch> WriteAdmission::TryAdmit(const Command& command, bool from_source) {
  if (closed_) {
    return absl::CancelledError("the node is being destroyed; nothing was applied");
  }
  replication::WriteTerms terms = port_.write_terms();
  terms.strict |= from_source;
  absl::StatusOr<Epoch> epoch = CheckAck(command.ack, terms, /*applied=*/0);
  if (!epoch.ok()) {
    Count(epoch.status(), command);
    return epoch;
  }
  if (absl::Status s = CheckLease(); !s.ok()) return s;
  if (options_.caches_only && command.rule == "lock.acquire") {
    const MutexLock lock(mu_);
    if (absl::Status s = lock_terms_.Check(command, clock_.Mono()); !s.ok()) return s;
  }
  // A master of version 0.8 gives the same answer.
  if (!terms.all_keep_intents && command.names_rule() && command.rule == "cache.guard")
    return absl::InvalidArgumentError("a node of the group does not know this operation");
  if (suspended_ && !from_source) {
    CountRefusal(&RefusedWrites::replicas);
    return engine::WithReason(Reason::kNoReplicas, absl::UnavailableError(absl::StrCat(
                                                       suspension(), "; nothing was applied")));
  }
  // Enforce min_replicas_to_write, unless this node replicates an external Redis server. Such a
  // node refuses all writes except that server's anyway, with a more helpful error.
  if (terms.lacks_replicas && !from_source &&
      engine_.external_replica_phase() == engine::ExternalReplicaPhase::kOff) {
    CountRefusal(&RefusedWrites::replicas);
    return engine::WithReason(Reason::kNoReplicas,
                              absl::UnavailableError(absl::StrCat(
                                  terms.good_replicas, " good replicas, ", terms.replicas_needed,
                                  " needed (min_replicas_to_write); nothing was applied")));
  }
  if (options_.refuses_when_isolated && port_.isolated()) {
    const absl::Status refused = engine::WithReason(
        Reason::kNoQuorum,
        absl::UnavailableError(
            "too few members are in reach (refuse_writes_when_isolated); nothing was applied"));
    Count(refused, command);
    return refused;
  }
  if (!has_bounds()) return epoch;
  const WriteBounds bounds = bounds_.Load();
  // Read the clock only if needed, because that takes 3% of the time of a write.
  const MonoTime now = bounds.time > absl::ZeroDuration() ? clock_.Mono() : MonoTime{};
  const std::string reached = ReachedBound(Unreplicated(terms, now), bounds);
  if (reached.empty()) return epoch;
  return engine::BackPressureError(absl::StrCat(reached, "; nothing was applied"));
}

absl::StatusOr<Epoch> WriteAdmission::CheckAck(Ack ack, const replication::WriteTerms& terms,
                                               uint64_t applied) const {
  // Check the role before the Ack, so that a replica without a disk forwards a durable write
  // instead of rejecting it. The master may have a disk.
  if (!terms.epoch) {
    if (absl::Status health = engine_.health(); !health.ok()) return health;
    return port_.NotMaster();
  }
  const Ack::Level level = internal::DurabilityOf(ack);
  const bool durable = internal::AwaitsDisk(ack);
  if (durable && engine_.memory_only()) {
    return absl::InvalidArgumentError(absl::StrCat(
        "ack is '", ToString(ack),
        "' on a node without data_dir; allowed: kMemory, kReplicas, kQuorum, kInSync"));
  }
  if (level == Ack::kDisk) {
    if (absl::Status disk = engine_.storage_health(); !disk.ok()) return disk;
  }
  if (level == Ack::kReplicas || internal::IsCombined(ack)) {
    const replication::CommitPoint point = port_.commit_point();
    const int replicas = point.replicas;
    if (ack.replicas() < 1 || ack.replicas() > replicas) {
      // If this node has lost the master role since `terms` was read, report that instead of an
      // invalid number of replicas.
      if (point.epoch != terms.epoch) return port_.NotMaster();
      return absl::InvalidArgumentError(absl::StrCat(
          "ack is '", ToString(ack), "'; the master has ", replicas, " replicas in its group"));
    }
  }
  if (IsQuorum(ack) && !terms.strict) {
    return absl::InvalidArgumentError(
        "this group lets one node take over, so it cannot keep a quorum Ack; nothing was applied. "
        "Restart all members with a strict sentinel.failover_mode (vigil-server: with write-ack "
        "quorum)");
  }
  if (!IsQuorum(ack) || !port_.isolated()) return terms.epoch;
  const replication::CommitPoint group = port_.commit_point();
  const uint64_t reached = durable                           ? group.durable
                           : internal::AwaitsDisksIfAny(ack) ? group.stored
                                                             : group.index;
  if (applied != 0 && applied <= reached) return terms.epoch;
  return engine::WithReason(
      Reason::kNoQuorum,
      absl::UnavailableError(
          absl::StrCat("too few members are in reach for a quorum; ",
                       applied == 0 ? "nothing was applied" : "the write may reach it later",
                       group.replicas == 1 && internal::AwaitsInSync(ack) ? kAdviceForPair : "")));
}

absl::Status WriteAdmission::CheckTimeout(Ack ack, absl::Duration timeout) const {
  if (ack != internal::kOfferedAck || timeout > absl::ZeroDuration()) return absl::OkStatus();
  const Ack settled = offer();
  if (settled == Ack::kMemory) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "timeout is ", absl::FormatDuration(timeout), ", but the default Ack has to wait (",
      ToString(settled), "); nothing was applied. Allow some time, or name Ack::kMemory"));
}

Ack WriteAdmission::offer() const {
  const Ack offer = offer_;
  return IsQuorum(offer) && !port_.write_terms().strict ? Ack::kMemory : offer;
}

absl::Status WriteAdmission::CheckLease() const {
  if (!options_.has_lease || options_.has_lease()) return absl::OkStatus();
  return engine::WithReason(
      Reason::kNoQuorum,
      absl::UnavailableError("the lease of this node's group has ended; nothing was applied"));
}

void WriteAdmission::SetLockTerms(const LockTerms& terms) {
  const MutexLock lock(mu_);
  lock_terms_ = terms;
}

bool WriteAdmission::AdmitsFills() const {
  const replication::WriteTerms terms = port_.write_terms();
  if (suspended_ || terms.lacks_replicas || port_.isolated()) return false;
  if (!has_bounds()) return true;
  const WriteBounds bounds = bounds_.Load();
  return ReachedBound(Unreplicated(terms, clock_.Mono()), {(bounds.bytes + 1) / 2, bounds.time / 2})
      .empty();
}

uint64_t WriteAdmission::RoomForFills() const {
  if (!AdmitsFills()) return 0;
  const replication::CommitPoint group = port_.commit_point();
  // The only voter commits by itself, and does so only now and then.
  if (group.replicas == 0) return UINT64_MAX;
  return group.fill_window - std::min(unreplicated().bytes, group.fill_window);
}

void WriteAdmission::CountDeferredFillBatch() {
  const MutexLock lock(mu_);
  ++deferred_fill_batches_;
}

void WriteAdmission::Count(const absl::Status& refusal, const Command& command) {
  // Do not count a write that will be forwarded to the master. This condition must match
  // Forwarder::Takes().
  const bool forwards = options_.forwards && command.timeout > absl::ZeroDuration();
  if (forwards && absl::IsFailedPrecondition(refusal)) return;
  // Count only these three codes. Any other code either means an invalid write or is counted by the
  // engine.
  if (absl::IsFailedPrecondition(refusal)) CountRefusal(&RefusedWrites::not_master);
  if (absl::IsUnavailable(refusal)) CountRefusal(&RefusedWrites::quorum);
  if (absl::IsInternal(refusal)) CountRefusal(&RefusedWrites::storage);
}

void WriteAdmission::Suspend(std::string reason) {
  const MutexLock lock(mu_);
  suspended_ = !reason.empty();
  suspension_ = std::move(reason);
}

std::string WriteAdmission::suspension() const {
  const MutexLock lock(mu_);
  return suspension_;
}

void WriteAdmission::CountRefusal(uint64_t RefusedWrites::*reason) {
  const MutexLock lock(mu_);
  ++(refused_.*reason);
}

BackPressureStatus WriteAdmission::back_pressure(const BackPressureStatus& of_engine) const {
  BackPressureStatus all = of_engine;
  delays_.waits().AddTo(all);
  const MutexLock lock(mu_);
  all.refused = refused_;
  all.deferred_fill_batches = deferred_fill_batches_;
  all.refused.memory = of_engine.refused.memory;
  all.refused.log_full = of_engine.refused.log_full;
  return all;
}

UnreplicatedStatus WriteAdmission::Unreplicated(const replication::WriteTerms& terms,
                                                MonoTime now) const {
  return UnreplicatedAt(terms.unreplicated, engine_.last_index(), engine_.appended_bytes(), now);
}

UnreplicatedStatus WriteAdmission::unreplicated() const {
  const auto terms = port_.write_terms();
  return terms.epoch ? Unreplicated(terms, clock_.Mono()) : UnreplicatedStatus{};
}

}  // namespace vigil
