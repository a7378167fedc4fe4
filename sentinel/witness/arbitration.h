// Arbitration: decides what a member does when it and the witnesses disagree about the master.
// Witnesses see the group from where the clients are.
//
//   this member           the witnesses          result
//   reaches the master    have lost the master   the master hands over
//   has lost the master   reach the master       no failover, if the group prefers availability
//   is the master         know a newer master    this member steps down
//   has any role          watch another group    the application is notified (+claimed)
//
// This class affects only the timing of failovers, so it cannot endanger a committed write.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_SENTINEL_WITNESS_ARBITRATION_H_
#define VIGIL_SENTINEL_WITNESS_ARBITRATION_H_

#include <optional>
#include <string>

#include "sentinel/detection/topology.h"
#include "sentinel/detection/witness_votes.h"
#include "sentinel/failover/outbox.h"

namespace vigil::sentinel {

class Arbitration {
 public:
  // The arguments must outlive this object.
  Arbitration(const Options& options, Topology& topology, Outbox& outbox)
      : options_(options), topology_(topology), outbox_(outbox) {}

  void OnPing(const Question& question, MonoTime now);
  void Update(MonoTime now);

  const WitnessVotes& witness_votes() const { return witness_votes_; }
  // True if `peer` is a master that has missed pings and that the witnesses want replaced. It then
  // counts as down before this node's own down_after has passed.
  bool Suspects(const Instance& peer, MonoTime now) const;
  bool VetoesFailover() const;
  // True while this node must help nobody to become master, because Options::awaited_master may
  // have the only copy of some writes.
  bool AwaitsLastMaster() const;
  // True if the witnesses agree that this node is the master or should be. On a replica, also true
  // if they support another node of its group.
  bool IsWitnessed() const;
  // Returns how long the link to the master counts as down, for Pong::link_down.
  std::optional<absl::Duration> LinkDown(MonoTime now) const;
  // Returns a request to send to the master, if the witnesses want this node to replace it.
  std::optional<HandoverRequest> Handover(MonoTime now) const;
  // If another group has recently told this master that it counts a node of this group as its own,
  // returns an address in that group, and otherwise "". The address is sent in Ping::claimed_by, so
  // that the other members can join that group together with this master.
  std::string ClaimedBy(MonoTime now) const {
    return now < claimed_at_ + kClaimPeriod ? claimed_by_ : "";
  }

 private:
  static constexpr absl::Duration kClaimPeriod = absl::Seconds(5);

  const replication::MemberView& own() const { return *topology_.own().view; }
  void LearnMaster(const replication::MemberView& master);
  void NoticeDeath(MonoTime now);
  bool IsNamedMaster(const Instance& node) const;
  bool IsOfAnotherGroup(const replication::MemberView& node) const;
  void Announce(const std::string& by, bool passes_on, MonoTime now);

  const Options& options_;
  Topology& topology_;
  Outbox& outbox_;

  WitnessVotes witness_votes_;
  Epoch given_up_;  // The epoch of the current master, if the witnesses want it replaced.
  MonoTime given_up_at_;
  // Set while the master refuses connections. True if it answered this node until the refusals
  // began, which indicates that its process has died.
  std::optional<bool> died_in_reach_;
  // True on a vigil-server that no witness has pinged, while the master refuses connections and
  // down_after has not passed.
  bool awaits_down_after_ = false;
  std::optional<MonoTime> linked_at_;  // When this node was last master, or following a master.
  // The last epoch in which the local member was notified that witnesses watch it.
  Epoch notified_watched_;
  std::string claimed_by_;
  std::string last_claimer_;
  MonoTime claimed_at_{INT64_MIN};
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_WITNESS_ARBITRATION_H_
