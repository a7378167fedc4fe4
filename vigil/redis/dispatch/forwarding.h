// How the commands of a replica's clients run on the master: as one procedure, which every
// port registers on its node.
//
//   replica   commands, versions of watched keys ─▶ Async::Call ─▶ replies, effects
//   master                       RunForwarded: CommandQueue::RunWithin
//
// The client's rights are those that it has on the replica, and travel with its commands.
// Whatever cannot run there is left to RunWaiting (runner.h).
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

// Returns what to cancel if the client leaves: a pop that still waits for a master must not take
// an element for nobody. nullopt: nothing was sent, and `done` is not called.
std::optional<AsyncOperation> Forward(OwnedRun& job, Ack ack, absl::Duration timeout,
                                      Async::Done<CallResult> done);
// Leaves `job` as if it had run here. nullopt: the master could not run it, and applied nothing.
std::optional<RunResult> TakeAnswer(OwnedRun& job, const absl::StatusOr<CallResult>& called);

// --- On the master.

// Does nothing if another port of the node serves them already.
// REQUIRES: the table of `service` is filled.
Subscription ServeReplicas(Service& service);
// The procedure. `request` may be any bytes.
absl::StatusOr<std::string> RunForwarded(Service& service, Transaction& data,
                                         std::string_view request);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_DISPATCH_FORWARDING_H_
