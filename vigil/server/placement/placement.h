// Placement: decides which group a server is in. Within a group, the nodes decide everything.
//
// Placement is not a state machine. Each decision starts from the node's current facts, and follows
// the first of these cases that applies:
//
//   Case                                            Action
//   the folder is a copy of a running server's      exit
//   an operator has sent REPLICAOF NO ONE           detach, unless the server votes in a group
//                                                   that has write-ack quorum
//   an operator has sent REPLICAOF host             follow that server as soon as it has a master
//   the node has no group                           see bootstrap.h
//   the group follows a real Redis                  join a vigil-server that replaces that Redis
//   another group belongs to this deployment        see split_brain.h
//   the server is master                            remove the members that have detached
//   the `replicaof` server is in another group      join that group, unless this one can fail over
//
// A "request" is an operator's REPLICAOF. To "detach" is to leave a group with its data, as the
// master of a new group. A "claim" notifies a server that another group, or a sentinel of that
// group, counts the server as a member. A server is "pending" while it is about to follow another
// server.
//
// Invariants:
// - Two servers never yield to each other. A server publishes that it is pending before its last
//   probe of the other server, and never yields to a pending server (Dekker's algorithm).
// - An empty node founds a group only if this process has just decided so.
// - A server abandons its data because of an unauthenticated answer only on an operator's request.
//
// Pure. Thread-compatible. To undo a failed step, restore an earlier copy of the object.
#ifndef VIGIL_SERVER_PLACEMENT_PLACEMENT_H_
#define VIGIL_SERVER_PLACEMENT_PLACEMENT_H_

#include <map>
#include <optional>
#include <set>
#include <string>

#include "engine/concurrency/clock.h"
#include "vigil/server/placement/bootstrap.h"
#include "vigil/server/placement/placement_state.h"
#include "vigil/server/placement/server_facts.h"

namespace vigil::redis {

class Placement {
 public:
  struct Step {
    enum Kind {
      kStay,
      kRefuse,    // Refuse the request. `text` is the reason.
      kHandOver,  // Hand over to the member named `text`.
      kTakeOver,
      kRemoveMember,  // Remove the member named `text`.
      kDetach,
      kFollowRedis,  // Follow the Redis at the address `text`.
      kLeaveRedis,
      kReopen,
      kReplace,  // Close the node, move its data away, and open an empty node with route().
      kExit,     // The folder is a copy of that of the running server at the address `text`.
    };
    Kind kind = kStay;
    std::string text = {};
    // Before the step, notify the servers at these addresses that the group at `claimer` claims
    // them.
    std::set<std::string> claimed = {};
    std::string claimer = {};
  };

  // Called once at process start. `is_new` is true if the server's node has no files.
  Placement(PlacementState state, PlacementSettings settings, bool is_new);

  // Records a REPLICAOF command. An empty `master` means NO ONE.
  void OnRequest(const std::string& master, MonoTime now);
  // Handles the node's +claimed event. `claimer` is the address of the claiming group's server.
  void OnClaimed(const std::string& claimer, MonoTime now);
  // `successor` is the address of the master that the closed node has handed over to, or empty.
  void OnClosed(const std::string& successor);
  void OnFileRewritten() { state_.file_master = state_.master; }
  void SetDownAfter(absl::Duration time) { state_.down_after = time; }

  // Records the node's facts, and returns `own` with the fields that only Placement knows filled
  // in. Call this several times a second.
  ServerFacts Observe(ServerFacts own, MonoTime now);
  // Returns the addresses that must be probed before Decide().
  std::set<std::string> ToProbe(const ServerFacts& own) const;
  // REQUIRES: other servers could see `own.pending` before the probes were sent.
  Step Decide(const ServerFacts& own, const Probes& probes, MonoTime now);

  NodeRoute route() const;
  const PlacementState& state() const { return state_; }
  const PlacementSettings& settings() const { return settings_; }
  // Returns why the server must refuse writes, as a message for the operator. If the result is
  // empty, the node alone decides whether to accept writes.
  std::string Refusal(const ServerFacts& own) const;
  // Returns the text for NodeStatus::alarm.
  std::string Alarm(const ServerFacts& own) const;

 private:
  // The inputs of one decision.
  struct Turn {
    const ServerFacts& own;
    const Probes& probes;
    MonoTime now;
  };
  struct Claim {
    MonoTime until;
    uint64_t lineage = 0;  // The replication ID of the claimer's group when it was first probed.
  };
  // The state that is reset when the node is replaced or detaches.
  struct Observations {
    std::optional<ServerFacts> last = {};
    MonoTime waiting_since = {};  // When the node began to wait for a master or a group.
    bool has_waited = false;      // True once that wait has lasted for kGracePeriod.
    bool has_had_master = false;
    std::optional<MonoTime> outranked_since = {};
    // The name of the master that was found at the `replicaof` address.
    std::string confirmed_master = {};
    std::map<std::string, Claim> claims = {};  // Indexed by the claimer's address.
  };

  bool IsSoleFounder() const;
  void AwaitMaster(const std::string& address);
  void TrackGroup(const ServerFacts& own);
  void LeaveGroup();
  Step Join(std::string master);
  Step Found();
  Step Detach();
  Step Reject(const Turn& turn, std::string why);
  Step Promote(const Turn& turn);
  Step TakeOverAfterStop(const Turn& turn);
  Step FollowRequest(const Turn& turn);
  Step FollowRedis(const Turn& turn);
  Step Bootstrap(const Turn& turn);
  std::optional<Step> ResolveSplitBrain(const Turn& turn);
  bool IsClaimedBy(const std::string& address, const ServerFacts& server);
  Step Prevail(const Turn& turn, const ServerFacts& loser) const;
  Step Yield(const Turn& turn, const ServerFacts& winner, bool follows);
  Step DropDetached(const Turn& turn);
  Step FollowReplicaOf(const Turn& turn);

  PlacementState state_;
  PlacementSettings settings_;
  // The master at the start: the file's `replicaof`, or else the saved master. Empty if this server
  // was master.
  std::string first_master_;
  BootstrapPlan bootstrap_;  // Says how the node was opened, or why it is waiting.
  // When a client sent REPLICAOF. nullopt if the request comes from a file or from before a
  // restart.
  std::optional<MonoTime> requested_at_;
  bool is_starting_ = true;
  bool has_reopened_ = false;
  Observations node_;
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PLACEMENT_PLACEMENT_H_
