// Gossip: the pings between sentinels. They are the heartbeat, and they spread each member's view,
// each sentinel's opinion, the highest epoch and the report of the last failover. This class sends
// and answers them, and enters what they say into the Topology.
//
// The master and the other members ping each other in every period. But no election waits for a read
// replica or a joining node, and such a node's replication stream already shows that its master is
// alive. In a quiet group, the master also vouches for the members (quiet.h). So all other pings go
// round-robin, in *turns*, as in SWIM (Das et al., 2002). The load then grows linearly with the group:
//
//   from \ to          a member                                 a read replica
//   the master         each, in every ping_period               one in every turn_period
//   another member     the master, in every ping_period. One    one in every turn_period
//                      other in every turn_period; unless
//                      both are quiet, in every ping_period
//   any other node     one in every turn_period; without a      one in every fourth
//                      good stream, in every ping_period        turn_period
//
// A peer that fails its turn is pinged again until it answers or is down, but with only one ping in
// flight. A member that is slow to answer 32 read replicas must not get even more pings.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_SENTINEL_GOSSIP_H_
#define VIGIL_SENTINEL_GOSSIP_H_

#include <cstdint>
#include <optional>
#include <string>

#include "engine/concurrency/clock.h"
#include "replication/protocol/member_messages.h"
#include "sentinel/detection/topology.h"
#include "sentinel/discovery.h"
#include "sentinel/failover/election.h"
#include "sentinel/failover/outbox.h"
#include "sentinel/protocol/options.h"
#include "sentinel/protocol/step.h"

namespace vigil::sentinel {

class Gossip {
 public:
  // The arguments must outlive this object. `election` is notified of every epoch number seen.
  Gossip(const Options& options, Topology& topology, Election& election, Outbox& outbox)
      : options_(options), topology_(topology), election_(election), outbox_(outbox) {}

  // Set while this node has no vote, and gets a replication stream from a master that seems
  // healthy.
  void set_streaming(bool streaming) { streaming_ = streaming; }
  // Set while the group is quiet (quiet.h).
  void set_quiet(bool quiet) { quiet_ = quiet; }
  // Set while a forced recovery that an operator has requested from this node is in progress.
  void set_recovers(bool recovers) { recovers_ = recovers; }
  // Sends the pings that are due. A member notifies the others at once if `opinion` has changed.
  void SendPings(const Opinion& opinion, const std::optional<HandoverRequest>& handover,
                 const std::string& claimed_by, MonoTime now);
  // Learns from a question whose body is a Ping. The caller answers it.
  void OnPing(const Question& question, MonoTime now);
  // Pings the peer soon, out of turn, because what is known about it may be outdated.
  void Refresh(Instance& peer) const;
  // The outcomes of this sentinel's pings.
  void OnPong(const Answered& answered, MonoTime now);
  void OnPingFailed(const AskFailed& failed, MonoTime now);

  // Records a view from any source in the Topology, and announces what has changed.
  void LearnView(Instance& instance, const replication::MemberView& view, MonoTime now);

  // Keeps the report, unless a report of the same or a higher epoch is known.
  void LearnFailover(PastFailover failover, MonoTime now);
  // The newest report, if it is of an epoch above `known`.
  std::optional<PastFailover> FailoverAfter(uint64_t known, MonoTime now) const;

  // Returns why the peer rejects this node, or this node the peer. Empty if neither does.
  std::string RefusalOf(const Instance& peer) const;
  const Discovery& discovery() const { return discovery_; }

 private:
  // Returns the master if it vouches for `peer`, which then need not be watched. Otherwise returns null.
  const Instance* VoucherFor(const Instance& peer) const;
  void OnNewOpinion(MonoTime now);
  void OutbidRival(const replication::MemberView& rival, MonoTime now);
  void PingBack(Instance& peer, MonoTime now);
  void GiveTurn(bool to_reader);
  void GiveTurns(MonoTime now);
  void LearnOpinion(Instance& instance, uint64_t epoch, const Opinion& opinion, MonoTime now);
  void LearnRefusal(Instance& instance, const AskFailed& failed);
  std::string OtherLineage(const Instance& peer) const;

  const Options& options_;
  Topology& topology_;
  Election& election_;
  Outbox& outbox_;
  Opinion last_sent_;
  bool streaming_ = false;
  bool quiet_ = false;
  bool recovers_ = false;
  // When a member, and when a read replica, was last given a turn.
  MonoTime member_turn_{INT64_MIN};
  MonoTime reader_turn_{INT64_MIN};
  Discovery discovery_{options_, topology_, outbox_};
  PastFailover last_failover_;  // Its epoch is 0 if no failover is known.
  MonoTime last_failover_at_;   // When this node learnt of last_failover_.
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_GOSSIP_H_
