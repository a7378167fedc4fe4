// Topology: the members of the group, and what each of them last reported.
//
// Which members count. A member counts if its identity is the recorded one.
// Before a configuration is recorded, the name is enough: that is how a group
// forms. A member that came back without its identity still answers, but its
// answers do not count. Nor do those of a member whose directory is an old copy.
//
// Which member is master. The "standing master" is the reachable member that
// reports itself master of an epoch which is not below the promise of any
// reachable member. A master of an older epoch has only not heard yet that it
// was replaced. The promises of unreachable members do not matter.
//
// Which newcomers matter. A member may have promised a higher epoch in a
// failover that failed, and then have been removed. It wants to follow the
// master again, but its promise forbids it. So its promise counts like that of
// a member: there is no standing master until a failover has begun a higher
// epoch. The present master goes on until then.
//
// Which nodes are rivals. Those whose history has a leap that this node's lacks,
// while the members without it are a quorum. They count as absent, and their promises like
// those of newcomers. So the group moves to a higher epoch, and the rivals follow it.
// A node that has made itself the only member is a rival while the witnesses name another master.
// To a node of a strict group, whoever has taken over is a rival for good.
//
// Which nodes are monitored. All that the configuration names, read replicas too,
// and this node, which may be a newcomer. A newcomer asks the addresses in
// Options::join until one of them tells it who the members are. Such a node
// helps to form a new group only if a member that was restored from a backup names it.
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

// True if `configuration` comes after a forced recovery which the node has missed:
// it was left out, or its log went on in the old group.
bool Expels(const replication::Configuration& configuration, const replication::MemberView& view);

// A master that nobody has approved, and whom no quorum has followed yet.
inline bool IsProvisional(const replication::MemberView& view) {
  return view.role == replication::Role::kMaster && view.commit == 0 && view.leap == view.epoch;
}

// The pings to one peer, by number. All peers share one sequence of numbers.
struct PingLog {
  MonoTime due;
  MonoTime sent_at = due;
  MonoTime ping_back_at;  // from then on, a missed peer's ping is returned
  // The peer is down, but has pinged this node since: it will soon answer.
  MonoTime returning_until{INT64_MIN};
  MonoTime received_at{INT64_MIN};  // the peer's last ping that named this node
  uint64_t sent = 0;                // the newest
  uint64_t answered = 0;            // the newest with a valid answer
  uint64_t settled = 0;             // the newest with an answer or a failure
  // Pongs to pings up to this number may be older than the member's latest
  // answer to another question. They only prove that the member is alive.
  uint64_t outdated = 0;
  // Likewise for the opinion, which the peer's own pings carry, too.
  uint64_t opinion_outdated = 0;
};

// One member with its sentinel. They are one process: they live and die
// together.
struct Instance {
  std::string name;
  std::string address;
  bool own = false;
  std::optional<replication::MemberView> view;
  std::optional<Opinion> opinion;
  MonoTime opinion_at;
  bool sdown = false;
  // Why its last ping failed, or else that it is silent. Empty: it answers.
  std::string down_reason;
  bool identity_lost = false;  // already announced
  std::string refusal;         // why the peer rejects this node; empty: it does not
  Reason refusal_reason = {};  // while it does
  MonoTime heard_at;           // when its last view came
  FailureDetector detector;
  PingLog ping;
  Profile profile = {};

  bool rival = false;
  bool doubts = false;  // as in its last pong

  // The seed at which it is dialled in place of `address` (discovery.h); empty: none.
  std::string route = {};

  const std::string& dialled() const { return route.empty() ? address : route; }
  bool reachable() const { return view.has_value() && (own || !sdown) && !rival; }
};

class Topology {
 public:
  Topology(const Options& options, MonoTime now);
  void SetOptions(const Options& options, MonoTime now);

  // What is new in a view.
  struct News {
    bool rebooted = false;
    bool role_changed = false;
    bool identity_lost = false;
  };
  News Learn(Instance& instance, const replication::MemberView& view, MonoTime now);

  // Learns the configuration from a node of the group that this node joins, or
  // returns to.
  void Adopt(const replication::MemberView& view);
  // This node's view, if the configuration that `peer` knows does not name this
  // node as the newest one does. The peer was away or has lost its data, and
  // may know none of the present members, so this node has to introduce itself.
  // `recovers`: an operator has asked this node for a forced recovery.
  std::optional<replication::MemberView> IntroductionFor(const Instance& peer, bool recovers) const;
  // After a takeover: the other side may be content, and then does not search for this one.
  std::optional<replication::MemberView> IntroductionForStrangers() const;
  // Whether the introduction's configuration names this node. For a node without
  // data, its name and address in that of a master are enough. If the node seeks a group, they are
  // enough in that of any node.
  bool IsMeantBy(const replication::MemberView& introduction) const;
  // For Ping::founders, and from it.
  std::vector<replication::Member> founders() const;
  void AdoptFounders(const std::vector<replication::Member>& founders);
  // Updates the instances to the nodes that are to be monitored now, and forgets
  // newcomers that no longer ask. Invalidates references to instances.
  void FollowConfiguration(MonoTime now);
  // This node joins a group, and nobody has told it yet who the members are.
  bool seeking() const {
    return configuration_.version == 0 && configuration_.members.empty() && !options_.join.empty();
  }
  // A peer takes this node for a copy of a member that still runs. It must not stand then: it
  // would vouch for writes that only the original has.
  bool in_doubt() const {
    return std::ranges::any_of(
        instances_, [](const Instance& peer) { return peer.reachable() && peer.doubts; });
  }
  // This node is a newcomer: the configuration does not name it.
  bool joins() const;
  // The promise of this newcomer or wiped member, if it forbids to follow the
  // standing master.
  Epoch AwaitedEpoch() const;
  // A newcomer cannot follow a master of an epoch below `epoch`. This counts for
  // a while, so it has to say so again and again.
  void HearNewcomer(const Epoch& epoch, MonoTime now);
  // This node is a master whose disk hangs. (With a disk that has failed, it
  // would be a replica.)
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

