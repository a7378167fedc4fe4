// What a write waits for: room before it is applied, and its Ack afterwards.
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "engine/base/back_pressure.h"
#include "vigil/write/writer.h"

namespace vigil {
// --- Before

void Writer::Count(const absl::Status& refused, const Goal& goal) {
  // As Forwarder::Takes().
  const bool forwards =
      options_.forwards && goal.timeout > absl::ZeroDuration();
  if (forwards && absl::IsFailedPrecondition(refused)) return;
  meter_.Refused(refused);
}

absl::StatusOr<Epoch> Writer::Admit(const Goal& goal, MonoTime deadline) {
  const WriteBounds& bounds = options_.bounds;
  std::optional<WaitMeter::Wait> wait;
  for (;;) {
    const uint64_t seen = replicator_.commit_moved().Seen();
    if (closed_) {
      return absl::CancelledError(
          "the node is being destroyed; nothing was applied");
    }
    const auto terms = replicator_.write_terms();
    absl::StatusOr<Epoch> epoch = CheckAck(goal.ack, terms);
    if (!epoch.ok()) {
      Count(epoch.status(), goal);
      return epoch;
    }
    if (terms.lacks_replicas) {
      meter_.RefusedForReplicas();
      return absl::UnavailableError(absl::StrCat(
          terms.good_replicas, " good replicas, ", terms.replicas_needed,
          " needed (min_replicas_to_write); nothing was applied"));
    }
    if (options_.refuses_when_isolated && replicator_.isolated()) {
      const absl::Status refused = absl::UnavailableError(
          "too few members are in reach (refuse_writes_when_isolated); nothing "
          "was applied");
      Count(refused, goal);
      return refused;
    }
    if (!bounds.any()) return epoch;
    // Reading the clock costs a write 3 % of its time.
    const MonoTime now =
        bounds.time > absl::ZeroDuration() ? clock_.Mono() : MonoTime{};
    const std::string reached = ReachedBound(Unreplicated(terms, now), bounds);
    if (reached.empty()) return epoch;
    const bool waits = goal.mode.room == OnFull::kAwait &&
                       bounds.then == OnUnreplicated::kWait;
    if (waits) replicator_.AskQuorum();
    if (waits && !wait.has_value() && clock_.Mono() < deadline)
      wait.emplace(meter_.delays());
    if (!waits || !replicator_.commit_moved().WaitPast(seen, deadline)) {
      meter_.RefusedForBound();
      return engine::BackPressureError(
          absl::StrCat(reached, "; nothing was applied"));
    }
  }
}

UnreplicatedStatus Writer::Unreplicated(const replication::WriteTerms& terms,
                                        MonoTime now) const {
  return UnreplicatedAt(terms.unreplicated, engine_.last_index(),
                        engine_.appended_bytes(), now);
}

UnreplicatedStatus Writer::unreplicated() const {
  const auto terms = replicator_.write_terms();
  return terms.epoch ? Unreplicated(terms, clock_.Mono())
                     : UnreplicatedStatus{};
}

absl::StatusOr<Epoch> Writer::CheckAck(Ack ack,
                                       const replication::WriteTerms& terms,
                                       uint64_t applied) const {
  // This comes first: unlike this node, the master may have a disk.
  if (!terms.epoch) {
    if (absl::Status health = engine_.health(); !health.ok()) return health;
    return not_master_();
  }
  const bool durable = ack == Ack::kDisk || ack == Ack::kQuorumDurable;
  if (durable && engine_.memory_only()) {
    return absl::InvalidArgumentError(
        absl::StrCat("ack is '", ToString(ack),
                     "' on a node without data_dir; allowed: kMemory, "
                     "kReplicas, kQuorum"));
  }
  if (ack == Ack::kDisk) {
    if (absl::Status disk = engine_.storage_health(); !disk.ok()) return disk;
  }
  if (ack.level == Ack::kReplicas) {
    const int replicas = replicator_.commit_point().replicas;
    if (ack.replicas < 1 || ack.replicas > replicas) {
      return absl::InvalidArgumentError(
          absl::StrCat("ack is '", ToString(ack), "'; the master has ",
                       replicas, " replicas in its group"));
    }
  }
  if (!IsQuorum(ack) || !replicator_.isolated()) return terms.epoch;
  const replication::CommitPoint group = replicator_.commit_point();
  if (applied != 0 && applied <= (durable ? group.durable : group.index))
    return terms.epoch;
  return absl::UnavailableError(absl::StrCat(
      "too few members are in reach for a quorum; ",
      applied == 0 ? "nothing was applied" : "the write may reach it later"));
}

// --- After

// A note is in the record, and whoever gave the note waits for that record.
bool Writer::WaitsForVerdict(const absl::Status& verdict, const Goal& goal) {
  return IsQuorum(goal.ack) && goal.mode.note == nullptr &&
         (absl::IsAborted(verdict) || absl::IsNotFound(verdict) ||
          absl::IsOutOfRange(verdict));
}

// The write changed nothing, because of the data that it found. With a quorum
// Ack, no failover may contradict this answer, and the data must not be older
// than what another master has acknowledged. If an empty record, appended now,
// is committed, both are true. Other Acks wait for the end of the log.
absl::StatusOr<uint64_t> Writer::IndexIfUnchanged(const Goal& goal,
                                                  MonoTime room_by) {
  if (goal.mode.note != nullptr && goal.mode.note->index != 0)
    return goal.mode.note->index;
  if (!IsQuorum(goal.ack)) return engine_.last_index();
  absl::StatusOr<uint64_t> index = engine_.AppendEmpty(room_by);
  if (!index.ok()) Count(index.status(), goal);
  if (absl::IsFailedPrecondition(index.status())) return not_master_();
  return index;
}

void Writer::Close() {
  closed_ = true;
  engine_.EndWrites();  // wakes the threads that wait for the disk
  replicator_.commit_moved().Notify();
}

WrittenOr<Receipt> Writer::Rejoin(uint64_t index, Ack ack,
                                  absl::Duration timeout) {
  const absl::StatusOr<Epoch> epoch = CheckAck(ack, replicator_.write_terms());
  if (!epoch.ok()) return epoch.status();
  return Written<Receipt>{.result = {},
                          .ack = AckOf(ack, *epoch, index),
                          .deadline = clock_.Mono() + timeout};
}

WrittenOr<Receipt> Writer::Wait(const Receipt& receipt, Ack ack,
                                absl::Duration timeout) {
  const absl::StatusOr<Epoch> epoch =
      CheckAck(ack, replicator_.write_terms(), receipt.index);
  if (!epoch.ok()) return epoch.status();
  if (epoch->number < receipt.epoch) {
    return absl::UnavailableError(absl::StrCat(
        "this node is master of epoch ", epoch->number, ", and epoch ",
        receipt.epoch, " has begun: it will follow the new master"));
  }
  // A later master answers for records of earlier epochs that its log has.
  if (epoch->number != receipt.epoch &&
      replicator_.log_facts().history.EpochAt(receipt.index).number !=
          receipt.epoch) {
    const replication::CommitPoint group = replicator_.commit_point();
    if (group.epoch != *epoch || group.index == 0) {
      return absl::UnavailableError(
          "the new master does not have this write, but has committed nothing "
          "yet, so another failover may bring it back; ask again");
    }
    return absl::AbortedError(
        absl::StrCat("this node is master of epoch ", epoch->number,
                     ", and does not have this write of epoch ", receipt.epoch,
                     ": it is lost"));
  }
  Written<Receipt> written{.result = receipt,
                           .ack = AckOf(ack, *epoch, receipt.index),
                           .deadline = clock_.Mono() + timeout};
  written.ack.receipt.epoch = receipt.epoch;
  return written;
}

PendingAck Writer::AckOf(Ack ack, const Epoch& epoch, uint64_t index,
                         bool hurries) {
  // After a failure of the disk, only writes with Ack::kDisk wait for it.
  const bool synced_anyway = options_.sync_all && !engine_.memory_only() &&
                             engine_.storage_health().ok();
  PendingAck pending{.epoch = epoch,
                     .receipt = {.epoch = epoch.number, .index = index},
                     .to_disk = ack == Ack::kDisk || synced_anyway};
  if (ack != Ack::kDisk) pending.to_group = ack;
  if (pending.to_disk) engine_.RequestSync(index);
  switch (pending.to_group.level) {
    case Ack::kMemory:
    case Ack::kDisk:
      break;
    case Ack::kReplicas:
      replicator_.AskHeld(index);
      break;
    case Ack::kQuorum:
      if (hurries) SendToQuorumNow();
      break;
    case Ack::kQuorumDurable:
      replicator_.AskDurable(index);
      engine_.RequestSync(index);
      break;
  }
  return pending;
}

AckProgress Writer::progress() const {
  const uint64_t durable = engine_.durable_index();
  return {.durable = durable,
          .group = replicator_.commit_point(),
          .health = engine_.health(),
          .disk = engine_.storage_health()};
}

absl::StatusOr<Receipt> Writer::AwaitAck(PendingAck ack, MonoTime deadline) {
  if (ack.reached()) return AnswerOf(ack);
  for (;;) {
    const bool to_disk = ack.to_disk;
    const auto turn = engine_.sync_waiters().TicketFor(ack.receipt.index);
    const uint64_t seen = replicator_.commit_moved().Seen();
    if (auto answer = Evaluate(ack, progress())) return *std::move(answer);
    if (ack.to_disk != to_disk) continue;  // synced: now wait for the group
    if (closed_) return Cancelled(ack);
    if (to_disk ? !engine_.sync_waiters().Await(turn, deadline)
                : !replicator_.commit_moved().WaitPast(seen, deadline,
                                                       ack.receipt.index)) {
      Note(ack, progress());
      return TimedOut(ack);
    }
  }
}

}  // namespace vigil
