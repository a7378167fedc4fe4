// Reason: why a call was refused, where its status code leaves that open. Each is
// given with its code, and with the error that Redis has for it.
//
//   if (ReasonOf(set.status()) == Reason::kBackPressure) RetryLater();
#ifndef VIGIL_REASON_H_
#define VIGIL_REASON_H_

#include "absl/status/status.h"

#pragma GCC visibility push(default)
namespace vigil {

// The numbers are stored, and sent over the wire.
enum class Reason {
  kNone = 0,  // OK, or the code says all that is known
  // kFailedPrecondition
  kNotMaster = 1,  // READONLY; MasterOf(status) may name the master
  kReadOnly = 2,   // a write in a transaction that is read_only
  // kUnavailable
  kNoReplicas = 3,  // NOREPLICAS: fewer than min_replicas_to_write
  kNoQuorum = 4,    // the master reaches too few members
  kLoading = 5,     // LOADING: this node does not have its data yet
  // kResourceExhausted
  kOutOfMemory = 6,   // OOM: max_memory is reached, and eviction cannot help
  kBackPressure = 7,  // the disk or the replicas are behind; soon over
  // kInvalidArgument
  kNotAnInteger = 8,  // the value, for Increment
  kNotAFloat = 9,     // the value or the delta, for IncrementFloat
  kTooLarge = 10,     // a key, a value, or all changes of a batch or transaction
  // WRONGTYPE: the key has another type than the operation needs
  kWrongType = 11,
  // kUnavailable
  // READONLY: the store follows a Redis (redis/follower.h)
  kExternalReplica = 12,
  // kUnauthenticated
  kWrongSecret = 13,  // of PeerStatus: two nodes have no secret in common
};

// Also of the error of a write that was forwarded to the master.
Reason ReasonOf(const absl::Status& status);

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_REASON_H_
