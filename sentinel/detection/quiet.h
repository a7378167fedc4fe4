// Decides whether the group is *quiet*: so healthy that its replicas need not watch each other.
//
//        quiet                 not quiet
//      b ── a ── c            b ── a ── c        ──  a ping in every period, in both directions
//           │                  \   │   /             (a is the master)
//           d                   ── d ──
//
// The master watches every member, and says in its pings whether all of them are healthy. A replica
// is quiet while the master says so, and answers on time. So the master *vouches* for the other
// replicas: their time-outs start at the master's last answer. If a replica falls silent together
// with the master, both count as down at the same moment, and the failover waits no longer than
// it would with pings between all members.
//
// Pure.
#ifndef VIGIL_SENTINEL_DETECTION_QUIET_H_
#define VIGIL_SENTINEL_DETECTION_QUIET_H_

#include "engine/concurrency/clock.h"
#include "sentinel/detection/topology.h"
#include "sentinel/protocol/options.h"

namespace vigil::sentinel {

// Returns true if this node is a member, and sees the whole group healthy.
bool IsQuiet(const Topology& topology, const Options& options, MonoTime now);

// Returns true if `member` last reported that it is a healthy replica of the newest master.
bool IsSteadyReplica(const Instance& member, const Topology& topology);

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_DETECTION_QUIET_H_
