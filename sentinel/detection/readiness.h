// Whether a member that has just started can take over its share of a quorum, so that the next
// one may be stopped. Following the master is not enough: after a restart at another IP address,
// the others reach this node only when their DNS has caught up, and until then it is of no use
// in an election.
//
//   the other member   pings this node   does not
//   answers            in touch          it does not reach this node yet
//   is down            this node does    it is really down: no
//                      not reach it yet  reason to hold this node back
//
// Pure.
#ifndef VIGIL_SENTINEL_DETECTION_READINESS_H_
#define VIGIL_SENTINEL_DETECTION_READINESS_H_

#include "engine/concurrency/clock.h"
#include "sentinel/detection/topology.h"

namespace vigil::sentinel {

// True if this node has a vote, holds what the master had committed at its last answer, and is
// in touch with every member that is up.
bool IsEstablished(const Topology& topology, MonoTime now);

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_DETECTION_READINESS_H_
