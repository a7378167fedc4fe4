// QuorumLoss: notices that the reachable members can neither commit under a master nor elect one.
// It then decides when a promotion without a quorum (unclean_plan.h) is due. The plan is due at
// once if it needs no consent or has the witnesses' consent. Otherwise it is due after
// Options::unclean_election_after, or when the operator asks.
//
// A plan fences the master, and the new master takes no writes before it can commit. So while there
// is a master, the plan waits until enough members have copied its data. Writes then pause only for
// an election, however large the data are.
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
  // The arguments must outlive this object.
  QuorumLoss(const Options& options, const Topology& topology, const WitnessVotes& witness_votes)
      : options_(options), topology_(topology), witness_votes_(witness_votes) {}

  void Update(MonoTime now);
  void OnRecoveryAsked(const RecoveryAsked& asked, MonoTime now);

  bool lost() const { return lost_; }

  // Returns the plan that is due, or nullptr. Valid until the next Update().
  const UncleanPlan* plan() const { return plan_ && copying_.empty() ? &*plan_ : nullptr; }
  // Returns when the wait before an unclean election ends, or infinity if there is no such wait.
  MonoTime deadline() const { return deadline_; }

  // Returns a prefix for Status::unavailable_reason, such as "waiting for b, c: ". Empty if the
  // group waits for nobody.
  std::string WaitsFor() const;
  // PlanRecovery() returns what a forced recovery would do now. Recovered() returns the epoch of
  // the last recovery once every member has it and there is a master, and otherwise zero.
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
  std::vector<std::string> copying_;  // The members whose full sync plan_ waits for.
  std::optional<MonoTime> grace_since_;
  MonoTime deadline_ = MonoTime::InfiniteFuture();
  std::vector<replication::Member> survivors_;  // The survivors that the operator has approved.
  MonoTime asked_until_{INT64_MIN};
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_FAILOVER_QUORUM_LOSS_H_
