// Autopilot: proposes the membership changes that a master makes automatically. It is modelled on
// Consul's autopilot.
//
// Always:
//   - A member that lost its data and reconnects from its old address is reinstated.
// With Options::autopilot:
//   - If a member connects from a new address, the address is recorded.
//   - A node that also has the option and keeps up with the log becomes a voter. It replaces a
//     member that is down, if there is one.
//   - If all votes are taken (max_voters, or seven), such a node replaces a voter in a more crowded
//     zone, or else on a more crowded host, or else, with max_voters, a voter with a later name.
//   - Voters beyond max_voters become spares.
//   - A member that stays down is removed, as long as min_members remain. Without this minimum, a
//     temporary outage would shrink the group, and the returning members would not count.
//   - A member that is leaving (Options::leaving) is removed at once, as long as min_members remain.
// With Options::await_witness as well:
//   - A connected node that gets no vote is recorded as a read replica for as long as it is up.
// In a group of CacheNodes (KeepsOddVoters):
//   - The number of voters is odd, and the votes go to the nodes that have followed for longest. So
//     new nodes that keep crashing hold a minority of the votes, unless they outnumber the old ones.
//     Two voters would tolerate no more failures than one, and four no more than three.
//   - A leaving node does not count, so a spare inherits its vote, even from the only voter.
//   - Configuration::members lists the voters in the order in which they got their votes. A new
//     master thereby knows the newest voter.
//
// MembershipChange decides whether a proposal is safe now, as it does for an operator's request.
//
// Rebalancing terminates. Each move either reduces the number of voter pairs that share a zone, or
// leaves that number unchanged and reduces the number of pairs that share a host, or leaves both
// unchanged and gives the vote to an earlier name.
//
// Pure. Thread-compatible.
#ifndef VIGIL_REPLICATION_CORE_AUTOPILOT_H_
#define VIGIL_REPLICATION_CORE_AUTOPILOT_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/concurrency/clock.h"
#include "replication/core/master_core.h"
#include "replication/protocol/action.h"
#include "replication/protocol/change_request.h"
#include "replication/protocol/options.h"

namespace vigil::replication {

// Only a group of CacheNodes may shrink to one member.
inline bool KeepsOddVoters(const AutopilotOptions& options) { return options.min_members == 1; }

// Returns how many of so many CacheNodes vote.
inline int OddVotersAmong(int nodes) { return std::min((std::max(nodes, 1) - 1) | 1, kMembersMax); }

// Returns true if the closing node `self` should go on waiting for the autopilot to take its vote.
// That is pointless if the members that are up are no quorum. It is also pointless if the group is
// at min_members, unless `self` is a CacheNode and `has_replica`, which can inherit the vote.
bool AwaitsRemoval(NodeId self, const Configuration& members, const AutopilotOptions& options,
                   bool has_replica, absl::FunctionRef<bool(const Member&)> is_up);

class Autopilot {
 public:
  // The references must outlive this object.
  Autopilot(const Options& options, NodeId self, const MasterCore& master,
            const std::map<LinkId, Follower>& links)
      : options_(options), self_(self), master_(master), links_(links) {}

  // Returns the changes that are due, most urgent first.
  // REQUIRES: `members` is the current configuration, and is not joint.
  std::vector<ConfigurationChange> Propose(const Configuration& members, MonoTime now);

  void OnWatched() { watched_ = true; }

 private:
  // A trial period of stabilization_time. A node keeps up if, at the end of the period, it has
  // every record that was committed at the start.
  struct Probation {
    MonoTime since;
    uint64_t commit = 0;
  };

  std::optional<ConfigurationChange> NewAddresses(const Configuration& members) const;
  std::optional<ChangeRequest> Reinstatement(const Configuration& members,
                                             const Follower& node) const;
  int VotersMax() const;
  std::vector<const Follower*> Candidates(const Configuration& members, MonoTime now);
  bool HasVacancy(const Configuration& members, size_t candidates) const;
  int CountStaying(const Configuration& members) const;
  std::optional<ChangeRequest> Promotion(const Configuration& members, const Follower& node,
                                         bool has_vacancy, MonoTime now) const;
  const Member* Surplus(const Configuration& members, MonoTime now) const;
  const Member* EvenVoter(const Configuration& members, bool has_vacancy, MonoTime now) const;
  bool HasNewLink(NodeId node, MonoTime now) const;
  const Member* Crowded(const Configuration& members, const Follower* spare) const;
  const Member* DeadReader(const Configuration& members, MonoTime now);
  bool KeepsUp(LinkId link, MonoTime now);
  bool IsConnected(const Member& member) const;
  absl::Duration DownFor(const Member& member, MonoTime now) const;

  const Options& options_;
  const NodeId self_;
  const MasterCore& master_;
  const std::map<LinkId, Follower>& links_;
  std::map<LinkId, Probation> probations_;
  std::map<NodeId, MonoTime> readers_seen_;
  bool watched_ = false;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_AUTOPILOT_H_