  // The configuration recorded in the log with the greatest position, of those
  // that are IsOurs(). If none is recorded: that of the options (version 0).
  const replication::Configuration& configuration() const { return configuration_; }
  // Whether the configuration in `view` may be one of this group: it is of this
  // node's lineage, if it has one, and has a node in common with its own. A group
  // that was restored from a backup has the same lineage and may have a greater
  // epoch, but all its identities are new. To follow it would undo every write
  // since the backup. Nor is a configuration from before a forced recovery.
  bool IsOurs(const replication::MemberView& view) const;
  // Whether a node with this MemberView::leap is a rival.
  bool IsRival(const Epoch& leap) const;
  bool IsRival(const replication::MemberView& view) const;
  // The master that the witnesses agree on; zero: none.
  void SetWitnessedMaster(NodeId id) { witnessed_master_ = id; }
  // The address that the node at Options::initial_master announces. It may be spelled differently.
  void SetInitialMasterAddress(const std::string& address) { initial_master_address_ = address; }
  bool has_seen_master() const { return has_seen_master_; }  // since the start
  // The group is not strict, so this node gives way to takeovers (policy.h).
  bool allows_takeovers() const;
  // The grace period before an unclean election; infinite: there are none.
  absl::Duration unclean_election_after() const;
  // Having a master counts for more than keeping every write.
  bool prefers_availability() const { return unclean_election_after() != absl::InfiniteDuration(); }
  // How many sentinels must see the master down.
  int quorum() const;
  bool Counts(const Instance& instance) const;
  // Whether a monitored node is recorded with this identity.
  bool IsRecorded(NodeId id) const;
  // The configuration has a member of this name, so its answers are waited for.
  bool IsNamed(const Instance& instance) const {
    return configuration_.Find(instance.name) != nullptr;
  }
  // Without the other read replicas: they take no part in a failover.
  std::vector<replication::MemberView> ReachableViews() const;

  // The configuration has it as a read replica, and it does not think otherwise.
  bool IsReader(const Instance& instance) const;
  // This node is a read replica or a newcomer, in a group that has begun.
  bool only_follows() const;
  // The peer is pinged in every period. The others take turns (gossip.h).
  bool Watches(const Instance& peer) const {
    return peer.rival || peer.doubts || !(IsReader(peer) || only_follows());
  }

  // Makes a ping due now, to every peer but the read replicas.
  void PingNow(MonoTime now);
  uint64_t NextPing() { return ++newest_ping_; }
  uint64_t newest_ping() const { return newest_ping_; }

  // The highest promise of the members that are reachable and count, and of
  // newcomers that wait.
  Epoch HighestPromise() const;
  // The highest promise is above every epoch that is known to have had a
  // master: its leader is between Fence and Promote, or died there.
  bool PromiseIsUnused() const;
  const Instance* StandingMaster() const;
  // A reachable master whose configuration expels this node; nullptr: none.
  const Instance* ExpellingMaster() const;

  // The newest epoch known to have had a master, and the name of that master
  // ("" if not known). The epoch never goes back.
  const Epoch& newest_epoch() const { return newest_epoch_; }
  const std::string& newest_master() const { return newest_master_; }
  // The master known before it, of an older epoch ("" if not known).
  const std::string& previous_master() const { return previous_master_; }

  // "master a 127.0.0.1 7001", "replica b 127.0.0.1 7002 @ a 127.0.0.1 7001"
  std::string Describe(const Instance& instance) const;
  std::string DescribeMaster() const;  // the newest; "master - - 0": none
  // "127.0.0.1 7001"; "- 0" for a name that is not known.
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
  // The newest view given to Adopt. None if its configuration has version 0.
  replication::MemberView adopted_;
  replication::MemberView rival_;               // the last that Adopt has refused
  std::vector<replication::Member> founders_;   // if the options name no members
  std::vector<replication::Member> monitored_;  // the nodes in instances_
  bool keeps_quorum_ = false;                   // without any rival
  bool has_seen_master_ = false;
  std::string initial_master_address_ = options_.initial_master;
  Epoch accepted_leap_;
  NodeId witnessed_master_;
  Epoch newcomers_promise_;
  MonoTime newcomer_until_;
  Epoch newest_epoch_;
  std::string newest_master_;
  std::string previous_master_;
  uint64_t newest_ping_ = 0;
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_DETECTION_TOPOLOGY_H_
