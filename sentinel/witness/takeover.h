// Takeover: decides when this node goes on alone, if its log and its options both allow that.
//
//   who approves            when                                  the members are
//   the witnesses           no master has had a quorum for the    this node
//                           grace period
//   the witnesses           they have supported it for that long  this node
//                           in spite of a newer takeover
//   the operator            at once                               this node
//   Options::initial_master no master since the start, for the    as before
//                           grace period and for down_after
//
// In the first three the configuration records a recovery, numbered by the time. Every node
// gives way to the newest, so two sides never give way to each other. A master records it
// without a new epoch, and its writers notice nothing. The last makes a *provisional* master,
// which is a rival to the others (topology.h).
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
  // The references outlive it.
  Takeover(const Options& options, const Topology& topology, const WitnessVotes& witness_votes,
           Outbox& outbox)
      : options_(options), topology_(topology), witness_votes_(witness_votes), outbox_(outbox) {}

  void OnAsked(const TakeoverAsked& asked);
  // `lost`: QuorumLoss::lost().
  void Update(bool lost, MonoTime now);

  // The promotion that is due; nullptr: none. Valid until the next Update.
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
  Epoch asked_in_;  // the own recovery then
  MonoTime tell_again_at_{INT64_MIN};
  std::optional<UncleanPlan> plan_;
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_WITNESS_TAKEOVER_H_
