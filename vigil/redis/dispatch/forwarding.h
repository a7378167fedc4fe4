// Forwards the commands of a replica's clients to the master. The commands travel as a call of one
// procedure (a named transaction), which every port registers on its node.
//
//   1. The replica sends the commands and the versions of the watched keys with Async::Call.
//   2. The master runs the commands in RunForwarded().
//   3. The replica gets back the commands' replies and effects.
//
// The client's ACL permissions on the replica apply, and are sent with the commands. If the master
// cannot run the commands, the replica falls back to RunWaiting (runner.h).
#ifndef VIGIL_REDIS_DISPATCH_FORWARDING_H_
#define VIGIL_REDIS_DISPATCH_FORWARDING_H_

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/node.h"
#include "vigil/redis/dispatch/runner.h"

namespace vigil::redis {

// --- On the replica.

// Sends `job` to the master, and calls `done` with the answer. Returns nullopt, and never calls
// `done`, if nothing was sent. Otherwise returns an operation that the caller must cancel if the
// client disconnects, so that a pending pop does not remove an element that nobody will receive.
// Cancelling has no effect on a job that cannot pop.
std::optional<AsyncOperation> Forward(OwnedRun& job, Ack ack, absl::Duration timeout,
                                      Done<CallResult> done);
// Stores the master's answer in `job`, as if the job had run locally. Returns nullopt if the master
// could not run the job and applied nothing.
std::optional<RunResult> TakeAnswer(OwnedRun& job, const absl::StatusOr<CallResult>& called);

// --- On the master.

// Registers the procedure on the node. Does nothing if another port of the node has registered it.
// REQUIRES: the table of `service` is filled.
Subscription ServeReplicas(Service& service);
// Implements the procedure. `request` is validated, so arbitrary bytes are safe.
absl::StatusOr<std::string> RunForwarded(Service& service, Transaction& data,
                                         std::string_view request);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_DISPATCH_FORWARDING_H_
