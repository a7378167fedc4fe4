// Sentinel: the core. Monitors the members of one group, agrees with the other sentinels that the
// master is down, and, if elected, promotes the best replica.
//
//    Event ──▶ ┌ monitor (always) ─────────────────────────────┐
//              │ Gossip   Topology   Tilt   MasterHealth       │ ──▶ Actions
//              ├ act (suspects nobody in TILT) ────────────────┤
//              │ Election (Voter, Ballot)   Failover           │
//              │ Handover   FailoverCalls                      │
//              └───────────────────────────────────────────────┘
//
// The picture shows the main parts, which this class calls in order. The class itself also marks
// peers as down, and points the local member (this node's data store) at the current master.
//
// Pure: no thread, lock, socket or clock. The same options, state and calls give the same actions.
//
// Invariants: the sentinel votes once per epoch number. It sends Promote only in an epoch that it
// won, and to one member only. Its vote is saved before it sends the vote or a Promote. Wrongly
// suspecting the master loses no committed write, because the members check every request
// (protocol.md).
//
// Time: an argument of Step; the caller steps at wake() at the latest.
// Thread-safety: thread-compatible.
#ifndef VIGIL_SENTINEL_SENTINEL_H_
#define VIGIL_SENTINEL_SENTINEL_H_

#include <optional>
#include <string>
#include <vector>

#include "engine/concurrency/clock.h"
#include "replication/protocol/member_messages.h"
#include "sentinel/detection/master_health.h"
#include "sentinel/detection/tilt.h"
#include "sentinel/detection/topology.h"
#include "sentinel/failover/election.h"
#include "sentinel/failover/failover.h"
#include "sentinel/failover/failover_calls.h"
#include "sentinel/failover/handover.h"
#include "sentinel/failover/outbox.h"
#include "sentinel/failover/quorum_loss.h"
#include "sentinel/gossip.h"
#include "sentinel/protocol/options.h"
#include "sentinel/protocol/persistent_state.h"
#include "sentinel/protocol/status.h"
#include "sentinel/protocol/step.h"
#include "sentinel/request_filter.h"
#include "sentinel/witness/arbitration.h"
#include "sentinel/witness/takeover.h"

namespace vigil::sentinel {

class Sentinel {
 public:
  // `state` is what the last SaveState of this identity saved; {} at the first start.
  Sentinel(const Options& options, const PersistentState& state, MonoTime now);
  Sentinel(const Sentinel&) = delete;
  Sentinel& operator=(const Sentinel&) = delete;

  // Handles `event`, and returns the actions to execute. `own` is the local member's current state.
  std::vector<Action> Step(const Event& event, const replication::MemberView& own, MonoTime now);

  // If the local member has left its group (REPLICAOF NO ONE) since the last step, it has a new
  // identity, and a new Sentinel must replace this one. Returns the options for that Sentinel, or
  // nullopt if the member has not left.
  std::optional<Options> OptionsIfDetached(const replication::MemberView& own) const;

  // When the next step is due, if nothing happens before.
  MonoTime wake() const { return wake_; }

  Status status(MonoTime now) const;
  Voters voters() const;  // Returns Status::voters.
  // Completes a request that is about to be passed to this node's own member.
  replication::PromoteRequest WithLivingPeers(replication::PromoteRequest request) const {
    request.living = topology_.LivingPeers();
    return request;
  }

 private:
  void NoticeStall(MonoTime now);
  void Handle(const TimePassed&, MonoTime) {}
  void Handle(const RecoveryAsked& asked, MonoTime now) {
    quorum_loss_.OnRecoveryAsked(asked, now);
  }
  void Handle(const TakeoverAsked& asked, MonoTime) { takeover_.OnAsked(asked); }
  void Handle(const PingsAsked&, MonoTime now) { topology_.PingNow(now); }
  void Handle(const OptionsChanged& changed, MonoTime now);
  void Handle(const QuestionAsked& asked, MonoTime now);
  void Handle(const Answered& answered, MonoTime now);
  void Handle(const AskFailed& failed, MonoTime now);
  void Handle(const SaveFailed& failed, MonoTime now);
  void Handle(const FailoverAsked& asked, MonoTime now) { calls_.Add(asked, now); }
  void AnswerPing(const QuestionAsked& asked, MonoTime now);

  void Evaluate(MonoTime now);
  void EvaluatePeers(MonoTime now);
  void EvaluateMaster(MonoTime now);
  void EvaluateStream(MonoTime now);
  void Act(MonoTime now);
  std::optional<replication::ReplicaOfRequest> DueMaster(MonoTime now);
  void RepointOwnMember(MonoTime now);
  void RetireOwnMember(const Instance& master, MonoTime now);
  MonoTime NextWake(MonoTime now) const;
  Election::Situation situation() const;
  std::string UnavailableReason() const;

  Options options_;
  Outbox outbox_{options_};
  Topology topology_;
  Tilt tilt_{options_};
  MasterHealth health_{options_};
  Arbitration arbitration_{options_, topology_, outbox_};
  QuorumLoss quorum_loss_{options_, topology_, arbitration_.witness_votes()};
  Takeover takeover_{options_, topology_, arbitration_.witness_votes(), outbox_};
  Election election_;
  Failover failover_{options_, topology_, outbox_};
  Handover handover_{options_, topology_, election_, failover_, outbox_};
  FailoverCalls calls_{options_, topology_, handover_, outbox_};
  RequestFilter filter_{options_, topology_, outbox_};
  Gossip gossip_{options_, topology_, election_, outbox_};

  std::string announced_master_;  // The master named in the last +switch-master event.
  Epoch announced_epoch_;
  std::string possible_loss_;  // The text of the last +possible-loss event.
  bool established_ = false;
  std::optional<MonoTime> no_quorum_since_;
  // The time since which the local member has not been following the current master.
  std::optional<MonoTime> misdirected_since_;
  MonoTime repoint_due_;
  MonoTime wake_;
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_SENTINEL_H_
