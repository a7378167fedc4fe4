// Decides when a write has "reached its Ack", that is, when it is as durable and as widely
// replicated as its caller asked for. Used by blocking and asynchronous calls alike.
//
//   1. If PendingAck::to_disk is set, the write waits until this node has synced its record.
//   2. If PendingAck::to_group requires replication, the write then waits until enough members have
//      its record.
//   3. If PendingAck::to_in_sync is set, the write then waits until every in-sync replica has
//      applied its record.
//
// If the epoch changes or the storage fails during the first two waits, the write's outcome is
// unknown. The third wait ends with the epoch, because the set of in-sync replicas does.
//
// Pure: no thread, lock or clock.
#ifndef VIGIL_INTERNAL_WRITE_ACK_H_
#define VIGIL_INTERNAL_WRITE_ACK_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <tuple>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/command/acks.h"
#include "replication/protocol/commit_point.h"
#include "replication/protocol/position.h"
#include "vigil/operation.h"

namespace vigil {

// A snapshot of how far this node's log has been synced and replicated.
// Invariant: `durable` was read before `group`. `durable` applies to a write only if `group.epoch`
// is still the write's epoch, because in a later epoch the index may refer to different records.
struct AckProgress {
  uint64_t durable = 0;
  replication::CommitPoint group;
  absl::Status health;  // If not OK, the storage has failed and writes are refused.
  absl::Status disk;    // If not OK, the disk has failed and nothing more is synced.
  // If this node is no longer master, the progress at the end of its epoch. A write may reach its
  // Ack just before the epoch ends, and its caller may check only afterwards. This field lets such
  // a write still succeed. That is the normal case in a handover.
  replication::EndedEpoch ended = {};
};

// A write that the master has executed and that now waits for its Ack.
struct PendingAck {
  Epoch epoch;      // The epoch in which the write was executed.
  Receipt receipt;  // `receipt.reached` is the Ack that the write has reached so far.
  // What the write still waits for: first this node's disk, then the group. `to_group` is
  // kReplicas, kQuorum or kQuorumDurable, or kMemory if the write needs nothing from the group.
  bool to_disk = false;
  Ack to_group = Ack::kMemory;
  // If true, kQuorum counts a member with a directory only once it has synced the record.
  bool to_disks_if_any = false;
  // The requested Ack if it combines a level with a number of replicas, and kMemory otherwise. The
  // write waits for the level first, and then for the replicas.
  Ack combined = Ack::kMemory;
  // False if the write changed nothing. Its errors then carry no receipt, because a receipt means
  // that the write was applied.
  bool applied = true;
  bool to_in_sync = false;      // True while the write must wait for the in-sync replicas.
  bool is_in_sync_ack = false;  // True for kInSync and kInSyncDurable, also after the wait.
  // If not OK, the caller receives this error once the Ack is reached.
  absl::Status result_status;

  bool is_safe() const { return !to_disk && to_group == Ack::kMemory; }
  bool reached() const { return is_safe() && !to_in_sync; }
};

// Returns the number of replicas that hold the record `index`.
int Holders(uint64_t index, const replication::CommitPoint& group);
// Returns text such as "kReplicas(2)" or "kQuorum and kReplicas(2)".
std::string ToString(const Ack& ack);

// The watermarks that a write can wait for. The wait ends when the watermark reaches the index of
// the write. Each watermark is the highest index that is:
//   kDiskWatermark            synced by this node
//   kQuorumWatermark          held by a quorum
//   kQuorumDurableWatermark   synced by a quorum
//   kQuorumStoredWatermark    held by a quorum, and synced by those of it that have a directory
//   kInSyncWatermark          applied by every in-sync replica
//   kReplicasWatermark + n    held by n + 1 replicas
inline constexpr size_t kDiskWatermark = 0;
inline constexpr size_t kQuorumWatermark = 1;
inline constexpr size_t kQuorumDurableWatermark = 2;
inline constexpr size_t kQuorumStoredWatermark = 3;
inline constexpr size_t kInSyncWatermark = 4;
inline constexpr size_t kReplicasWatermark = 5;
inline constexpr size_t kWatermarks =
    kReplicasWatermark + std::tuple_size_v<decltype(replication::CommitPoint::held_by)>;
// Returns the watermark that the write waits for next. REQUIRES: !ack.reached().
size_t WatermarkOf(const PendingAck& ack);
uint64_t IndexAt(size_t mark, const AckProgress& progress);

// Updates the receipt and what the write still waits for. Does nothing if the epoch has changed.
void UpdateAck(PendingAck& ack, const AckProgress& progress);

// Returns the result of a write that has reached its Ack.
inline absl::StatusOr<Receipt> AnswerOf(const PendingAck& ack) {
  if (!ack.result_status.ok()) return ack.result_status;
  return Receipt(ack.receipt, internal::WithInSync(ack.receipt.reached, ack.is_in_sync_ack));
}

// Calls UpdateAck() and returns the result of the write, or nullopt if the write must keep waiting.
// If the write was applied, an error carries its receipt.
std::optional<absl::StatusOr<Receipt>> Evaluate(PendingAck& ack, const AckProgress& progress);

// These return the error for a wait that ends early: kDeadlineExceeded and kCancelled. If the write
// was applied, the error carries its receipt. If nothing was applied, TimedOut() returns
// kUnavailable.
absl::Status TimedOut(const PendingAck& ack);
absl::Status Cancelled(const PendingAck& ack);

// Returns true if `status` ends a write that was applied, and has waited for a quorum in vain.
// `awaited` is the write's Ack, or PendingAck::to_group.
bool HasMissedQuorum(Ack awaited, const absl::Status& status);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_ACK_H_
