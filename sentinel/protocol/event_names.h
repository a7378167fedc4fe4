// The names of the events that a sentinel announces to users. They are Redis' names, with "replica"
// where Redis says "slave"; names that Redis does not have are marked.
//
// The text of an event about an instance begins as in Redis; details follow:
//   master <name> <ip> <port>
//   replica <name> <ip> <port> @ <master> <ip> <port>
#ifndef VIGIL_SENTINEL_PROTOCOL_EVENT_NAMES_H_
#define VIGIL_SENTINEL_PROTOCOL_EVENT_NAMES_H_

#include <string_view>

namespace vigil::sentinel::event_names {

// Monitoring.
inline constexpr char kSdown[] = "+sdown";
inline constexpr char kSdownEnd[] = "-sdown";
inline constexpr char kOdown[] = "+odown";
inline constexpr char kOdownEnd[] = "-odown";
inline constexpr char kAddressSwitch[] = "+sentinel-address-switch";
inline constexpr char kReboot[] = "+reboot";
inline constexpr char kRoleChange[] = "+role-change";
inline constexpr char kTilt[] = "+tilt";
inline constexpr char kTiltEnd[] = "-tilt";
inline constexpr char kNewEpoch[] = "+new-epoch";
inline constexpr char kSwitchMaster[] = "+switch-master";
inline constexpr char kConvertToReplica[] = "+convert-to-replica";
inline constexpr char kFixReplicaConfig[] = "+fix-replica-config";

// Not in Redis: the master has died with records that no replica has, so the failover waits up to
// down_after for it to restart.
inline constexpr char kWaitMaster[] = "+wait-master";
// Not in Redis. kUnreachable: a seed address does not answer. kRoute: a node is dialled at a seed
// address instead of its own (discovery.h).
inline constexpr char kUnreachable[] = "-unreachable";
inline constexpr char kRoute[] = "+route";

// Events about which nodes may take part in the group (not in Redis).
inline constexpr char kIdentityLost[] = "-identity-lost";
inline constexpr char kRequestRejected[] = "-request-rejected";
inline constexpr char kPeerRefused[] = "-peer-refused";
inline constexpr char kStateNotSaved[] = "-state-not-saved";
inline constexpr char kExpelled[] = "-expelled";
// Another group, or its witness, counts a node of this group as its own. The event's text is an
// address in that other group.
inline constexpr char kClaimed[] = "+claimed";
// This master has made itself the only member.
inline constexpr char kTakeover[] = "+takeover";

// The new master may lack writes that a quorum had acknowledged (not in Redis).
inline constexpr char kPossibleLoss[] = "+possible-loss";

// These three events are announced by the node, not by its sentinel, and are not in Redis.
// kCopiesDiffer: a consistency check has found that the nodes' data differ. kCopiesDifferEnd: their
// data agree again. kRepaired: this node has replaced its damaged data.
inline constexpr char kCopiesDiffer[] = "+copies-differ";
inline constexpr char kCopiesDifferEnd[] = "-copies-differ";
inline constexpr char kRepaired[] = "+repaired";
// The node has applied a FLUSHDB or FLUSHALL. The text has its log index (not in Redis).
inline constexpr char kFlush[] = "+flush";

// Election. kPreVoteRefused is not in Redis, which has no pre-vote.
inline constexpr char kPreVoteRefused[] = "-pre-vote-refused";
inline constexpr char kTryFailover[] = "+try-failover";
inline constexpr char kVoteForLeader[] = "+vote-for-leader";
inline constexpr char kElectedLeader[] = "+elected-leader";

// The steps of a failover, announced by its leader. kWaitFences and kExplanation are not in Redis.
inline constexpr char kSelectReplica[] = "+failover-state-select-replica";
inline constexpr char kWaitFences[] = "+failover-state-wait-fences";
inline constexpr char kSelectedReplica[] = "+selected-replica";
inline constexpr char kWaitPromotion[] = "+failover-state-wait-promotion";
inline constexpr char kPromotedReplica[] = "+promoted-replica";
inline constexpr char kReconfReplicas[] = "+failover-state-reconf-replicas";
inline constexpr char kReplicaReconfDone[] = "+replica-reconf-done";
inline constexpr char kFailoverEnd[] = "+failover-end";
inline constexpr char kFailoverEndForTimeout[] = "+failover-end-for-timeout";
inline constexpr char kExplanation[] = "+failover-explanation";

// The outcome of a failover or a handover in one sentence, announced by its leader (not in Redis).
inline constexpr char kNewMaster[] = "+new-master";

// The steps of a handover, announced by the old master (not in Redis).
inline constexpr char kHandover[] = "+handover";
inline constexpr char kHandoverDrained[] = "+handover-drained";
inline constexpr char kHandoverAbort[] = "-handover-abort";

// How an attempt fails. Only the first three are in Redis.
inline constexpr char kAbortNotElected[] = "-failover-abort-not-elected";
inline constexpr char kAbortNoGoodReplica[] = "-failover-abort-no-good-replica";
inline constexpr char kAbortReplicaTimeout[] = "-failover-abort-replica-timeout";
inline constexpr char kAbortNotFenced[] = "-failover-abort-not-fenced";
inline constexpr char kAbortStaleEpoch[] = "-failover-abort-stale-epoch";
inline constexpr char kAbortRefused[] = "-failover-abort-promotion-refused";
inline constexpr char kAbortMasterReturned[] = "-failover-abort-master-returned";

// Not an event name. This text precedes the reason in the explanation of a handover.
inline constexpr char kHandsOver[] = " hands over (";

// Returns true if an event is a routine step towards kNewMaster. Such events are shown only on
// request. Failures, and the explanation of an unplanned failover, are not routine.
constexpr bool IsStep(std::string_view name, std::string_view text) {
  constexpr std::string_view kSteps[] = {
      kRoleChange,      kNewEpoch,      kSwitchMaster,    kConvertToReplica, kFixReplicaConfig,
      kTryFailover,     kVoteForLeader, kElectedLeader,   kSelectReplica,    kWaitFences,
      kSelectedReplica, kWaitPromotion, kPromotedReplica, kReconfReplicas,   kReplicaReconfDone,
      kFailoverEnd,     kHandover,      kHandoverDrained};
  for (const std::string_view step : kSteps) {
    if (name == step) return true;
  }
  return name == kExplanation && text.find(kHandsOver) != text.npos;
}

}  // namespace vigil::sentinel::event_names

#endif  // VIGIL_SENTINEL_PROTOCOL_EVENT_NAMES_H_
