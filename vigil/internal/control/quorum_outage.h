// How long a node has been without a quorum, and what the node does about a long outage.
//
// Pure. Thread-compatible.
#ifndef VIGIL_INTERNAL_CONTROL_QUORUM_OUTAGE_H_
#define VIGIL_INTERNAL_CONTROL_QUORUM_OUTAGE_H_

#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "replication/protocol/configuration.h"
#include "sentinel/protocol/status.h"

namespace vigil {

// Returns how long a node has had no sign of a master with a quorum. There are two such signs: the
// node's sentinel reaches them (sentinel::Status::no_quorum_since), or a quorum confirms the node's
// data (Replicator::fresh_as_of). A node in a full sync has only the first sign. A node that cannot
// reach most members directly has only the second sign, which comes about once a second.
absl::Duration TimeWithoutQuorum(std::optional<MonoTime> no_quorum_since, MonoTime fresh_as_of,
                                 MonoTime now);

// Returns true if a node without a master can expect to have one soon, so that an invalidation
// should wait. Returns false if too many of `members` are down to form a quorum, or if the node has
// had no quorum for longer than a failover takes.
bool ExpectsMaster(const replication::Configuration& members, const sentinel::Status& sentinel,
                   MonoTime fresh_as_of, MonoTime now);

// Produces one warning when an outage has lasted for ten seconds, and one when that outage ends.
class QuorumWarning {
 public:
  // Returns the warning that is due, if any. `outage` is the result of TimeWithoutQuorum(), and
  // `reason` returns why there is no quorum.
  std::optional<std::string> Update(absl::Duration outage, absl::FunctionRef<std::string()> reason);

 private:
  absl::Duration outage_;  // The argument of the previous Update().
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONTROL_QUORUM_OUTAGE_H_
