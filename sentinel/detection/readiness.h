// Decides whether a member that has just started can do its part in a quorum, so that a rolling
// restart may stop the next member. Following the master is not enough. After a restart at another
// IP address, the other members reach this node only when their DNS has caught up, and until then
// this node is of no use in an election.
//
//   the peer answers   it pings this node   conclusion
//   yes                yes                  the two are in touch
//   yes                no                   the peer does not reach this node yet
//   no                 yes                  this node does not reach the peer yet
//   no                 no                   the peer is really down, and is not waited for
//
// Pure.
#ifndef VIGIL_SENTINEL_DETECTION_READINESS_H_
#define VIGIL_SENTINEL_DETECTION_READINESS_H_

#include "engine/concurrency/clock.h"
#include "sentinel/detection/topology.h"

namespace vigil::sentinel {

// True if this node has a vote, holds what the master had committed at its last answer, and is in
// touch with every member that is up.
bool IsEstablished(const Topology& topology, MonoTime now);

// True if this node has caught up, and the group has no vote to give it: the group has
// `max_voters` members, and all of them answer. A node that is about to replace a member is no spare,
// so that a rolling restart waits until that node has its vote.
bool IsCaughtUpSpare(const Topology& topology, int max_voters);

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_DETECTION_READINESS_H_
