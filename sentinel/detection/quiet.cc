#include "sentinel/detection/quiet.h"

#include <algorithm>

namespace vigil::sentinel {

bool IsSteadyReplica(const Instance& member, const Topology& topology) {
  if (!member.reachable() || member.doubts || !member.down_reason.empty()) return false;
  const replication::MemberView& view = *member.view;
  return view.role == replication::Role::kReplica && view.linked && view.formed && view.healthy &&
         view.epoch == topology.newest_epoch() && view.promise == view.epoch &&
         topology.Counts(member);
}

bool IsQuiet(const Topology& topology, const Options& options, MonoTime now) {
  // One missed answer ends the quiet. The other replicas then have two periods left to answer.
  const auto answers_on_time = [&](const Instance& peer) {
    return now - peer.detector.quiet_since() < 1.5 * options.ping_period();
  };
  const Instance* const master = topology.StandingMaster();
  if (master == nullptr || !master->view->healthy || topology.configuration().joint()) return false;
  if (!master->own) {
    return master->quiet && now < master->ping.received_at + options.down_after &&
           master->down_reason.empty() && answers_on_time(*master) &&
           IsSteadyReplica(topology.own(), topology);
  }
  return std::ranges::all_of(topology.instances(), [&](const Instance& peer) {
    return peer.own || !topology.IsNamed(peer) ||
           (IsSteadyReplica(peer, topology) && answers_on_time(peer));
  });
}

}  // namespace vigil::sentinel
