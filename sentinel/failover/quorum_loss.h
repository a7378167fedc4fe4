// QuorumLoss: notices that the recorded members in reach can neither commit under a
// master nor elect one, and decides when an unclean plan (unclean_plan.h) is due: at
// once if it needs no consent or has the witnesses', after Options::unclean_election_after, or when the
// operator asks.
//
// A plan fences the master, and the next one takes no write before it can commit. So
// while there is a master, the plan waits until enough members have copied its data:
// then the pause is that of an election, however large the data are.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_SENTINEL_FAILOVER_QUORUM_LOSS_H_
#define VIGIL_SENTINEL_FAILOVER_QUORUM_LOSS_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/concurrency/clock.h"
#include "sentinel/detection/topology.h"
#include "sentinel/detection/witness_votes.h"
#include "sentinel/failover/unclean_plan.h"
#include "sentinel/protocol/options.h"
#include "sentinel/protocol/status.h"
#include "sentinel/protocol/step.h"

namespace vigil::sentinel {

class QuorumLoss {
 public:
  // The arguments outlive it.
  QuorumLoss(const Options& options, const Topology& topology, const WitnessVotes& witness_votes)
      : options_(options), topology_(topology), witness_votes_(witness_votes) {}

  void Update(MonoTime now);
  void OnRecoveryAsked(const RecoveryAsked& asked, MonoTime now);

  bool lost() const { return lost_; }

  // The plan that is due; nullptr: none. Valid until the next Update.
  const UncleanPlan* plan() const { return plan_ && copying_.empty() ? &*plan_ : nullptr; }
  // When the grace period ends.
  MonoTime deadline() const { return deadline_; }

  // "waiting for b, c: ", to begin an unavailable_reason with. Empty: it waits for nobody.
  std::string WaitsFor() const;
  // See Status::recovery and Status::recovered.
  absl::StatusOr<RecoveryPlan> PlanRecovery() const;
  Epoch Recovered() const;

 private:
  bool IsLost() const;
  bool WitnessesConsent() const;
  void ChoosePlan(MonoTime now);
  std::string WaitsForWiped() const;

  const Options& options_;
  const Topology& topology_;
  const WitnessVotes& witness_votes_;
  bool lost_ = false;
  std::optional<UncleanPlan> plan_;
  std::vector<std::string> copying_;  // that plan_ waits for
  std::optional<MonoTime> grace_since_;
  MonoTime deadline_ = MonoTime::InfiniteFuture();
  std::vector<replication::Member> survivors_;  // that the operator has accepted
  MonoTime asked_until_{INT64_MIN};
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_FAILOVER_QUORUM_LOSS_H_
