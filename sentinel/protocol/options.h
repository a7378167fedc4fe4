// Options: the settings of a sentinel, and the times derived from them.
//
// Node::Open validates the user's options, from which these are made.
#ifndef VIGIL_SENTINEL_PROTOCOL_OPTIONS_H_
#define VIGIL_SENTINEL_PROTOCOL_OPTIONS_H_

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "replication/protocol/configuration.h"
#include "replication/protocol/options.h"
#include "sentinel/protocol/status.h"

namespace vigil::sentinel {

struct Options {
  // The group's name. A question that names another group is refused.
  std::string group;

  // This node's name.
  std::string name;

  // The address at which the other nodes reach this one.
  std::string address;

  // This node's identity, shared by its member and its sentinel. Not zero.
  NodeId id;

  // All members, this one included. Used until the group has recorded its members. Identities may
  // be zero. Empty: this node joins a group, through `join`.
  std::vector<replication::Member> members;

  // Addresses of nodes that know the group which this node joins.
  std::vector<std::string> join = {};

  // An address in `join`, or empty. If the node there is a replica, and neither the group nor a
  // witness knows this node, then this node is *chained*: it replicates through that replica, and
  // gets no vote, until that replica becomes master.
  std::string upstream = {};

  // True if members may restart at other addresses, which the master then records.
  bool members_move = false;

  // The number of members from which a joining node expects no vote (AutopilotOptions::max_voters).
  int max_voters = replication::kMembersMax;

  // True if `members` has only this node, and a group that has grown from it may exist. Without
  // data, the node then founds a group only if no other has claimed it within claim_wait().
  bool awaits_claim = false;

  // True if this member was restored from a backup, for a new group of `members`. Until that group
  // exists, this node sends the list to the other members, whose options may have only `join`.
  bool restored = false;

  // What the wall clock showed when the monotonic one showed zero. Only the epoch of an unclean
  // election depends on it (UncleanPlan::EpochFloor).
  WallTime clock_origin;
  WallTime WallTimeAt(MonoTime now) const { return {clock_origin.ms + now.ns / 1'000'000}; }

  // How many sentinels must see the master down. 0: a majority of the members.
  // If the group shrinks below that number, all of them must. Range: 0 to members.size().
  int quorum = 0;

  // How long a peer may be silent before it is subjectively down.
  absl::Duration down_after = absl::Seconds(1);

  // How long a step of a failover may take, and the longest pause between attempts.
  absl::Duration failover_timeout = absl::Seconds(10);

  // Whether a peer is down at once after two refused connections in a row.
  bool fast_fail = true;

  // How long the group waits for missing members or directories before an unclean election.
  absl::Duration unclean_election_after = absl::InfiniteDuration();

  // How long the group may be without a quorum before this node takes over (continues alone). A
  // finite value asks for the available mode, and REQUIRES members_move.
  absl::Duration takeover_after = absl::InfiniteDuration();

  // The address of the member that may promote itself if it finds no master after its start (a
  // provisional master, see takeover.h). Empty if there is none.
  std::string initial_master = {};

  // The name of the node that was master when this node stopped, or empty. After a stop of all
  // nodes, this node neither votes nor takes over until that node answers, or an operator decides.
  // If it is this node's own name, the answer of any other voter is enough.
  std::string awaited_master = {};

  // Seed of the core's randomness: delays and jitter only.
  uint64_t seed = 1;

  // Sent with every answer to a ping.
  Profile profile = {};

  // True in a CacheNode, which may discard its data. Nodes that differ in this refuse each other.
  bool caches_only = false;

  bool asks_for_takeovers() const { return takeover_after != absl::InfiniteDuration(); }

  absl::Duration ping_period() const { return std::min(absl::Seconds(1), down_after / 4); }
  // The interval between two round-robin pings (gossip.h).
  absl::Duration turn_period() const { return std::min(absl::Seconds(1), down_after); }
  // A ping fails after this time. So at most four periodic pings to a peer are in flight.
  absl::Duration ping_timeout() const { return 4 * ping_period(); }
  // How long a group may need to claim a node that has started: three pings that show a former
  // connection to be dead, a ping that shows the node to be empty, and a ping with the introduction.
  // An attempt to connect that began too early lasts at least a second.
  absl::Duration claim_wait() const {
    return std::clamp(5 * ping_timeout(), absl::Milliseconds(1500), absl::Seconds(10));
  }
  // How long a peer's opinion of the master counts: five ping periods, as in Redis.
  absl::Duration opinion_validity() const { return 5 * ping_period(); }
  // How soon to ping again after a refused connection. Long enough that the next ping tries a new
  // connection.
  absl::Duration refusal_retry() const { return std::min(ping_period(), absl::Milliseconds(20)); }
  // A timer that is later than this means that this process itself stalled.
  // Timers less than 25 ms late are normal on a loaded machine.
  absl::Duration tilt_threshold() const {
    return std::min(absl::Seconds(2), std::max(absl::Milliseconds(25), down_after / 4));
  }
  // The longest random delay before a candidacy. It keeps sentinels that see the master die in the
  // same millisecond from splitting the votes. It is short, because writes wait for it, and a tie
  // costs only a pre-vote.
  absl::Duration candidacy_delay_max() const {
    return std::min(absl::Seconds(1), std::max(absl::Milliseconds(10), down_after / 40));
  }
  absl::Duration election_timeout() const { return std::min(failover_timeout, absl::Seconds(1)); }
  // How long a failover normally takes at most, once the master is seen down. The group may wait
  // down_after for the master to restart, and two more seconds allow for a split vote.
  absl::Duration failover_time() const { return down_after + absl::Seconds(2); }
  // How long a leader that has enough answers waits for the remaining members.
  // One of them may hold writes that were acknowledged without a quorum.
  absl::Duration straggler_grace() const { return std::min(absl::Seconds(1), down_after / 5); }
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_PROTOCOL_OPTIONS_H_
