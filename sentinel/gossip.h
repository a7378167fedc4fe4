// Gossip: the pings between sentinels. They are the heartbeat, and they spread
// each member's view, each sentinel's opinion, the highest epoch and the report
// of the last failover. This class sends and answers them, and enters what they
// say into the Topology.
//
// Members ping each other in every period. But no election waits for a read replica or a
// newcomer, and the stream of such a node shows that its master lives. So all other pings take
// turns, as in SWIM (Das et al., 2002), and the load grows linearly with the group:
//
//   from \ to        a member                             a read replica
//   a member         each, in every ping_period           one in every turn_period
//   any other node   one in every turn_period; while it   one in every fourth
//                    is not fed, in every ping_period     turn_period
//
// A peer that fails its turn is pinged again until it answers or is down, but one ping at a
// time: a member that is slow to answer 32 read replicas must not get more pings for that.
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
  // The references outlive it. `election` is told of every epoch number.
  Gossip(const Options& options, Topology& topology, Election& election, Outbox& outbox)
      : options_(options), topology_(topology), election_(election), outbox_(outbox) {}

  // This node has a stream, and no reason to doubt the master from which that comes.
  void set_fed(bool fed) { fed_ = fed; }
  // An operator has asked this node for a forced recovery, which has not ended yet.
  void set_recovers(bool recovers) { recovers_ = recovers; }
  // Sends the pings that are due. A member tells the others at once if `opinion` has changed.
  void SendPings(const Opinion& opinion, const std::optional<HandoverRequest>& handover,
                 const std::string& claimed_by, MonoTime now);
  // Learns from a question whose body is a Ping. The caller answers it.
  void OnPing(const Question& question, MonoTime now);
  // What is known of the peer may be outdated: it does not wait for its turn.
  void Refresh(Instance& peer) const;
  // The outcomes of this sentinel's pings.
  void OnPong(const Answered& answered, MonoTime now);
  void OnPingFailed(const AskFailed& failed, MonoTime now);

  // Enters a view, wherever it comes from, and announces what is new in it.
  void LearnView(Instance& instance, const replication::MemberView& view, MonoTime now);

  // Keeps the report, unless one of a higher epoch is known.
  void LearnFailover(PastFailover failover, MonoTime now);
  // The newest report, if it is of an epoch above `known`.
  std::optional<PastFailover> FailoverAfter(uint64_t known, MonoTime now) const;

  // Why the peer rejects this node, or this node the peer; empty: neither does.
  std::string RefusalOf(const Instance& peer) const;
  const Discovery& discovery() const { return discovery_; }

 private:
  void OnNewOpinion(MonoTime now);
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
  bool fed_ = false;
  bool recovers_ = false;
  // The last turns.
  MonoTime member_turn_{INT64_MIN};
  MonoTime reader_turn_{INT64_MIN};
  Discovery discovery_{options_, topology_, outbox_};
  PastFailover last_failover_;  // epoch 0: none
  MonoTime last_failover_at_;   // when it was learnt
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_GOSSIP_H_
