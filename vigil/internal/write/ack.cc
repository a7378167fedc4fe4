#include "vigil/internal/write/ack.h"

#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/command/command.h"
#include "vigil/internal/write/write_errors.h"
#include "vigil/operation.h"
#include "vigil/store.h"

namespace vigil {
namespace {

absl::Status Unreached(absl::Status why, const PendingAck& ack) {
  return ack.applied ? WithReceipt(std::move(why), ack.receipt) : why;
}

// Returns the error for a write that changed nothing, if the data that it saw did not become as
// durable as its Ack requires. The code is not kDeadlineExceeded, which would mean that the write
// may have been applied.
absl::Status Unconfirmed(const char* why) {
  return absl::UnavailableError(absl::StrCat(
      "nothing was applied because of the current data, but that result was not confirmed: ", why));
}

}  // namespace

int Holders(uint64_t index, const replication::CommitPoint& group) {
  int holders = 0;
  while (holders < group.replicas && group.held_by[static_cast<size_t>(holders)] >= index) {
    ++holders;
  }
  return holders;
}

std::string ToString(const Ack& ack) {
  if (internal::IsCombined(ack)) {
    return absl::StrCat(ToString(Ack(ack.level())), " and ",
                        ToString(Ack::Replicas(ack.replicas())));
  }
  switch (ack.level()) {
    case Ack::kMemory:
      return "kMemory";
    case Ack::kDisk:
      return "kDisk";
    case Ack::kReplicas:
      return absl::StrCat("kReplicas(", ack.replicas(), ")");
    case Ack::kQuorum:
      return "kQuorum";
    case Ack::kQuorumDurable:
      return "kQuorumDurable";
    case Ack::kDefault:
      return "kDefault";
    case Ack::kInSync:
      return "kInSync";
    case Ack::kInSyncDurable:
      return "kInSyncDurable";
  }
  return {};
}

size_t WatermarkOf(const PendingAck& ack) {
  if (ack.to_disk) return kDiskWatermark;
  if (ack.is_safe()) return kInSyncWatermark;
  if (ack.to_group.level() == Ack::kReplicas)
    return kReplicasWatermark + static_cast<size_t>(ack.to_group.replicas()) - 1;
  if (ack.to_group == Ack::kQuorumDurable) return kQuorumDurableWatermark;
  return ack.to_disks_if_any ? kQuorumStoredWatermark : kQuorumWatermark;
}

uint64_t IndexAt(size_t mark, const AckProgress& progress) {
  switch (mark) {
    case kDiskWatermark:
      return progress.durable;
    case kQuorumWatermark:
      return progress.group.index;
    case kQuorumDurableWatermark:
      return progress.group.durable;
    case kQuorumStoredWatermark:
      return progress.group.stored;
    case kInSyncWatermark:
      return progress.group.in_sync;
    default:
      return progress.group.held_by[mark - kReplicasWatermark];
  }
}

void UpdateAck(PendingAck& ack, const AckProgress& progress) {
  if (ack.reached() || progress.group.epoch != ack.epoch) return;
  const uint64_t index = ack.receipt.index;
  if (progress.group.in_sync >= index) ack.to_in_sync = false;
  if (ack.to_disk) {
    if (progress.durable < index) return;
    ack.to_disk = false;
    ack.receipt.reached = Ack::kDisk;
  }
  if (ack.is_safe()) return;
  const bool combined = ack.combined != Ack::kMemory;
  while (IndexAt(WatermarkOf(ack), progress) >= index) {
    ack.receipt.reached = std::exchange(ack.to_group, Ack::kMemory);
    if (!combined) return;
    if (ack.receipt.reached.level() == Ack::kReplicas) {
      ack.receipt.reached = ack.combined;
      return;
    }
    ack.to_group = Ack::Replicas(ack.combined.replicas());
  }
  // Record the weaker Ack that has been reached so far. If the write times out, the receipt in its
  // error reports that Ack.
  if (IsQuorum(ack.to_group) && progress.group.index >= index) ack.receipt.reached = Ack::kQuorum;
  if (const int holders = Holders(index, progress.group);
      ack.to_group.level() == Ack::kReplicas && holders > 0 && !combined) {
    ack.receipt.reached = Ack::Replicas(holders);
  }
}

std::optional<absl::StatusOr<Receipt>> Evaluate(PendingAck& ack, const AckProgress& progress) {
  if (progress.ended.group.epoch)
    UpdateAck(ack, {.durable = progress.ended.durable, .group = progress.ended.group});
  if (ack.reached()) return AnswerOf(ack);
  if (progress.group.epoch != ack.epoch) {
    if (ack.is_safe()) return AnswerOf(ack);
    if (!ack.applied && progress.health.ok()) return Unconfirmed("this node lost its role");
    // If the storage has failed, report that error, because it is why this node is no longer
    // master.
    return Unreached(
        progress.health.ok()
            ? absl::DeadlineExceededError(
                  "this node lost its role while the write waited: its outcome is unknown")
            : progress.health,
        ack);
  }
  UpdateAck(ack, progress);
  if (ack.reached()) return AnswerOf(ack);
  if (!progress.health.ok()) return Unreached(progress.health, ack);
  if (ack.to_disk && !progress.disk.ok()) return Unreached(progress.disk, ack);
  return std::nullopt;
}

absl::Status TimedOut(const PendingAck& ack) {
  const char* const why = ack.to_disk     ? "the disk did not sync it in time"
                          : ack.is_safe() ? "a replica that is in sync did not apply it in time"
                          : ack.to_group.level() == Ack::kReplicas
                              ? "too few replicas acknowledged in time"
                              : "the quorum did not acknowledge in time";
  if (!ack.applied) return Unconfirmed(why);
  return WithReceipt(
      absl::DeadlineExceededError(absl::StrCat(why, ": the outcome of the write is unknown")),
      ack.receipt);
}

absl::Status Cancelled(const PendingAck& ack) {
  return Unreached(absl::CancelledError(
                       ack.applied ? "the wait for the write was cancelled: its outcome is unknown"
                                   : "the wait for the write was cancelled; nothing was applied"),
                   ack);
}

bool HasMissedQuorum(Ack awaited, const absl::Status& status) {
  if (status.ok() || (!IsQuorum(awaited) && !internal::DependsOnOffer(awaited))) return false;
  const std::optional<Receipt> receipt = ReceiptOf(status);
  return receipt && !IsQuorum(receipt->reached);
}

}  // namespace vigil
