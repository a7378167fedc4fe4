// Decides when a write has reached its Ack, for blocking and asynchronous calls
// alike.
//
//   written ─▶ to_disk? ─durable >= index─▶ to_group? ─its mark >= index─▶ OK
//                 └─ another epoch, a failed storage ─┴──▶ outcome unknown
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
#include "replication/protocol/commit_point.h"
#include "replication/protocol/position.h"
#include "vigil/operation.h"

namespace vigil {

// How far this node's log has come, at one moment.
// Invariant: `durable` was read before `group`. It counts only if `group.epoch`
// is still the epoch of the write: in a later epoch it may belong to another
// log.
struct AckProgress {
  uint64_t durable = 0;
  replication::CommitPoint group;
  absl::Status health;  // not OK: the storage failed; writes are refused
  absl::Status disk;    // not OK: the disk failed; nothing more is synced
  // If this node is no longer master. A write may have reached its Ack just
  // before that, as all do in a handover, and its caller look only now.
  replication::EndedEpoch ended = {};
};

// A write that was decided and now waits for its Ack.
struct PendingAck {
  Epoch epoch;      // in which it was written
  Receipt receipt;  // with the Ack that it has reached so far
  // What it still waits for: the disk of this node; then the group (kReplicas,
  // kQuorum or kQuorumDurable; kMemory: nothing).
  bool to_disk = false;
  Ack to_group = Ack::kMemory;
  // The Ack that was asked for, if that is a combined one; otherwise kMemory. The write
  // waits for the level of a combined Ack first, and then for its replicas.
  Ack combined = Ack::kMemory;
  // False: the write changed nothing. Its errors then have no receipt, because
  // a receipt says that the write was applied.
  bool applied = true;
  // If this is an error, it is the answer once the Ack is reached.
  absl::Status verdict;

  bool reached() const { return !to_disk && to_group == Ack::kMemory; }
};

// How many replicas hold the record `index`.
int Holders(uint64_t index, const replication::CommitPoint& group);
// "kReplicas(2)", or "kQuorum and kReplicas(2)"
std::string ToString(const Ack& ack);

// The watermarks that a write can wait for. The wait ends when the watermark
// reaches the index of the write. They stand for: synced by this node; held by
// a quorum; synced by a quorum; and from kReplicasMark on, held by one replica,
// by two, ...
inline constexpr size_t kDiskMark = 0;
inline constexpr size_t kQuorumMark = 1;
inline constexpr size_t kQuorumDurableMark = 2;
inline constexpr size_t kReplicasMark = 3;
inline constexpr size_t kMarks =
    kReplicasMark + std::tuple_size_v<decltype(replication::CommitPoint::held_by)>;
// The watermark that the write waits for next. REQUIRES: !ack.reached().
size_t MarkOf(const PendingAck& ack);
uint64_t IndexAt(size_t mark, const AckProgress& progress);

// Updates the receipt and what the write still waits for. Does nothing if the
// epoch has changed.
void UpdateAck(PendingAck& ack, const AckProgress& progress);

// The answer to a write that has reached its Ack.
inline absl::StatusOr<Receipt> AnswerOf(const PendingAck& ack) {
  if (!ack.verdict.ok()) return ack.verdict;
  return ack.receipt;
}

// Calls UpdateAck(), and returns the answer, or nullopt if the write must go on
// waiting. An error carries the receipt of what was applied.
std::optional<absl::StatusOr<Receipt>> Evaluate(PendingAck& ack, const AckProgress& progress);

// The answers when a wait ends early: kDeadlineExceeded and kCancelled, with
// the receipt of what was applied. If nothing was applied, TimedOut() is
// kUnavailable.
absl::Status TimedOut(const PendingAck& ack);
absl::Status Cancelled(const PendingAck& ack);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_ACK_H_
