// Topology: the members of the group, and the view (the state) that each of them last reported.
//
// Which members count. A member counts if its identity is the recorded one.
// Before a configuration is recorded, the name is enough: that is how a group forms. A member that
// came back without its identity still answers, but its answers do not count. Nor do those of a
// member whose directory is an old copy.
//
// Which member is master. A member's *promise* is the epoch below which it rejects masters. The
// *standing master* is the reachable member that reports itself master of an epoch which is not
// below the promise of any reachable member. A master of an older epoch has just not heard yet that
// it was replaced. The promises of unreachable members do not matter.
//
// Which joining nodes matter. A member may have promised a higher epoch in a failover that failed,
// and then have been removed. If it wants to join again, its promise forbids it to follow the
// master. So its promise counts like a member's. The group then has no standing master, which
// triggers a failover to a higher epoch. The present master continues until then.
//
// Which nodes are rivals. In an *unclean election*, nodes elect a master without a regular quorum.
// If they may have missed a change of members, they jump to a much higher epoch, called a *leap*. A
// node is a *rival* if its history has a leap that this node's history lacks, while the members
// without that leap are still a quorum. Rivals count as absent, but their promises trigger a
// failover as above. So the group moves to a higher epoch, and the rivals follow it.
//
// A node that has made itself the only member (a takeover) is a rival while the witnesses name
// another master. In the strict failover mode, which forbids takeovers, it stays a rival.
//
// Which nodes are monitored. All nodes that the configuration names, including read replicas, and
// this node, which may still be joining. A joining node asks the addresses in Options::join until
// one of them reports who the members are. It helps to form a new group only if a member that was
// restored from a backup names it.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_SENTINEL_DETECTION_TOPOLOGY_H_
#define VIGIL_SENTINEL_DETECTION_TOPOLOGY_H_

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/reason.h"
#include "engine/concurrency/clock.h"
#include "replication/protocol/member_messages.h"
#include "sentinel/detection/failure_detector.h"
#include "sentinel/protocol/messages.h"
#include "sentinel/protocol/options.h"

namespace vigil::sentinel {

// True if `name` is a member, and `id` is its identity or none is recorded.
bool IsMember(const replication::Configuration& configuration, std::string_view name, NodeId id);

// True if `configuration` comes after a forced recovery which the node of `view` has missed: the
// node was left out, or its log continued in the old group.
bool Expels(const replication::Configuration& configuration, const replication::MemberView& view);

// True for a provisional master: one that has promoted itself, and that no quorum has followed yet.
inline bool IsProvisional(const replication::MemberView& view) {
  return view.role == replication::Role::kMaster && view.commit == 0 && view.leap == view.epoch;
}

// The pings to one peer, by number. All peers share one sequence of numbers.
struct PingLog {
  MonoTime due;
  MonoTime sent_at = due;
  MonoTime ping_back_at;  // The earliest time to ping back at once when a down or new peer pings.
  // The peer is down but has pinged this node, so it is expected to answer by this time.
  MonoTime returning_until{INT64_MIN};
  MonoTime received_at{INT64_MIN};  // When the peer last pinged this node by name.
  uint64_t sent = 0;                // The newest ping sent.
  uint64_t answered = 0;            // The newest ping with a valid answer.
  uint64_t settled = 0;             // The newest ping with an answer or a failure.
  // The answers to pings up to this number may carry an older view than the member has since given
  // in answer to another question, such as a Fence. Those answers only prove that the member is
  // alive.
  uint64_t outdated = 0;
  // The opinion in pongs up to this number is ignored, because the peer's own ping may have carried
  // a newer opinion.
  uint64_t opinion_outdated = 0;
};

// One member with its sentinel. They are one process: they live and die together.
struct Instance {
  std::string name;
  std::string address;
  bool own = false;
  std::optional<replication::MemberView> view;
  std::optional<Opinion> opinion;
  MonoTime opinion_at;
  bool sdown = false;
  // Why the last ping failed, or that the peer has timed out. Empty while the peer answers.
  std::string down_reason;
  bool identity_lost = false;  // True once the loss of its identity was announced.
  std::string refusal;         // Why the peer rejects this node. Empty if it does not.
  Reason refusal_reason = {};  // Valid while `refusal` is not empty.
  MonoTime heard_at;           // When the last view arrived.
  FailureDetector detector;
  PingLog ping;
  Profile profile = {};

  bool rival = false;
  // True if the peer suspects this node of running on a copy of a member's data_dir (Pong::doubts).
  bool doubts = false;
  bool quiet = false;  // Ping::quiet of the peer's last ping.

  // The seed address at which the peer is dialled instead of `address` (discovery.h), or empty.
  std::string route = {};

  const std::string& dialled() const { return route.empty() ? address : route; }
  bool reachable() const { return view.has_value() && (own || !sdown) && !rival; }
};

class Topology {
 public:
  Topology(const Options& options, MonoTime now);
  void SetOptions(const Options& options, MonoTime now);
  bool caches_only() const { return options_.caches_only; }

