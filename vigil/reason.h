// Reason: why a call was refused, for status codes that have several causes. The reasons below are
// grouped by status code. A word in capitals is the corresponding Redis error.
//
//   if (ReasonOf(set.status()) == Reason::kBackPressure) RetryLater();
#ifndef VIGIL_REASON_H_
#define VIGIL_REASON_H_

#include "absl/status/status.h"

#pragma GCC visibility push(default)
namespace vigil {

// These numbers are stored on disk and sent over the network, so they must not change.
enum class Reason {
  kNone = 0,  // The status is OK, or nothing is known beyond its code.
  // With kFailedPrecondition:
  kNotMaster = 1,  // This node is not the master (READONLY). MasterOf(status) may name it.
  kReadOnly = 2,   // A read_only transaction tried to write.
  // With kUnavailable:
  kNoReplicas = 3,  // There are fewer good replicas than min_replicas_to_write (NOREPLICAS).
  kNoQuorum = 4,    // The master reaches too few members.
  kLoading = 5,     // This node does not have its data yet (LOADING).
  // With kResourceExhausted:
  kOutOfMemory = 6,   // max_memory is reached, and eviction cannot help (OOM).
  kBackPressure = 7,  // The disk or the replicas are temporarily behind.
  // With kInvalidArgument:
  kNotAnInteger = 8,  // Increment found a value that is not an integer.
  kNotAFloat = 9,     // The value or the delta of IncrementFloat is not a number.
  kTooLarge = 10,     // A key, a value, a batch or a transaction exceeds its size limit.
  // The key has a different type than the operation needs (WRONGTYPE).
  kWrongType = 11,
  // With kUnavailable:
  // The store follows a Redis, and accepts no other writes (READONLY). See redis/follower.h.
  kExternalReplica = 12,
  // With kUnauthenticated:
  kWrongSecret = 13,  // Two nodes have no secret in common. Reported in PeerStatus.
  // With kUnavailable:
  kStale = 14,  // No quorum has confirmed this node's data within Options::max_staleness.
};

// Returns the reason attached to `status`. This also works for a write that was forwarded to the
// master.
Reason ReasonOf(const absl::Status& status);

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_REASON_H_
