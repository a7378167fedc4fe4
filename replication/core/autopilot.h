// Autopilot: the changes of members that a master makes without being asked. After
// Consul's autopilot.
//
//   a wiped member follows again, at its address     it gets its place back
//   and, with Options::autopilot:
//   a member follows from another address            the address is recorded
//   a node that has that option, too, keeps up       it gets a vote, in place of a member
//                                                    that is down if there is one
//   and all seven votes are given                    it takes that of a member in a more
//                                                    crowded zone, or else on such a host
//   a member stays down                              it is removed, down to min_members
//   and, with await_witness:
//   a node that gets no vote follows                 it is a read replica, while it is up
//
// It only proposes. MembershipChange decides whether a change is safe now, as for an
// operator's. Without the floor a group would shrink while its members are away for a
// while, and those would not count when they return.
//
// Votes settle: each move lowers the number of pairs of voters that share a zone, or keeps
// that and lowers the number of those that share a host.
//
// Pure. Thread-compatible.
#ifndef VIGIL_REPLICATION_CORE_AUTOPILOT_H_
#define VIGIL_REPLICATION_CORE_AUTOPILOT_H_

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "engine/concurrency/clock.h"
#include "replication/core/master_core.h"
#include "replication/protocol/action.h"
#include "replication/protocol/change_request.h"
#include "replication/protocol/options.h"

namespace vigil::replication {

class Autopilot {
 public:
  // The references must outlive this object.
  Autopilot(const Options& options, NodeId self, const MasterCore& master,
            const std::map<LinkId, Follower>& links)
      : options_(options), self_(self), master_(master), links_(links) {}

  // The changes that are due, the most urgent first. REQUIRES: `members` is in force, and not joint.
  std::vector<ConfigurationChange> Propose(const Configuration& members, MonoTime now);

  void OnWatched() { watched_ = true; }

 private:
  // A node keeps up if, after the stabilization time, it holds what was committed before it.
  struct Probation {
    MonoTime since;
    uint64_t commit = 0;
  };

  std::optional<ConfigurationChange> NewAddresses(const Configuration& members) const;
  std::optional<ChangeRequest> Reinstatement(const Configuration& members,
                                             const Follower& node) const;
  ChangeRequest Promotion(const Configuration& members, const Follower& node, MonoTime now) const;
  const Member* Crowded(const Configuration& members, const Follower& spare) const;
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