  // What has changed between a node's previous view and its new view.
  struct News {
    bool rebooted = false;
    bool role_changed = false;
    bool identity_lost = false;
  };
  News Learn(Instance& instance, const replication::MemberView& view, MonoTime now);

  // Learns the configuration from a node of the group that this node joins, or returns to.
  void Adopt(const replication::MemberView& view);
  // Returns this node's view if this node has to introduce itself to `peer`, because the peer's
  // configuration does not name this node as the newest one does. Such a peer was away or has lost
  // its data, and may know none of the present members. `recovers` is true if an operator has asked
  // this node for a forced recovery.
  std::optional<replication::MemberView> IntroductionFor(const Instance& peer, bool recovers) const;
  // If this node is master after a takeover, returns its view, to be sent to the seed addresses.
  // The nodes that it has split from may have a working master, and then do not search for it.
  std::optional<replication::MemberView> IntroductionForProbes() const;
  // Returns true if the view with which another node introduces itself concerns this node: its
  // configuration names this node, or it is from the master on the other side of a takeover. For a
  // node without data, a match of name and address is enough if the sender is a master, or if this
  // node is seeking() or AwaitsClaim().
  bool IsMeantBy(const replication::MemberView& introduction) const;
  // True if this node would found a group by itself (Options::awaits_claim), and its log does not
  // record it as a node of any group yet.
  bool AwaitsClaim() const;
  // True if this node has accepted another node's epoch, perhaps before a restart. It must then
  // found no group, because that group would have the other one's lineage.
  bool WasClaimed() const;
  // A node that was restored from a backup sends founders(), the members of its new group, in its
  // pings. A receiver without data adopts that list if it is named there.
  std::vector<replication::Member> founders() const;
  void AdoptFounders(const std::vector<replication::Member>& founders);
  // Updates the instances to the nodes that are to be monitored now, and forgets the promises of
  // joining nodes that have stopped asking. Invalidates references to instances.
  void FollowConfiguration(MonoTime now);
  // This node joins a group, and nobody has told it yet who the members are.
  bool seeking() const {
    return configuration_.version == 0 && configuration_.members.empty() && !options_.join.empty();
  }
  // True if a peer suspects this node of running on a copy of the data_dir of a member that is
  // still alive. This node must then not stand for election. It would count in the quorum as that
  // member, but lack the writes that the member has acknowledged since the copy was made.
  bool in_doubt() const {
    return std::ranges::any_of(
        instances_, [](const Instance& peer) { return peer.reachable() && peer.doubts; });
  }
  // True if this node is still joining: the configuration does not name it as a member.
  bool joins() const;
  // If this node is joining or has lost its identity, and its promise forbids it to follow the
  // standing master, returns that promise. Otherwise returns zero.
  Epoch AwaitedEpoch() const;
  // Records that a joining node cannot follow a master of an epoch below `epoch`. The record
  // expires, so the node has to repeat its report.
  void RecordJoinerPromise(const Epoch& epoch, MonoTime now);
  // This node is a master whose disk hangs. (With a disk that has failed, it would be a replica.)
  bool own_disk_hangs() const {
    const auto& view = own().view;
    return view.has_value() && view->role == replication::Role::kMaster && !view->healthy;
  }

  // Learns from a peer's opinion, which may name a newer master.
  void Learn(const Opinion& opinion);

  Instance& own() { return instances_[own_]; }
  const Instance& own() const { return instances_[own_]; }
  std::vector<Instance>& instances() { return instances_; }
  const std::vector<Instance>& instances() const { return instances_; }
  Instance* Find(std::string_view name);
  const Instance* Find(std::string_view name) const;
  int size() const { return static_cast<int>(instances_.size()); }

