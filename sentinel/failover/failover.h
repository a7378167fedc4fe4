// Failover: the steps by which the leader elected for epoch e promotes a new master.
//
// A *view* is the state that a member reports about itself. A member that accepts Fence(e)
// *promises* to reject masters of epochs below e, so the old master can no longer extend its log.
//
//                                none
//                                  │ Begin: elected
//   select_replica                 ▼
//        fresh views: does a quorum have all it acknowledged, or are all members present?
//                                  │ Fence(e)
//   wait_fences                    ▼
//        their promises and positions: who has the newest log?
//                                  │ Promote(e) to the chosen member
//   wait_promotion                 ▼
//        the chosen member is master
//                                  │ ReplicaOf(e) to the others
//   reconf_replicas                ▼
//        they follow ───────────▶ none
//
// Every step but the last can abort: it takes longer than failover_timeout, a member refuses, or
// too few members are left.
//
// An abort ends the epoch. Promote is sent to only one member per epoch, and after any doubt (a
// time-out, a refusal) the next attempt has a new epoch. So a lost answer costs time, but never
// makes two masters.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_SENTINEL_FAILOVER_FAILOVER_H_
#define VIGIL_SENTINEL_FAILOVER_FAILOVER_H_

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "engine/concurrency/clock.h"
#include "sentinel/detection/topology.h"
#include "sentinel/failover/outbox.h"
#include "sentinel/failover/replica_selection.h"
#include "sentinel/failover/unclean_plan.h"
#include "sentinel/protocol/options.h"

namespace vigil::sentinel {

class Failover {
 public:
  enum class State {
    kNone,
    kSelectReplica,
    kWaitFences,
    kWaitPromotion,
    kReconfReplicas,
  };
  enum class Outcome { kDone, kAborted };

  // The arguments must outlive this object.
  Failover(const Options& options, Topology& topology, Outbox& outbox)
      : options_(options), topology_(topology), outbox_(outbox) {}

  // Begins the failover of `epoch`. Only views that answer ping number `fresh_from` or a later one
  // count. explanation() starts with `reasons`: who saw the master down, and who voted.
  // REQUIRES: state() == kNone; this sentinel's vote for `epoch` is saved; `epoch` was never begun
  // before.
  // With a `successor` this is a handover: the local member is a master that has drained its
  // writes, and the successor is promoted unless another member has a newer log.
  void Begin(const Epoch& epoch, uint64_t fresh_from, std::string reasons, MonoTime now,
             std::string successor = {});

  // Like Begin(), for a promotion without a quorum. `plan` says which members to fence.
  void BeginUnclean(const Epoch& epoch, UncleanPlan plan, const std::string& votes, MonoTime now);

  void OnReply(const Answered& answered, MonoTime now);
  void OnFailure(const AskFailed& failed);

  // Takes every step that the answers so far allow.
  void Advance(MonoTime now);

  // Returns how the attempt ended, and clears the outcome.
  std::optional<Outcome> TakeOutcome();
  // Returns the report of an attempt that has ended. Later calls return nullopt.
  std::optional<FailoverReport> TakeReport(MonoTime now);

  // Ends the attempt without announcing an event, for example if the state cannot be saved.
  void Cancel();

  State state() const { return state_; }
  bool running() const { return state_ != State::kNone; }
  // Returns the cause and the steps of the current attempt, or of the last one.
  std::string explanation() const;
  MonoTime deadline() const { return deadline_; }
  // Gives the current step its full time again. Called after this process has stalled.
  void RestartTimeouts(MonoTime now) { entered_ = now; }

 private:
  void Enter(State state, const char* event, MonoTime now);
  void AdvanceSelection(MonoTime now);
  void AdvanceFences(MonoTime now);
  void AdvancePromotion(MonoTime now);
  void AdvanceReconfiguration(MonoTime now);
  void Fence(const FencePlan& plan, MonoTime now);
  void Promote(MonoTime now);
  void Reconfigure(MonoTime now);
  void Abort(const char* event, const std::string& why);
  void End(bool timed_out);
  bool Waiting(const std::set<std::string>& asked) const;
  std::vector<replication::MemberView> Promised() const;
  replication::Configuration ConfigurationAmong(std::vector<replication::MemberView> views) const;
  replication::Configuration CountedAmong(
      const std::vector<replication::MemberView>& promised) const;
  void Explain(const std::string& line);

  const Options& options_;
  Topology& topology_;
  Outbox& outbox_;

  State state_ = State::kNone;
  Epoch epoch_;
  uint64_t fresh_from_ = 0;
  MonoTime entered_;
  PromotionRule rule_ = PromotionRule::kFenceQuorum;
  std::optional<UncleanPlan> unclean_;
  // Members asked in this state that have neither answered nor failed yet.
  std::set<std::string> waiting_;
  std::map<std::string, replication::MemberView> promised_;
  std::optional<MonoTime> enough_since_;
  std::string chosen_;
  std::string successor_;  // Empty unless this is a handover.
  FailoverReport report_;
  std::optional<MonoTime> begun_;  // The start of the attempt. Cleared by TakeReport().
  std::optional<Outcome> outcome_;
  MonoTime deadline_ = MonoTime::InfiniteFuture();
};

// Returns the name that the status shows, such as "none" or "select_replica".
std::string_view ToString(Failover::State state);

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_FAILOVER_FAILOVER_H_
