// Takeover: decides when this node continues alone as master, without a majority. Both the failover
// mode recorded in its log and its options must allow that. The grace period is at least
// Options::takeover_after. There are four cases:
//
//   1. The witnesses support this node, and no master has had a quorum for the grace period.
//   2. The witnesses have supported this node for the grace period, despite a newer takeover.
//   3. The operator asks. There is no grace period.
//   4. This node is Options::initial_master, and has seen no master since its start, for the
//      grace period and for down_after.
//
// In the first three cases this node becomes the only member, and records the takeover in
// Configuration::recovery, under a number taken from the wall clock. If both sides of a partition
// take over, the side with the lower number later yields. A node that is already master needs no
// new epoch, so its writers notice nothing. In case 4 the members stay the same. This node becomes
// a *provisional* master, which members that still have a quorum do not follow (topology.h).
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_SENTINEL_WITNESS_TAKEOVER_H_
#define VIGIL_SENTINEL_WITNESS_TAKEOVER_H_

#include <optional>

#include "sentinel/detection/topology.h"
#include "sentinel/detection/witness_votes.h"
#include "sentinel/failover/outbox.h"
#include "sentinel/failover/unclean_plan.h"

namespace vigil::sentinel {

class Takeover {
 public:
  // The arguments must outlive this object.
  Takeover(const Options& options, const Topology& topology, const WitnessVotes& witness_votes,
           Outbox& outbox)
      : options_(options), topology_(topology), witness_votes_(witness_votes), outbox_(outbox) {}

  void OnAsked(const TakeoverAsked& asked);
  // `lost` is true if the group has lost its quorum (QuorumLoss::lost()). While `waits` is true,
  // only the operator can start a takeover.
  void Update(bool lost, MonoTime now, bool waits = false);

  // Returns the promotion that is due, or nullptr. Valid until the next Update().
  const UncleanPlan* plan() const { return plan_ ? &*plan_ : nullptr; }

 private:
  const replication::MemberView& own() const { return *topology_.own().view; }
  Epoch NewestRecovery() const;
  Consent Approval(bool lost) const;
  bool IsInitialMaster() const;
  bool IsAsked(MonoTime now) const;

  const Options& options_;
  const Topology& topology_;
  const WitnessVotes& witness_votes_;
  Outbox& outbox_;

  Consent approval_ = Consent::kNone;
  MonoTime approved_since_;
  MonoTime asked_until_{INT64_MIN};
  Epoch asked_in_;  // This node's Configuration::recovery when the operator asked.
  MonoTime request_again_at_{INT64_MIN};
  std::optional<UncleanPlan> plan_;
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_WITNESS_TAKEOVER_H_