  // Returns the configuration from the log with the greatest position, among the nodes of this
  // group (IsOurs()). If no log has a configuration, returns the one from the options (version 0).
  const replication::Configuration& configuration() const { return configuration_; }
  // Returns true if the configuration in `view` may be one of this group. It must have this node's
  // lineage (replication ID), share a node with this node's configuration, and not predate a forced
  // recovery. The lineage alone is not enough: a group restored from a backup has it too, and
  // following that group would undo every write since the backup. A node without data accepts any
  // configuration.
  bool IsOurs(const replication::MemberView& view) const;
  // Returns true if a node with this MemberView::leap is a rival (see the top of this file).
  bool IsRival(const Epoch& leap) const;
  bool IsRival(const replication::MemberView& view) const;
  // Returns true if this node allows takeovers, and `view` is that of a master of its lineage whose
  // takeover or forced recovery is newer than the last one in this node's log.
  bool HasNewerTakeover(const replication::MemberView& view) const;
  // Sets the master that the witnesses agree on, or zero if there is none.
  void SetWitnessedMaster(NodeId id) { witnessed_master_ = id; }
  // The address that the node at Options::initial_master announces. It may be spelled differently.
  void SetInitialMasterAddress(const std::string& address) { initial_master_address_ = address; }
  bool has_seen_master() const { return has_seen_master_; }  // Since this node started.
  // True if the group is not in the strict mode, so that this node yields to takeovers (policy.h).
  bool allows_takeovers() const;
  // Returns the grace period before an unclean election, or infinity if those are disabled.
  absl::Duration unclean_election_after() const;
  // True if having a master is more important than keeping every write.
  bool prefers_availability() const { return unclean_election_after() != absl::InfiniteDuration(); }
  // How many sentinels must see the master down.
  int quorum() const;
  bool Counts(const Instance& instance) const;
  // Whether a monitored node is recorded with this identity.
  bool IsRecorded(NodeId id) const;
  // True if the configuration has a voting member of this name, whatever its identity.
  bool IsNamed(const Instance& instance) const {
    return configuration_.Find(instance.name) != nullptr;
  }
  // Returns the views of reachable nodes, except other read replicas, which take no part in a
  // failover.
  std::vector<replication::MemberView> ReachableViews() const;
  // Returns the identities of the other nodes that are reachable, including read replicas.
  std::vector<NodeId> LivingPeers() const;
  // See Voters.
  bool KnowsAllVoters() const;
  bool AVoterLacksDisk() const;
  bool AVoterHasDisk() const;

  // True if the configuration lists the node as a read replica, and the node does not consider
  // itself a member.
  bool IsReader(const Instance& instance) const;
  // True if the group has recorded its members, and this node is a read replica or is still
  // joining.
  bool only_follows() const;
  // True if the peer is pinged in every period, unless the group is quiet. Other peers are pinged
  // round-robin (gossip.h).
  bool Watches(const Instance& peer) const {
    return peer.rival || peer.doubts || !(IsReader(peer) || only_follows());
  }

  // Makes a ping due now, to every peer but the read replicas.
  void PingNow(MonoTime now);
  uint64_t NextPing() { return ++newest_ping_; }
  uint64_t newest_ping() const { return newest_ping_; }

  // Returns the highest promise of the members that are reachable and count, and of waiting joining
  // nodes.
  Epoch HighestPromise() const;
  // True if the highest promise is above every epoch that is known to have had a master. The leader
  // of that failover is then between Fence and Promote, or has died there.
  bool PromiseIsUnused() const;
  const Instance* StandingMaster() const;
  // Returns a reachable master whose configuration expels this node, or nullptr.
  const Instance* ExpellingMaster() const;

  // The newest epoch known to have had a master, and the name of that master ("" if not known). The
  // epoch never goes back.
  const Epoch& newest_epoch() const { return newest_epoch_; }
  const std::string& newest_master() const { return newest_master_; }
  // The master that was known before newest_master(), or "" if there is none.
  const std::string& previous_master() const { return previous_master_; }

  // Formats a node for an event, as "master a 127.0.0.1 7001" or "replica b 127.0.0.1 7002 @ a
  // 127.0.0.1 7001".
  std::string Describe(const Instance& instance) const;
  std::string DescribeMaster() const;  // Formats the newest master, or returns "master - - 0".
  // Returns, for example, "127.0.0.1 7001", or "- 0" for an unknown name.
  std::string HostAndPort(std::string_view name) const;

 private:
  void Advance(const Epoch& epoch, const std::string& master);
  std::vector<replication::Member> ToMonitor() const;
  void FindRivals(MonoTime now);
  bool has_initial_master() const { return !options_.initial_master.empty() && allows_takeovers(); }
  bool Accepts(const replication::MemberView& view) const;
  bool IsAhead(const replication::MemberView& a, const replication::MemberView& b) const;
  void ChooseConfiguration();
  bool LeadsAMajority() const;
  bool IsOtherSide(const replication::MemberView& view) const;
  Instance MakeInstance(const replication::Member& member, MonoTime now) const;

  Options options_;
  std::vector<Instance> instances_;
  size_t own_ = 0;
  replication::Configuration configuration_;
  // The newest view that Adopt() has accepted. Until there is one, its configuration has version 0.
  replication::MemberView adopted_;
  replication::MemberView rival_;               // The last rival master that Adopt() has refused.
  std::vector<replication::Member> founders_;   // The members to use if the options name none.
  std::vector<replication::Member> monitored_;  // the nodes in instances_
  bool keeps_quorum_ = false;  // True if the members without the rivals are a quorum.
  bool has_seen_master_ = false;
  std::string initial_master_address_ = options_.initial_master;
  Epoch accepted_leap_;
  NodeId witnessed_master_;
  Epoch joiners_promise_;
  MonoTime joiners_promise_until_;
  Epoch newest_epoch_;
  std::string newest_master_;
  std::string previous_master_;
  uint64_t newest_ping_ = 0;
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_DETECTION_TOPOLOGY_H_
