#include "sentinel/detection/readiness.h"

#include <algorithm>

namespace vigil::sentinel {

bool IsEstablished(const Topology& topology, MonoTime now) {
  // A peer counts as pinging this node for this long after its last ping. This is twice the longest
  // possible ping period, because the peer may use a different down_after.
  constexpr absl::Duration kPingValidity = absl::Seconds(2);
  const replication::Configuration& members = topology.configuration();
  if (members.version == 0 || members.joint() || !topology.Counts(topology.own())) return false;
  const Instance* const master = topology.StandingMaster();
  const replication::MemberView& own = *topology.own().view;
  if (master == nullptr) return false;
  if (!master->own &&
      !(own.linked && own.formed && own.exact && own.position.index >= master->view->commit))
    return false;
  return std::ranges::all_of(topology.instances(), [&](const Instance& peer) {
    if (peer.own || !topology.IsNamed(peer)) return true;
    const bool pings = now < peer.ping.received_at + kPingValidity;
    if (peer.sdown) return !pings;
    // A peer that has lost its identity need not ping: it has no vote, and may not know this node.
    return peer.view.has_value() && (pings || !topology.Counts(peer));
  });
}

bool IsCaughtUpSpare(const Topology& topology, int max_voters) {
  const replication::Configuration& members = topology.configuration();
  if (!topology.joins() || members.joint() || members.size() < max_voters) return false;
  return topology.own().view->caught_up &&
         std::ranges::all_of(topology.instances(), [&](const Instance& peer) {
           return !topology.IsNamed(peer) || peer.reachable();
         });
}

}  // namespace vigil::sentinel
