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
  kNone,  // OK, or the code says all that is known
  // kFailedPrecondition
  kNotMaster,  // READONLY; MasterOf(status) may name the master
  kReadOnly,   // a write in a transaction that is read_only
  // kUnavailable
  kNoReplicas,  // NOREPLICAS: fewer than min_replicas_to_write
  kNoQuorum,    // the master reaches too few members
  kLoading,     // LOADING: this node does not have its data yet
  // kResourceExhausted
  kOutOfMemory,   // OOM: max_memory is reached, and eviction cannot help
  kBackPressure,  // the disk or the replicas are behind; soon over
  // kInvalidArgument
  kNotAnInteger,  // the value, for Increment
  kNotAFloat,     // the value or the delta, for IncrementFloat
  kTooLarge,      // a key, a value, or all changes of a batch or transaction
  kWrongType,  // WRONGTYPE: the key has another type than the operation needs
  // kUnavailable
  kExternalReplica,  // READONLY: the store follows a Redis (redis/follower.h)
  // kUnauthenticated
  kWrongSecret,  // of PeerStatus: two nodes have no secret in common
};

// Also of the error of a write that was forwarded to the master.
Reason ReasonOf(const absl::Status& status);

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_REASON_H_
