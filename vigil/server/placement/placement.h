// Placement: decides which group a server is in. Within a group, the nodes decide everything.
//
// It has no states of its own. Each decision begins with the facts of the node, and the first of
// these cases that applies decides:
//
//   the directory is a copy of a running server's   become what redis.conf says, under a new name
//   an operator has sent REPLICAOF NO ONE           detach in place; a strict voter refuses
//   an operator has sent REPLICAOF host             follow that server as soon as it has a master
//   the node has no group                           bootstrap.h
//   the group follows a real Redis                  join a vigil-server that takes its place
//   another group belongs to this deployment        split_brain.h
//   the server is master                            drop the members that have detached
//   its `replicaof` is in another group             go along, unless that group has started empty
//
// Invariants:
// - Two servers never yield to each other. A server shows that it is pending before it probes the
//   other for the last time, and yields to none that is pending (Dekker's algorithm).
// - An empty node founds a group only if this process has just decided so.
// - Only an operator's request makes a server give up its data on an answer without a proof.
//
// Pure. Thread-compatible. To undo a step that has failed, go back to a copy.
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
      kRefuse,    // the request, because of `text`
      kHandOver,  // to the member `text`
      kTakeOver,
      kRemoveMember,  // of the name `text`
      kDetach,
      kFollowRedis,  // at the address `text`
      kLeaveRedis,
      kReopen,
      kReplace,  // close the node, set its data aside, and open an empty one with route()
    };
    Kind kind = kStay;
    std::string text = {};
    // First tell the servers at these addresses that the group at `claimer` claims them.
    std::set<std::string> claimed = {};
    std::string claimer = {};
  };

  // At the start of the process. `is_new`: its node has no files.
  Placement(PlacementState state, PlacementSettings settings, bool is_new);

  // REPLICAOF; empty: NO ONE.
  void OnRequest(const std::string& master, MonoTime now);
  // The node's event +claimed.
  void OnClaimed(const std::string& claimer, MonoTime now);
  void OnHandedOver(const std::string& successor);
  void OnFileRewritten() { state_.file_master = state_.master; }
  void SetDownAfter(absl::Duration time) { state_.down_after = time; }

  // Call it several times a second. Returns `own`, with what only Placement knows.
  ServerFacts Observe(ServerFacts own, MonoTime now);
  // The addresses whose answers Decide needs.
  std::set<std::string> ToProbe(const ServerFacts& own) const;
  // REQUIRES: other servers could see `own.pending` before the probes were sent.
  Step Decide(const ServerFacts& own, const Probes& probes, MonoTime now);

  NodeRoute route() const;
  const PlacementState& state() const { return state_; }
  const PlacementSettings& settings() const { return settings_; }
  // Why the server takes no writes, for an operator. Empty: its node decides.
  std::string Refusal(const ServerFacts& own) const;
  // For NodeStatus::alarm.
  const std::string& alarm() const { return node_.alarm; }

 private:
  // The inputs of one decision.
  struct Turn {
    const ServerFacts& own;
    const Probes& probes;
    MonoTime now;
  };
  struct Claim {
    MonoTime until;
    uint64_t lineage = 0;  // of the claimer at the first probe
  };
  // What has been seen since the node was opened, or has detached.
  struct Observations {
    std::optional<ServerFacts> last = {};
    MonoTime waiting_since = {};  // for a master or a group
    std::optional<MonoTime> outranked_since = {};
    std::string confirmed_master = {};  // the name of the master that `replicaof` was seen to mean
    std::map<std::string, Claim> claims = {};  // by the claimer's address
    std::string alarm = {};
  };

  void TrackGroup(const ServerFacts& own);
  void LeaveGroup();
  Step Join(std::string master);
  Step Found();
  Step Detach();
  Step Reject(const Turn& turn, std::string why);
  Step Promote(const Turn& turn);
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
  BootstrapPlan bootstrap_;               // how the node was opened, or why it waits
  std::optional<MonoTime> requested_at_;  // nullopt: no client has sent the request to this process
  bool is_starting_ = true;
  bool has_reopened_ = false;
  Observations node_;
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PLACEMENT_PLACEMENT_H_
