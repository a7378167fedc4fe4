// Arbitration: what a member does about a master that it and the witnesses see differently.
// Witnesses stand where the clients are.
//
//   the members   the witnesses
//   reach it      have lost it          it hands over
//   have lost it  reach it              it stays, if the group prefers having a master
//   are it        know a successor      it steps down
//   are any node  watch another group   the application is told (+claimed)
//
// Only the timing of failovers depends on this, and so no quorum write does.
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
  // The references outlive it.
  Arbitration(const Options& options, Topology& topology, Outbox& outbox)
      : options_(options), topology_(topology), outbox_(outbox) {}

  void OnPing(const Question& question, MonoTime now);
  void Update(MonoTime now);

  const WitnessVotes& witness_votes() const { return witness_votes_; }
  // Whether `peer` is down before this node's own down_after has passed.
  bool Suspects(const Instance& peer, MonoTime now) const;
  bool VetoesFailover() const;
  // For Status::witnessed.
  bool IsWitnessed() const;
  // For Pong::link_down.
  std::optional<absl::Duration> LinkDown(MonoTime now) const;
  // For the pings to the master.
  std::optional<HandoverRequest> Handover(MonoTime now) const;
  // For Ping::claimed_by: the other members must not go on without this one.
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
  Epoch given_up_;  // of the standing master, if the witnesses have lost it
  MonoTime given_up_at_;
  // Set when the master's process is gone: whether it answered this node until then.
  std::optional<bool> died_in_reach_;
  std::optional<MonoTime> linked_at_;  // the last time, since the start
  Epoch told_watched_;                 // in which the own member was
  std::string claimed_by_;
  std::string last_claimer_;
  MonoTime claimed_at_{INT64_MIN};
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_WITNESS_ARBITRATION_H_
